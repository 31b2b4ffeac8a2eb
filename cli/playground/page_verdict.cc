#include "cli/playground/page_verdict.h"

#include <algorithm>

#include "base/wire_names.h"
#include "client/verdict/writes.h"

namespace client::ctl::playground {

using nlohmann::ordered_json;

ordered_json verdict_json(const ClusterStatus& cluster) {
  ordered_json conditions = ordered_json::array();
  for (const MemberRow& row : cluster.members) {
    if (row.belongs && !row.reachable && !row.name.empty())
      conditions.push_back(ctl::json_of(
          FoundCondition{{base::kind::kUnreachable, row.name, "", row.error, 0, true}, {}}));
  }
  for (const FoundCondition& each : cluster.conditions) conditions.push_back(ctl::json_of(each));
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

std::uint64_t at_ms_of(const ordered_json& event) {
  return event.value("at_ms", std::uint64_t{0});
}

std::vector<ordered_json> NewEvents::take(const ordered_json& events, std::uint64_t from_ms) {
  auto first = events.begin();
  const auto last = std::find(events.rbegin(), events.rend(), last_);
  if (last != events.rend()) {
    first = last.base();
  } else {
    // After a kill, the newest events may be missing in the journal.
    const std::uint64_t after_ms = last_.is_null() ? from_ms : at_ms_of(last_) + 1;
    while (first != events.end() && at_ms_of(*first) < after_ms) ++first;
  }
  if (!events.empty()) last_ = events.back();
  std::vector<ordered_json> taken;
  for (; first != events.end(); ++first) taken.push_back(ctl::json_of(event_of(*first)));
  return taken;
}

}  // namespace client::ctl::playground
