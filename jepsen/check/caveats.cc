#include "jepsen/check/caveats.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/natural_order.h"
#include "base/text.h"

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
  std::vector<std::string> silent, in_vain;
  for (const Event& note : history.notes) {
    if (note.f == "silent") silent.push_back(note.value.text);
    if (note.f == "in-vain") in_vain.push_back(note.value.text);
  }
  if (!in_vain.empty()) caveats += "; " + in_vain[0];
  if (in_vain.size() > 1) caveats += ", as did " + count_of(in_vain.size() - 1, "more fault");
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

std::vector<std::string> remarks_on_gaps(const History& history,
                                         const std::vector<Episode>& episodes,
                                         bool has_allowed_any) {
  std::vector<std::string> remarks;
  const bool shows_losses =
      history.calm_from != kOpen || std::ranges::count(history.notes, "feed", &Event::f) > 0 ||
      std::ranges::count(history.micros, Micro::Kind::kMembers, &Micro::kind) > 0;
  if (has_allowed_any && !shows_losses)
    remarks.emplace_back(
        "not checked: whether the allowed anomalies are lost writes, since the history marks no "
        "last reads");
  if (std::ranges::count(history.notes, "no-async-io", &Event::f) > 0)
    remarks.emplace_back(
        "not tested: the store's use of io_uring or AIO. It was refused these with ENOSYS, since "
        "the faults of the disk could not reach their syncs");
  if (!history.about.contains("own_store") || !history.about.contains("nodes") || episodes.empty())
    return remarks;
  std::set<std::string> hit;
  for (const Episode& each : episodes)
    for (std::string& name : base::split_list(each.targets)) hit.insert(std::move(name));
  if (const std::string& nodes = history.about.at("nodes"); std::to_string(hit.size()) != nodes)
    remarks.push_back("not tested: faults hit only " + std::to_string(hit.size()) + " of " + nodes +
                      " nodes, and may have missed the leader; raise --duration");
  return remarks;
}

}  // namespace jepsen
