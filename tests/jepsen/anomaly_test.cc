// An explanation begins with the name of its anomaly, and that name must be true.
#include "jepsen/check/anomaly.h"

#include <gtest/gtest.h>

#include <sstream>

#include "jepsen/history/files.h"
#include "tests/jepsen/histories.h"

namespace jepsen {
namespace {

std::string whole_call(const std::string& f, const std::string& value,
                       const std::string& end = "ok") {
  const std::string head = "{:process 0, :f :" + f + ", :value ";
  return head + (f == "read" ? "nil" : value) + ", :type :invoke}" + head + value +
         ", :type :" + end + "}";
}

std::string anomaly_in(const std::string& edn) {
  History history = history_of(edn);
  const Finding finding = check(history).findings.front();
  return finding.why.substr(0, finding.why.find(':'));
}

TEST(Anomalies, OfRegisters) {
  const std::string one = whole_call("write", "1"), two = whole_call("write", "2");
  const std::string read = whole_call("read", "1"), swap = whole_call("cas", "[1 2]");
  EXPECT_EQ(anomaly_in(one + two + read), "stale read");
  EXPECT_EQ(anomaly_in(one + two + one + two + read), "stale read");
  EXPECT_EQ(anomaly_in(two + read), "garbage read");
  EXPECT_EQ(anomaly_in(read + one), "future read");
  EXPECT_EQ(anomaly_in(whole_call("write", "1", "fail") + read), "aborted read");
  EXPECT_EQ(anomaly_in(one + swap + swap), "lost update");
  EXPECT_EQ(anomaly_in(whole_call("release", "nil")), "not linearizable");
}

TEST(Anomalies, AnElementIsLostOnlyIfItNeverComesBack) {
  const std::string missed = whole_call("add", "1") + whole_call("members", "[]");
  EXPECT_EQ(anomaly_in(missed), "lost write");
  EXPECT_EQ(anomaly_in(missed + whole_call("members", "[1]")), "stale read");
}

TEST(Anomalies, NoneIsFoundInALinearizableHistory) {
  base::Random random(5);
  for (int i = 0; i < 2000; ++i) {
    const History history = random_history(
        random, {.operations = 30, .values = i % 4, .unknown_percent = 10, .cas_percent = 40});
    Anomalies anomalies(history, "linearizable");
    ASSERT_TRUE(find_wrong_values(history, kAbsent, anomalies).empty()) << i;
  }
}

TEST(Anomalies, ALateFailoverIsNoBreachOfSafetyAndHidesNone) {
  const std::string late = whole_call("write", "1") + whole_call("read", "1") + R"(
    {:process :nemesis, :type :info, :f :begin, :time 1, :value {:number 1, :bound_ms 1500}}
    {:process :nemesis, :type :info, :f :proof, :value {:number 1, :text "gone"}}
    {:process :nemesis, :type :info, :f :end, :time 2000000000, :value {:number 1}})";
  History history = history_of(late);
  std::string why = check(history).why;
  EXPECT_TRUE(why.starts_with("availability: late failover: ")) << why;
  EXPECT_TRUE(why.ends_with("No breach of safety was found")) << why;
  history = history_of(late +
                       R"({:process :harness, :type :info, :f :digests, :value {:a "1", :b "2"}})");
  why = check(history).why;
  EXPECT_TRUE(why.starts_with("digests: divergence: ") && !why.ends_with("found")) << why;
}

TEST(Anomalies, ABusyMachineExcusesALateFailoverAndNothingElse) {
  const auto verdict = [](const char* read, int at_s, int waited_ms, int stalled_ms) {
    History history = history_of(
        whole_call("write", "1") + whole_call("read", read) + R"(
      {:process :nemesis, :type :info, :f :begin, :time 5000000000, :value {:number 1, :bound_ms 1500}}
      {:process :nemesis, :type :info, :f :proof, :value {:number 1, :text "gone"}}
      {:process :nemesis, :type :info, :f :end, :time 7000000000, :value {:number 1}}
      {:process :harness, :type :info, :f :cpu, :time )" +
        std::to_string(at_s) + "000000000, :value {:span_ms 2000, :ran_ms 100, :waited_ms " +
        std::to_string(waited_ms) + ", :stalled_ms " + std::to_string(stalled_ms) + "}}");
    const Judgement judgement = check(history);
    EXPECT_EQ(judgement.verdict == Verdict::kUnknown,
              judgement.why.find("--time-scale") != std::string::npos);
    return judgement.verdict;
  };
  EXPECT_EQ(verdict("1", 7, 1000, 0), Verdict::kUnknown);
  EXPECT_EQ(verdict("1", 7, 0, 600), Verdict::kUnknown);
  EXPECT_EQ(verdict("1", 7, 100, 200), Verdict::kInvalid);
  EXPECT_EQ(verdict("1", 4, 1000, 600), Verdict::kInvalid) << "it was busy before";
  EXPECT_EQ(verdict("2", 7, 1000, 600), Verdict::kInvalid);
}

TEST(Anomalies, ShowInALineForEachCall) {
  const auto verdict = [](const std::string& rest) -> std::string {
    std::istringstream file(R"({"client":0,"input":{"f":"read","value":null},"output":-1,)" + rest +
                            R"(}
      {"client":0,"input":{"f":"write","value":1},"output":1,"call":1,"return":5})");
    auto history = read_history("calls", file);
    return history ? name_of(check(history.value()).verdict) : history.status().detail();
  };
  EXPECT_EQ(verdict(R"("call":6,"return":7)"), "invalid");
  EXPECT_EQ(verdict(R"("call":5,"return":7)"), "valid");
  EXPECT_EQ(verdict(R"("call":6,"return":null)"), "empty");
  EXPECT_EQ(verdict(R"("call":6,"return":7,"consistency":"serializable")"), "empty");
  EXPECT_EQ(verdict(R"("call":6)"), "calls:1: a call has no field `return`");
  EXPECT_TRUE(verdict(R"("call":6,"return":2)").starts_with("calls:1: `call` and `return`"));
}

TEST(Anomalies, ALongKeyThatBeginsWithADeleteIsStillChecked) {
  std::string edn = whole_call("write", "nil");
  for (int i = 1; i <= 1100; ++i) edn += whole_call("write", "1, :revision " + std::to_string(i));
  EXPECT_EQ(anomaly_in(edn + whole_call("read", "2, :revision 1100")), "garbage read");
}

TEST(Anomalies, AStaleReadIsNotBlamedOnTheNextCas) {
  const std::string older = "{:process 1, :f :write, :value 1, :type ";
  EXPECT_EQ(anomaly_in(older + ":invoke}" + whole_call("write", "2, :revision 3") + older +
                       ":ok, :revision 2}" + whole_call("read", "1, :revision 2") +
                       whole_call("cas", "[2 3], :revision 4")),
            "stale read");
}

}  // namespace
}  // namespace jepsen
