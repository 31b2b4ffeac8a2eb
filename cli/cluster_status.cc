#include "cli/cluster_status.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <set>

#include "base/clock.h"
#include "base/duration.h"
#include "base/natural_order.h"
#include "base/text.h"
#include "cli/broken_links.h"
#include "cli/faults.h"
#include "cli/print.h"
#include "cli/upgrade_status.h"
#include "client/client.h"
#include "client/endpoints.h"

namespace client::ctl {
namespace {

using nlohmann::ordered_json;

/// A thread that needs more of a processor than this has no room for bursts, so calls wait long.
constexpr double kFullLoad = 0.8;

/// The name of each client address, as reachable members know it.
std::map<std::string, std::string> names_of(const Answers& answers) {
  std::map<std::string, std::string> names;
  for (const auto& [endpoint, answer] : answers) {
    if (!answer.is_ok()) continue;
    for (const auto& peer : answer.value().peers) {
      if (!peer.client_address.empty()) names[peer.client_address] = peer.name;
    }
  }
  return names;
}

std::vector<MemberRow> rows_of(const Answers& answers) {
  const std::map<std::string, std::string> names = names_of(answers);
  std::vector<MemberRow> rows;
  std::set<std::uint64_t> seen;  // one member may answer at two addresses
  for (const auto& [endpoint, answer] : answers) {
    MemberRow row;
    row.endpoint = endpoint;
    row.reachable = answer.is_ok();
    if (row.reachable) {
      row.status = answer.value();
      if (!seen.insert(row.status.header.member.value).second) continue;
      row.name = row.status.name;
      row.reason = row.status.reason;
    } else {
      row.error = why_silent(endpoint, answer.status());
      const auto known = names.find(endpoint);
      if (known != names.end()) row.name = known->second;
    }
    rows.push_back(std::move(row));
  }
  std::stable_sort(rows.begin(), rows.end(), [](const MemberRow& a, const MemberRow& b) {
    return base::NaturalOrder()(a.name, b.name);
  });
  return rows;
}

MemberRow* leader_of(std::vector<MemberRow>& rows) {
  MemberRow* leader = nullptr;
  for (auto& row : rows)
    if (row.reachable && row.status.leads() &&
        (leader == nullptr || row.status.header.term > leader->status.header.term))
      leader = &row;
  return leader;
}

/// The member whose view of the whole cluster is used: the leader, or else the reachable member
/// with the highest term. Null if nobody answers.
const MemberRow* witness_of(const std::vector<MemberRow>& rows, const MemberRow* leader) {
  if (leader != nullptr) return leader;
  const MemberRow* best = nullptr;
  for (const MemberRow& row : rows) {
    const bool newer = best == nullptr || row.status.header.term > best->status.header.term;
    if (row.reachable && newer) best = &row;
  }
  return best;
}

/// The leader that this follower hears, if this client cannot reach it. Otherwise empty.
std::string unreached_leader(const std::vector<MemberRow>& rows, const MemberStatus& follower) {
  const PeerStatus* heard = heard_leader(follower);
  const auto answers = [&](const MemberRow& row) {
    return row.reachable && row.name == heard->name;
  };
  return heard == nullptr || std::ranges::any_of(rows, answers) ? "" : heard->name;
}

/// Marks the members that are not in the witness's configuration. If an endpoint does not answer
/// and has no name, it may belong to a member that was not found otherwise. So it is marked only if
/// no member is missing.
void mark_strangers(std::vector<MemberRow>& rows, const MemberStatus& witness) {
  std::set<std::string> names = {witness.name};
  for (const PeerStatus& peer : witness.peers) names.insert(peer.name);
  std::set<std::string> missing = names;
  for (const MemberRow& row : rows) missing.erase(row.name);
  for (MemberRow& row : rows) {
    row.belongs = row.name.empty() ? !missing.empty() : names.contains(row.name);
  }
}

std::vector<PeerStatus> peers_without_row(const std::vector<MemberRow>& rows,
                                          const MemberStatus& witness) {
  std::vector<PeerStatus> peers = witness.peers;
  std::erase_if(peers, [&](const PeerStatus& peer) {
    return !peer.client_address.empty() ||
           std::any_of(rows.begin(), rows.end(),
                       [&](const MemberRow& row) { return row.name == peer.name; });
  });
  return peers;
}

/// All conditions that the members of the cluster report. What a member says about itself comes
/// first, and then what others say about it.
std::vector<FoundCondition> conditions_of(const std::vector<MemberRow>& rows) {
  std::vector<FoundCondition> all;
  for (const bool own : {true, false}) {
    for (const MemberRow& row : rows) {
      if (!row.reachable || !row.belongs) continue;
      for (const Condition& each : row.status.conditions) {
        if ((each.member == row.name) == own) add_condition(all, row.name, each);
      }
    }
  }
  return all;
}

/// The most important condition of this member: the first that hinders writes, or else the first of
/// all. Null if it has none.
const Condition* worst_of(const std::vector<FoundCondition>& all, const std::string& name) {
  const Condition* worst = nullptr;
  for (const FoundCondition& each : all) {
    const Condition& condition = each.condition;
    if (condition.member != name || !condition.other.empty()) continue;
    if (worst == nullptr || (condition.hinders_writes && !worst->hinders_writes)) {
      worst = &condition;
    }
  }
  return worst;
}

/// Its peers cannot tell a member that they do not hear from a dead one. A client can.
Condition of_one_that_answers(Condition condition) {
  if (condition.kind != "dead") return condition;
  condition.kind = "unheard";
  condition.reason = "it answers clients, but " + condition.reason;
  return condition;
}

/// Whether this process is no member, but has more of the cluster's history than its leader. A
/// member that was removed has less.
bool is_ahead_outside(const ClusterStatus& cluster, const MemberRow& row) {
  const auto leader = std::ranges::find_if(cluster.members, &MemberRow::leader);
  if (row.belongs || !row.reachable || leader == cluster.members.end()) return false;
  const MemberStatus &its = row.status, &led = leader->status;
  return its.header.cluster == led.header.cluster &&
         its.header.generation == led.header.generation && its.leader != led.header.member &&
         ((its.header.revision > led.header.revision && its.header.applied <= led.header.applied) ||
          its.commit > led.last);
}

std::string lost_writes_of(const ClusterStatus& cluster) {
  std::vector<std::string> names;
  for (const MemberRow& row : cluster.members) {
    if (is_ahead_outside(cluster, row)) names.push_back(row.name);
  }
  if (names.empty()) return "";
  return "the members lack writes that are committed at " + base::list_of_names(names) +
         ". If they began anew with empty data directories, stop them, and see `holdfast recover`";
}

/// Whether the leader refuses whatever stores something. Others may have room and take its place
/// soon, but until then nobody can write.
bool refuses_writes(const MemberStatus& leader) {
  return std::any_of(leader.conditions.begin(), leader.conditions.end(), [&](const auto& each) {
    return each.member == leader.name && each.kind == "full";
  });
}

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
               {"http_address", s.http_address}});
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

