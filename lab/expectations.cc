#include "lab/expectations.h"

#include <algorithm>

#include "base/text.h"

namespace lab {
namespace {

std::string ms_text(std::uint64_t ms) {
  return std::to_string(ms) + " ms";
}

std::uint64_t ms_from(std::uint64_t from_ms, std::uint64_t at_ms) {
  return at_ms - std::min(at_ms, from_ms);
}

/// Whether all that was done up to then has been healed.
bool is_healed_at(const Scenario& scenario, std::uint64_t at_ms) {
  bool healed = false;
  std::vector<std::string> broken;  // as the steps name them
  for (const Step& step : scenario.steps) {
    const bool heals = step.order.act->is("heal");
    if (step.at_ms + std::uint64_t{heals} > at_ms) break;
    if (step.order.is_load() || step.order.act->is("resume")) continue;
    std::vector<std::string> nodes = base::split_list(step.order.value("NODE"));
    if (nodes.empty()) nodes.emplace_back();  // the act is done to the whole cluster
    for (const std::string& node : nodes) {
      if (!heals) {
        broken.push_back(node);
      } else if (node.starts_with("broken") && !broken.empty()) {
        broken.erase(broken.begin());
      } else {
        std::erase_if(broken,
                      [&](const std::string& each) { return node == "all" || node == each; });
      }
    }
    healed = broken.empty();
  }
  return healed;
}

Expectation judge_leader(const Scenario& scenario, const Observed& observed) {
  const bool stays = scenario.leadership == Leadership::kStays;
  Expectation result{stays ? "leader stays" : "leader moves within " + ms_text(scenario.within_ms),
                     stays, observed.leader + " stayed", !stays};
  if (observed.leader.empty()) return {result.expected, false, "nobody led before the fault"};
  for (const auto& [at_ms, leader] : observed.changes) {
    if (at_ms > scenario.end_ms || (stays && !result.met && is_healed_at(scenario, at_ms))) break;
    const std::uint64_t after_ms = ms_from(scenario.first_fault_ms(), at_ms);
    result.seen = (leader.empty() ? "nobody" : leader) +
                  (leader == observed.leader ? " was elected again" : " led") + " after " +
                  ms_text(after_ms);
    if (is_healed_at(scenario, at_ms)) {
      result.seen += ", when no fault was in force";
    } else if (stays || (!leader.empty() && leader != observed.leader)) {
      result.met = !stays && after_ms <= scenario.within_ms;
      if (!leader.empty()) break;
    }
  }
  return result;
}

Expectation judge_time(const std::string& what, std::uint32_t within_ms, std::uint64_t from_ms,
                       std::optional<std::uint64_t> at_ms) {
  const std::string expected = what + " within " + ms_text(within_ms);
  if (!at_ms) return {expected, false, "not by then", true};
  const std::uint64_t after_ms = ms_from(from_ms, *at_ms);
  return {expected, after_ms <= within_ms, "after " + ms_text(after_ms), true};
}

Expectation judge_goodput(const Goodput& wanted, const Observed& observed) {
  std::uint64_t offered = 0, goodput = 0;
  for (const auto& [at_ms, second] : observed.offered) {
    if (at_ms < wanted.after_ms) continue;
    offered += second.offered;
    goodput += second.goodput;
  }
  return {
      "goodput at least " + std::to_string(wanted.percent) + "% after " + ms_text(wanted.after_ms),
      offered > 0 && goodput * 100 >= offered * wanted.percent,
      std::to_string(goodput) + " puts succeeded in time while " + std::to_string(offered) +
          " were offered",
      true};
}

}  // namespace

void Observed::note_health(const Scenario& scenario, std::uint64_t at_ms, bool healthy) {
  if (at_ms > scenario.watched_ms()) return;
  healthy_ms = healthy ? std::optional(healthy_ms.value_or(at_ms)) : std::nullopt;
}

void Observed::note_conditions(const Scenario& scenario, std::uint64_t at_ms,
                               const std::vector<client::Condition>& conditions) {
  for (const client::Condition& each : conditions) {
    const std::string place = each.member + " " + each.other;
    if (at_ms < scenario.first_fault_ms() + each.for_ms) found_too_early[each.kind].insert(place);
    const auto early = found_too_early.find(each.kind);
    if (early != found_too_early.end() && early->second.contains(place)) continue;
    std::uint64_t& first_ms = found_ms.emplace(each.kind, at_ms).first->second;
    first_ms = std::min(first_ms, at_ms);
  }
}

std::vector<Expectation> judge(const Scenario& scenario, const Observed& observed) {
  std::vector<Expectation> all;
  if (scenario.leadership != Leadership::kUnsaid) all.push_back(judge_leader(scenario, observed));
  for (const auto& [condition, within_ms] : scenario.conditions_ms) {
    const auto found = observed.found_ms.find(condition);
    all.push_back(
        judge_time(condition, within_ms, scenario.first_fault_ms(),
                   found == observed.found_ms.end() ? std::nullopt : std::optional(found->second)));
    if (found == observed.found_ms.end() && observed.found_too_early.contains(condition))
      all.back() = {all.back().expected, false, "it stood before the first fault already"};
  }
  if (scenario.pause_ms) {
    all.push_back({"writes pause at most " + ms_text(*scenario.pause_ms),
                   observed.pause_ms <= *scenario.pause_ms,
                   "they paused for " + ms_text(observed.pause_ms), true});
  }
  for (const Goodput& each : scenario.goodput) all.push_back(judge_goodput(each, observed));
  if (scenario.healthy_ms)
    all.push_back(judge_time("healthy", *scenario.healthy_ms, scenario.steps.back().at_ms,
                             observed.healthy_ms));
  if (scenario.loses_nothing) {
    all.push_back({"no write is lost", observed.lost.empty(),
                   observed.lost.empty() ? "all were read back" : observed.lost});
  }
  return all;
}

}  // namespace lab
