// Runs a thousand seeds of the simulator, and checks that each of them is deterministic and meets
// enough. If a seed fails here, docs/testing.md says how to replay it.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>

#include "sim/simulation.h"
#include "tests/sim/effort.h"

namespace sim {
namespace {

/// Runs a failed seed again and returns its last lines.
std::string explain(std::uint64_t seed, const Options& options) {
  Simulation again(seed, options);
  again.journal().keep(40);
  again.run();
  std::string text = "seed " + std::to_string(seed) + "\n";
  for (const std::string& line : again.journal().kept()) text += "  " + line + "\n";
  return text;
}

/// What must have happened in a thousand short seeds: each kind of trace event that is no
/// violation, each way to crash, each rare branch. A run in which nothing happens shows nothing.
constexpr const char* kToMeet[] = {"answer leadership-lost",
                                   "answer no-leader",
                                   "answer not-leader",
                                   "answer overloaded",
                                   "answer quarantined",
                                   "answer unavailable",
                                   "became-candidate",
                                   "became-follower",
                                   "became-leader",
                                   "became-pre-candidate",
                                   "client gave up",
                                   "client time-out",
                                   "configuration truncated",
                                   "configuration-bound",
                                   "configuration-changing",
                                   "copy refused",
                                   "refused copy calls while its original is down",
                                   "crash as candidate",
                                   "crash as follower",
                                   "crash as leader",
                                   "crash as pre-candidate",
                                   "crash in a joint configuration",
                                   "crash in quarantine",
                                   "crash with a learner",
                                   "crash within a truncation",
                                   "crash with entries that are not applied",
                                   "crash with entries that are not durable",
                                   "crash with unflushed state",
                                   "crash with unsynced log",
                                   "crash without a state",
                                   "directory replaced while its process goes on",
                                   "directory replaced",
                                   "fault left out while a roll-back is unknown",
                                   "handed-over",
                                   "leader stays through a long entry",
                                   "leader-changed",
                                   "load",
                                   "log cut",
                                   "fenced",
                                   "history compacted for room",
                                   "state discarded after a scrub",
                                   "member fenced by a newer generation",
                                   "holder freezes",
                                   "lease ended by time",
                                   "lease renewed",
                                   "lock taken",
                                   "log restarted",
                                   "managed answer lagging",
                                   "managed answer no-leader",
                                   "managed answer overloaded",
                                   "managed answer timeout",
                                   "managed answer timeout-before-send",
                                   "managed answer unknown-session",
                                   "loss before the first commit",
                                   "loss of synced data",
                                   "loss that only peers can tell",
                                   "loss of the state",
                                   "message duplicated",
                                   "message held in a cut",
                                   "message lost",
                                   "message lost in a cut",
                                   "message lost in a reset",
                                   "message overtaken",
                                   "new leader felled",
                                   "no-member",
                                   "old program refuses a newer cluster version",
                                   "opened in quarantine",
                                   "operation left open",
                                   "operator's request done",
                                   "operator's request refused",
                                   "peer-probing",
                                   "peer-refused",
                                   "peer-replicating",
                                   "peer-reset",
                                   "promoted",
                                   "pulled",
                                   "quarantine-ended",
                                   "quarantined",
                                   "recovered",
                                   "restart before anybody told of a loss",
                                   "roll-back of a directory",
                                   "snapshot-dropped",
                                   "snapshot-installed",
                                   "snapshot-receiving",
                                   "snapshot-sending",
                                   "snapshot-sent",
                                   "stalled",
                                   "stepped-down",
                                   "support-withdrawn",
                                   "transfer-aborted",
                                   "truncated",
                                   "vote-granted",
                                   "vote-refused",
                                   "watch goes on at another member",
                                   "watch overtaken by a compaction",
                                   "holder's session evicted",
                                   "read at a time: ok",
                                   "read with a bound",
                                   "session closed",
                                   "stranger is answered sequence-reused",
                                   "stranger is answered unknown-session",
                                   "writer is answered lease-exists",
                                   "writer is answered lease-not-found",
                                   "writer is answered sequence-too-far",
                                   "writer is answered unknown-session"};

/// These must have happened often: members that come, go and begin anew, and the fates of forwarded
/// calls.
constexpr const char* kToMeetOften[] = {"member replaced by one with a new id",
                                        "message of another generation refused",
                                        "checkpoint of leases",
                                        "entries dropped for lack of room",
                                        "write refused for the own room",
                                        "write refused for the room of others",
                                        "finalize refused",
                                        "claim of a lost directory granted",
                                        "claim of a new name granted",
                                        "forwarded call loses its answer",
                                        "forwarded call meets a change of leader",
                                        "forwarded call meets an ended session",
                                        "flag of acknowledgements lowered",
                                        "managed call cancelled",
                                        "program rolled back",
                                        "upgrade finalized",
                                        "recovered by one survivor",
                                        "restored from a snapshot file",
                                        "round on a busy machine",
                                        "scrub",
                                        "certificate refused",
                                        "message of another cluster",
                                        "sleep of several ticks",
                                        "start refused by a failing disk",
                                        "state set aside"};

/// So must these: losses that meet changes of the members or each other, and unusual changes.
constexpr const char* kToMeetInChanges[] = {"addition of a learner that stays one",
                                            "change without force",
                                            "clock stays wrong",
                                            "damage in a power cut",
                                            "fault at a step of a change",
                                            "forced removal after a loss",
                                            "lock taken by a managed holder",
                                            "loss at a learner",
                                            "loss at a stopped member",
                                            "loss at a second member",
                                            "loss at no member",
                                            "loss during a change of the members",
                                            "majority lost",
                                            "member stays away",
                                            "removal after a loss",
                                            "removal of the last voter but one",
                                            "removal while a change is open",
                                            "second loss at one voter",
                                            "step of a change stranded",
                                            "update of addresses",
                                            "vote lost"};

TEST(Seeds, AThousandKeepEveryPromiseAndMeetEverything) {
  std::map<std::string, std::uint64_t, std::less<>> met;
  std::map<std::size_t, std::uint64_t> of_size;
  for (std::uint64_t seed = 1; seed <= effort(1000); ++seed) {
    const Options options = draw_options(seed, draw_nodes(seed));
    Simulation simulation(seed, options);
    simulation.run();
    ASSERT_FALSE(simulation.journal().violation().has_value()) << explain(seed, options);
    for (const auto& [what, times] : simulation.journal().counts()) met[what] += times;
    ++of_size[options.nodes];
  }
  if (!is_full_effort()) return;
  for (std::size_t i = 0; i < kFaults; ++i) {
    const auto name = "fault " + std::string(name_of(static_cast<Fault>(i)));
    EXPECT_GE(met[name], 100u) << name;
  }
  for (const char* what : kToMeet) EXPECT_GE(met[what], 3u) << what;
  for (const char* what : kToMeetOften) EXPECT_GE(met[what], 50u) << what;
  for (const char* what : kToMeetInChanges) EXPECT_GE(met[what], 10u) << what;
  for (std::size_t nodes = 1; nodes <= kMostNodes; ++nodes) EXPECT_GE(of_size[nodes], 10u) << nodes;
  // A run without a majority checks no progress, so it must stay the exception.
  EXPECT_LE(met["majority lost"], 100u);
  EXPECT_GE(met["committed entries lost with a quorum"], 3u);
  EXPECT_GE(met["uncommitted entries kept by a survivor"], 3u);
  EXPECT_GE(met["operation done"], 500'000u);
}

TEST(Seeds, WholeOnesAreLongAndFull) {
  std::size_t without_majority = 0;
  for (std::uint64_t seed = 1; seed <= effort(20); ++seed) {
    const Options options = draw_options(seed, draw_nodes(seed), Length::kWhole);
    Simulation simulation(seed, options);
    simulation.run();
    ASSERT_FALSE(simulation.journal().violation().has_value()) << explain(seed, options);
    EXPECT_GE(simulation.now(), 60 * kSecond) << seed;
    EXPECT_GE(simulation.journal().counts().at("fault"), 20u) << seed;
    // Such a cluster cannot go on: "A majority of the voters must keep its data" in docs/limits.md.
    if (simulation.journal().counts().contains("majority lost")) {
      ++without_majority;
      continue;
    }
    EXPECT_GE(simulation.history().size(), options.worlds.empty() ? 2000u : 100u) << seed;
  }
  EXPECT_LE(without_majority, effort(20) / 10);
}

// In these seeds the simulator itself was wrong. They give other runs once the faults or the
// options are drawn differently; replace them then.
TEST(Seeds, ThatFailedOncePass) {
  const std::uint64_t seeds[] = {
      910274, 910351,  // It gave the only voter a wrong digest, and blamed a learner.
  };
  for (const std::uint64_t seed : seeds) {
    const Options options = draw_options(seed, draw_nodes(seed), Length::kShort, Worlds::kMixed);
    Simulation simulation(seed, options);
    simulation.run();
    EXPECT_FALSE(simulation.journal().violation().has_value()) << explain(seed, options);
  }
}

// In this world an fsync takes a second or more (docs/limits.md). Some of its runs lose voters,
// too.
TEST(Seeds, AKnownMissIsCountedAsSuch) {
  const Options options = draw_options(1228, 5, Length::kShort, Worlds::kMixed);
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    Simulation simulation(seed, options);
    simulation.run();
    ASSERT_EQ(simulation.journal().violation(), std::nullopt) << seed;
    if (simulation.journal().counts().contains("known miss of a fast disk among slow ones")) return;
  }
  FAIL() << "no run has met it";
}

TEST(Seeds, GoAlikeEachTime) {
  std::uint64_t last = 0;
  for (std::uint64_t seed = 301; seed <= 300 + effort(12); ++seed) {
    Simulation first(seed, draw_options(seed, draw_nodes(seed)));
    Simulation second(seed, draw_options(seed, draw_nodes(seed)));
    second.journal().keep(10);
    first.run();
    second.run();
    EXPECT_EQ(first.journal().hash(), second.journal().hash()) << "seed " << seed;
    EXPECT_EQ(first.events(), second.events()) << "seed " << seed;
    EXPECT_NE(first.journal().hash(), last) << "seed " << seed;
    last = first.journal().hash();
  }
}

/// Crashes of every kind while leaders change and logs are truncated and cut, but without any loss
/// of data. So no member may report a loss. The first false alarm is a violation.
TEST(FalseAlarms, NoneInAThousandCrashesWithTruncations) {
  std::uint64_t crashes = 0;
  std::uint64_t truncations = 0;
  std::uint64_t cuts = 0;
  for (std::uint64_t seed = 1; crashes < effort(1000) || truncations < effort(100); ++seed) {
    ASSERT_LE(seed, 200u) << "too few truncations";
    Options options = draw_options(seed, draw_nodes(seed), Length::kShort, Worlds::kFast);
    options.live = {};
    for (const Fault fault : {Fault::kCrashOne, Fault::kCrashSome, Fault::kCrashAll,
                              Fault::kIsolateLeader, Fault::kPartition, Fault::kSlowLog}) {
      options.set(fault);
    }
    options.log_bytes = 8 * 1024;
    options.fault_time = 10 * kSecond;
    options.fault_gap = {30 * kMillisecond, 400 * kMillisecond};
    Simulation simulation(seed, options);
    simulation.run();
    ASSERT_FALSE(simulation.journal().violation().has_value()) << explain(seed, options);
    const auto& counts = simulation.journal().counts();
    const auto count = [&counts](const char* what) {
      const auto at = counts.find(what);
      return at == counts.end() ? 0 : at->second;
    };
    EXPECT_EQ(count("opened in quarantine") + count("quarantined"), 0u) << "seed " << seed;
    crashes += count("crash");
    truncations += count("truncated");
    cuts += count("log cut");
  }
  EXPECT_GE(cuts, effort(50));
}

}  // namespace
}  // namespace sim