/// How long the leader has not heard from a member: " for 3 s", or an empty text if nobody knows.
std::string silence_of(const ClusterStatus& cluster, const std::string& name) {
  for (const MemberRow& row : cluster.members) {
    if (!row.leader) continue;
    for (const auto& peer : row.status.peers)
      if (peer.name == name && peer.silent_ms > 0)
        return " for " + base::format_duration(peer.silent_ms, 1000);
  }
  return "";
}

/// Whether only followers answer this client, and one of them has a link to this member.
bool is_out_of_reach(const ClusterStatus& cluster, const std::string& name) {
  if (cluster.leader.empty() || std::ranges::any_of(cluster.members, &MemberRow::leader))
    return false;
  return std::ranges::any_of(cluster.members, [&](const MemberRow& row) {
    const auto peer = std::ranges::find(row.status.peers, name, &PeerStatus::name);
    return peer != row.status.peers.end() && peer->link_up;
  });
}

/// One text for each thing that is wrong: first what concerns the leader, then the other members,
/// and then the links between members that answer.
std::vector<std::string> wrong_of(const ClusterStatus& cluster) {
  std::vector<std::string> wrong;
  std::set<std::string> answering;
  const auto sides = partition_of(cluster);
  if (!sides.empty()) wrong.push_back(describe_partition(sides));
  std::vector<FoundCondition> unexplained = cluster.conditions;
  std::erase_if(unexplained, [&](const auto& each) {
    return !sides.empty() && follows_from_partition(each.condition);
  });
  for (const bool leads : {true, false}) {
    for (const MemberRow& row : cluster.members) {
      if (!row.belongs || row.leader != leads) continue;
      const Condition* worst = worst_of(unexplained, row.name);
      if (row.reachable) answering.insert(row.name);
      if (!row.reachable && worst == nullptr && is_out_of_reach(cluster, row.name)) {
        wrong.push_back(row.name + " unreachable from this client, but connected to the cluster");
      } else if (!row.reachable) {
        wrong.push_back((row.name.empty() ? row.endpoint : row.name) + " unreachable" +
                        silence_of(cluster, row.name) +
                        (worst == nullptr ? "" : ", " + worst->kind));
        // Its own probe knows why nobody gets in, as when it has no descriptors left.
        if (worst != nullptr && worst->kind == "unserved") wrong.back() += ": " + worst->reason;
      } else if (worst != nullptr) {
        wrong.push_back(describe(of_one_that_answers(*worst)));
      }
    }
  }
  for (const PeerStatus& peer : cluster.unasked) {
    if (!peer.link_up && worst_of(cluster.conditions, peer.name) == nullptr)
      wrong.push_back(peer.name + " unreachable" + silence_of(cluster, peer.name));
  }
  std::vector<Condition> links;
  for (const FoundCondition& each : cluster.conditions) {
    const Condition& condition = each.condition;
    const bool is_link =
        answering.contains(condition.member) && answering.contains(condition.other);
    // Nobody knows the address of this member, so it has no row.
    const bool has_no_row =
        condition.other.empty() &&
        std::none_of(cluster.members.begin(), cluster.members.end(),
                     [&](const MemberRow& row) { return row.name == condition.member; });
    if (is_link) links.push_back(condition);
    if (has_no_row) wrong.push_back(describe(condition));
  }
  for (std::string& each : describe_links(links)) wrong.push_back(std::move(each));
  if (std::string lost = lost_writes_of(cluster); !lost.empty()) wrong.push_back(std::move(lost));
  return wrong;
}

