// Long histories without revisions get their verdicts from a few states for each call.
#include <gtest/gtest.h>

#include <map>
#include <sstream>

#include "base/random.h"
#include "jepsen/check/check.h"
#include "jepsen/history/files.h"

namespace jepsen {
namespace {

enum class Load : std::uint8_t { kSet, kLists, kTransactions, kDeletes };
constexpr int kCalls = 5000, kClients = 10;

/// Clients of a store that is right, except that it may serve one late read from an old state. One
/// write in fifty gets no answer, and half of those never happen.
class Recording {
 public:
  Recording(Load load, bool has_stale_read, std::uint64_t seed) : load_(load), random_(seed) {
    std::vector<Call> open(kClients);
    for (int begun = 0; begun < kCalls;) {
      Call& call = open[random_.below(kClients)];
      if (call.steps.empty()) {
        if (++begun == kCalls / 2) old_ = store_;
        call = draw(call.process == 0 ? ++processes_ : call.process);
        write("invoke", call);
      } else if (!std::exchange(call.is_served, true)) {
        if (call.is_answered || random_.chance(2)) serve(call, store_);
      } else {
        write(call.is_answered ? "ok" : "info", call);
        call = {.process = call.is_answered ? call.process : 0};
      }
    }
    Call last{.process = ++processes_, .steps = {{.key = key_at(kCalls / 2)}}};
    write("invoke", last);
    serve(last, has_stale_read ? old_ : store_);
    write("ok", last);
  }

  History history() {
    std::istringstream file(lines_);
    return read_history("recorded", file).value();
  }

 private:
  struct Step {
    int key = 0;
    std::string written{};  // empty: it reads
    std::string found = "null";
  };
  struct Call {
    int process = 0;
    std::vector<Step> steps{};
    bool is_answered = true, is_served = false;
  };
  using Store = std::map<int, std::string>;

  bool grows() const { return load_ == Load::kSet || load_ == Load::kLists; }
  bool has_transactions() const { return load_ == Load::kLists || load_ == Load::kTransactions; }
  int key_at(int seed) const { return has_transactions() ? seed % 100 : 0; }

  Call draw(int process) {
    Call call{.process = process};
    for (int left = has_transactions() ? 4 : 1; left > 0; --left) {
      Step& step = call.steps.emplace_back(Step{key_at(static_cast<int>(random_.below(100)))});
      if (random_.chance(load_ == Load::kSet ? 100 : 2)) continue;
      const bool deletes = load_ == Load::kDeletes && random_.chance(4) && !old_.empty();
      step.written = deletes ? "null" : std::to_string(++values_);
      call.is_answered = call.is_answered && !random_.chance(50);
    }
    return call;
  }
  void serve(Call& call, Store& store) const {
    for (Step& step : call.steps) {
      std::string& held = store[step.key];
      if (!step.written.empty()) {
        held = grows() && !held.empty() ? held + "," + step.written : step.written;
      } else if (!held.empty()) {
        step.found = grows() ? "[" + held + "]" : held;
      }
    }
  }
  void write(const std::string& type, const Call& call) {
    std::string f, value;
    for (const Step& step : call.steps) {
      const bool reads = step.written.empty();
      const std::string& what = reads ? step.found : step.written;
      if (has_transactions()) {
        value += value.empty() ? "[[\"" : ",[\"";
        value += reads ? "r" : grows() ? "append" : "w";
        value += "\"," + std::to_string(step.key) + "," + what + "]";
      } else {
        f = reads ? "read" : grows() ? "add" : "write";
        value = what;
      }
    }
    if (has_transactions()) f = "txn", value += "]";
    lines_ += R"({"process":)" + std::to_string(call.process) + R"(,"type":")" + type +
              R"(","f":")" + f + R"(","value":)" + value + "}\n";
  }

  const Load load_;
  base::Random random_;
  Store store_, old_;
  int processes_ = 0, values_ = 0;
  std::string lines_;
};

class LongHistories : public testing::TestWithParam<Load> {};

TEST_P(LongHistories, NeedFewStatesForEachCall) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    for (const bool has_stale_read : {false, true}) {
      History history = Recording(GetParam(), has_stale_read, seed).history();
      CheckOptions options;
      options.nil_reads = CheckOptions::NilReads::kNoValue;
      options.states_max = std::size_t{40} * kCalls;
      const Judgement judgement = check(history, options);
      EXPECT_EQ(judgement.verdict, has_stale_read ? Verdict::kInvalid : Verdict::kValid)
          << "seed " << seed << ": " << judgement.why;
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Loads, LongHistories,
                         testing::Values(Load::kSet, Load::kLists, Load::kTransactions,
                                         Load::kDeletes));

}  // namespace
}  // namespace jepsen
