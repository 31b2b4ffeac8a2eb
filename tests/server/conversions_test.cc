// Snapshot files that are made from other files, with states of random commands. That etcd agrees
// with our reading of its format is for tests/cluster/etcd_move_test.cc.
#include "server/offline/conversions.h"

#include <gtest/gtest.h>
#include <sys/file.h>

#include <filesystem>
#include <fstream>
#include <iterator>

#include "server/offline/bolt.h"
#include "storage/state/memory_engine.h"
#include "storage/volume/files.h"
#include "tests/kv/generator.h"
#include "tests/server/running_node.h"

namespace server {
namespace {

using base::Code;
using base::Revision;

class Conversions : public ::testing::Test {
 protected:
  using Machine = std::unique_ptr<kv::StateMachine>;
  using Items = std::vector<kv::KeyValue>;

  /// With leases, values on both sides of kLargeValueBytes, and compactions that are half swept.
  static Machine random_state(std::uint64_t seed) {
    kv::Limits limits;
    limits.lease_ttl_min_ms = 10;
    Machine machine =
        kv::StateMachine::open(std::make_unique<storage::MemoryEngine>(), limits).value();
    kv::Model model(limits);
    kv::Generator generator(seed);
    generator.known_leases = &model.leases;
    generator.value_scale = 8;
    for (std::uint64_t index = 1; index < 2000; ++index) {
      kv::AppliedEntry entry = generator.entry(base::Index(index));
      if (index <= seed % kv::kMaxClusterVersion)
        entry.command = kv::Upgrade{static_cast<kv::ClusterVersion>(index + 1)};
      EXPECT_TRUE(machine->apply({&entry, 1}, {1, index}).is_ok());
      model.apply(entry);
      generator.newest = machine->position().revision.value;
      if (index % 97 == 0) {
        EXPECT_TRUE(machine->sweep(3000).is_ok());
      }
    }
    return machine;
  }
  std::string save(kv::StateMachine& machine) {
    storage::SnapshotFileSource source(machine.snapshot().value(), base::ClusterId(7),
                                       base::MemberId(8), machine.position().time.milliseconds());
    std::string bytes;
    for (bool done = false; !done;) {
      const auto part = source.next().value();
      bytes += part.data;
      done = part.done;
    }
    return file_of(bytes);
  }
  static Machine load(const std::string& path) {
    auto engine = std::make_unique<storage::MemoryEngine>();
    auto file = storage::SnapshotFile::open(path);
    auto rows = storage::load_snapshot_file(file.value(), engine->begin_install().value());
    EXPECT_TRUE(engine->install(std::move(rows).value()).is_ok());
    const kv::Position next =
        kv::next_generation(file->header().position, base::ClusterId(9), "", 0, 0);
    EXPECT_TRUE(kv::write_position(*engine, next).is_ok());
    return kv::StateMachine::open(std::move(engine)).value();
  }
  static Items keys_of(kv::StateMachine& machine, Revision revision = {},
                       base::HybridTime time = {}) {
    const std::string all(1, '\0');
    auto read = machine.read(
        {.then = {kv::RangeOperation{.range = {all, all}, .revision = revision, .time = time}}});
    return std::get<kv::RangeResult>(read.value().results.at(0)).items;
  }
  static Items timeless(Items items) {
    for (kv::KeyValue& each : items) each.time = {};
    return items;
  }
  /// Revokes the leases, deletes the other keys, and compacts. No row of a key may be left.
  static void expect_it_can_be_emptied(kv::StateMachine& machine) {
    std::uint64_t sequence = 0;
    const auto apply = [&](kv::Command command) {
      kv::AppliedEntry entry;
      entry.index = machine.position().applied.next();
      entry.term = machine.position().term;
      entry.time = machine.position().time;
      entry.command = std::move(command);
      const auto replies = machine.apply({&entry, 1}, {1, ++sequence});
      ASSERT_TRUE(replies.is_ok()) << replies.status().to_string();
      EXPECT_EQ(replies.value().at(0).code, Code::kOk);
    };
    const auto write = [&](kv::Operation operation) {
      apply(kv::Write{base::SessionId(5), sequence, sequence, {.then = {std::move(operation)}}});
    };
    apply(kv::OpenSession{base::SessionId(5)});
    for (const kv::KeyValue& each : keys_of(machine)) {
      if (std::ranges::count(keys_of(machine), each) == 0) continue;
      write(each.lease ? kv::Operation(kv::RevokeOperation{each.lease})
                       : kv::DeleteOperation{{each.key, ""}});
    }
    EXPECT_EQ(keys_of(machine), Items());
    write(kv::PutOperation{"last", ""});
    write(kv::CompactOperation{machine.position().revision});
    while (machine.sweep(1 << 20).value().more) {
    }
  }

