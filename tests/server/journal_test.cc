// The journal: what a member remembers of the last day, also after a restart.
#include "server/status/journal.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>

#include "server/status/journal_file.h"
#include "storage/volume/files.h"
#include "tests/server/running_node.h"

namespace server {
namespace {

constexpr std::uint64_t kWall = 1'700'000'000'000;

JournalEvent event(const std::string& what, std::uint64_t wall_ms = kWall) {
  return {wall_ms, what, 1, "n2", "why"};
}

std::vector<std::string> kinds(const Journal& journal) {
  std::vector<std::string> all;
  for (const JournalEvent& each : journal.read()) all.push_back(each.what);
  return all;
}
using Kinds = std::vector<std::string>;

JournalEvent of_condition(bool begins, const char* member, const char* kind,
                          const std::string& text) {
  return {
      kWall, begins ? "condition" : "condition-ended", 0, member, text, 0, {kind, "", member, ""}};
}

TEST(Journal, ReadsTheConditionOfAnEventFromItsFields) {
  JournalEvent today = of_condition(true, "n2", "slow", "other words");
  today.condition.stage = "apply";
  const auto read = decode_journal(encode_journal(
      {today, {kWall, "condition", 0, "n1 and n2", "partial: why"}, event("stalled")}));
  ASSERT_EQ(read.size(), 3u);
  EXPECT_EQ(read[0].condition, today.condition);
  EXPECT_EQ(read[1].detail, "partial: why") << "a line without these fields is still read";
  EXPECT_EQ(read[2].condition.kind, "");
}

TEST(Journal, ForgetsWhatIsOlderThanADay) {
  Journal journal;
  journal.add(event("stepped-down"), 1000);
  journal.add(event("became-leader"), 2000);
  journal.add(event("stalled"), 1000 + Journal::kKeptMs + 1);
  EXPECT_EQ(kinds(journal), (Kinds{"became-leader", "stalled"}));
}

TEST(Journal, AWallClockThatJumpsRemovesNothing) {
  Journal journal;
  journal.add(event("became-leader"), 1000);
  journal.add(event("stalled", kWall + 1000 * Journal::kKeptMs), 2000);
  journal.add(event("stepped-down", 1000), 3000);
  EXPECT_EQ(kinds(journal), (Kinds{"became-leader", "stalled", "stepped-down"}));
}

TEST(Journal, ConditionsByTheHundredDoNotHideWhoLed) {
  Journal journal;
  journal.add(event("became-leader"), 1);
  for (std::size_t i = 0; i < 3 * Journal::kMost; ++i) {
    journal.add(of_condition(i % 2 == 0, "n2", "gray", ""), 2 + i);
  }
  journal.add(event("stepped-down"), 9000);
  const auto events = journal.read();
  EXPECT_EQ(events.size(), Journal::kMost);
  EXPECT_EQ(events.front().what, "became-leader");
  EXPECT_EQ(events.back().what, "stepped-down");
}

TEST(Journal, AConditionThatComesAndGoesHidesNoOther) {
  Journal journal;
  journal.add(of_condition(true, "n3", "dead", ""), 1);
  journal.add(of_condition(false, "n3", "dead", ""), 2);
  journal.add(of_condition(true, "n2", "slow", "slow: its disk"), 3);
  for (std::size_t i = 0; i < 2 * Journal::kMost; ++i) {
    const std::string reason = "gray: no append for " + std::to_string(i) + " ms";
    journal.add(of_condition(i % 2 == 0, "n2", "gray", reason), 4 + i);
  }
  const auto events = journal.read();
  ASSERT_EQ(events.size(), Journal::kMost);
  EXPECT_EQ(events[0].peer, "n3");
  EXPECT_EQ(events[1].what, "condition-ended");
  EXPECT_EQ(events[2].detail, "slow: its disk");
}

TEST(Journal, OthersMakeRoomWhereThereIsNoCondition) {
  Journal journal;
  for (std::size_t i = 0; i <= Journal::kMost; ++i) journal.add(event("stepped-down", i), i);
  EXPECT_EQ(journal.read().size(), Journal::kMost);
  EXPECT_EQ(journal.read().front().wall_ms, 1u);
}

TEST(Journal, GoesOnAfterARestartOfTheMachine) {
  Journal before;
  before.add(event("became-leader"), 500'000);
  before.add(event("stalled"), 500'000 + Journal::kKeptMs - 1000);
  Journal after;
  after.restore(before.read(), 7000);  // the machine was booted seven seconds ago
  after.add(event("started"), 7500);
  EXPECT_EQ(kinds(after), (Kinds{"became-leader", "stalled", "started"}));
  after.add(event("stepped-down"), 9000);
  EXPECT_EQ(kinds(after), (Kinds{"stalled", "started", "stepped-down"}))
      << "the first event is older than a day and should be gone";
}

class JournalOnDisk : public ::testing::Test {
 protected:
  /// Stands for one run of the process: reads the file into a new journal, and lets `work` add
  /// events.
  template <class Work>
  Kinds run(Work work) {
    Journal journal;
    JournalFile file(path_, journal, lines_);
    file.open();
    work(journal, file);
    file.save();
    return kinds(journal);
  }
  Kinds read() {
    return run([](Journal&, JournalFile&) {});
  }
  std::string bytes() const { return storage::read_file(path_)->value_or(""); }
  void write(const std::string& text) { ASSERT_TRUE(storage::replace_file(path_, text).is_ok()); }

  testing::TemporaryDirectory directory_;
  const std::string path_ = directory_.path() + "/journal";
  LogSink lines_{{.node = "n1", .level = LogLevel::kError, .fd = -1}};
};

TEST_F(JournalOnDisk, IsThereAfterARestart) {
  EXPECT_EQ(read(), Kinds{});
  run([](Journal& journal, JournalFile& file) {
    journal.add(event("became-leader"));
    file.save();
    journal.add({kWall, "condition", 0, "n1 and n2", "slow-link: \"quoted\"\nand broken \xff"});
  });
  EXPECT_EQ(read(), (Kinds{"became-leader", "condition"}));
  const auto events = decode_journal(bytes());
  ASSERT_EQ(events.size(), 2u);
  EXPECT_EQ(events[0].wall_ms, kWall);
  EXPECT_EQ(events[0].term, 1u);
  EXPECT_EQ(events[0].peer, "n2");
  EXPECT_EQ(events[0].detail, "why");
  EXPECT_NE(events[1].detail.find("\"quoted\"\nand broken"), std::string::npos);
}

/// A power cut may leave any part of the last write, or zeros in its place.
TEST_F(JournalOnDisk, ATornEndIsCutOff) {
  run([](Journal& journal, JournalFile&) {
    journal.add(event("became-leader"));
    journal.add(event("stepped-down"));
  });
  const std::string whole = bytes();
  const std::size_t second = whole.find('\n') + 1;
  for (std::size_t length = second; length < whole.size(); ++length) {
    write(whole.substr(0, length));
    ASSERT_EQ(read(), Kinds{"became-leader"}) << length;
    ASSERT_EQ(bytes(), whole.substr(0, second))
        << "the torn line should be cut off, or it would spoil the next one";
  }
  write(whole.substr(0, second) + std::string(300, '\0'));
  run([](Journal& journal, JournalFile&) { journal.add(event("started")); });
  EXPECT_EQ(read(), (Kinds{"became-leader", "started"}));
}

TEST_F(JournalOnDisk, ADamagedLineIsLeftOut) {
  run([](Journal& journal, JournalFile&) {
    for (const char* what : {"became-leader", "stalled", "stepped-down"}) journal.add(event(what));
  });
  std::string damaged = bytes();
  damaged[damaged.find("stalled")] = 'S';
  write(damaged);
  EXPECT_EQ(read(), (Kinds{"became-leader", "stepped-down"}));
  write("no journal at all\n\n{}\n");
  EXPECT_EQ(read(), Kinds{});
}

TEST_F(JournalOnDisk, NeverGrowsBeyondItsBound) {
  std::uint64_t largest = 0;
  run([&](Journal& journal, JournalFile& file) {
    for (int round = 0; round < 100; ++round) {
      for (int i = 0; i < 100; ++i) {
        journal.add({kWall, "stepped-down", 1, "n2", std::string(2000, 'x')});
      }
      file.save();
      largest = std::max<std::uint64_t>(largest, std::filesystem::file_size(path_));
    }
  });
  EXPECT_GT(largest, JournalFile::kMostBytes / 2)
      << "this test writes too little to reach the bound";
  EXPECT_LE(largest, JournalFile::kMostBytes);
  EXPECT_EQ(read().size(), Journal::kMost);
}

TEST(Journal, OverloadsPushOutNoChangeOfLeader) {
  Journal journal;
  journal.add(event("became-leader"));
  for (std::size_t i = 0; i < Journal::kMost; ++i) {
    journal.add(event("overloaded"));
    journal.add(event("overload-ended"));
  }
  EXPECT_EQ(journal.read().front().what, "became-leader");
}

/// The directory is missing, as after a disk failure. The journal is then not kept on disk, but the
/// member goes on.
TEST_F(JournalOnDisk, WithoutADiskTheMemberGoesOn) {
  Journal journal;
  JournalFile file(directory_.path() + "/missing/journal", journal, lines_);
  file.open();
  journal.add(event("became-leader"));
  file.save();
  ASSERT_TRUE(storage::make_directory(directory_.path() + "/missing").is_ok());
  journal.add(event("stepped-down"));
  file.save();
  const auto kept = storage::read_file(directory_.path() + "/missing/journal");
  EXPECT_EQ(decode_journal(kept->value_or("")).size(), 2u)
      << "events from the time without a disk should be written later";
}

}  // namespace
}  // namespace server
