#include "client/verdict/verdict.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "base/natural_order.h"
#include "base/wire_names.h"
#include "client/heard_leader.h"
#include "client/verdict/partition.h"
#include "client/verdict/problems.h"
#include "client/verdict/stores.h"
#include "client/verdict/writes.h"

namespace client {
namespace {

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

std::vector<MemberRow> rows_of(const Answers& answers) {
  const std::map<std::string, std::string> names = names_of(answers);
  std::vector<MemberRow> rows;
  // One member may answer at two addresses. Two stores may each have a member of one id.
  std::set<std::tuple<base::MemberId, base::ClusterId, std::uint64_t>> seen;
  for (const auto& [endpoint, answer] : answers) {
    MemberRow row;
    row.endpoint = endpoint;
    row.reachable = answer.is_ok();
    if (row.reachable) {
      row.status = answer.value();
      const Header& header = row.status.header;
      if (!seen.emplace(header.member, header.cluster, header.generation).second) continue;
      row.name = row.status.name;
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

bool is_answering(const std::vector<MemberRow>& rows, const std::string& name) {
  return std::ranges::any_of(
      rows, [&](const MemberRow& row) { return row.reachable && row.name == name; });
}

/// Whether a member of the witness's store has this address for another member.
bool is_stored(const std::vector<MemberRow>& rows, const MemberStatus& witness,
               const std::string& address) {
  return std::ranges::any_of(rows, [&](const MemberRow& row) {
    const MemberStatus& its = row.status;
    return its.header.cluster == witness.header.cluster &&
           its.header.generation == witness.header.generation &&
           std::ranges::count(its.peers, address, &PeerStatus::client_address) > 0;
  });
}

/// The leader that this follower hears, if this client cannot reach it. Otherwise empty.
std::string unreached_leader(const std::vector<MemberRow>& rows, const MemberStatus& follower) {
  const PeerStatus* heard = heard_leader(follower);
  return heard == nullptr || is_answering(rows, heard->name) ? "" : heard->name;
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
    const auto supersedes = [&](const MemberRow& other) {
      return other.name == row.name &&
             other.status.header.generation > row.status.header.generation;
    };
    if (row.reachable && std::ranges::any_of(rows, supersedes)) row.belongs = false;
    // A member that returns after a recovery names the addresses of its time.
    if (!row.reachable && is_answering(rows, row.name) && !is_stored(rows, witness, row.endpoint))
      row.belongs = false;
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
        // Others only repeat that, and do so a moment too long.
        if (!own && each.kind == base::kind::kNoMember && is_answering(rows, each.member)) continue;
        if ((each.member == row.name) == own) add_condition(all, row.name, each);
      }
    }
  }
  return all;
}

/// Members of different stores do not hear each other, and take that for silence.
void drop_silences(std::vector<FoundCondition>& conditions, const std::vector<MemberRow>& rows) {
  std::erase_if(conditions, [&](const FoundCondition& each) {
    const std::string& kind = each.condition.kind;
    return is_answering(rows, each.condition.member) &&
           (kind == base::kind::kDead || kind == base::kind::kStopped ||
            kind == base::kind::kIsolated);
  });
}

/// Fills in all that goes by the word of the witness.
void ask_witness(ClusterStatus& cluster, const MemberStatus& witness) {
  for (const MemberRow& row : cluster.members) {
    if (cluster.leader.empty() && row.reachable && row.status.header.term == witness.header.term)
      cluster.leader = unreached_leader(cluster.members, row.status);
  }
  cluster.size = witness.peers.size() + 1;
  cluster.stops_to_outage = witness.stops_to_outage;
  cluster.load_after_a_stop = witness.load_after_a_stop;
  mark_strangers(cluster.members, witness);
  cluster.unasked = peers_without_row(cluster.members, witness);
}

}  // namespace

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

bool is_superseded(const Header& header, const Header& by) {
  return header.cluster == by.cluster && header.applied && header.generation < by.generation;
}

/// A deposed leader has its successor's generation. It has the successor in its configuration, or
/// is not ready.
std::optional<Condition> ClusterStatus::split_at(const MemberRow& row) const {
  if (row.leader || !row.status.leads()) return std::nullopt;
  const auto other = std::ranges::find_if(members, &MemberRow::leader);
  if (other == members.end()) return std::nullopt;
  const Header& led = other->status.header;
  const bool seems_deposed = row.status.header.cluster == led.cluster &&
                             (!row.status.ready || std::ranges::count(row.status.peers, led.member,
                                                                      &PeerStatus::member) > 0);
  if (seems_deposed && !is_superseded(row.status.header, led)) return std::nullopt;
  return Condition{.kind = base::kind::kSplitBrain,
                   .member = row.name,
                   .other = "",
                   .reason = "it leads a cluster of its own at " + row.endpoint + ", without " +
                             other->name + " at " + other->endpoint};
}

bool ClusterStatus::is_split() const {
  return stores.size() > 1 || std::ranges::any_of(members, [this](const auto& row) {
           return split_at(row).has_value();
         });
}

std::optional<schema::Overload> ClusterStatus::overload() const {
  std::optional<schema::Overload> most;
  for (const MemberRow& row : members) {
    const auto& its = row.status.overload;
    if (!row.belongs || !its) continue;
    if (row.leader) return its;
    if (!most || its->calls_per_second > most->calls_per_second) most = its;
  }
  return most;
}

bool ClusterStatus::healthy() const {
  return !is_split() && !leader.empty() && stops_to_outage != 0u && problems.empty();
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

ClusterStatus combine(const Answers& answers) {
  ClusterStatus cluster;
  cluster.members = rows_of(answers);
  cluster.size = answers.size();
  MemberRow* leader = leader_of(cluster.members);
  if (leader != nullptr) {
    leader->leader = true;
    cluster.leader = leader->name;
  }
  const MemberRow* const witness = witness_of(cluster.members, leader);
  if (witness != nullptr) ask_witness(cluster, witness->status);
  judge_writes(cluster, witness == nullptr ? nullptr : &witness->status);
  cluster.conditions = conditions_of(cluster.members);
  cluster.stores = stores_of(cluster.members);
  if (cluster.stores.size() > 1) drop_silences(cluster.conditions, cluster.members);
  for (MemberRow& row : cluster.members) {
    if (auto split = cluster.split_at(row))
      add_condition(cluster.conditions, row.name, std::move(*split));
    if (row.reachable) row.reason = reason_of(cluster, row);
  }
  if (cluster.stores.size() < 2) cluster.sides = partition_of(cluster.members);
  cluster.problems = problems_of(cluster);
  return cluster;
}

std::vector<FoundCondition> shown_conditions(const ClusterStatus& cluster) {
  std::vector<FoundCondition> all = cluster.conditions;
  for (const MemberRow& row : cluster.members) {
    for (FoundCondition& each : all) {
      if (row.reachable && each.condition.member == row.name)
        each.condition = of_one_that_answers(each.condition);
    }
    for (const Condition& each : row.status.conditions) {
      if (!row.belongs && each.member == row.name) add_condition(all, row.name, each);
    }
  }
  return all;
}

std::vector<Condition> all_conditions(const ClusterStatus& cluster) {
  std::vector<Condition> all;
  for (const FoundCondition& each : shown_conditions(cluster)) {
    all.push_back(each.condition);
    if (each.condition.kind == base::kind::kUnheard)
      all.emplace_back(each.condition).kind = base::kind::kDead;
  }
  for (const MemberRow& row : cluster.members) {
    if (row.belongs && !row.reachable) all.push_back({"unreachable", row.name, "", row.error});
    if (const auto split = cluster.split_at(row)) all.push_back(*split);
  }
  return all;
}

}  // namespace client
