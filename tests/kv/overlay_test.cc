// Overlay: reads that see writes before they are committed. They are compared with a plain map.
#include "kv/overlay.h"

#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/kv/map_engine.h"

namespace kv {
namespace {

using base::Random;
using Map = std::map<std::string, std::string>;

class OverlayTest : public testing::Test {
 protected:
  Map scan(const std::string& begin, const std::string& end, std::size_t most = 1000) {
    Map seen;
    std::string last;
    EXPECT_TRUE(overlay_
                    .scan(Space::kLatest, begin, end,
                          [&](std::string_view key, std::string_view value) {
                            EXPECT_TRUE(seen.empty() || key > last)
                                << "a scan must return the keys in order";
                            last = key;
                            seen.emplace(key, value);
                            return seen.size() < most;
                          })
                    .is_ok());
    return seen;
  }
  void seed(const Map& rows) {
    for (const auto& [key, value] : rows) overlay_.put(Space::kLatest, key, value);
    ASSERT_TRUE(overlay_.commit().is_ok());
  }

  std::shared_ptr<MapDisk> disk_ = std::make_shared<MapDisk>();
  MapEngine engine_{disk_};
  Overlay overlay_{engine_};
};

TEST_F(OverlayTest, PendingWritesHideCommittedRows) {
  seed({{"a", "1"}, {"b", "1"}, {"c", "1"}});
  overlay_.put(Space::kLatest, "b", "2");
  overlay_.remove(Space::kLatest, "c");
  overlay_.put(Space::kLatest, "d", "2");
  EXPECT_EQ(overlay_.get(Space::kLatest, "a").value(), "1");
  EXPECT_EQ(overlay_.get(Space::kLatest, "b").value(), "2");
  EXPECT_EQ(overlay_.get(Space::kLatest, "c").value(), std::nullopt);
  EXPECT_EQ(scan("", ""), (Map{{"a", "1"}, {"b", "2"}, {"d", "2"}}));
  EXPECT_EQ(scan("", "", 2), (Map{{"a", "1"}, {"b", "2"}}));
  EXPECT_EQ(scan("b", "d"), (Map{{"b", "2"}}));
  EXPECT_EQ(scan("d", "b"), Map{});
  EXPECT_EQ(engine_.get(Space::kLatest, "b").value(), "1")
      << "the engine must not change before the commit";
}

TEST_F(OverlayTest, HistoryBehindItsNotedEndComesWithoutTheEngine) {
  const auto keys_from = [&](const char* begin) {
    std::string keys;
    const auto add = [&](std::string_view key, std::string_view) { return (keys += key, true); };
    EXPECT_TRUE(overlay_.scan(Space::kHistory, begin, "", add).is_ok());
    return keys;
  };
  for (const char* key : {"1", "9"}) overlay_.put(Space::kHistory, key, "");
  ASSERT_TRUE(overlay_.commit().is_ok());
  overlay_.note_end_of_history("2");  // wrong, so that it shows whether the engine is asked
  overlay_.put(Space::kHistory, "2", "");
  EXPECT_EQ(keys_from("1"), "129");
  EXPECT_EQ(keys_from("2"), "2");
  ASSERT_TRUE(overlay_.commit().is_ok());
  EXPECT_EQ(keys_from("2"), "29");
}

TEST_F(OverlayTest, ScansStopWhereTheVisitorSays) {
  seed({{"b", "1"}, {"d", "1"}});
  for (const char* key : {"a", "c", "e"}) overlay_.put(Space::kLatest, key, "2");
  for (std::size_t most = 1; most <= 5; ++most) EXPECT_EQ(scan("", "", most).size(), most);
}

TEST_F(OverlayTest, ErrorsOfTheEngineAreReturned) {
  overlay_.put(Space::kLatest, "a", "1");
  engine_.fail_reads = true;
  EXPECT_EQ(overlay_.get(Space::kLatest, "b").status().code(), base::Code::kIo);
  int seen = 0;
  EXPECT_EQ(overlay_.scan(Space::kLatest, "", "", [&](auto, auto) { return ++seen > 0; }).code(),
            base::Code::kIo);
  engine_.fail_commits = true;
  EXPECT_EQ(overlay_.commit().code(), base::Code::kDiskFull);
}

TEST_F(OverlayTest, CommitsEverySpaceAtOnce) {
  overlay_.put(Space::kLatest, "a", "1");
  overlay_.put(Space::kHistory, "h", "2");
  overlay_.put(Space::kSessions, "s", "3");
  overlay_.put(Space::kMeta, "m", "4");
  EXPECT_GE(overlay_.size_bytes(), 8u);
  ASSERT_TRUE(overlay_.commit().is_ok());
  EXPECT_EQ(engine_.commits, 1);
  EXPECT_EQ(overlay_.size_bytes(), 0u);
  const Rows rows = disk_->rows();
  EXPECT_EQ(rows, (Rows{Map{{"a", "1"}}, Map{{"h", "2"}}, Map{{"s", "3"}}, Map{}, Map{},
                        Map{{"m", "4"}}}));
}

TEST_F(OverlayTest, CommitsRowsInOrderAndEachOnce) {
  for (const char* key : {"b", "c", "a", "b"}) overlay_.put(Space::kLatest, key, "1");
  ASSERT_TRUE(overlay_.commit().is_ok());
  std::vector<std::string> keys;
  for (const EngineBatch::Change& change : engine_.last_batch.changes) keys.push_back(change.key);
  EXPECT_EQ(keys, (std::vector<std::string>{"a", "b", "c"}));
}

TEST_F(OverlayTest, TheEngineNeverHearsOfARowThatCameAndWent) {
  overlay_.put_new(Space::kSessions, "gone", "1");
  overlay_.put_new(Space::kSessions, "stays", "1");
  overlay_.put(Space::kSessions, "stored", "1");
  ASSERT_TRUE(overlay_.commit().is_ok());
  overlay_.put_new(Space::kSessions, "new", "1");
  overlay_.remove(Space::kSessions, "new");
  overlay_.remove(Space::kSessions, "gone");
  EXPECT_EQ(overlay_.get(Space::kSessions, "new").value(), std::nullopt);
  ASSERT_TRUE(overlay_.commit().is_ok());
  ASSERT_EQ(engine_.last_batch.changes.size(), 1u);
  EXPECT_EQ(engine_.last_batch.changes[0].key, "gone");
  EXPECT_EQ(disk_->rows()[static_cast<std::size_t>(Space::kSessions)],
            (Map{{"stays", "1"}, {"stored", "1"}}));
}

void remove_all(Overlay& overlay, Space space) {
  std::vector<std::string> keys;
  EXPECT_TRUE(
      overlay.scan(space, "", "", [&](auto key, auto) { return keys.emplace_back(key), true; })
          .is_ok());
  for (std::string& key : keys) overlay.remove(space, std::move(key));
}

std::string row_of_version(std::uint64_t version) {
  return encode_latest({.version = version}, 0);
}

TEST_F(OverlayTest, MetadataFollowPendingChangesRollbacksAndCommits) {
  const auto version = [&] {
    return overlay_.get_metadata("k").value().value_or(KeyMetadata()).version;
  };
  seed({{"k", row_of_version(1)}});
  overlay_.set_savepoint();
  overlay_.put(Space::kLatest, "k", row_of_version(2));
  EXPECT_EQ(version(), 2u);
  overlay_.roll_back();
  EXPECT_EQ(version(), 1u);
  seed({{"k", row_of_version(3)}});
  EXPECT_EQ(version(), 3u);
  overlay_.remove(Space::kLatest, "k");
  EXPECT_EQ(version(), 0u);
  ASSERT_TRUE(overlay_.commit().is_ok());
  EXPECT_EQ(version(), 0u);
  EXPECT_EQ(engine_.values_read, 0);
}

TEST_F(OverlayTest, MetadataComeFromTheEngineAfterAnotherStateWasInstalled) {
  seed({{"k", row_of_version(1)}, {"damaged", row_of_version(1)}});
  EngineBatch installed;
  installed.put(Space::kLatest, "k", row_of_version(5));
  installed.put(Space::kLatest, "damaged", "\x01");
  ASSERT_TRUE(engine_.commit(installed).is_ok());
  overlay_.clear();
  EXPECT_EQ(overlay_.get_metadata("k").value()->version, 5u);
  EXPECT_EQ(overlay_.get_metadata("damaged").status().code(), base::Code::kCorrupt);
  engine_.fail_reads = true;
  EXPECT_EQ(overlay_.get_metadata("k").status().code(), base::Code::kIo);
}

TEST_F(OverlayTest, NotedVersionsAreLikeRows) {
  Random random(1);
  const auto plain_disk = std::make_shared<MapDisk>();
  MapEngine plain_engine(plain_disk);
  Overlay plain(plain_engine);
  const auto on_both = [&](const auto& act) { act(plain), act(overlay_); };
  Revision revision(1);
  on_both([](Overlay& each) { each.set_savepoint(); });
  for (std::uint32_t i = 0; i < 20'000; ++i) {
    const std::string key(1 + random.below(2), static_cast<char>(random.below(3)));
    const Revision earlier(revision.value -
                           random.below(std::min<std::uint64_t>(revision.value, 9)));
    const std::string row_key = version_key(key, earlier);
    const std::uint64_t act = random.below(20);
    if (act == 0) {
      ASSERT_EQ(overlay_.get(Space::kVersions, row_key).value(),
                plain.get(Space::kVersions, row_key).value());
    } else if (act == 1) {
      overlay_.remove_version(key, earlier);
      plain.remove(Space::kVersions, row_key);
    } else if (act == 2) {
      on_both([](Overlay& each) { each.roll_back(); });
    } else if (act == 3) {
      on_both([](Overlay& each) { EXPECT_TRUE(each.commit().is_ok()); });
      ASSERT_EQ(disk_->rows(), plain_disk->rows()) << i;
      if (i % 2 == 0) on_both([](Overlay& each) { remove_all(each, Space::kVersions); });
    } else if (act > 8) {
      const bool deletes = random.chance(4);
      const std::string latest = row_of_version(i);
      ASSERT_EQ(overlay_.get_metadata(key).value().has_value(),
                plain.get_metadata(key).value().has_value());
      overlay_.put_version(key, deletes ? std::nullopt : std::optional(latest), revision, i);
      deletes ? plain.remove(Space::kLatest, key) : plain.put(Space::kLatest, key, latest);
      plain.put_new(Space::kVersions, version_key(key, revision),
                    encode_version({.sub_index = i, .deleted = deletes}));
    }
    if (act < 3 || act > 8) continue;
    revision = revision.next();
    on_both([](Overlay& each) { each.set_savepoint(); });
  }
}

TEST_F(OverlayTest, AgreesWithAMapThroughRollbacksAndCommits) {
  Random random(1);
  Map truth;
  std::optional<Map> savepoint;
  for (int i = 0; i < 20'000; ++i) {
    const std::string key(1 + random.below(2), static_cast<char>('a' + random.below(5)));
    switch (random.below(8)) {
      case 0:
        overlay_.remove(Space::kLatest, key);
        truth.erase(key);
        break;
      case 1:
        overlay_.set_savepoint();
        savepoint = truth;
        break;
      case 2:
        if (!savepoint) break;
        overlay_.roll_back();
        truth = *savepoint;
        break;
      case 3:
        if (!random.chance(5)) break;
        ASSERT_TRUE(overlay_.commit().is_ok());
        ASSERT_EQ(overlay_.size_bytes(), 0u);
        ASSERT_EQ(disk_->rows()[0], truth);
        savepoint.reset();
        break;
      default:
        overlay_.put(Space::kLatest, key, std::to_string(i));
        overlay_.put_new(Space::kHistory, std::to_string(i), "");
        truth[key] = std::to_string(i);
    }
    const auto found = truth.find(key);
    ASSERT_EQ(overlay_.get(Space::kLatest, key).value(),
              found == truth.end() ? std::nullopt : std::optional(found->second));
    const std::string end(1, static_cast<char>('a' + random.below(6)));
    ASSERT_EQ(scan(key, end),
              key < end ? Map(truth.lower_bound(key), truth.lower_bound(end)) : Map());
  }
}

}  // namespace
}  // namespace kv