  std::string new_path() { return folder_.path() + "/" + std::to_string(++files_); }
  std::string file_of(const std::string& bytes) {
    const std::string path = new_path();
    std::ofstream(path, std::ios::binary) << bytes;
    return path;
  }
  static std::string bytes_of(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  std::ptrdiff_t count_files() const {
    return std::distance(std::filesystem::directory_iterator(folder_.path()), {});
  }
  std::string etcd_file(std::uint64_t seed) {
    const std::string path = new_path();
    EXPECT_TRUE(to_etcd(save(*random_state(seed)), path, quiet_).is_ok());
    return path;
  }

  const testing::TemporaryDirectory folder_;
  const Progress quiet_ = [](auto...) {};
  int files_ = 0;
};

TEST_F(Conversions, ARewoundFileHasTheKeysOfThatRevisionAndWorks) {
  std::size_t compared = 0, leased = 0;
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    const Machine machine = random_state(seed);
    const std::string file = save(*machine);
    const std::uint64_t first = std::max<std::uint64_t>(machine->position().compacted.value, 1);
    for (std::uint64_t i = 0; i < 10; ++i) {
      const Revision to(first + (machine->position().revision.value - first) * i / 9);
      SCOPED_TRACE("seed " + std::to_string(seed) + ", revision " + std::to_string(to.value));
      const std::string out = new_path();
      const auto made = rewind_snapshot(file, out, {.revision = to}, quiet_);
      ASSERT_TRUE(made.is_ok()) << made.status().to_string();
      const Machine rewound = load(out);
      const Items items = keys_of(*rewound);
      EXPECT_EQ(items, keys_of(*machine, to));
      EXPECT_EQ(made->to, to);
      EXPECT_EQ(made->state.keys, items.size());
      EXPECT_EQ(rewound->sessions(), 0u);
      EXPECT_GT(rewound->position().compacted, machine->position().revision);
      compared += items.size();
      leased += made->state.leases;
      expect_it_can_be_emptied(*rewound);
      EXPECT_EQ(storage::summarize_snapshot_file(save(*rewound))->events, 1u);
    }
  }
  EXPECT_GT(compared, 100u);
  EXPECT_GT(leased, 3u);
}

TEST_F(Conversions, ARewindTakesATimeAndRoundsNoPointThatTheFileLacks) {
  const Machine machine = random_state(2);
  const std::string file = save(*machine), out = new_path();
  const kv::Position& at = machine->position();
  const std::uint64_t first_ms = at.compacted_time.milliseconds(), last_ms = at.time.milliseconds();
  const auto refusal = [&](RewindPoint point) {
    return rewind_snapshot(file, out, point, quiet_).status().code();
  };
  EXPECT_EQ(refusal({.revision = Revision(at.compacted.value - 1)}), Code::kCompacted);
  EXPECT_EQ(refusal({.revision = at.revision.next()}), Code::kFutureRevision);
  EXPECT_EQ(refusal({.time_ms = first_ms - 1}), Code::kCompacted);
  EXPECT_EQ(refusal({.time_ms = last_ms + 1}), Code::kFutureRevision);
  EXPECT_EQ(count_files(), 1);

  const std::uint64_t middle_ms = (first_ms + last_ms) / 2;
  ASSERT_EQ(refusal({.time_ms = middle_ms}), Code::kOk);
  EXPECT_EQ(keys_of(*load(out)),
            keys_of(*machine, {}, base::HybridTime((middle_ms << 16) + 0xffff)));
  EXPECT_EQ(refusal({.time_ms = middle_ms}), Code::kInvalidArgument) << "it has replaced a file";
}

TEST_F(Conversions, ARewindRefusesATimeWhoseTimestampsAreWrong) {
  const Machine machine = random_state(kv::kWrongTimes - 1);
  const kv::Position& at = machine->position();
  const std::uint64_t middle_ms = (at.compacted_time.milliseconds() + at.time.milliseconds()) / 2;
  const kv::Distrust jump{kv::Distrust::Kind::kAhead, {base::HybridTime(middle_ms, 0), at.time}};
  const kv::AppliedEntry entry{at.applied.next(), at.term, at.time, {}, jump, {}};
  ASSERT_TRUE(machine->apply({&entry, 1}, {1, entry.index.value}).is_ok());
  const std::string file = save(*machine), out = new_path();
  const base::Status refused = rewind_snapshot(file, out, {.time_ms = middle_ms}, quiet_).status();
  EXPECT_NE(refused.detail().find("--to-rev"), std::string::npos) << refused.to_string();
  EXPECT_TRUE(rewind_snapshot(file, out, {.time_ms = middle_ms - 1}, quiet_).is_ok());
}

TEST_F(Conversions, KeysAndLeasesComeBackFromEtcdsFormat) {
  for (std::uint64_t seed = 1; seed <= 9; ++seed) {
    const Machine machine = random_state(seed);
    const std::string database = new_path(), back = new_path();
    const auto there = to_etcd(save(*machine), database, quiet_);
    ASSERT_TRUE(there.is_ok()) << there.status().to_string();
    const auto made = from_etcd(database, back, quiet_);
    ASSERT_TRUE(made.is_ok()) << made.status().to_string();
    EXPECT_GE(made->state.position.revision, machine->position().revision + kv::kRevisionStep);
    EXPECT_EQ(made->state.leases, there->leases);
    EXPECT_EQ(made->state.made_up_leases, 0u);
    EXPECT_EQ(from_etcd(database, new_path(), quiet_)->state.position, made->state.position);
    const Machine moved = load(back);
    EXPECT_EQ(keys_of(*moved), timeless(keys_of(*machine)));
    expect_it_can_be_emptied(*moved);
  }
}

TEST_F(Conversions, OtherContentGivesAnotherHashOfTheLog) {
  const std::string file = save(*random_state(1));
  const Revision last = storage::SnapshotFile::open(file)->header().position.revision;
  const auto hash_at = [&](Revision to) {
    return rewind_snapshot(file, new_path(), {.revision = to}, quiet_)->state.position.hash;
  };
  EXPECT_NE(hash_at(last), hash_at(Revision(last.value - 1)));
}

TEST_F(Conversions, ADatabaseOfThreeLevelsIsReadInOrder) {
  constexpr int kRows = 60'000;
  const std::string path = new_path();
  auto file = OutputFile::create(path);
  BoltWriter writer(*file.value());
  for (int i = 0; i < kRows; ++i)
    ASSERT_TRUE(
        writer.add(std::to_string(kRows * 10 + i), std::string(i % 9973 == 0 ? 70'000 : 40, 'v'))
            .is_ok());
  ASSERT_TRUE(writer.end_bucket("rows").is_ok() && writer.finish().is_ok());
  {
    const auto in_use = storage::File::open(path, O_RDWR);  // as by an etcd that runs
    ASSERT_EQ(::flock(in_use->descriptor(), LOCK_EX), 0);
    EXPECT_EQ(BoltReader::open(path, quiet_).status().code(), Code::kLocked);
  }
  int rows = 0;
  const auto visit = [&rows](std::string_view key, std::string_view) {
    EXPECT_EQ(key, std::to_string(kRows * 10 + rows++));
    return base::Status::ok();
  };
  EXPECT_TRUE(BoltReader::open(path, quiet_)->scan("rows", visit).is_ok());
  EXPECT_EQ(rows, kRows);
  EXPECT_EQ(from_etcd(path, new_path(), quiet_).status().code(), Code::kCorrupt)
      << "it is not etcd's";
}

TEST_F(Conversions, ACutOrChangedFileLeavesNoOutput) {
  const std::string database = bytes_of(etcd_file(3)), snapshot = bytes_of(save(*random_state(3)));
  const Revision last = random_state(3)->position().revision;
  base::Random random(1);
  const auto damaged = [&](std::string bytes, int round) {
    if (round % 3 == 0) bytes[random.below(bytes.size())] ^= 1;
    if (round % 3 == 1) bytes.resize(random.below(bytes.size()));
    if (round % 3 == 2) bytes.resize(random.below(bytes.size() / 4096) * 4096);
    return file_of(bytes);
  };
  for (int round = 0; round < 30; ++round) {
    const std::string theirs = damaged(database, round), ours = damaged(snapshot, round);
    const std::ptrdiff_t files = count_files();
    EXPECT_EQ(from_etcd(theirs, new_path(), quiet_).status().code(), Code::kCorrupt) << round;
    EXPECT_FALSE(to_etcd(ours, new_path(), quiet_).is_ok()) << round;
    EXPECT_FALSE(rewind_snapshot(ours, new_path(), {.revision = last}, quiet_).is_ok()) << round;
    EXPECT_EQ(count_files(), files) << round;
  }
}

TEST_F(Conversions, AFileThatAppearsMeanwhileIsNotReplaced) {
  const std::string in = etcd_file(1), out = new_path();
  const auto made = from_etcd(in, out, [&](auto...) {
    if (std::filesystem::exists(out + ".partial")) std::ofstream(out) << "precious";
  });
  EXPECT_EQ(made.status().detail(), out + " exists: name a new file");
  EXPECT_EQ(bytes_of(out), "precious");
}

/// A member's own file has no SHA-256, so the damage reaches pages and rows.
TEST_F(Conversions, NoDamageWithoutAChecksumDoesHarm) {
  std::string whole = bytes_of(etcd_file(3));
  whole.resize(whole.size() - 32);
  base::Random random(2);
  int refused = 0, converted = 0;
  for (int round = 0; round < 50'000; ++round) {
    std::string bytes = whole;
    for (auto n = random.between(1, 3); n > 0; --n) {
      const std::size_t page = random.below(bytes.size() / 4096) * 4096;
      bytes[page + random.below(random.chance(2) ? 32 : 200)] =
          static_cast<char>(random.below(random.chance(2) ? 16 : 256));
    }
    const auto reader = BoltReader::of(bytes, quiet_);
    bool is_read = reader.is_ok();
    for (const char* bucket : {"key", "lease", "meta", "auth"}) {
      is_read = is_read && reader
                               ->scan(bucket,
                                      [&](std::string_view key, std::string_view value) {
                                        EXPECT_TRUE(key.data() >= bytes.data() &&
                                                    value.data() + value.size() <=
                                                        bytes.data() + bytes.size());
                                        return base::Status::ok();
                                      })
                               .is_ok();
    }
    refused += !is_read;
    if (!is_read || round % 250 != 0) continue;
    const std::string out = new_path();
    if (!from_etcd(file_of(bytes), out, quiet_).is_ok()) continue;
    ++converted;
    expect_it_can_be_emptied(*load(out));
  }
  EXPECT_GT(refused, 5000);
  EXPECT_GT(converted, 20);
}

TEST_F(Conversions, WhatWouldChangeItsMeaningIsNotMoved) {
  using namespace std::string_literals;
  const auto database_of = [this](const std::string& version) {
    const std::string path = new_path();
    auto file = OutputFile::create(path);
    BoltWriter writer(*file.value());
    // The role `r` may read from the empty key to the end.
    EXPECT_TRUE(writer.add("r", "\x0a\x01r\x12\x03\x1a\x01\x00"s).is_ok() &&
                writer.end_bucket("authRoles").is_ok() && writer.end_bucket("key").is_ok() &&
                writer.add("storageVersion", version).is_ok() &&
                writer.end_bucket("meta").is_ok() && writer.finish().is_ok());
    return path;
  };
  const std::string out = new_path();
  for (const char* later : {"3.8.0", "3.40.0", "4.0.0"})
    EXPECT_NE(from_etcd(database_of(later), out, quiet_).status().detail().find(later),
              std::string::npos);
  EXPECT_EQ(from_etcd(database_of("3.7.0"), out, quiet_)->void_permissions, std::vector{"r"s});
  EXPECT_TRUE(load(out)->rights()->roles.at("r").permissions.empty());
}

}  // namespace
}  // namespace server
