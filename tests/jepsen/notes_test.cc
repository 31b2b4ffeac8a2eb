// The checkers for sets, watches, locks and leases, and for how long writes were impossible.
#include <gtest/gtest.h>

#include "jepsen/check/locks.h"
#include "jepsen/check/sets.h"
#include "jepsen/check/watches.h"
#include "tests/jepsen/histories.h"

namespace jepsen {
namespace {

std::string told(const Findings& findings) {
  const Finding& finding = findings.front();
  return finding.verdict == Verdict::kInvalid ? finding.why : name_of(finding.verdict);
}

std::string call(int process, const std::string& f, const std::string& value,
                 const std::string& end = "ok") {
  const std::string head =
      "{:process " + std::to_string(process) + ", :f :" + f + ", :value " + value;
  return head + ", :type :invoke}" + head + ", :type :" + end + "}";
}

TEST(Sets, WhatIsRightPasses) {
  EXPECT_EQ(told(check_sets(history_of(call(0, "add", "1") + call(0, "members", "[1]")))), "valid");
  EXPECT_EQ(told(check_sets(history_of(call(0, "add", "1", "info") + call(1, "members", "[]") +
                                       call(1, "members", "[1]")))),
            "valid");
  EXPECT_EQ(told(check_sets(history_of(call(0, "add", "1")))), "empty");
}

TEST(Sets, WhatIsWrongIsTold) {
  const auto why = [](const std::string& edn) { return told(check_sets(history_of(edn))); };
  EXPECT_EQ(why(call(0, "add", "1") + call(0, "members", "[]")),
            "lost write: the element 1 was acknowledged, and a later read lacks it");
  EXPECT_EQ(why(call(0, "add", "1", "info") + call(1, "members", "[1]") + call(1, "members", "[]")),
            "lost write: the element 1 was seen, and a later read lacks it");
  EXPECT_EQ(why(call(0, "members", "[1]")),
            "garbage read: the element 1 was read and added by nobody");
  EXPECT_EQ(why(call(0, "members", "[1]") + call(0, "add", "1")),
            "future read: the element 1 was read before anybody added it");
  EXPECT_EQ(why(call(0, "add", "1", "fail") + call(0, "members", "[1]")),
            "aborted read: the element 1 was read, though its add had failed");
  const std::string both =
      "{:process 0, :type :invoke, :f :members}"
      "{:process 1, :type :invoke, :f :members}"
      "{:process 0, :type :ok, :f :members, :value [1]}"
      "{:process 1, :type :ok, :f :members, :value [2]}";
  EXPECT_EQ(why(call(2, "add", "1", "info") + call(3, "add", "2", "info") + both),
            "long fork: one read has the element 1, and another lacks it, but has one that the "
            "first lacks");
}

std::string batch(int previous, int revision, const std::string& events) {
  return "{:process :watch-1, :type :info, :f :batch, :value {:previous " +
         std::to_string(previous) + ", :revision " + std::to_string(revision) + ", :events [" +
         events + "]}}";
}
std::string watch(const std::string& batches) {
  const std::string feed =
      "{:process :feed, :type :info, :f :feed, :value {:end 3, :changes [[1 7 5] [2 7 6] [2 8 1] "
      "[3 8 -1]], :others []}}";
  History history =
      history_of(feed + "{:process :watch-1, :type :info, :f :watch, :value {:from 1}}" + batches +
                 "{:process :harness, :type :info, :f :end}");
  const auto all = read_feed(history);
  EXPECT_TRUE(all.is_ok());
  const std::string why = told(check_watches(history, all.value()));
  return why.substr(0, why.find(','));
}

TEST(Watches, WhatIsRightPasses) {
  EXPECT_EQ(watch(batch(0, 1, "[1 0 7 5 -1]") + batch(1, 1, "") +
                  batch(1, 3, "[2 0 7 6 5] [2 1 8 1 -1] [3 0 8 -1 \"?\"]")),
            "valid");
  EXPECT_EQ(watch(""), "empty");
}

TEST(Watches, WhatIsWrongIsTold) {
  const std::string first = batch(0, 1, "[1 0 7 5 -1]");
  EXPECT_EQ(watch(first + batch(1, 3, "[3 0 8 -1 1]")),
            "lost event: watch-1: it received revision 3");
  EXPECT_EQ(watch(first + batch(1, 3, "[2 0 7 6 5] [2 1 8 1 -1]")),
            "lost delete: watch-1: it reached revision 3 without the delete of 8 at revision 3");
  EXPECT_EQ(
      watch(first + batch(1, 2, "[2 0 7 6 5]")),
      "lost event: watch-1: it reached revision 2 without the event of 8 at revision 2");  // half
                                                                                           // of a
                                                                                           // revision
  EXPECT_EQ(watch(first + batch(1, 2, "[2 0 7 6 4] [2 1 8 1 -1]")),
            "wrong event: watch-1: revision 2");
  EXPECT_EQ(watch(first + batch(0, 3, "[2 0 7 6 5] [2 1 8 1 -1] [3 0 8 -1 1]")),
            "wrong event: watch-1: a batch follows revision 0");
  EXPECT_EQ(watch(first + first), "wrong event: watch-1: a batch follows revision 0");
  EXPECT_EQ(watch(first + batch(1, 2, "[2 1 8 1 -1] [2 0 7 6 5]")),
            "wrong event: watch-1: revision 2");
  EXPECT_EQ(watch(first), "lost event: watch-1: it never received 3 changes after revision 1");
}

std::string note(const std::string& who, const std::string& f, const std::string& value = "nil") {
  return "{:process :" + who + ", :type :info, :f :" + f + ", :value " + value + "}";
}
std::string batch_of(const std::string& who, int previous, int revision,
                     const std::string& events = "") {
  return note(who, "batch",
              "{:previous " + std::to_string(previous) + ", :revision " + std::to_string(revision) +
                  ", :events [" + events + "]}");
}
std::string begins(const std::string& who, int from) {
  return note(who, "watch", "{:from " + std::to_string(from) + "}");
}
/// The kinds of anomaly in these notes, beside a watch that is told everything.
std::vector<std::string> anomalies(const std::string& notes) {
  History history = history_of(
      note("feed", "feed", "{:end 3, :changes [[1 7 5] [2 7 -1] [3 8 1]], :others []}") +
      begins("steady", 1) + batch_of("steady", 0, 3, "[1 0 7 5 -1] [2 0 7 -1 5] [3 0 8 1 -1]") +
      notes + note("harness", "end"));
  std::vector<std::string> kinds;
  for (const Finding& each : check_watches(history, read_feed(history).value()))
    if (each.verdict != Verdict::kValid) kinds.push_back(anomaly_of(each));
  return kinds;
}
using Kinds = std::vector<std::string>;

TEST(Watches, ProgressPromisesThatNoEarlierEventIsToCome) {
  const std::string leaves = note("a", "unwatch");
  EXPECT_EQ(anomalies(begins("a", 3) + batch_of("a", 2, 2) + leaves), Kinds{});
  EXPECT_EQ(anomalies(begins("a", 3) + batch_of("a", 2, 3) + leaves), Kinds{"premature progress"});
  EXPECT_EQ(anomalies(begins("a", 3) + batch_of("a", 2, 4) + leaves), Kinds{"premature progress"});
  EXPECT_EQ(anomalies(begins("a", 2) + batch_of("a", 1, 2) + leaves), Kinds{"premature progress"});
  EXPECT_EQ(anomalies(begins("a", 9) + batch_of("a", 8, 3) + leaves), Kinds{"backward progress"});
}

TEST(Watches, OnlyOneWhoseClientHasLeftOrWhoseFeedIsLostMayEndEarly) {
  EXPECT_EQ(anomalies(begins("a", 2) + note("a", "unwatch")), Kinds{});
  EXPECT_EQ(anomalies(begins("a", 2)), Kinds{"lost event"});
  const std::string beyond = begins("a", 4) + batch_of("a", 3, 4, "[4 0 8 2 1]");
  EXPECT_EQ(anomalies(beyond), Kinds{"wrong event"});
  EXPECT_EQ(anomalies(beyond + note("feed", "feed-lost", "{:after 3}")), Kinds{});
}

TEST(Watches, EachKindOfAnomalyIsToldOnce) {
  const auto skips = [](const std::string& who, int from) {
    return begins(who, from) + batch_of(who, from - 1, 3, "[3 0 8 1 -1]");
  };
  EXPECT_EQ(anomalies(skips("a", 2) + skips("b", 2) + skips("c", 1) + skips("d", 9)),
            (Kinds{"lost event", "lost delete", "event before the start"}));
}

std::string holder(int number, const std::string& f, const std::string& more,
                   const std::string& revision = "") {
  return "{:process :holder-" + std::to_string(number) + ", :type :info, :f :" + f +
         ", :value {:lock 1, " + more + "}" + (revision.empty() ? "" : ", :revision " + revision) +
         "}";
}
std::string locks(const std::string& edn) {
  return told(check_locks(history_of(edn)));
}

TEST(Locks, ALateAnswerIsWrongOnlyIfAnotherHeldTheLockDuringTheWholeRevoke) {
  const std::string held = holder(1, "acquired", ":token 3"), freed = holder(1, "released", "");
  const std::string begun = holder(2, "revoking", ""), ended = holder(2, "revoked", "");
  const std::string late = holder(2, "answered", ":token 9");
  EXPECT_TRUE(locks(held + begun + ended + freed + late).starts_with("lock without a lease: "));
  EXPECT_EQ(locks(held + begun + ended + freed), "valid");
  EXPECT_EQ(locks(held + begun + freed + ended + late), "valid");
  EXPECT_EQ(locks(begun + held + ended + freed + late), "valid");
  EXPECT_EQ(locks(held + begun + freed + holder(3, "acquired", ":token 8") + ended + late),
            "valid");
  EXPECT_EQ(locks(held + begun + ended + freed + begun + ended + late), "valid");
  EXPECT_TRUE(locks(held + holder(1, "robbed", ":token 3")).starts_with("lost lock: "));
}

TEST(Locks, OneAtATimeByTheirOwnAccount) {
  const std::string one = holder(1, "acquired", ":token 3");
  EXPECT_EQ(locks(one + holder(1, "lost", ":token 3") + holder(2, "acquired", ":token 9")),
            "valid");
  EXPECT_EQ(locks(one + holder(2, "acquired", ":token 9")),
            "mutual exclusion violated: two processes hold one lock at once");
  EXPECT_EQ(locks(one + holder(1, "released", ":token 3") + holder(2, "acquired", ":token 2")),
            "fencing violated: a later acquisition has no higher token");
  EXPECT_EQ(locks(""), "empty");
}

TEST(Locks, SomebodyTakesTheLockOnceAllFaultsHaveEnded) {
  const std::string first = holder(1, "acquired", ":token 3") + holder(1, "lost", ":token 3") +
                            "{:process :holders, :type :info, :f :last-turn, :value {:lock 1}}";
  const std::string end = "{:process :harness, :type :info, :f :end}";
  EXPECT_EQ(locks(first + holder(2, "acquired", ":token 9") + end), "valid");
  EXPECT_EQ(locks(first + end),
            "deadlock: nobody could take the lock any more, although all faults had ended");
  EXPECT_EQ(locks(first), "valid") << "a run that died has not waited for it";
}

TEST(Locks, TokensAreCheckedWhereTheyCount) {
  const std::string two = holder(1, "acquired", ":token 3") + holder(1, "lost", ":token 3") +
                          holder(2, "acquired", ":token 9") +
                          holder(2, "resource", ":token 9, :admitted 1");
  EXPECT_EQ(locks(two + holder(1, "resource", ":token 3, :admitted 0")), "valid");
  EXPECT_EQ(locks(two + holder(1, "resource", ":token 3, :admitted 1")),
            "fencing violated: the resource accepted a stale token");
  EXPECT_EQ(locks(two + holder(1, "fenced", ":token 3, :applied 1", "7")), "valid");
  EXPECT_EQ(locks(two + holder(1, "fenced", ":token 3, :applied 1", "10")),
            "fencing violated: a write under a token took place at revision 10, after the lock had "
            "gone to another");
  EXPECT_EQ(
      locks(holder(1, "acquired", ":token 3") + holder(1, "fenced", ":token 3, :applied 1", "10") +
            holder(1, "lost", ":token 3") + holder(2, "acquired", ":token 9")),
      "fencing violated: somebody wrote under an older token after this acquisition, at revision "
      "10");
}

std::string lease(std::uint64_t time_ms, const std::string& f, const std::string& more) {
  return "{:process :lease-1, :type :info, :f :" + f + ", :time " + std::to_string(time_ms) +
         "000000, :value {:lease 4, " + more + "}}";
}
std::string leases(const std::string& edn) {
  return told(check_leases(history_of(edn)));
}

TEST(Leases, NeitherTooEarlyNorForEver) {
  const std::string kept = lease(10, "granted", ":ttl_ms 1000, :asked_ns 5000000") +
                           lease(900, "renewed", ":ttl_ms 1000, :asked_ns 890000000");
  EXPECT_EQ(leases(kept + lease(1800, "looked", ":there 1, :begun_ns 1790000000")), "valid");
  EXPECT_EQ(leases(kept + lease(1950, "looked", ":there 0, :begun_ns 1700000000")), "valid");
  EXPECT_EQ(leases(kept + lease(1500, "looked", ":there 0, :begun_ns 1490000000")),
            "early expiry: the lease 4 ended 0.3900 s too early");
  const std::string dropped = kept + lease(1000, "dropped", ":gone_within_ms 3000");
  EXPECT_EQ(leases(dropped + lease(3000, "looked", ":there 1, :begun_ns 2990000000")), "valid");
  EXPECT_EQ(leases(dropped + lease(4500, "looked", ":there 1, :begun_ns 4490000000")),
            "missed expiry: the lease 4 was no longer renewed, and its key is still there");
  EXPECT_EQ(leases(kept), "empty");
}

std::string nemesis(std::uint64_t time_ms, const std::string& f, const std::string& more) {
  return "{:process :nemesis, :type :info, :f :" + f + ", :time " + std::to_string(time_ms) +
         "000000, :value {:number 1, " + more + "}}";
}
std::string write_at(std::uint64_t ms, int value) {
  const std::string head = "{:process 0, :f :write, :value [1 " + std::to_string(value) +
                           "], :time " + std::to_string(ms) + "000000";
  return head + ", :type :invoke}" + head + ", :type :ok}";
}
Finding availability(const std::string& edn) {
  const History history = history_of(edn);
  return check_availability(history, episodes_of(history), 1).front();
}

TEST(Availability, HowLongWritesStayAway) {
  const auto run = [](int gap_ms) {
    return write_at(10, 1) + write_at(500, 2) +
           nemesis(510, "begin", ":fault \"kill\", :targets \"n1\", :bound_ms 1500") +
           nemesis(520, "proof", ":text \"its process is gone\"") +
           write_at(500 + static_cast<std::uint64_t>(gap_ms), 3) + nemesis(4000, "end", "") +
           write_at(4010, 4) + write_at(4020, 5);
  };
  const History history = history_of(run(900));
  const auto episodes = episodes_of(history);
  ASSERT_EQ(episodes.size(), 1u);
  EXPECT_EQ(episodes[0].writes, 1u);
  EXPECT_EQ(episodes[0].longest_ms, 2610u);
  EXPECT_EQ(episodes[0].recovery_ms, 10u);
  EXPECT_EQ(availability(run(900)).verdict, Verdict::kInvalid);
  std::string often;
  for (std::uint64_t ms = 1400; ms < 4000; ms += 100) often += write_at(ms, static_cast<int>(ms));
  const std::string begin =
      write_at(10, 1) + nemesis(510, "begin", ":fault \"kill\", :targets \"n1\", :bound_ms 1500");
  const std::string proof = nemesis(520, "proof", ":text \"its process is gone\"");
  const std::string rest = often + nemesis(4000, "end", "") + write_at(4010, 4);
  EXPECT_EQ(availability(begin + proof + rest).verdict, Verdict::kValid);
  EXPECT_EQ(availability(begin + rest).why,
            "ineffective fault: kill of n1 at 0.5000 s: the member shows no sign of it");
  EXPECT_EQ(availability(begin + proof + rest +
                         nemesis(4100, "skipped", ":fault \"hang-disk\", :text \"no answer\""))
                .verdict,
            Verdict::kUnknown);
  EXPECT_EQ(availability(write_at(10, 1)).verdict, Verdict::kEmpty);
  const Finding skipped =
      availability(begin + nemesis(520, "skipped", ":fault \"kill\", :text \"no answer\"") + rest);
  EXPECT_EQ(skipped.verdict, Verdict::kUnknown)
      << "a fault that could not be injected cannot show at its victim";
  EXPECT_EQ(skipped.why, "a fault could not be injected: kill: no answer");
}

TEST(Availability, IsJudgedUntilTheNextFaultBegins) {
  const auto run = [](std::uint64_t first_ms) {
    std::string writes;
    for (std::uint64_t ms = first_ms; ms < 6000; ms += 100)
      writes += write_at(ms, static_cast<int>(ms));
    return write_at(100, 1) +
           nemesis(110, "begin", ":fault \"kill\", :targets \"n1\", :bound_ms 1500") +
           nemesis(120, "proof", ":text \"its process is gone\"") + write_at(150, 2) +
           nemesis(200, "end", "") + write_at(210, 3) + writes;
  };
  EXPECT_EQ(availability(run(300)).verdict, Verdict::kValid);
  EXPECT_EQ(availability(run(2000)).why,
            "late failover: kill of n1 at 0.0100 s: writes paused for 1.79 s (limit 1.5 s)");
}

}  // namespace
}  // namespace jepsen