/// ", and the quorum is lost: only 1 of 3 members can be reached, 2 are needed", or an empty text.
std::string lost_quorum_of(const ClusterStatus& cluster) {
  const auto lost =
      std::find_if(cluster.conditions.begin(), cluster.conditions.end(),
                   [](const auto& each) { return each.condition.kind == "no-quorum"; });
  return lost == cluster.conditions.end() ? ""
                                          : ", and the quorum is lost: " + lost->condition.reason;
}

/// What to do about processes that answer but are not members of the cluster.
std::vector<std::string> strangers_of(const ClusterStatus& cluster) {
  std::vector<std::string> strangers;
  for (const MemberRow& row : cluster.members) {
    if (row.belongs || !row.reachable || is_ahead_outside(cluster, row)) continue;
    strangers.push_back(row.name + ": " + (row.reason.empty() ? "no member" : row.reason));
  }
  return strangers;
}

/// ": a; b", or an empty text.
std::string list_of(const std::vector<std::string>& texts) {
  std::string list;
  for (const std::string& text : texts) list += (list.empty() ? ": " : "; ") + text;
  return list;
}

std::string tolerance_of(const ClusterStatus& cluster) {
  if (cluster.stops_to_outage == 0u) return "nobody can write";
  const auto more = cluster.tolerates();
  if (!more) return "tolerates an unknown number of failures";
  return "tolerates " + std::to_string(*more) + " more failure" + (*more == 1 ? "" : "s");
}

