// What a run needs to pass, apart from correct answers: it must have tested enough, its members
// must hold the same data, and it must have come to its end.
#include <gtest/gtest.h>

#include "jepsen/check/coverage.h"
#include "jepsen/check/revisions.h"
#include "jepsen/check/watches.h"
#include "tests/jepsen/histories.h"

namespace jepsen {
namespace {

std::string about(const std::string& nemesis, int nodes = 1, int rate = 100) {
  return "{:process :harness, :type :info, :f :run, :value {:workload \"register\", :nemesis \"" +
         nemesis + "\", :nodes " + std::to_string(nodes) + ", :rate " + std::to_string(rate) + "}}";
}
/// With a last call that observes a write, so that the run is not empty.
const char* const kEnd = R"(
  {:process 99, :type :invoke, :f :txn, :value [[:w 2 1] [:r 2 nil]]}
  {:process 99, :type :ok, :f :txn, :value [[:w 2 1] [:r 2 1]]}
  {:process :harness, :type :info, :f :end})";

/// Pairs of writes to one key. The two writes of a pair overlap, and the pairs are 10 ms apart.
std::string pairs(int count, const std::string& end, int from_ms = 0) {
  std::string text;
  for (int i = 0; i < count; ++i) {
    for (const char* const type : {"invoke", end.c_str()}) {
      for (int process = 0; process < 2; ++process)
        text += "{:process " + std::to_string(end == "info" ? 2 * i + process : process) +
                ", :f :write, :value [1 " + std::to_string(from_ms * 1000 + 2 * i + process) +
                "], :type :" + type + ", :node \"n1\", :time " +
                std::to_string((from_ms + i * 10 + 1) * 1'000'000LL) + "}";
    }
  }
  return text;
}
std::string kill_at(int ms, const char* f) {
  return "{:process :nemesis, :type :info, :f :" + std::string(f) + ", :time " +
         std::to_string(ms * 1'000'000LL) +
         ", :value {:number 1, :fault \"kill\", :targets \"n1\", :bound_ms 5000, :text \"gone\"}}";
}
std::string coverage(const std::string& edn) {
  const History history = history_of(edn);
  const auto episodes = episodes_of(history);
  const Finding finding = check_coverage(history, episodes, find_observed(history, kAbsent, true),
                                         indeterminate_permille(history, episodes));
  return finding.verdict == Verdict::kUnknown ? finding.why : name_of(finding.verdict);
}

TEST(Coverage, ARunThatLookedTooLittleIsNoPass) {
  EXPECT_EQ(coverage(about("none") + pairs(50, "ok")), "valid");
  EXPECT_EQ(coverage(pairs(50, "ok")), "empty");
  EXPECT_EQ(coverage(about("none", 3) + pairs(50, "ok")), "only 1 member served calls");
  EXPECT_EQ(coverage(about("none", 1, 1000) + pairs(50, "ok")).substr(0, 5), "only ");
  EXPECT_EQ(coverage(about("none") + pairs(50, "ok") + pairs(30, "info", 600)).substr(0, 5),
            "37.5%");
}

TEST(Coverage, AnOwnStoreMayBeInDoubtUntilItsVictimServesAgain) {
  const auto share = [](const std::string& after) {
    History history = history_of(about("kill") + pairs(50, "ok") + kill_at(550, "begin") +
                                 pairs(10, "info", 600) + kill_at(750, "end") + after);
    history.about["own_store"] = "nodes";
    return indeterminate_permille(history, episodes_of(history));
  };
  EXPECT_EQ(share(pairs(30, "info", 800)), 0u);
  EXPECT_GT(share(pairs(1, "ok", 800) + pairs(30, "info", 900)), 350u);
}

TEST(Coverage, ATimeScaleLeavesMoreTimeForTheSameCalls) {
  const auto at_scale = [](const std::string& scale) {
    std::string head = about("none", 1, 1000);
    head.insert(head.find(":rate"), ":time_scale " + scale + ", ");
    return coverage(head + pairs(50, "ok"));  // 200 calls a second
  };
  EXPECT_EQ(at_scale("2").substr(0, 5), "only ");
  EXPECT_EQ(at_scale("3"), "valid");
}

TEST(Coverage, EachFaultThatWasAskedForMustHaveHappened) {
  const std::string run = pairs(50, "ok") + kill_at(510, "begin") + kill_at(520, "proof") +
                          pairs(10, "ok", 530) + kill_at(700, "end");
  const std::string read = "{:process 0 :f :read :time 800000000 :type ";
  EXPECT_EQ(coverage(about("kill") + run + read + ":invoke :value [1 nil]}" + read +
                     ":ok :value [1 530019]}"),
            "valid");
  EXPECT_TRUE(coverage(about("kill") + run).starts_with("no call succeeded after the last fault"));
  EXPECT_EQ(coverage(about("kill+isolate") + run), "isolate was asked for, and never happened");
  EXPECT_EQ(coverage(about("kill") + pairs(50, "ok") + kill_at(510, "begin") + kill_at(700, "end")),
            "nothing was written during any kill");
}

TEST(Coverage, CallsThatNeverMeetTellNothing) {
  std::string alone = about("none");
  for (int i = 0; i < 100; ++i)
    for (const char* const type : {"invoke", "ok"})
      alone += "{:process 0, :f :write, :value [1 " + std::to_string(i) + "], :type :" + type +
               ", :node \"n1\", :time " + std::to_string((i * 5 + 1) * 1'000'000LL) + "}";
  EXPECT_EQ(coverage(alone),
            "only 0.0% of the writes were contended; raise --clients, or lower --keys");
}

TEST(Coverage, OnlyAHardCaseThatIsDemandedMustBeMet) {
  const auto with = [](const std::string& value) {
    return coverage(about("none") + pairs(50, "ok") +
                    "{:process :harness :type :info :f :cases :value " + value + "}");
  };
  EXPECT_EQ(with(R"({:met [["a" 1] ["b" 0]] :demanded ["a"]})"), "valid");
  EXPECT_EQ(with(R"({:met [["a" 1] ["b" 0]] :demanded ["b"]})"),
            "the run never met b; raise --duration");
}

std::string judged(const std::string& edn, std::vector<std::string> required = {}) {
  History history = history_of(edn);
  CheckOptions options;
  options.required = std::move(required);
  const Judgement judgement = check(history, options);
  return std::string(name_of(judgement.verdict)) + ": " + judgement.why;
}

TEST(Judgement, ARunMustComeToItsEndWithoutAComplaint) {
  const std::string run = about("none") + pairs(50, "ok");
  EXPECT_EQ(judged(run + kEnd).substr(0, 6), "valid:");
  EXPECT_EQ(judged(run), "unknown: run: the run did not complete");
  EXPECT_EQ(judged(run + "{:process :n1, :type :info, :f :wrong, :value \"CHECK failed\"}" + kEnd),
            "invalid: run: n1: CHECK failed");
}

TEST(Judgement, MembersMustHoldTheSame) {
  const auto digests = [](const std::string& second) {
    return "{:process :harness, :type :info, :f :digests, :value {:n1 \"a at 9\", :n2 \"" + second +
           "\"}}";
  };
  const std::string run = about("none") + pairs(50, "ok");
  EXPECT_EQ(judged(run + digests("a at 9") + kEnd).substr(0, 6), "valid:");
  EXPECT_EQ(judged(run + digests("b at 9") + kEnd).substr(0, 17), "invalid: digests:");
  EXPECT_EQ(judged(run + digests("b at 10") + kEnd).substr(0, 17), "unknown: digests:");
}

TEST(Judgement, MembersMustHoldTheSameKeys) {
  const auto told = [](const std::string& f, const std::string& second) {
    return "{:process :harness, :type :info, :f :" + f + ", :value {:n1 \"a at 9\", :n2 \"" +
           second + "\"}}";
  };
  const std::string run = about("none") + pairs(50, "ok");
  EXPECT_EQ(
      judged(run + told("digests", "a at 9") + told("contents", "a at 9") + kEnd).substr(0, 6),
      "valid:");
  EXPECT_EQ(
      judged(run + told("digests", "a at 9") + told("contents", "b at 9") + kEnd).substr(0, 17),
      "invalid: digests:");
  EXPECT_EQ(
      judged(run + told("contents", "b at 9") + told("digests", "a at 10") + kEnd).substr(0, 17),
      "invalid: digests:")
      << "what cannot be compared should not hide what differs";
}

/// The client got no answer for 2 s, and then the store said that its write had been applied. So
/// the outage lasted until the next answer.
TEST(Judgement, AWriteWithoutAnAnswerEndsNoOutage) {
  const auto at = [](int ms) { return ", :time " + std::to_string(ms * 1'000'000LL) + "}"; };
  const std::string write = "{:process 7, :f :write, :value [1 7000]";
  const std::string run = about("kill") + pairs(50, "ok") + kill_at(510, "begin") +
                          kill_at(520, "proof") + write + ", :type :invoke" + at(530) + write +
                          ", :type :info" + at(4000) + pairs(10, "ok", 7000) +
                          kill_at(7200, "end") + pairs(10, "ok", 7300);
  const std::string applied = "{:process :resolver, :type :info, :f :resolve, :value {:invoke " +
                              std::to_string(1 + 200 + 2) + ", :applied 1}, :revision 0}";
  EXPECT_EQ(judged(run + applied + kEnd),
            "invalid: availability: late failover: kill of n1 at 0.5100 s: writes paused for 6.491 "
            "s (limit 5 s). No breach of safety was found");
}

TEST(Judgement, WhatIsRequiredMustHaveHadSomethingToCheck) {
  const std::string run = about("none") + pairs(50, "ok") + kEnd;
  EXPECT_EQ(judged(run, {"watch"}).substr(0, 13), "empty: watch:");
}

/// When holdfast-jepsen is killed, its feed (the list of all changes) may end earlier than what
/// clients and watches have seen. Such later changes are no errors.
TEST(Judgement, WhatLiesBeyondTheFeedOfARunThatDiedIsNotHeldAgainstIt) {
  const std::string begin =
      about("none") +
      "{:process :feed, :type :info, :f :feed, :value {:end 1, :changes [[1 1 "
      "5]], :others []}}"
      "{:process :watch-1, :type :info, :f :watch, :value {:from 1}}";
  const auto batch = [](const std::string& first) {
    return "{:process :watch-1, :type :info, :f :batch, :value {:previous 0, :revision 2, :events "
           "[" +
           first + " [2 0 1 6 5]]}}";
  };
  const auto watch = [&](const std::string& edn) {
    History history = history_of(edn);
    return check_watches(history, read_feed(history).value()).front().verdict;
  };
  EXPECT_EQ(watch(begin + batch("[1 0 1 5 -1]")), Verdict::kValid);
  EXPECT_EQ(watch(begin + batch("[1 0 1 5 -1]") + kEnd), Verdict::kInvalid);
  EXPECT_EQ(watch(begin + batch("[1 0 1 4 -1]")), Verdict::kInvalid)
      << "the feed does hold this revision, with another value";
  // A write with an unknown outcome was seen by another client, although the feed ends before it.
  const std::string unknown =
      "{:process 2, :f :write, :value [1 5], :type :invoke}"
      "{:process 2, :f :write, :value [1 5], :type :ok, :revision 1}"
      "{:process 0, :f :write, :value [1 6], :type :invoke}"
      "{:process 0, :f :write, :value [1 6], :type :info}"
      "{:process 1, :f :cas, :value [1 [6 7]], :type :invoke}"
      "{:process 1, :f :cas, :value [1 [6 7]], :type :ok, :revision 3}";
  History history = history_of(begin + unknown);
  const Feed feed = read_feed(history).value();
  EXPECT_EQ(check_revisions(history, feed).front().verdict, Verdict::kValid);
}

}  // namespace
}  // namespace jepsen
