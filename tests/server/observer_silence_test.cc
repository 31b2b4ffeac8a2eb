// Who counts as silent: members and links that stutter, outages, and other election timeouts.
#include <gtest/gtest.h>

#include "tests/server/observers.h"

namespace server {
namespace {

using base::MemberId;

class Silence : public ::testing::TestWithParam<std::size_t>, protected testing::ObservedMembers {
 protected:
  using Names = std::set<std::string>;

  void start() {
    make(GetParam());
    leads(1);
    run_ms(3000);
  }
  /// Member 2 stands still so many times.
  void stutter(int times, std::uint64_t pause_ms, std::uint64_t between_ms) {
    for (int i = 0; i < times; ++i) {
      paused_ = {MemberId(2)};
      run_ms(pause_ms);
      paused_.clear();
      run_ms(between_ms);
    }
  }
  /// What member 3 finds once the links from member 2 to these have come and gone for a while.
  Names found_with_flapping(std::uint64_t last_peer) {
    for (int i = 0; i < 20; ++i) {
      if (i == 10) member(3).ever = member(3).standing;
      for (std::uint64_t peer = 1; peer <= last_peer; ++peer) cut(2, peer);
      run_ms(1200);
      cut_.clear();
      run_ms(1500);
    }
    return member(3).ever;
  }
  std::uint64_t ms_until_dead() {
    EXPECT_FALSE(member(1).standing.contains("dead 2"));
    paused_ = {MemberId(2)};
    const std::uint64_t began_ms = now_ms();
    while (!member(1).standing.contains("dead 2") && now_ms() < began_ms + 60'000) run_ms(10);
    return now_ms() - began_ms;
  }
};

TEST_P(Silence, AMemberThatStuttersIsSlowUntilItStopsForGood) {
  start();
  for (const auto& [pause_ms, between_ms] : {std::pair(1200, 300), {1000, 5000}, {3000, 1000}}) {
    SCOPED_TRACE(pause_ms);
    stutter(8, pause_ms, between_ms);
    member(1).ever.clear();
    stutter(10, pause_ms, between_ms);
    EXPECT_EQ(member(1).standing, Names{"slow 2"});
    EXPECT_EQ(member(1).ever, Names{}) << "nothing should come and go";
    const ObserverReport own = member(2).observer.report(now_us_);
    EXPECT_EQ(own.rows.front().row.links.front().limit_ms, 600u) << "its peers are steady";
    EXPECT_LE(ms_until_dead(), 6500u);
    paused_.clear();
    run_ms(31'000);
    EXPECT_EQ(member(1).standing, Names{});
  }
  EXPECT_LE(ms_until_dead(), 1000u);
}

TEST_P(Silence, AnObserverWithHiccupsLearnsToo) {
  start();
  for (const auto& each : members_) {
    if (each->self != MemberId(2)) starved_us_[each->self] = 150'000;
  }
  stutter(10, 1500, 600);
  member(1).ever.clear();
  stutter(3, 1500, 600);
  EXPECT_FALSE(member(1).ever.contains("dead 2"));
}

TEST_P(Silence, RarePausesOfTheWholeHostAccuseNobody) {
  start();
  for (int i = 0; i < 6; ++i) {
    now_us_ += 1'000'000;
    run_ms(6000);
  }
  EXPECT_EQ(member(1).ever, Names{});
}

TEST_P(Silence, AHigherElectionTimeoutOfOthersIsNoStutter) {
  options_.election_ms = 5000;
  start();
  members_.at(0) = std::make_unique<testing::Observed>(MemberId(1), GetParam(), GetParam(),
                                                       ObserverOptions{.epoch = 2});
  cut(2, 3);
  run_ms(11'000);
  EXPECT_EQ(member(1).ever, Names{"partial 2"});
}

TEST_P(Silence, AnEarlierOutageDelaysNothing) {
  start();
  stutter(1, 4000, 1000);
  EXPECT_LE(ms_until_dead(), 1000u);
  const std::string reason = member(1).observer.conditions().at(0).reason;
  EXPECT_TRUE(reason.find(" (phi ") != std::string::npos && reason.ends_with(", limit 600 ms)"))
      << reason;
}

TEST_P(Silence, ANewProcessBeginsAsSteady) {
  start();
  stutter(10, 1500, 500);
  members_.at(1) = std::make_unique<testing::Observed>(MemberId(2), GetParam(), GetParam(),
                                                       ObserverOptions{.epoch = 2});
  run_ms(1000);
  EXPECT_LE(ms_until_dead(), 1000u);
}

TEST_P(Silence, ALinkThatComesAndGoesIsSlow) {
  start();
  EXPECT_EQ(found_with_flapping(1), Names{"slow-link 1"});
}

TEST_P(Silence, AMemberWhoseLinksAllComeAndGoIsSlowAndNotIsolated) {
  start();
  EXPECT_EQ(found_with_flapping(GetParam()), Names{"slow 2"});
  EXPECT_EQ(member(3).stages.find("cpu"), std::string::npos);
  for (std::uint64_t peer = 1; peer <= GetParam(); ++peer) cut(2, peer);
  run_ms(1200);
  EXPECT_FALSE(member(2).standing.contains("isolated 2"));
  run_ms(5300);
  EXPECT_TRUE(member(2).standing.contains("isolated 2"));
}

TEST_P(Silence, AMemberThatHasStutteredIsTheLastChoice) {
  start();
  stutter(10, 1000, 500);
  run_ms(10'000);
  member(1).status.full_reason = "0 MiB are free";
  run_ms(400);
  ASSERT_FALSE(member(1).yielded.empty());
  EXPECT_NE(member(1).yielded.back().first, MemberId(2));
  for (std::uint64_t id = 3; id <= GetParam(); ++id) member(id).status.full_reason = "no room";
  run_ms(3000);
  EXPECT_EQ(member(1).yielded.back().first, MemberId(2));
}

TEST_P(Silence, DeadAndGrayFollowTheElectionTimeout) {
  options_.election_ms = 5000;
  start();
  member(1).core.peers.back().stuck_ticks = 1900;
  run_ms(25'000);
  EXPECT_EQ(member(1).ever, Names{});
  member(1).core.peers.back().stuck_ticks = 2100;
  EXPECT_NEAR(static_cast<double>(ms_until_dead()), 10'250, 250);
  EXPECT_EQ(member(1).ever, (Names{"dead 2", "gray " + std::to_string(GetParam())}));
}

INSTANTIATE_TEST_SUITE_P(Sizes, Silence, ::testing::Values(3, 5));

}  // namespace
}  // namespace server
