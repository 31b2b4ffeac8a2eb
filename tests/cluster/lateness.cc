#include "tests/cluster/lateness.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdio>
#include <string_view>
#include <utility>

#include "tests/cluster/command.h"

namespace cluster {
namespace {

/// A failure that comes so long after a wait is not about that wait.
constexpr std::uint64_t kAboutAWaitMs = 2000;

thread_local std::uint64_t ran_out_ms = 0;  // 0: the last wait ended in time, or is accounted for
std::atomic<bool> has_died{false}, has_broken_a_promise{false};

/// Whether this failure, in the words of GoogleTest, is a missed deadline.
bool is_missed_deadline(std::string_view failure) {
  const auto says = [&](std::string_view words) { return failure.find(words) != failure.npos; };
  const std::uint64_t at_ms = std::exchange(ran_out_ms, 0);
  if (says(kLate)) return true;
  const bool is_false = says("Actual: false");
  if (is_false && (says("Value of: wait_until(") || says("Value of: caller.loop().wait(") ||
                   says("Value of: loop.wait(")))
    return true;
  return at_ms != 0 && now_ms() - at_ms < kAboutAWaitMs && (is_false || says("exit_code"));
}

class LatenessListener : public testing::EmptyTestEventListener {
  void OnTestStart(const testing::TestInfo&) override {
    ran_out_ms = 0;
    has_died = has_broken_a_promise = false;
  }
  void OnTestPartResult(const testing::TestPartResult& result) override {
    if (result.failed() && !is_missed_deadline(result.message())) has_broken_a_promise = true;
  }
  void OnTestEnd(const testing::TestInfo& test) override {
    if (test.result()->Failed() && !has_broken_a_promise && !has_died)
      std::printf("[   LATE   ] %s.%s\n", test.test_suite_name(), test.name());
  }
};

[[maybe_unused]] const bool kListens = [] {
  testing::UnitTest::GetInstance()->listeners().Append(new LatenessListener);
  return true;
}();

}  // namespace

bool note_wait(bool in_time) {
  ran_out_ms = in_time ? 0 : now_ms();
  return in_time;
}

void note_death() {
  has_died = true;
}

}  // namespace cluster
