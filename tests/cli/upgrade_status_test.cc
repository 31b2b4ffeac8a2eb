#include "cli/diagnose/upgrade_status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace client::ctl {
namespace {

class UpgradeStatusTest : public testing::Test {
 protected:
  using Stage = UpgradeStatus::Stage;

  UpgradeStatusTest() {
    for (std::uint64_t id = 1; id <= 3; ++id) {
      MemberRow& row = cluster_.members.emplace_back();
      row.name = "n" + std::to_string(id);
      row.reachable = true;
      row.status.header.member = base::MemberId(id);
      row.status.version = "0.1.0";
      row.status.leader = base::MemberId(1);
      row.status.last = base::Index(100);
    }
  }
  MemberStatus& upgraded(std::size_t id) {
    MemberStatus& status = cluster_.members.at(id - 1).status;
    status.version = "0.3.0";
    status.max_cluster_version = kv::kMaxClusterVersion;
    return status;
  }
  UpgradeStatus now() const { return upgrade_of(cluster_); }

  ClusterStatus cluster_;
};

TEST_F(UpgradeStatusTest, GoesThroughItsStages) {
  EXPECT_EQ(now().stage, Stage::kNotBegun);
  EXPECT_EQ(reminder_of(now()), "");
  upgraded(3);
  EXPECT_EQ(now().stage, Stage::kProving);
  EXPECT_THAT(reminder_of(now()), testing::HasSubstr("unfinished"));
  upgraded(3).agreement = {{base::MemberId(1), base::MemberId(2)}, 1234};
  EXPECT_EQ(now().stage, Stage::kProving) << "other processes of n1 and n2 have agreed";
  for (const std::size_t i : {0, 1})
    cluster_.members.at(i).status.agreement = {{base::MemberId(3)}, 9};
  EXPECT_THAT(simple_of(now()), testing::HasSubstr("agreed with n1, n2 over 1234 entries"));
  EXPECT_THAT(simple_of(now()), testing::HasSubstr("Restart n1, n2 with the new program"));
  EXPECT_THAT(check_finalize(now()).detail(), testing::HasSubstr("n1, n2 cannot apply"));
  upgraded(1), upgraded(2);
  EXPECT_EQ(now().stage, Stage::kReady);
  EXPECT_TRUE(now().rows.at(2).agreed_with.empty()) << "the same program proves nothing";
  EXPECT_TRUE(check_finalize(now()).is_ok());
  upgraded(1).cluster_version = kv::kMaxClusterVersion;
  EXPECT_EQ(now().stage, Stage::kFinished);
  EXPECT_EQ(reminder_of(now()), "");
}

TEST_F(UpgradeStatusTest, AimsAtTheNewestVersionThatAMemberOffers) {
  for (MemberRow& row : cluster_.members) row.status.max_cluster_version = 2;
  EXPECT_EQ(now().stage, Stage::kReady);
  EXPECT_EQ(now().target, 2u);
  EXPECT_TRUE(check_finalize(now()).is_ok());
  for (MemberRow& row : cluster_.members) row.status.cluster_version = 2;
  EXPECT_EQ(now().stage, Stage::kNotBegun);
  EXPECT_EQ(now().target, kv::kMaxClusterVersion);
  EXPECT_EQ(upgrade_of(cluster_, 2).stage, Stage::kFinished);
  EXPECT_TRUE(check_finalize(upgrade_of(cluster_, 2)).is_ok()) << "a finalize can be repeated";
  EXPECT_EQ(reminder_of(now()), "");
}

TEST_F(UpgradeStatusTest, SaysThatTheProofWasSkipped) {
  upgraded(2), upgraded(3);
  EXPECT_THAT(simple_of(now()), testing::HasSubstr("No scrub has compared"));
}

TEST_F(UpgradeStatusTest, AFailedScrubCountsMoreThanALaterAgreement) {
  for (const std::size_t id : {1, 2, 3}) upgraded(id).agreement = {{base::MemberId(1)}, 9};
  upgraded(3).diverged = "its state after entry 7 differs";
  EXPECT_THAT(simple_of(now()), testing::HasSubstr("Start the old one on n3"));
  EXPECT_FALSE(check_finalize(now()).is_ok());
}

TEST_F(UpgradeStatusTest, StatesThatDifferWithoutAMajorityStopItToo) {
  for (const std::size_t id : {1, 2, 3}) upgraded(id);
  cluster_.conditions.emplace_back().condition.kind = "states-differ";
  EXPECT_EQ(now().stage, Stage::kDiverged);
  EXPECT_FALSE(check_finalize(now()).is_ok());
}

TEST_F(UpgradeStatusTest, NamesAMemberThatOnlyTheLeaderKnows) {
  for (const std::size_t id : {1, 2, 3}) upgraded(id);
  cluster_.members[0].leader = true;
  upgraded(1).peers.emplace_back().name = "n4";
  EXPECT_THAT(simple_of(now()), testing::HasSubstr("No answer from n4"));
  EXPECT_THAT(check_finalize(now()).detail(), testing::HasSubstr("no answer from n4"));
  upgraded(1).cluster_version = kv::kMaxClusterVersion;
  EXPECT_THAT(simple_of(now()), testing::HasSubstr("No answer from n4"));
  cluster_.members.clear();
  EXPECT_EQ(now().stage, Stage::kUnknown);
}

TEST_F(UpgradeStatusTest, StatesThatWaitForALeaderShowNoUpgrade) {
  for (const std::size_t id : {1, 2, 3}) upgraded(id).leader = {};
  EXPECT_EQ(reminder_of(now()), "");
  EXPECT_THAT(simple_of(now()), testing::HasSubstr("need a leader"));
  upgraded(1).commit = base::Index(100);
  EXPECT_EQ(now().stage, Stage::kReady);
  upgraded(1).quarantined = true;
  EXPECT_EQ(reminder_of(now()), "");
}

TEST_F(UpgradeStatusTest, ANewClusterHasNoUpgrade) {
  for (const std::uint64_t last : {0, 5}) {
    for (const std::size_t id : {1, 2, 3}) upgraded(id).last = base::Index(last);
    EXPECT_EQ(now().stage, Stage::kForming);
    EXPECT_EQ(reminder_of(now()), "");
  }
  upgraded(1).header.applied = base::Index(5);
  EXPECT_EQ(now().stage, Stage::kReady);
}

}  // namespace
}  // namespace client::ctl