/// Whether the load of the last minute would fit on one member fewer, and how that is known.
std::string headroom_of(const ClusterStatus& cluster) {
  if (!cluster.load_after_a_stop) {
    return "It is not known whether one member fewer could carry the load.\n";
  }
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

std::vector<std::string> cells_of(const MemberRow& row) {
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
          row.reason.empty() ? "ok" : row.reason};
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

/// A deposed leader has its successor in its configuration, or is not ready.
std::optional<Condition> ClusterStatus::split_at(const MemberRow& row) const {
  if (row.leader || !row.status.leads() || !row.status.ready) return std::nullopt;
  const auto other = std::ranges::find_if(members, &MemberRow::leader);
  if (other == members.end() ||
      std::ranges::count(row.status.peers, other->status.header.member, &PeerStatus::member) > 0)
    return std::nullopt;
  return Condition{.kind = "split-brain",
                   .member = row.name,
                   .other = "",
                   .reason = "it leads a cluster of its own at " + row.endpoint + ", without " +
                             other->name + " at " + other->endpoint};
}

bool ClusterStatus::is_split() const {
  return std::ranges::any_of(members,
                             [this](const auto& row) { return split_at(row).has_value(); });
}

bool ClusterStatus::healthy() const {
  return !is_split() && !leader.empty() && stops_to_outage != 0u && wrong_of(*this).empty();
}

std::optional<std::uint32_t> ClusterStatus::tolerates() const {
  if (!stops_to_outage) return std::nullopt;
  return *stops_to_outage == 0 ? 0 : *stops_to_outage - 1;
}

std::string why_silent(const std::string& endpoint, const base::Status& status) {
  const std::string begin = endpoint + ": ";
  const std::string& why = status.detail();
  return why.starts_with(begin) ? why.substr(begin.size()) : why;
}

base::Status refusal_of(const Answers& answers) {
  base::Status refusal;
  for (const auto& [endpoint, answer] : answers) {
    if (answer.is_ok()) return base::Status::ok();
    if (answer.status().code() == base::Code::kUnauthenticated) refusal = answer.status();
  }
  return refusal;
}

ClusterStatus combine(const Answers& answers) {
  ClusterStatus cluster;
  cluster.members = rows_of(answers);
  cluster.size = answers.size();
  MemberRow* leader = leader_of(cluster.members);
  if (leader != nullptr) {
    leader->leader = true;
    cluster.leader = leader->name;
  }
  const MemberRow* witness = witness_of(cluster.members, leader);
  if (witness == nullptr) return cluster;
  for (const MemberRow& row : cluster.members) {
    if (cluster.leader.empty() && row.reachable &&
        row.status.header.term == witness->status.header.term)
      cluster.leader = unreached_leader(cluster.members, row.status);
  }
  cluster.size = witness->status.peers.size() + 1;
  cluster.stops_to_outage = witness->status.stops_to_outage;
  if (leader != nullptr && refuses_writes(leader->status)) cluster.stops_to_outage = 0;
  cluster.load_after_a_stop = witness->status.load_after_a_stop;
  mark_strangers(cluster.members, witness->status);
  cluster.unasked = peers_without_row(cluster.members, witness->status);
  cluster.conditions = conditions_of(cluster.members);
  for (MemberRow& row : cluster.members) {
    if (auto split = cluster.split_at(row))
      add_condition(cluster.conditions, row.name, std::move(*split));
    if (is_ahead_outside(cluster, row))
      row.reason = "it has writes that the members lack: keep its data directory";
    const Condition* worst = worst_of(cluster.conditions, row.name);
    if (!row.reason.empty() || !row.reachable || worst == nullptr) continue;
    const Condition shown = of_one_that_answers(*worst);
    row.reason = shown.kind + (shown.reason.empty() ? "" : ": " + shown.reason);
  }
  return cluster;
}

Answers ask_members(net::Loop& loop, const std::vector<std::string>& endpoints,
                    std::uint32_t timeout_ms) {
  auto answers = std::make_shared<Answers>();
  std::set<std::string> asked;
  std::vector<std::string> next = endpoints;
  const auto ask_next = [&] {
    auto promises = kj::heapArrayBuilder<kj::Promise<void>>(next.size());
    for (const auto& endpoint : next) {
      asked.insert(endpoint);
      promises.add(status(loop, endpoint, timeout_ms)
                       .then([answers, endpoint](base::Result<MemberStatus>&& answer) {
                         answers->insert_or_assign(endpoint, std::move(answer));
                       }));
    }
    (void)loop.wait(kj::joinPromises(promises.finish()), max_question_ms(timeout_ms));
    for (const auto& endpoint : next)
      answers->emplace(endpoint, base::Status(base::Code::kUnavailable, endpoint + ": no answer"));
    next.clear();
  };
  ask_next();
  for (const auto& [address, name] : names_of(*answers))
    if (!asked.contains(address)) next.push_back(address);
  if (!next.empty()) ask_next();
  // A follower's word for a silent leader counts only if it is newer than that silence.
  const ClusterStatus cluster = combine(*answers);
  if (cluster.leader.empty() || std::ranges::any_of(cluster.members, &MemberRow::leader))
    return *answers;
  for (const MemberRow& row : cluster.members)
    if (row.reachable) next.push_back(row.endpoint);
  ask_next();
  return *answers;
}

std::uint32_t member_timeout_ms(const Options& options) {
  constexpr std::uint32_t kMemberMs = 1000;
  return std::min(options.timeout_ms, std::max(kMemberMs, options.dial_timeout_ms));
}

Answers ask_members(net::Loop& loop, const Options& options) {
  const std::uint64_t end_ms = base::boot_ms() + options.timeout_ms;
  Answers answers = ask_members(loop, options.endpoints, member_timeout_ms(options));
  const std::uint64_t now_ms = base::boot_ms();
  if (!options.waits_for_leader || now_ms >= end_ms ||
      std::ranges::any_of(answers, [](const auto& each) { return each.second.is_ok(); }))
    return answers;
  return ask_members(loop, options.endpoints, static_cast<std::uint32_t>(end_ms - now_ms));
}

std::string summary_of(const ClusterStatus& cluster) {
  if (cluster.is_split()) {
    std::vector<std::string> leaders;
    for (const MemberRow& row : cluster.members) {
      if (row.leader || cluster.split_at(row)) leaders.push_back(row.name);
    }
    return "split brain, " + base::list_of_names(leaders) +
           " lead separate clusters: check --endpoints. If they are meant to be one, stop the "
           "writers and all clusters but one";
  }
  std::vector<std::string> wrong = wrong_of(cluster);
  if (cluster.leader.empty()) {
    const std::string quorum = lost_quorum_of(cluster);
    const std::string list = list_of(wrong);
    return "unavailable, nobody leads" + quorum +
           (quorum.empty() || list.empty() ? list : "; " + list.substr(2));
  }
  const std::string word = cluster.healthy() ? "healthy, " : "degraded, ";
  for (std::string& each : strangers_of(cluster)) wrong.push_back(std::move(each));
  return word + tolerance_of(cluster) + ", led by " + cluster.leader + list_of(wrong);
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
  if (cluster.load_after_a_stop) json["load_after_a_stop"] = *cluster.load_after_a_stop;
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
                 : "Nobody answers, so it is not known whether authentication is on.\n";
}

std::string simple_of(const ClusterStatus& cluster) {
  std::string text = base::printable(summary_of(cluster)) + "\n";
  std::vector<std::vector<std::string>> rows = {{"NAME", "ENDPOINT", "ROLE", "TERM", "LAST",
                                                 "DURABLE", "COMMIT", "APPLIED", "VERSION", "SIZE",
                                                 "CONDITION"}};
  for (const auto& row : cluster.members) rows.push_back(cells_of(row));
  for (const PeerStatus& peer : cluster.unasked) {
    rows.push_back({peer.name, "-", peer.link_up ? "connected" : "unreachable", "-", "-", "-", "-",
                    "-", "-", "-", kNoClientAddress});
  }
  return text + table(rows) + lines_of(cluster.unreached) + reminder_of(upgrade_of(cluster)) +
         authentication_of(cluster) + headroom_of(cluster);
}

}  // namespace client::ctl
