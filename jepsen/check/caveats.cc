#include "jepsen/check/caveats.h"

#include <algorithm>

#include "base/natural_order.h"

namespace jepsen {
namespace {

bool has_failed_over(const History& history, const Episode& fault) {
  return std::ranges::any_of(history.operations, [&](const Operation& call) {
    const auto changes = [](const Micro& each) {
      return each.writes() || each.kind == Micro::Kind::kAcquire;
    };
    return call.end == End::kOk && call.returned_ns <= fault.end_ns &&
           call.invoked_ns >= fault.begin_ns + fault.failover_ms * kNsPerMs &&
           std::ranges::any_of(history.micros_of(call), changes);
  });
}

}  // namespace

std::string caveats_of(const History& history, const std::vector<Episode>& episodes) {
  std::string caveats;
  std::vector<std::string> silent;
  for (const Event& note : history.notes)
    if (note.f == "silent") silent.push_back(note.value.text);
  if (!silent.empty())
    caveats += "; " + base::list_of_names(silent) + " served at first, but not the last reads";
  std::vector<const Episode*> idle;
  for (const Episode& each : episodes)
    if (each.failover_ms != 0 && !has_failed_over(history, each)) idle.push_back(&each);
  if (idle.empty()) return caveats;
  return caveats + "; writes did not resume during " + idle[0]->fault + " of " + idle[0]->targets +
         (idle.size() > 1 ? " and " + count_of(idle.size() - 1, "more fault") : "") +
         ", so no failover was tested there";
}

}  // namespace jepsen
