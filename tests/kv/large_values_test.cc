// From cluster version 3 on, a large value is stored once, and read only by those who ask for it.
#include <gtest/gtest.h>

#include "kv/row.h"
#include "tests/kv/machine_fixture.h"

namespace kv {
namespace {

class LargeValues : public MachineFixture {
 protected:
  static constexpr std::size_t kKeys = 20, kBytes = 40'000;

  LargeValues() {
    auto engine = std::make_unique<MapEngine>(disk_);
    engine_ = engine.get();
    machine_ = StateMachine::open(std::move(engine), Limits(), 0).value();
    apply(OpenSession{SessionId(1)});
  }
  /// Returns the revision after the last put.
  Revision put_all(char byte) {
    for (std::size_t i = 0; i < kKeys; ++i)
      write({PutOperation{"k" + std::to_string(i), std::string(kBytes + i, byte)}});
    return machine_->position().revision;
  }
  std::size_t stored_values() const {
    std::size_t bytes = 0;
    for (const auto& space : disk_->rows()) {
      for (const auto& [key, row] : space) bytes += row.size();
    }
    return bytes / kBytes;
  }
  RangeResult read(RangeOperation range) {
    range.range = {"k", "l"};
    return std::get<RangeResult>(machine_->read({.then = {range}}).value().results.at(0));
  }
  std::size_t values_read_by(const RangeOperation& range) {
    engine_->bytes_read = 0;
    EXPECT_EQ(read(range).count, kKeys);
    return engine_->bytes_read / kBytes;
  }

  std::shared_ptr<MapDisk> disk_ = std::make_shared<MapDisk>();
  MapEngine* engine_ = nullptr;
};

TEST_F(LargeValues, AreStoredTwiceUntilTheUpgradeAndOnceAfterIt) {
  apply(Upgrade{2});
  put_all('a');
  EXPECT_EQ(stored_values(), 2 * kKeys);
  apply(Upgrade{kValuesOnce});
  EXPECT_EQ(read({}).items.at(0).value, std::string(kBytes, 'a'));
  write({CompactOperation{put_all('b')}});
  while (machine_->sweep(1 << 20, machine_->position().compacted).value().more) {
  }
  EXPECT_EQ(stored_values(), kKeys);
  EXPECT_EQ(read({}).items.at(0).value, std::string(kBytes, 'b'));
}

TEST_F(LargeValues, AreReadOnlyIfTheyAreReturned) {
  apply(Upgrade{kValuesOnce});
  const Revision past = put_all('a');
  write({PutOperation{"other", "1"}});
  for (const Revision at : {Revision(), past}) {
    EXPECT_EQ(values_read_by({.count_only = true, .revision = at}), 0u);
    EXPECT_EQ(values_read_by({.keys_only = true, .revision = at}), 0u);
    EXPECT_EQ(values_read_by({.limit = 3, .revision = at}), 3u);
  }
}

TEST_F(LargeValues, AreMeasuredNowAndInThePast) {
  apply(Upgrade{kValuesOnce});
  const Revision past = put_all('a');
  write({PutOperation{"k0", "small"}, DeleteOperation{{"k1", ""}}});
  for (const Revision at : {Revision(), past}) {
    std::vector<std::size_t> sizes, expected;
    for (const KeyValue& item : read({.revision = at}).items) expected.push_back(item.value.size());
    const RangeOperation range{.range = {"k", "l"}};
    ReplyRoom room(1 << 20);
    ReadBudget budget;
    RangeScan scan(range, at, kFirstRevision, room);
    scan.measure_values(sizes);
    ASSERT_TRUE(scan.advance(*engine_, budget).is_ok());
    EXPECT_EQ(sizes, expected);
    EXPECT_EQ(scan.take().items.at(0).value, "");
  }
}

TEST_F(LargeValues, AnEventThatIsMissingOrOfAnotherKeyIsDamage) {
  apply(Upgrade{kValuesOnce});
  const std::string event = history_key(put_all('a'), 0);
  const Transaction get{.then = {RangeOperation{{"k19", ""}}}};
  std::string row = engine_->get(Space::kHistory, event).value().value();
  row.replace(row.find("k19"), 3, "k18");
  EngineBatch damage;
  damage.put(Space::kHistory, event, row);
  ASSERT_TRUE(engine_->commit(damage).is_ok());
  EXPECT_EQ(machine_->read(get).status().code(), base::Code::kCorrupt);
  damage.remove(Space::kHistory, event);
  ASSERT_TRUE(engine_->commit(damage).is_ok());
  EXPECT_EQ(machine_->read(get).status().code(), base::Code::kCorrupt);
}

}  // namespace
}  // namespace kv
