// A verdict counts each kind of anomaly, leads with the worst, and passes those that are allowed.
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "jepsen/check/kinds.h"
#include "jepsen/check_command.h"
#include "jepsen/history/files.h"
#include "jepsen/history/json_lines.h"
#include "jepsen/result.h"
#include "tests/jepsen/histories.h"

namespace jepsen {
namespace {

/// Writes a history as EDN, with a tenth of a second between its events.
class Story {
 public:
  Story& line(const std::string& process, const std::string& type, const std::string& f,
              const std::string& value) {
    edn_ += "{:process " + process + ", :type :" + type + ", :f :" + f + ", :value " + value +
            ", :time " + std::to_string(now_ns_ += 100 * kNsPerMs) + "}\n";
    return *this;
  }
  Story& call(const std::string& f, const std::string& value, const std::string& end = "ok") {
    return line("0", "invoke", f, f == "read" ? "nil" : value).line("0", end, f, value);
  }
  /// Transactions that all overlap.
  Story& together(const std::vector<std::string>& values) {
    for (const char* type : {"invoke", "ok"})
      for (std::size_t i = 0; i < values.size(); ++i)
        line(std::to_string(i), type, "txn", values[i]);
    return *this;
  }
  Story& nemesis(const std::string& f, const std::string& value = "\"n1\"") {
    return line(":nemesis", "info", f, value);
  }
  Story& wait_s(std::uint64_t seconds) {
    now_ns_ += seconds * 1000 * kNsPerMs;
    return *this;
  }

  Judgement judge(const std::string& allowed = "", const std::string& model = "") const {
    History history = history_of(edn_);
    CheckOptions options;
    options.promise = {&model_named(model), parse_kinds(allowed).value()};
    return check(history, options);
  }
  std::string verdict(const std::string& allowed = "", const std::string& model = "") const {
    return name_of(judge(allowed, model).verdict);
  }

 private:
  std::string edn_;
  std::uint64_t now_ns_ = 86'400'000 * kNsPerMs;
};

std::string list_of(const std::vector<int>& elements) {
  std::string text;
  for (const int each : elements) text += " " + std::to_string(each);
  return "[" + text + "]";
}

TEST(Verdicts, CountTheLostElementsAndTheStaleReadsOfASet) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    base::Random random(seed);
    Story story;
    std::vector<int> held = {1000};
    std::uint64_t lost = 0, stale = 0;
    story.call("add", "1000");
    for (int i = 0; i < 200; ++i) {
      story.call("add", std::to_string(held.emplace_back(i)));
      if (random.chance(10)) story.call("members", list_of(held));
      if (i == 7 || random.chance(20)) ++stale, story.call("members", "[]");
      for (int more = i == 9 || random.chance(30) ? 2 : 0; more > 0 && held.size() > 1; --more)
        ++lost, held.pop_back();
    }
    const Judgement judgement = story.call("members", list_of(held)).judge();
    ASSERT_EQ(judgement.anomalies,
              count_of(lost, "lost write") + ", " + count_of(stale, "stale read"));
    ASSERT_EQ(judgement.findings.size(), 2u) << words_of(judgement);
    ASSERT_EQ(story.verdict("stale read"), "invalid");
    ASSERT_EQ(story.verdict("Stale-Reads, lost write"), "valid");
  }
}

/// Calls overlap and time out, and each read may return any earlier value.
TEST(Verdicts, AReplicaThatLagsHasOnlyStaleReads) {
  int stale = 0;
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    base::Random random(seed);
    Story story;
    std::vector<int> past = {0};
    std::map<std::string, std::pair<std::string, std::string>> open;  // f and value, by process
    story.call("write", "0");
    for (int step = 1; step <= 120; ++step) {
      const std::string process = std::to_string(random.below(4)), own = std::to_string(step);
      if (const auto ends = open.extract(process)) {
        auto [f, value] = ends.mapped();
        const bool misses = f == "cas" && std::stoi(value.substr(1)) != past.back();
        if (f == "read") value = std::to_string(past[random.below(past.size())]);
        if (f != "read" && !misses) past.push_back(std::stoi(value.substr(value.find(' ') + 1)));
        story.line(process, misses ? "fail" : random.chance(10) ? "info" : "ok", f, value);
        continue;
      }
      const auto& [f, value] = open[process] =
          random.chance(2)   ? std::pair<std::string, std::string>("read", "nil")
          : random.chance(2) ? std::pair<std::string, std::string>("write", own)
                             : std::pair<std::string, std::string>(
                                   "cas", "[" + std::to_string(past.back()) + " " + own + "]");
      story.line(process, "invoke", f, value);
    }
    const Judgement judgement = story.judge("stale read");
    ASSERT_EQ(judgement.verdict, Verdict::kValid) << seed << "\n" << words_of(judgement);
    stale += judgement.allowed.empty() ? 0 : 1;
  }
  EXPECT_GT(stale, 450);
}

