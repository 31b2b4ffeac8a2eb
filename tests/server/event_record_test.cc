// If a peer sends wrong messages again and again, the member logs only one line a minute about it.
#include "server/status/event_record.h"

#include <fcntl.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "server/status/journal_file.h"
#include "storage/volume/files.h"
#include "tests/server/running_node.h"

namespace server::testing {
namespace {

TEST(EventRecord, ComplainsOfAPeerOnceAMinute) {
  const TemporaryDirectory directory;
  const std::string path = directory.path() + "/lines";
  auto file = storage::File::open(path, O_CREAT | O_WRONLY);
  ASSERT_TRUE(file.is_ok());
  Journal journal;
  {
    LogSink lines({.node = "n1", .fd = file->descriptor()});
    EventRecord record(lines, journal);
    const auto name_of = [](base::MemberId id) { return "n" + std::to_string(id.value); };
    const auto complain = [&](std::uint64_t peer, std::uint64_t now_ms) {
      record.trace({raft::TraceKind::kMessageRefused, {}, {}, base::MemberId(peer), "its term"},
                   name_of, now_ms);
    };
    for (std::uint64_t now_ms = 1000; now_ms < 61'000; now_ms += 100) complain(2, now_ms);
    complain(3, 5000);
    complain(2, 61'000);
    // Thousands of unknown senders together get only a few lines.
    for (std::uint64_t peer = 100; peer < 5000; ++peer) complain(peer, 62'000);
  }
  const std::string text = storage::read_file(path)->value_or("");
  const auto count = [&](const std::string& word) {
    std::size_t found = 0;
    for (std::size_t at = 0; (at = text.find(word, at)) != std::string::npos; ++at) ++found;
    return found;
  };
  EXPECT_EQ(count("peer=\"n2\""), 2u) << text;
  EXPECT_EQ(count("599 more such"), 1u) << text;
  EXPECT_EQ(count("peer=\"n3\""), 1u);
  EXPECT_LE(journal.read().size(), 70u);
}

TEST(EventRecord, AStallKeepsItsStageOverARestart) {
  Journal journal;
  LogSink lines({.node = "n1"});
  EventRecord record(lines, journal);
  for (const bool is_of_apply : {false, true}) {
    record.trace(
        {raft::TraceKind::kStalled, {}, {}, {}, "any words", {}, is_of_apply},
        [](base::MemberId) { return std::string(); }, 0);
  }
  const auto events = decode_journal(encode_journal(journal.read()));
  ASSERT_EQ(events.size(), 2u);
  EXPECT_EQ(events[0].condition.stage, "disk");
  EXPECT_EQ(events[1].condition.stage, "apply");
}

}  // namespace
}  // namespace server::testing
