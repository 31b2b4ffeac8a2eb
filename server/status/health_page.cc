#include "server/status/health_page.h"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "base/clock.h"
#include "server/status/journal_file.h"

namespace server {
namespace {

using nlohmann::ordered_json;

double rounded(double value) {
  return std::round(value * 10) / 10;
}

ordered_json optional_ms(const std::optional<double>& value) {
  return value ? ordered_json(std::round(*value * 1000) / 1000) : ordered_json(nullptr);
}

ordered_json conditions_json(const Shared& shared,
                             const std::vector<health::Condition>& conditions) {
  ordered_json json = ordered_json::array();
  const std::uint64_t now_ms = base::boot_ms();
  for (const health::Condition& each : conditions) {
    json.push_back({{"condition", health::name_of(each.kind)},
                    {"stage", health::name_of(each.stage)},
                    {"member", known_member(shared, each.subject).name},
                    {"other", known_member(shared, each.other).name},
                    {"for_ms", now_ms > each.since_ms ? now_ms - each.since_ms : 0},
                    {"reason", each.reason}});
  }
  return json;
}

ordered_json unreached_json(const Shared& shared, const NodeStatus& status) {
  ordered_json json = ordered_json::array();
  for (const auto& [id, reach] : status.reach) {
    for (const net::peer::DialFailure& each : reach.failures) {
      json.push_back({{"member", known_member(shared, id).name},
                      {"address", each.address.to_string()},
                      {"reason", each.reason}});
    }
  }
  return json;
}

/// How the disk of a member is, in a word. A row has one speed for disk, apply and CPU.
std::string_view disk_state(const health::Row& row) {
  using Kind = health::ConditionKind;
  const auto blames_disk = [&](Kind kind) {
    return std::ranges::any_of(row.conditions, [&](const health::Condition& each) {
      return each.kind == kind && each.stage == health::Stage::kDisk;
    });
  };
  if (row.has(Kind::kLogFailed)) return "failed";
  if (blames_disk(Kind::kStalled)) return "stalled";
  if (row.has(Kind::kFull)) return "full";
  const bool is_disk = row.has(Kind::kSlow)
                           ? blames_disk(Kind::kSlow)
                           : row.delays.disk.peak_ms >
                                 2 * std::max(row.delays.apply.peak_ms, row.delays.cpu.peak_ms);
  return name_of(is_disk ? row.speed : health::SpeedClass::kHealthy);
}

/// `old_ms`: how long ago the loop has shown these rows. It is long if the loop stands still.
ordered_json row_json(const Shared& shared, const SeenRow& seen, std::uint64_t old_ms) {
  const health::Row& row = seen.row;
  ordered_json links = ordered_json::array();
  for (const health::LinkView& link : row.links) {
    links.push_back({{"member", known_member(shared, link.peer).name},
                     {"silent_ms", link.silent_ms},
                     {"phi", rounded(link.phi)},
                     {"silence_limit_ms", link.limit_ms},
                     {"irregular", row.is_irregular(link)},
                     {"round_trip_ms", optional_ms(link.round_trip_ms)},
                     {"append_age_ms", link.append_age_ms}});
  }
  ordered_json conditions = ordered_json::array();
  for (const health::Condition& each : row.conditions) {
    conditions.push_back(health::name_of(each.kind));
  }
  return {{"observer", known_member(shared, row.observer).name},
          {"age_ms", seen.age_ms + old_ms},
          {"leads", row.leads},
          {"speed", health::name_of(row.speed)},
          {"disk", disk_state(row)},
          {"score", rounded(row.score)},
          {"sync_ms", optional_ms(row.sync_ms)},
          {"starved", row.starved},
          {"clock", health::name_of(row.clock)},
          {"clock_off_ms", row.clock_off_ms},
          {"conditions", conditions},
          {"links", links}};
}

/// The journal may name a member by its id: when the event came, its name was not known yet.
ordered_json names_json(const Shared& shared, const raft::Configuration& configuration) {
  ordered_json json = ordered_json::object();
  const auto add = [&](base::MemberId id) {
    json[base::to_hex(id.value)] = known_member(shared, id).name;
  };
  for (const MemberConfig& each : shared.config.members) add(each.id);
  for (const base::MemberId id : configuration.ids()) add(id);
  return json;
}

ordered_json events_json(const Journal& journal) {
  ordered_json json = ordered_json::array();
  for (const JournalEvent& event : journal.read()) json.push_back(json_of(event));
  return json;
}

}  // namespace

HealthQuery parse_health_query(std::string_view query) {
  HealthQuery parsed;
  while (!query.empty()) {
    const std::string_view part = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(query.size(), part.size() + 1));
    constexpr std::string_view kExclude = "exclude=";
    if (part == "verbose" || part == "verbose=true" || part == "verbose=1") parsed.verbose = true;
    if (part == "serializable=true") parsed.needs_quorum = false;
    if (part.starts_with(kExclude)) parsed.excluded.emplace_back(part.substr(kExclude.size()));
  }
  return parsed;
}

std::string health_page(const Shared& shared, const HealthQuery& query) {
  const auto status = shared.board.read();
  const raft::CoreStatus& core = status->replica.core;
  const std::uint64_t loop_ms = shared.activities.loop.at_ms.load(std::memory_order_relaxed);
  auto conditions = conditions_of(shared);
  std::erase_if(conditions, [&](const health::Condition& each) {
    return std::find(query.excluded.begin(), query.excluded.end(), health::name_of(each.kind)) !=
           query.excluded.end();
  });
  const bool healthy =
      health::hindering(conditions, shared.config.self, health::Purpose::kWrite).empty();
  const ObserverReport& report = status->observer;
  ordered_json json = {
      {"healthy", healthy},
      {"member", shared.config.name},
      {"role", role_name(core, shared.config.self, loop_ms, base::boot_ms(), shared.limits)},
      {"leader", known_member(shared, core.leader).name},
      {"term", core.term.value},
      {"wall_ms", base::wall_ms()}};
  if (!report.rows.empty()) {
    json["speed"] = health::name_of(report.rows.front().row.speed);
    json["disk"] = disk_state(report.rows.front().row);
    json["score"] = rounded(report.rows.front().row.score);
  }
  for (std::size_t i = 0; i < health::kStages; ++i) {
    json["write_cost_ms"][std::string(name_of(health::Stage(i)))] =
        optional_ms(report.write_cost.stages_ms[i]);
  }
  const ProbeResult probe = shared.probes.read();
  json["probe"] = {{"dial_ms", optional_ms(probe.dial_ms)},
                   {"write_ms", optional_ms(probe.write_ms)},
                   {"read_ms", optional_ms(probe.read_ms)},
                   {"failures", probe.failures},
                   {"reason", probe.reason}};
  json["step_down_reason"] = core.step_down_reason;
  json["conditions"] = conditions_json(shared, conditions);
  json["unreached"] = unreached_json(shared, *status);
  if (query.verbose) {
    ordered_json rows = ordered_json::array();
    const std::uint64_t now_ms = base::boot_ms();
    const std::uint64_t old_ms = now_ms > loop_ms ? now_ms - loop_ms : 0;
    for (const SeenRow& seen : report.rows) rows.push_back(row_json(shared, seen, old_ms));
    json["rows"] = std::move(rows);
    json["names"] = names_json(shared, core.configuration);
    json["events"] = events_json(shared.journal);
  }
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

}  // namespace server
