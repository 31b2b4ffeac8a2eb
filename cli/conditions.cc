#include "cli/conditions.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "health/old_texts.h"

namespace client::ctl {

std::string disk_of(const std::string& speed, const std::vector<std::string>& conditions) {
  for (const auto& [kind, disk] : {std::pair("log-failed", "failed"),
                                   std::pair("stalled", "stalled"), std::pair("full", "full")}) {
    if (std::find(conditions.begin(), conditions.end(), kind) != conditions.end()) return disk;
  }
  return speed;
}

nlohmann::ordered_json json_of(const FoundCondition& found) {
  const Condition& condition = found.condition;
  return {{"condition", condition.kind}, {"member", condition.member},
          {"other", condition.other},    {"for_ms", condition.for_ms},
          {"reason", condition.reason},  {"hinders_writes", condition.hinders_writes},
          {"found_by", found.found_by},  {"stage", condition.stage}};
}

nlohmann::ordered_json overload_json(const ClusterStatus& cluster) {
  const auto load = cluster.overload();
  if (!load) return nullptr;
  return {{"bottleneck", load->bottleneck},
          {"calls_per_second", load->calls_per_second},
          {"bytes_per_second", load->bytes_per_second}};
}

JournalEvent event_of(const nlohmann::ordered_json& json) {
  const auto text = [&](const char* name) { return json.value(name, ""); };
  const auto number = [&](const char* name) { return json.value(name, std::uint64_t{0}); };
  JournalEvent event{"",           number("at_ms"), text("what"),    number("term"),
                     text("peer"), text("reason"),  number("ran_ms")};
  if (json.contains("condition")) {
    event.condition = {text("condition"), text("stage"), text("member"), text("other")};
  } else if (event.what == "condition" || event.what == "condition-ended") {
    event.condition = health::key_of_old_event(event.peer, event.reason);
  }
  return event;
}

nlohmann::ordered_json json_of(const JournalEvent& event) {
  const auto& [kind, stage, member, other] = event.condition;
  return {{"by", event.by},         {"at_ms", event.at_ms}, {"ran_ms", event.ran_ms},
          {"what", event.what},     {"term", event.term},   {"peer", event.peer},
          {"reason", event.reason}, {"condition", kind},    {"stage", stage},
          {"member", member},       {"other", other}};
}

nlohmann::ordered_json terms_json(const MemberStatus& status) {
  auto terms = nlohmann::ordered_json::array();
  for (const auto& [term, first] : status.terms)
    terms.push_back({{"term", term.value}, {"first", first.value}});
  return terms;
}

}  // namespace client::ctl
