#include "cli/diagnose/conditions.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

namespace client::ctl {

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
  event.condition = {text("condition"), text("stage"), text("member"), text("other")};
  event.last_entry_ms = number("last_entry_ms");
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
