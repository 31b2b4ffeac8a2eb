// When a leader compacts for room, and when it transfers leadership instead.
#include <gtest/gtest.h>

#include "tests/server/observers.h"

namespace server {
namespace {

class SpaceOfMembers : public ::testing::Test, protected testing::ObservedMembers {
 protected:
  using Revision = base::Revision;
  static constexpr health::LowSpace kLow{}, kAsks{Revision(1), Revision(40)};

  SpaceOfMembers() {
    make(4, 3);
    leads(1);
    for (auto& each : members_) {
      kv::Position& position = each->status.position;
      position.term = each->core.term;
      position.revision = Revision(101);
      position.retention = kv::kFirstRetention;
    }
  }
  /// Up to where member `at` would compact after these reports; 0: not at all.
  std::uint64_t after(const std::vector<std::optional<health::LowSpace>>& reports,
                      std::uint64_t at = 1) {
    for (std::size_t i = 0; i < reports.size(); ++i) member(i + 1).own.low_space = reports[i];
    run_ms(1500);
    const auto needed = member(at).observer.needed_compaction(now_us_, member(at).status);
    return needed ? needed->to.value : 0;
  }
};

TEST_F(SpaceOfMembers, ALeaderCompactsIfNoMajorityHasRoom) {
  EXPECT_EQ(after({kLow, kLow, kLow, kAsks}), 0U) << "only a learner asks";
  EXPECT_EQ(after({kAsks, kLow, kLow}), 40U);
  EXPECT_EQ(after({kAsks, kLow, {}}), 40U);
  EXPECT_EQ(after({{}, kAsks, kLow}), 40U);
  EXPECT_EQ(after({}, 2), 0U) << "it does not lead";
  EXPECT_EQ(after({{}, {{Revision(1), Revision(99)}}, kLow}), 51U) << "at most half";
  EXPECT_EQ(after({{}, kAsks, {}}), 0U);
  EXPECT_TRUE(member(1).yielded.empty());
}

TEST_F(SpaceOfMembers, ALeaderTransfersToAMajorityWithRoom) {
  EXPECT_EQ(after({kAsks, {}, {}}), 0U);
  EXPECT_FALSE(member(1).yielded.empty());
}

TEST_F(SpaceOfMembers, AMemberWithRoomCountsThroughARestartButNotForEver) {
  paused_.insert(base::MemberId(3));
  after({{}, kAsks, {}});
  run_ms(20'000);
  EXPECT_EQ(after({}), 0U);
  run_ms(40'000);
  EXPECT_EQ(after({}), 40U);
}

TEST_F(SpaceOfMembers, ARequestCountsOnceAndOnlyUnderTheDefaultPolicy) {
  kv::Position& position = member(1).status.position;
  for (const kv::Retention other : {kv::Retention{}, {999'999, 0}, {1'000'000, 1000}}) {
    position.retention = other;
    EXPECT_EQ(after({kLow, kAsks, kAsks}), 0U);
  }
  position.retention = kv::kFirstRetention;
  position.compacted = Revision(39);
  EXPECT_EQ(after({}), 0U);
}

}  // namespace
}  // namespace server
