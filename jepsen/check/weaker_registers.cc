#include "jepsen/check/weaker_registers.h"

#include <algorithm>
#include <initializer_list>
#include <iterator>

#include "jepsen/check/kinds.h"

namespace jepsen {
namespace {

bool is_objection(const Finding& finding) {
  return finding.verdict == Verdict::kInvalid || finding.verdict == Verdict::kUnknown;
}

bool is_one_of(const Finding& finding, std::initializer_list<std::string_view> kinds) {
  return finding.verdict == Verdict::kInvalid && std::ranges::count(kinds, anomaly_of(finding)) > 0;
}

void rename(Finding& finding, const std::string& kind) {
  finding.why.replace(0, finding.why.find(':'), kind);
}

Finding undecided(const std::string& question) {
  return {"linearizable", Verdict::kUnknown,
          "this history is not strictly serializable, and cannot show whether " + question +
              "; the workload `append` can, since its lists have unique elements"};
}

/// The same findings as for a strict store, if all calls had overlapped.
Findings check_without_time(const History& history, CheckOptions options) {
  History timeless = history;
  const auto size = static_cast<std::uint32_t>(history.size());
  for (std::uint32_t i = 0; i < size; ++i) {
    Operation& call = timeless.operations[i];
    call.invoked = i;
    if (call.returned != kOpen) call.returned = size + i;
  }
  timeless.calm_from = kOpen;
  options.states_max = std::min(options.states_max, kStatesBesideRevisions);
  Findings findings = check_linearizable(timeless, options);
  for (Finding& each : findings) {
    if (is_one_of(each, {kNotLinearizable})) each.why = "not serializable: no order explains these";
    each.words.clear();
    for (const std::uint32_t number : each.witness)
      each.words.push_back(describe(history, history.operations[number]));
  }
  return findings;
}

Findings under_model(const History& history, const CheckOptions& options, Findings strict) {
  const ConsistencyModel& model = *options.promise.model;
  Findings timeless = model.keeps_real_time ? strict : check_without_time(history, options);
  const auto is_lost = [](const Finding& each) { return is_one_of(each, {"lost write"}); };
  if (std::ranges::none_of(timeless, is_objection)) {
    std::erase_if(strict, [](const Finding& each) { return each.verdict != Verdict::kInvalid; });
    for (Finding& each : strict)
      if (!is_one_of(each, {"lost write", kStaleRead})) rename(each, kRealTimeViolation);
    return strict.empty() ? timeless : strict;
  }
  std::erase_if(timeless, [&](const Finding& each) {
    return model.forbids_write_skew ? each.verdict != Verdict::kInvalid
                                    : !is_one_of(each, {"garbage read", "aborted read"});
  });
  std::ranges::copy_if(strict, std::back_inserter(timeless), is_lost);
  if (!model.forbids_write_skew || timeless.empty())
    timeless.push_back(undecided("it is " + std::string(model.name)));
  return timeless;
}

/// Half a transaction looks like a stale read, and a cycle has no name.
Findings under_allowed(const History& history, const StorePromise& promise, Findings strict) {
  const bool allows_cycles = std::ranges::any_of(
      promise.allowed, [](const std::string& kind) { return kind.starts_with('G'); });
  const bool has_transactions = std::ranges::any_of(history.operations, [&](const Operation& call) {
    return call.count > 1 &&
           std::ranges::count(history.micros_of(call), Micro::Kind::kWrite, &Micro::kind) +
                   std::ranges::count(history.micros_of(call), Micro::Kind::kRead, &Micro::kind) >
               0;
  });
  if (!has_transactions || !(allows_cycles || promise.passes(kStaleRead))) return strict;
  if (!allows_cycles && are_all_placed(history)) {
    std::erase_if(strict, [](const Finding& each) { return is_one_of(each, {kNotLinearizable}); });
    return strict;
  }
  const auto is_vague = [&](const Finding& each) {
    return is_one_of(each, {kStaleRead, kNotLinearizable}) ||
           (allows_cycles && is_one_of(each, {"lost update"}));
  };
  if (std::erase_if(strict, is_vague) > 0)
    strict.push_back(undecided("its anomalies are those of --allow"));
  return strict;
}

}  // namespace

Findings under_promise(const History& history, const CheckOptions& options, Findings strict) {
  // No model says anything about locks.
  if (std::ranges::none_of(strict, is_objection) ||
      std::ranges::count(history.micros, Micro::Kind::kAcquire, &Micro::kind) > 0)
    return strict;
  return options.promise.model->is_strict()
             ? under_allowed(history, options.promise, std::move(strict))
             : under_model(history, options, std::move(strict));
}

}  // namespace jepsen
