#include "cli/playground/page_verdict.h"

#include <algorithm>

#include "base/wire_names.h"
#include "cli/playground/story/words.h"
#include "client/verdict/writes.h"

namespace client::ctl::playground {

namespace {

using nlohmann::ordered_json;

/// 0 if the member has not told it.
std::uint64_t term_at(const MemberStatus& log, std::uint64_t index) {
  std::uint64_t found = 0;
  for (const auto& [term, first] : log.terms)
    if (first.value <= index && index <= log.last.value) found = term.value;
  return found;
}

/// The first index at which two logs are known to have different entries, or the highest number.
std::uint64_t parting_of(const MemberStatus& a, const MemberStatus& b) {
  std::uint64_t parting = UINT64_MAX;
  for (const MemberStatus* log : {&a, &b}) {
    for (const auto& [term, first] : log->terms) {
      const std::uint64_t of_a = term_at(a, first.value), of_b = term_at(b, first.value);
      if (of_a != 0 && of_b != 0 && of_a != of_b) parting = std::min(parting, first.value);
    }
  }
  return parting;
}

}  // namespace

ordered_json verdict_json(const ClusterStatus& cluster) {
  ordered_json conditions = ordered_json::array();
  for (const MemberRow& row : cluster.members) {
    if (row.belongs && !row.reachable && !row.name.empty())
      conditions.push_back(ctl::json_of(
          FoundCondition{{base::kind::kUnreachable, row.name, "", row.error, 0, true}, {}}));
  }
  for (const FoundCondition& each : cluster.conditions) conditions.push_back(ctl::json_of(each));
  for (ordered_json& each : conditions)
    each["finding"] = finding_of(each.value("condition", ""), each.value("stage", ""));
  ordered_json json = {{"summary", summary_of(cluster)},
                       {"headline", headline_of(cluster)},
                       {"details", lines_below_headline(cluster)},
                       {"healthy", cluster.healthy()},
                       {"writes", name_of(cluster.writes)},
                       {"to_heal", cluster.to_heal},
                       {"tolerates", nullptr},
                       {"out", cluster.out},
                       {"conditions", std::move(conditions)}};
  if (std::ranges::none_of(cluster.members, &MemberRow::reachable)) json["out"] = nullptr;
  if (const auto more = cluster.tolerates()) json["tolerates"] = *more;
  if (cluster.overload()) json["overloaded"] = overload_json(cluster);
  return json;
}

ordered_json log_json(const MemberStatus& status) {
  return {
      {"last", status.last.value}, {"commit", status.commit.value}, {"terms", terms_json(status)}};
}

ordered_json clocks_json(std::uint64_t wall_ms, base::HybridTime newest) {
  return {
      {"wall_ms", wall_ms}, {"hlc_ms", newest.milliseconds()}, {"hlc_counter", newest.counter()}};
}

std::optional<std::uint64_t> first_replaced(const MemberStatus& before, const MemberStatus& now,
                                            const std::vector<const MemberStatus*>& others) {
  std::uint64_t first = parting_of(before, now);
  for (const MemberStatus* other : others) {
    const std::uint64_t index = parting_of(before, *other);
    if (index <= std::min(other->commit, now.commit).value) first = std::min(first, index);
  }
  if (first > before.last.value || first <= before.commit.value) return std::nullopt;
  return first;
}

}  // namespace client::ctl::playground