TEST(Verdicts, AStaleReadOfARegisterHidesNothing) {
  Story story;
  story.call("write", "1").call("write", "2").call("read", "1").call("read", "1");
  EXPECT_EQ(story.judge().anomalies, "2 stale reads");
  EXPECT_EQ(story.verdict("stale read"), "valid");
  EXPECT_NE(words_of(story.judge("stale read")).find("marks no last reads"), std::string::npos);
  story.call("cas", "[2 3]").call("cas", "[2 4]").call("read", "9");
  EXPECT_EQ(story.judge().anomalies, "1 lost update, 1 garbage read, 2 stale reads");
  EXPECT_EQ(story.judge("stale read").anomalies, "1 lost update, 1 garbage read");
  EXPECT_EQ(story.verdict("stale read"), "invalid");
}

TEST(Verdicts, AnOldValueInTheLastReadsIsLost) {
  Story story;
  story.call("write", "1").call("write", "2").line(":harness", "info", "last-reads", "nil");
  EXPECT_EQ(story.call("read", "1").call("read", "1").judge().anomalies, "1 lost write");
}

TEST(Verdicts, NoModelPassesAWriteThatOneOfTheLastReadsLacks) {
  Story registers, lists, set;
  const auto last_reads = [](Story& story) -> Story& {
    return story.line(":harness", "info", "last-reads", "nil");
  };
  last_reads(registers.call("write", "1").call("write", "2")).call("read", "1").call("read", "2");
  last_reads(lists.call("txn", "[[:append 1 5]]"))
      .call("txn", "[[:r 1 []]]")
      .call("txn", "[[:r 1 [5]]]");
  last_reads(set.call("add", "1")).call("members", "[]").call("members", "[1]");
  for (const ConsistencyModel& model : kConsistencyModels)
    for (const Story* story : {&registers, &lists, &set})
      EXPECT_EQ(story->judge("stale read", std::string(model.name)).anomalies, "1 lost write");
}

TEST(Verdicts, AStaleReadMakesNoLastReadLookLost) {
  Story story;
  story.line("1", "invoke", "write", "1").call("write", "2").line("1", "ok", "write", "1");
  story.call("read", "2").line(":harness", "info", "last-reads", "nil").call("read", "1");
  EXPECT_EQ(story.judge().anomalies, "1 stale read");
}

TEST(Verdicts, AStaleReadOfASetHidesNoForkAndNoGap) {
  Story story;
  story.call("add", "1").call("add", "2").call("members", "[1]").call("members", "[2]");
  story.call("members", "[1 2]");
  EXPECT_EQ(story.judge("stale read").anomalies, "1 long fork, 1 real-time violation");
  EXPECT_EQ(story.verdict("", "snapshot-isolation"), "invalid");
  EXPECT_EQ(story.verdict("", "read-committed"), "valid");
}

TEST(Verdicts, TransactionsOnRegistersPassNothingAsAStaleRead) {
  Story first;
  first.call("txn", "[[:w 1 100] [:w 2 100]]");
  const Story lost = Story(first).together({"[[:r 1 100] [:w 1 110]]", "[[:r 1 100] [:w 1 120]]"});
  EXPECT_EQ(lost.judge("stale read").anomalies, "1 lost update");
  Story half = first;
  half.call("txn", "[[:w 1 101] [:w 2 101]]").call("txn", "[[:r 1 101] [:r 2 100]]");
  for (const Judgement& each :
       {half.judge("stale read"), half.judge("G2"), half.judge("", "snapshot-isolation")}) {
    EXPECT_EQ(each.verdict, Verdict::kUnknown);
    EXPECT_NE(each.why.find("`append`"), std::string::npos) << each.why;
  }
  EXPECT_EQ(half.verdict("", "serializable"), "invalid");
  EXPECT_EQ(first.call("txn", "[[:r 1 nil]]").verdict(), "invalid") << "nil is an absent key";
}

