#include "cli/conditions.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/duration.h"

namespace client::ctl {

void add_condition(std::vector<FoundCondition>& all, const std::string& by, Condition condition) {
  const auto known = std::find_if(all.begin(), all.end(), [&](const FoundCondition& each) {
    return each.condition.kind == condition.kind && each.condition.member == condition.member &&
           each.condition.other == condition.other;
  });
  if (known == all.end()) {
    all.push_back({std::move(condition), {by}});
  } else {
    known->found_by.push_back(by);
  }
}

std::string disk_of(const std::string& speed, const std::vector<std::string>& conditions) {
  for (const auto& [kind, disk] : {std::pair("log-failed", "failed"),
                                   std::pair("stalled", "stalled"), std::pair("full", "full")}) {
    if (std::find(conditions.begin(), conditions.end(), kind) != conditions.end()) return disk;
  }
  return speed;
}

std::string describe(const Condition& condition) {
  const std::string about =
      condition.other.empty() ? condition.member : condition.member + " and " + condition.other;
  return about + ": " + condition.kind + " for " + base::format_duration(condition.for_ms) +
         (condition.reason.empty() ? "" : ": " + condition.reason);
}

nlohmann::ordered_json json_of(const FoundCondition& found) {
  const Condition& condition = found.condition;
  return {{"condition", condition.kind}, {"member", condition.member},
          {"other", condition.other},    {"for_ms", condition.for_ms},
          {"reason", condition.reason},  {"hinders_writes", condition.hinders_writes},
          {"found_by", found.found_by},  {"stage", condition.stage}};
}

}  // namespace client::ctl
