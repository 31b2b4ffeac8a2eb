// The checker for transactions that append to lists and read them. Each anomaly is shown in the
// smallest history that has it.
#include <gtest/gtest.h>

#include "jepsen/check/appends.h"
#include "tests/jepsen/histories.h"

namespace jepsen {
namespace {

/// The begin and the end of one transaction of a process, as EDN.
std::string txn(int process, const std::string& end, const std::string& value) {
  const std::string head = "{:process " + std::to_string(process) + ", :f :txn, :value " + value;
  return head + ", :type :invoke}" + head + ", :type :" + end + "}";
}
/// Only the begin of a transaction, or only its end.
std::string begin(int process, const std::string& value) {
  return "{:process " + std::to_string(process) + ", :f :txn, :type :invoke, :value " + value + "}";
}
std::string end(int process, const std::string& value) {
  return "{:process " + std::to_string(process) + ", :f :txn, :type :ok, :value " + value + "}";
}
/// Several transactions that all overlap.
std::string together(const std::vector<std::string>& values) {
  std::string begins, ends;
  for (std::size_t i = 0; i < values.size(); ++i) {
    begins += begin(static_cast<int>(i), values[i]);
    ends += end(static_cast<int>(i), values[i]);
  }
  return begins + ends;
}
std::string why(const std::string& edn) {
  const Finding finding = check_appends(history_of(edn)).front();
  return finding.verdict == Verdict::kInvalid ? finding.why.substr(0, finding.why.find(':'))
                                              : name_of(finding.verdict);
}

TEST(Appends, WhatIsRightPasses) {
  EXPECT_EQ(why(txn(0, "ok", "[[:append 1 5]]") + txn(0, "ok", "[[:r 1 [5]]]")), "valid");
  EXPECT_EQ(why(txn(0, "ok", "[[:append 1 5] [:r 1 [5]]]")), "valid");
  EXPECT_EQ(why(txn(0, "info", "[[:append 1 5]]") + txn(1, "ok", "[[:r 1 []]]")), "valid");
  EXPECT_EQ(why(txn(0, "ok", "[[:append 1 5]]")), "empty");
}

TEST(Appends, WhatWasReadThatNobodyAppended) {
  EXPECT_EQ(why(txn(0, "ok", "[[:r 1 [5]]]")), "garbage");
  EXPECT_EQ(why(txn(0, "fail", "[[:append 1 5]]") + txn(0, "ok", "[[:r 1 [5]]]")), "G1a");
  EXPECT_EQ(why(txn(0, "ok", "[[:append 1 5] [:append 1 6]]") + txn(1, "ok", "[[:r 1 [5]]]")),
            "G1b");
  EXPECT_EQ(why(txn(0, "ok", "[[:append 1 5]]") + txn(0, "ok", "[[:r 1 [5 5]]]")), "duplicate");
  EXPECT_EQ(why(txn(0, "ok", "[[:append 1 5] [:r 1 []]]")), "internal");
}

TEST(Appends, ListsThatDoNotAgree) {
  EXPECT_EQ(why(together({"[[:append 1 5]]", "[[:append 1 6]]", "[[:r 1 [5 6]]]", "[[:r 1 [6]]]"})),
            "incompatible order");
}

TEST(Appends, CyclesHaveTheirNames) {
  // By what others read, each transaction appended before the other.
  EXPECT_EQ(why(together({"[[:append 1 1] [:append 2 1]]", "[[:append 1 2] [:append 2 2]]",
                          "[[:r 1 [1 2]] [:r 2 [2 1]]]"})),
            "G0");
  // Each transaction saw what the other appended.
  EXPECT_EQ(why(together({"[[:append 1 1] [:r 2 [1]]]", "[[:append 2 1] [:r 1 [1]]]"})), "G1c");
  // One transaction saw only half of the other one.
  EXPECT_EQ(
      why(together({"[[:append 1 1] [:append 2 1]]", "[[:r 1 [1]] [:r 2 []]]", "[[:r 2 [1]]]"})),
      "G-single");
  // Neither transaction saw what the other appended: write skew.
  EXPECT_EQ(why(together({"[[:append 1 1] [:r 2 []]]", "[[:append 2 1] [:r 1 []]]",
                          "[[:r 1 [1]] [:r 2 [1]]]"})),
            "G2");
}

TEST(Appends, TimeCounts) {
  // A later transaction does not see an acknowledged append. It is a stale read if the append shows
  // up afterwards, and a lost write if not.
  const std::string history = txn(0, "ok", "[[:append 1 5]]") + txn(1, "ok", "[[:r 1 []]]");
  EXPECT_EQ(why(history + txn(2, "ok", "[[:r 1 [5]]]")), "stale read");
  EXPECT_EQ(why(history), "stale read");
  EXPECT_EQ(why(begin(0, "[[:append 1 5]]") + txn(1, "ok", "[[:r 1 []]]") +
                end(0, "[[:append 1 5]]") + txn(2, "ok", "[[:r 1 [5]]]")),
            "valid");
}

}  // namespace
}  // namespace jepsen