TEST(Verdicts, ACycleBlamesTheReadOnceAndNamesWhatItLacks) {
  Story story;
  story.call("txn", "[[:append 1 5] [:append 2 6]]").call("txn", "[[:r 1 []] [:r 2 []]]");
  const Judgement judgement = story.call("txn", "[[:r 1 [5]] [:r 2 [6]]]").judge();
  EXPECT_EQ(judgement.anomalies, "1 stale read");
  EXPECT_EQ(judgement.findings[0].why,
            "stale read: process 0 read key 1 without 5, which was appended before it began");
  EXPECT_EQ(judgement.findings[0].culprits, std::vector<std::uint32_t>{1});
  EXPECT_EQ(judgement.findings[0].arrows.size(), 2u);
}

TEST(Verdicts, TheProofNamesTheFaultThatDidTheDamage) {
  Story twice, lost;
  std::vector<int> list = {7, 7};
  twice.nemesis("kill").call("txn", "[[:append 1 7]]").nemesis("heal");
  for (int i = 10; i < 30; ++i)
    twice.call("txn", "[[:append 1 " + std::to_string(list.emplace_back(i)) + "]]");
  twice.nemesis("cut").call("txn", "[[:r 1 " + list_of(list) + "]]");
  lost.call("add", "1").nemesis("cut").nemesis("heal").call("members", "[1]");
  lost.nemesis("kill").nemesis("heal").call("members", "[]");
  for (const Story* story : {&twice, &lost}) {
    const std::string words = words_of(story->judge());
    EXPECT_NE(words.find("kill of n1"), std::string::npos) << words;
    EXPECT_EQ(words.find("cut of n1"), std::string::npos) << words;
  }
  EXPECT_NE(words_of(twice.judge()).find("[7 7 10 …13 more… 24"), std::string::npos);
  EXPECT_NE(words_of(Story().call("write", "1", "fail").call("read", "1").judge())
                .find("wrote 1, which failed"),
            std::string::npos);
}

TEST(Verdicts, AllowingG2TestsSnapshotIsolation) {
  Story skew;
  skew.together({"[[:append 1 1] [:r 2 []]]", "[[:append 2 1] [:r 1 []]]"})
      .together({"[[:append 3 1] [:r 4 []]]", "[[:append 4 1] [:r 3 []]]"});
  EXPECT_EQ(skew.judge().anomalies, "2 G2 cycles");
  EXPECT_EQ(skew.verdict("G2"), "valid");
  const auto beside_skew = [&](const std::vector<std::string>& values) {
    return Story(skew).together(values).judge("G2").anomalies;
  };
  EXPECT_EQ(beside_skew({"[[:append 5 1]]", "[[:append 6 1]]", "[[:r 5 [1]] [:r 6 []]]",
                         "[[:r 6 [1]] [:r 5 []]]"}),
            "1 G-nonadjacent cycle");
  EXPECT_EQ(beside_skew({"[[:r 5 []] [:append 5 1]]", "[[:r 5 []] [:append 5 2]]"}),
            "1 G-single cycle");
  EXPECT_EQ(beside_skew({"[[:r 1 []]]"}), "1 stale read");
}

TEST(Verdicts, EachStaleReadOfALongListIsNamedAndLostElementsAreToo) {
  Story story;
  for (int i = 1; i <= 5000; ++i)
    story.call("txn", "[[:append 1 " + std::to_string(i) + "]]").call("txn", "[[:r 1 []]]");
  EXPECT_EQ(story.judge().anomalies, "5000 stale reads");
  EXPECT_EQ(story.verdict("G-single-realtime"), "valid");
  story.call("txn", "[[:r 1 [1 5000]]]");
  EXPECT_EQ(story.judge("G-single-realtime").anomalies, "4998 lost writes");
}

TEST(Verdicts, TheProofNamesItsFaultByTheClockOfTheCharts) {
  Story story;
  story.call("write", "1").nemesis("start-partition").call("write", "2").call("read", "1");
  const Judgement judgement = story.nemesis("stop-partition").call("read", "2").judge();
  EXPECT_EQ(judgement.findings[0].words,
            (std::vector<std::string>{
                "process 0 wrote 1, from 0.0000 s to 0.1000 s",
                "process 0 wrote 2, from 0.3000 s to 0.4000 s",
                "process 0 read 1, from 0.5000 s to 0.6000 s",
                "the fault in force: start-partition of n1, from 0.2000 s to 0.7000 s"}));
  const Value json = from_json(json_of({}, judgement)).value();
  EXPECT_EQ(to_json(*json.find("counts")), R"({"stale read":1})");
}

