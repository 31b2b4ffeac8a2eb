#include "cli/diagnose/cluster_status.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "base/natural_order.h"
#include "base/text.h"
#include "cli/command/print.h"
#include "cli/diagnose/faults.h"
#include "cli/diagnose/upgrade_status.h"
#include "client/verdict/writes.h"
#include "health/condition.h"

namespace client::ctl {
namespace {

using nlohmann::ordered_json;

/// A thread that needs more of a processor than this has no room for bursts, so calls wait long.
constexpr double kFullLoad = 0.8;

ordered_json member_json(const MemberRow& row) {
  ordered_json json = {{"name", row.name},
                       {"leader", row.leader},
                       {"endpoint", row.endpoint},
                       {"reachable", row.reachable}};
  if (!row.reachable) {
    json["role"] = "unreachable";
    json["error"] = row.error;
    return json;
  }
  const MemberStatus& s = row.status;
  json.update({{"role", s.role},
               {"ready", s.ready},
               {"reason", row.reason},
               {"stalled", s.stalled},
               {"quarantined", s.quarantined},
               {"step_down_reason", s.step_down_reason},
               {"leader_name", s.leader_name},
               {"member_id", base::to_hex(s.header.member.value)},
               {"cluster_id", base::to_hex(s.header.cluster.value)},
               {"generation", s.header.generation},
               {"term", s.header.term.value},
               {"revision", s.header.revision.value},
               {"compacted", s.compacted.value},
               {"keep_revisions", s.retention.revisions},
               {"keep_age_ms", s.retention.age_ms},
               {"first", s.first.value},
               {"last", s.last.value},
               {"durable", s.durable.value},
               {"commit", s.commit.value},
               {"applied", s.header.applied.value},
               {"hash", base::to_hex(s.header.hash.value)},
               {"digest", base::to_hex(s.digest)},
               {"leader_changes", s.leader_changes},
               {"log_syncs", s.log_syncs},
               {"log_bytes", s.log_bytes},
               {"state_bytes", s.state_bytes},
               {"applied_entries", s.applied_entries},
               {"sessions", s.sessions},
               {"authentication", s.authentication},
               {"version", s.version},
               {"cluster_version", s.cluster_version},
               {"max_cluster_version", s.max_cluster_version},
               {"http_address", s.http_address},
               {"protections_off", s.protections_off}});
  json["terms"] = terms_json(s);
  json["voted_for"] = s.voted_for;
  json["faults"] = json_of(s.faults);
  ordered_json peers = ordered_json::array();
  for (const auto& peer : s.peers)
    peers.push_back({{"name", peer.name},
                     {"member_id", base::to_hex(peer.member.value)},
                     {"link_up", peer.link_up},
                     {"match", peer.match.value},
                     {"silent_ms", peer.silent_ms},
                     {"stalled", peer.stalled},
                     {"quarantined", peer.quarantined}});
  json["peers"] = peers;
  return json;
}

/// Whether the load of the last minute would fit on one member fewer, and how that is known.
std::string headroom_of(const ClusterStatus& cluster) {
  if (!cluster.load_after_a_stop) return "";
  const double load = *cluster.load_after_a_stop;
  return "One member fewer could " + std::string(load > kFullLoad ? "not " : "") +
         "carry the load of the last minute: the busiest thread would need " +
         std::to_string(std::lround(load * 100)) + "% of a processor.\n";
}

std::string size_for_people(std::uint64_t bytes) {
  const bool is_large = bytes >= std::uint64_t{1} << 30;
  char text[32];
  std::snprintf(text, sizeof text, "%.1f%s",
                static_cast<double>(bytes) / (is_large ? 1 << 30 : 1 << 20),
                is_large ? "GiB" : "MiB");
  return text;
}

/// Only its name, if the lines above the table have the rest.
std::string condition_cell(const ClusterStatus& cluster, const MemberRow& row) {
  if (row.reason.empty()) return "ok";
  const std::string name = row.reason.substr(0, row.reason.find(':'));
  const bool is_told = !cluster.is_split() && (row.belongs || !cluster.leader.empty());
  return is_told && health::kind_of(name) ? name : row.reason;
}

std::vector<std::string> cells_of(const ClusterStatus& cluster, const MemberRow& row) {
  const std::string name = row.name.empty() ? "?" : row.name;
  if (!row.reachable)
    return {name, row.endpoint, "unreachable", "-", "-", "-", "-", "-", "-", "-", row.error};
  const MemberStatus& s = row.status;
  return {name,
          row.endpoint,
          s.role,
          std::to_string(s.header.term.value),
          std::to_string(s.last.value),
          std::to_string(s.durable.value),
          std::to_string(s.commit.value),
          std::to_string(s.header.applied.value),
          s.version,
          size_for_people(s.state_bytes),
          condition_cell(cluster, row)};
}

}  // namespace

std::string lines_of(const std::vector<Unreached>& all) {
  std::string text;
  for (const Unreached& each : all) {
    text += base::printable(base::list_of_names(each.found_by) + " cannot reach " + each.member +
                            " at " + each.address + ": " + each.reason) +
            "\n";
  }
  return text;
}

std::string json_of(const ClusterStatus& cluster) {
  ordered_json members = ordered_json::array();
  for (const auto& row : cluster.members) members.push_back(member_json(row));
  for (const PeerStatus& peer : cluster.unasked) {
    if (peer.link_up) continue;
    MemberRow row;
    row.name = peer.name;
    row.error = kNoClientAddress;
    members.push_back(member_json(row));
  }
  ordered_json json = {{"summary", summary_of(cluster)}, {"leader", cluster.leader},
                       {"healthy", cluster.healthy()},   {"tolerates", nullptr},
                       {"load_after_a_stop", nullptr},   {"size", cluster.size}};
  if (const auto more = cluster.tolerates()) json["tolerates"] = *more;
  json["writes"] = name_of(cluster.writes);
  json["to_heal"] = cluster.to_heal;
  if (cluster.load_after_a_stop) json["load_after_a_stop"] = *cluster.load_after_a_stop;
  json["overloaded"] = overload_json(cluster);
  json["protections_off"] = ordered_json::array();
  for (const auto& [name, lacking] : protections_off(cluster))
    json["protections_off"].push_back(name);
  json["upgrade_unfinished"] = upgrade_of(cluster).is_unfinished();
  json["conditions"] = ordered_json::array();
  for (const FoundCondition& each : cluster.conditions) json["conditions"].push_back(json_of(each));
  json["unreached"] = ordered_json::array();
  for (const Unreached& each : cluster.unreached) {
    json["unreached"].push_back({{"member", each.member},
                                 {"address", each.address},
                                 {"reason", each.reason},
                                 {"found_by", each.found_by}});
  }
  json["stores"] = ordered_json::array();
  for (const Store& each : cluster.stores) {
    json["stores"].push_back({{"cluster_id", base::to_hex(each.cluster.value)},
                              {"generation", each.generation},
                              {"members", each.members},
                              {"endpoints", each.endpoints},
                              {"revision", each.revision.value},
                              {"lacks_writes", each.lacks_writes},
                              {"written_ms", each.written_ms}});
  }
  json["members"] = std::move(members);
  return json_line(json);
}

std::string authentication_of(const ClusterStatus& cluster) {
  bool answers = false;
  for (const MemberRow& row : cluster.members) {
    if (row.reachable && row.status.authentication)
      return "Authentication is on: each call needs a user who may make it.\n";
    answers = answers || row.reachable;
  }
  return answers ? "Authentication is off: no users are checked, so whoever can connect may do "
                   "everything.\n"
                 : "";
}

std::string verdict_lines(const ClusterStatus& cluster) {
  std::string text = base::printable(headline_of(cluster)) + "\n";
  for (const std::string& each : lines_below_headline(cluster))
    text += "  - " + base::printable(each) + "\n";
  return text;
}

std::string simple_of(const ClusterStatus& cluster) {
  std::vector<std::vector<std::string>> rows = {{"NAME", "ENDPOINT", "ROLE", "TERM", "LAST",
                                                 "DURABLE", "COMMIT", "APPLIED", "VERSION", "SIZE",
                                                 "CONDITION"}};
  for (const auto& row : cluster.members) rows.push_back(cells_of(cluster, row));
  for (const PeerStatus& peer : cluster.unasked) {
    rows.push_back({peer.name, "-", peer.link_up ? "connected" : "unreachable", "-", "-", "-", "-",
                    "-", "-", "-", kNoClientAddress});
  }
  return verdict_lines(cluster) + table(rows) + lines_of(cluster.unreached) +
         reminder_of(upgrade_of(cluster)) + authentication_of(cluster) + headroom_of(cluster);
}

}  // namespace client::ctl
