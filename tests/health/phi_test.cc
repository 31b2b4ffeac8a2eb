// The phi accrual failure detector: known values of phi, and cases in which a careless
// implementation goes wrong.
#include "health/phi.h"

#include <gtest/gtest.h>

#include <cmath>

namespace health {
namespace {

struct Vector {
  double mean_ms, deviation_ms, pause_ms, silent_ms, phi;
};

TEST(Phi, TheReferencesVectors) {
  for (const Vector& each : {Vector{50, 10, 0, 50, 0.301030}, Vector{50, 10, 0, 75, 2.216071},
                             Vector{50, 10, 0, 100, 7.299947}, Vector{50, 20, 50, 100, 0.301030},
                             Vector{50, 20, 50, 175, 4.218005}, Vector{50, 20, 50, 200, 7.299947},
                             Vector{50, 20, 50, 250, 18.132677}, Vector{50, 20, 50, 300, 37.584713},
                             Vector{50, 20, 50, 1000, 2823.877723}}) {
    EXPECT_NEAR(phi(each.silent_ms, each.mean_ms + each.pause_ms, each.deviation_ms), each.phi,
                5e-7 * std::max(1.0, each.phi))
        << each.silent_ms;
  }
}

TEST(Phi, CrossesWhereTheReferenceSays) {
  for (const auto& [value, at_ms] : {std::pair(1, 126), {3, 161}, {5, 182}, {8, 205}, {12, 226}}) {
    EXPECT_LT(phi(at_ms - 1, 100, 20), value);
    EXPECT_GE(phi(at_ms + 1, 100, 20), value);
  }
}

TEST(Phi, IsFiniteAndKnowsNoNegativeSilence) {
  for (const double silent_ms : {-1e9, 0.0, 1e5, 1e7}) {
    EXPECT_TRUE(std::isfinite(phi(silent_ms, 100, 20))) << silent_ms;
  }
  EXPECT_EQ(phi(-5, 100, 20), phi(0, 100, 20));
}

struct Link {
  void pause(std::uint64_t ms) { detector.heard(now_ms += ms, ms); }
  void speak(std::uint64_t ms) {
    for (std::uint64_t i = 0; i < ms / 100; ++i) pause(100);
  }
  void stutter(std::uint64_t pause_ms, std::uint64_t between_ms, std::uint64_t for_ms = 25'000) {
    for (const std::uint64_t end_ms = now_ms + for_ms; now_ms < end_ms; speak(between_ms))
      pause(pause_ms);
  }
  PhiAccrual detector{Timeouts()};
  std::uint64_t now_ms = 1000;
};

TEST(PhiAccrual, ASteadyPeerIsSilentAfterTwoElectionTimeoutsOr600Ms) {
  for (const auto& [election_ms, limit_ms] : {std::pair(40u, 600u), {300, 600}, {5000, 10'000}}) {
    Link link{PhiAccrual(Timeouts{.election_ms = election_ms})};
    link.speak(60'000);
    EXPECT_EQ(link.detector.limit_ms(), limit_ms);
    EXPECT_LT(link.detector.value(150), 1);
    EXPECT_EQ(link.detector.value(60'000), 1000);
  }
}

TEST(PhiAccrual, OneOutageIsNoPatternEvenRightAfterTheStart) {
  for (const std::uint64_t outage_ms : {700, 3000, 6000, 3'600'000}) {
    Link link;
    link.pause(outage_ms);
    for (int i = 0; i < 30; ++i) link.pause(0);  // reports that had waited
    EXPECT_EQ(link.detector.limit_ms(), 600u) << outage_ms;
    EXPECT_EQ(link.detector.stutter_ms(link.now_ms), 0);
  }
}

TEST(PhiAccrual, FrequentAndRarePausesAreLearntAndForgotten) {
  for (const auto& [pause_ms, between_ms] :
       {std::pair(700u, 0u), {700, 300}, {1000, 4000}, {1000, 7000}, {2000, 2000}, {4000, 500}}) {
    SCOPED_TRACE(std::to_string(pause_ms) + " " + std::to_string(between_ms));
    Link link;
    link.stutter(pause_ms, between_ms);
    for (int i = 0; i < 100; ++i) {
      ASSERT_GT(link.detector.limit_ms(), pause_ms);
      ASSERT_LE(link.detector.limit_ms(), 6000u);
      ASSERT_EQ(link.detector.stutter_ms(link.now_ms - between_ms / 2), pause_ms);
      link.stutter(pause_ms, between_ms, 1);
    }
    EXPECT_EQ(link.detector.stutter_ms(link.now_ms + 100), 0);
    link.speak(30'000);
    EXPECT_EQ(link.detector.limit_ms(), 600u);
  }
}

TEST(PhiAccrual, TheLimitIsWherePhiPassesTheThreshold) {
  for (const double threshold : {2.0, 8.0, 16.5}) {
    Link link{PhiAccrual(Timeouts(), threshold)};
    link.stutter(800, 500);
    EXPECT_NEAR(link.detector.value(link.detector.limit_ms()), threshold, 0.1);
  }
}

}  // namespace
}  // namespace health