TEST(Verdicts, AStoredResultSaysWhetherItOnlyLacksCoverage) {
  const std::string folder = testing::TempDir() + "holdfast-result-" + std::to_string(getpid());
  std::filesystem::create_directories(folder);
  const auto only_lacks_coverage = [&](Verdict of_coverage, Verdict of_sets) {
    Judgement judgement;
    judgement.findings = {{"coverage", of_coverage}, {"set", of_sets}};
    judgement.verdict = worse(of_coverage, of_sets);
    EXPECT_TRUE(write_result(folder, result_of("run", {}, judgement), judgement).is_ok());
    return read_result(folder).value().only_lacks_coverage;
  };
  EXPECT_TRUE(only_lacks_coverage(Verdict::kUnknown, Verdict::kValid));
  EXPECT_FALSE(only_lacks_coverage(Verdict::kUnknown, Verdict::kUnknown));
  EXPECT_FALSE(only_lacks_coverage(Verdict::kUnknown, Verdict::kInvalid));
  EXPECT_FALSE(only_lacks_coverage(Verdict::kValid, Verdict::kValid));
  std::filesystem::remove_all(folder);
}

TEST(Verdicts, AStoreThatNeverReturnsIsUnknown) {
  for (const auto& [begin, end] :
       {std::pair{"start", "stop"}, {"kill", "start"}, {"pause", "resume"}, {"cut", "heal"}}) {
    Story story;
    story.call("write", "1").call("read", "1").nemesis(begin).call("read", "nil", "fail");
    EXPECT_EQ(story.verdict(), "valid") << "the fault lasts";
    EXPECT_EQ(story.nemesis(end).verdict(), "valid") << "nobody has called since";
    EXPECT_EQ(story.call("read", "nil", "fail").verdict(), "unknown") << begin;
    EXPECT_EQ(story.call("read", "1").verdict(), "valid");
  }
}

TEST(Verdicts, RecoveryIsBoundedAfterAFaultThatStopsAllWrites) {
  const auto after = [](std::uint64_t seconds, const std::string& more) {
    Story story;
    story.call("write", "1").call("read", "1");
    story.nemesis("begin", "{:number 1, :recovery_bound_ms 5000" + more + "}")
        .nemesis("proof", "{:number 1}")
        .wait_s(30)
        .nemesis("end", "{:number 1}");
    return story.wait_s(seconds).call("write", "2").judge();
  };
  EXPECT_EQ(after(4, "").verdict, Verdict::kValid);
  EXPECT_EQ(after(6, "").anomalies, "1 case of late recovery");
  EXPECT_EQ(after(6, ", :assumed 1").verdict, Verdict::kUnknown);
}

TEST(Verdicts, AnOkThatSaysNoIsNoSuccess) {
  const auto swap = [](const std::string& field, const std::string& read) {
    Story story;
    story.call("write", "1").line("0", "invoke", "cas", "[1 2]");
    return story.line("0", "ok", "cas", "[1 2], " + field).call("read", read).verdict();
  };
  EXPECT_EQ(swap(":swapped false", "2"), "unknown");
  EXPECT_EQ(swap(":swapped false", "1"), "unknown");
  EXPECT_EQ(swap(":swapped true", "2"), "valid");
  EXPECT_EQ(swap(":retried false", "1"), "invalid");
  Story locks;
  locks.call("acquire", "nil").line("1", "invoke", "acquire", "nil");
  EXPECT_EQ(locks.line("1", "ok", "acquire", "false").verdict(), "unknown");
}

TEST(Verdicts, ALineForEachCallKnowsTheVerbsOfAStore) {
  const auto verdict = [](const std::string& last) {
    std::istringstream file(
        R"({"client":0,"input":{"f":"put","key":"k","value":1},"output":1,"call":1,"return":2}
           {"client":0,"input":{"f":"delete","key":"k"},"output":null,"call":3,"return":4}
           {"client":0,"input":{"f":"get","key":"k"},"call":5,"return":6,"output":)" +
        last + "}");
    History history = read_history("calls", file).value();
    return check(history, {.nil_reads = CheckOptions::NilReads::kNoValue}).verdict;
  };
  EXPECT_EQ(verdict("null"), Verdict::kValid);
  EXPECT_EQ(verdict("1"), Verdict::kInvalid);
}

TEST(Verdicts, AKindThatIsMistypedIsRefused) {
  EXPECT_NE(parse_kinds("stale raed").status().detail().find("did you mean `stale read`"),
            std::string::npos);
}

}  // namespace
}  // namespace jepsen
