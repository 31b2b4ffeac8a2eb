#include "client/verdict/problems.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/duration.h"
#include "base/natural_order.h"
#include "base/text.h"
#include "base/wire_names.h"
#include "client/verdict/partition.h"
#include "client/verdict/stores.h"
#include "client/verdict/writes.h"
#include "health/condition.h"
#include "health/overload.h"

namespace client {
namespace {

bool has_urgency(const Condition& condition, health::Urgency urgency) {
  const auto kind = health::kind_of(condition.kind);
  return (kind ? urgency_of(*kind) : health::Urgency::kAcute) == urgency;
}

/// The conditions of one member, the worst first.
std::vector<Condition> ranked_conditions(const ClusterStatus& cluster, const std::string& name) {
  std::vector<Condition> all;
  for (const auto& [condition, found_by] : cluster.conditions) {
    if (condition.member == name && condition.other.empty()) all.push_back(condition);
  }
  std::ranges::stable_sort(all, {}, [](const Condition& each) {
    return std::pair(!each.hinders_writes, is_standing(each));
  });
  return all;
}

Problem problem_of(const Condition& condition) {
  return {describe_condition(condition), {condition}};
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

/// Only a leader ends a quarantine, and only voters outside of it elect one. A voter that does not
/// answer may have the newest data, so no recovery is advised without it.
std::string endless_quarantine_of(const ClusterStatus& cluster) {
  if (!cluster.leader.empty()) return "";
  std::set<std::string> voters, answering;
  std::size_t quarantined = 0;
  const bool all_answer = std::ranges::all_of(cluster.members, &MemberRow::reachable);
  for (const MemberRow& row : cluster.members) {
    if (!row.reachable) continue;
    answering.insert(row.name);
    if (!row.belongs) continue;
    // A member that has just started names no peers yet, so a silent endpoint may be a voter.
    if (row.status.peers.empty() && !all_answer) return "";
    for (const PeerStatus& peer : row.status.peers)
      if (!peer.learner) voters.insert(peer.name);
    if (row.status.role == base::role::kLearner) continue;
    voters.insert(row.name);
    quarantined += row.status.quarantined ? 1 : 0;
  }
  if (quarantined == 0 || 2 * quarantined < voters.size() ||
      !std::ranges::includes(answering, voters))
    return "";
  return "too few voters are outside of quarantine to elect a leader, so it will not end. Stop all "
         "members, and restore a snapshot, or run `holdfast recover --data-dir DIR` on each to "
         "choose one that goes on";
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

/// `found`: what the others find of this member, the worst first.
Problem problem_of_unreachable(const ClusterStatus& cluster, const MemberRow& row,
                               const std::vector<Condition>& found) {
  Problem problem{(row.name.empty() ? row.endpoint : row.name) + " unreachable",
                  {{"unreachable", row.name, "", row.error}}};
  problem.text += found.empty() && is_out_of_reach(cluster, row.name)
                      ? " from this client, but connected to the cluster"
                      : silence_of(cluster, row.name);
  const auto itself = std::ranges::find_if(cluster.members, [&](const MemberRow& other) {
    return other.reachable && other.belongs && other.name == row.name;
  });
  if (itself != cluster.members.end() && ranked_conditions(cluster, row.name).empty()) {
    problem.text = row.name + " unreachable at " + row.endpoint +
                   ", which the cluster has stored, but it answers at " + itself->endpoint +
                   ". If that is its address, run `holdfast member update " +
                   base::shell_word(row.name) + " --client-address " +
                   base::shell_word(itself->endpoint) + "`";
  }
  if (found.empty()) return problem;
  problem.conditions.push_back(found.front());
  problem.text += ", " + found.front().kind;
  // Its own probe knows why nobody gets in, as when it has no descriptors left.
  if (found.front().kind == base::kind::kUnserved) problem.text += ": " + found.front().reason;
  return problem;
}

/// Adds the acute problems of one member.
void add_member(const ClusterStatus& cluster, const MemberRow& row, std::vector<Problem>& to) {
  std::vector<Condition> found = ranked_conditions(cluster, row.name);
  std::erase_if(found, [&](const Condition& each) {
    return is_standing(each) || (!cluster.sides.empty() && follows_from_partition(each));
  });
  if (!row.reachable) to.push_back(problem_of_unreachable(cluster, row, found));
  if (const std::string why = why_it_stands_still(row.status); !why.empty())
    to.push_back({row.name + ": " + why});
  for (std::size_t i = row.reachable ? 0 : 1; i < found.size(); ++i) {
    if (i > 0 && has_urgency(found[i], health::Urgency::kConsequence)) continue;
    to.push_back(problem_of(row.reachable ? of_one_that_answers(found[i]) : found[i]));
  }
}

/// The same for the members whose client address nobody knows.
void add_members_without_row(const ClusterStatus& cluster, std::vector<Problem>& to) {
  for (const PeerStatus& peer : cluster.unasked) {
    if (!peer.link_up && std::ranges::all_of(ranked_conditions(cluster, peer.name), is_standing))
      to.push_back({peer.name + " unreachable" + silence_of(cluster, peer.name)});
  }
  for (const auto& [condition, found_by] : cluster.conditions) {
    const bool has_row =
        std::ranges::count(cluster.members, condition.member, &MemberRow::name) > 0;
    if (condition.other.empty() && !has_row && !is_standing(condition))
      to.push_back(problem_of(condition));
  }
}

/// Adds the links, except those of a member that is unreachable or was removed. Many of a kind are
/// one problem: "3 links are partial: n1-n3, n1-n4, n2-n4".
void add_links(const ClusterStatus& cluster, std::vector<Problem>& to) {
  std::set<std::string> present;
  for (const MemberRow& row : cluster.members)
    if (row.belongs && row.reachable) present.insert(row.name);
  for (const PeerStatus& peer : cluster.unasked) present.insert(peer.name);
  std::map<std::string, std::vector<Condition>> kinds;
  for (const auto& [condition, found_by] : cluster.conditions) {
    if (present.contains(condition.member) && present.contains(condition.other))
      kinds[condition.kind].push_back(condition);
  }
  for (const auto& [kind, all] : kinds) {
    std::string text = std::to_string(all.size()) + " links are " +
                       (kind == base::kind::kSlowLink ? "slow" : kind);
    for (const Condition& each : all) {
      if (all.size() <= 2) to.push_back(problem_of(each));
      text += (&each == all.data() ? ": " : ", ") + each.member + "-" + each.other;
    }
    if (all.size() > 2) to.push_back({text, all});
  }
}

void add_standing(const ClusterStatus& cluster, std::vector<Problem>& to) {
  for (const auto& [condition, found_by] : cluster.conditions) {
    const auto row = std::ranges::find(cluster.members, condition.member, &MemberRow::name);
    if (is_standing(condition) && (row == cluster.members.end() || row->belongs))
      to.push_back(problem_of(condition));
  }
}

/// ", and the quorum is lost: only 1 of 3 members can be reached, 2 are needed", or an empty text.
std::string lost_quorum_of(const ClusterStatus& cluster) {
  std::string reason;  // of the largest part
  for (const auto& [condition, found_by] : cluster.conditions) {
    const bool is_better = reason.empty() || std::ranges::count(cluster.out, condition.member) == 0;
    if (condition.kind == base::kind::kNoQuorum && is_better) reason = condition.reason;
  }
  return reason.empty() ? "" : ", and the quorum is lost: " + reason;
}

std::string tolerance_of(const ClusterStatus& cluster) {
  if (cluster.stops_to_outage == 0u) return "nobody can write";
  const auto more = cluster.tolerates();
  if (!more) return "tolerates an unknown number of failures";
  return "tolerates " + std::to_string(*more) + " more failure" + (*more == 1 ? "" : "s");
}

}  // namespace

std::vector<Problem> problems_of(const ClusterStatus& cluster) {
  std::vector<Problem> problems;
  if (!cluster.sides.empty()) problems.push_back({describe_partition(cluster.sides)});
  for (const bool leads : {true, false}) {
    for (const MemberRow& row : cluster.members)
      if (row.belongs && row.leader == leads) add_member(cluster, row, problems);
  }
  // It is cut off, and the others have not called it silent yet.
  for (const MemberRow& row : cluster.members) {
    if (row.belongs && row.status.leads() && !row.leader &&
        std::ranges::all_of(ranked_conditions(cluster, row.name), is_standing))
      problems.push_back({row.name + ": still leads the old term " +
                          std::to_string(row.status.header.term.value) + ", and cannot commit"});
  }
  add_members_without_row(cluster, problems);
  add_links(cluster, problems);
  if (std::string lost = lost_writes_of(cluster); !lost.empty())
    problems.push_back({std::move(lost)});
  if (std::string endless = endless_quarantine_of(cluster); !endless.empty())
    problems.push_back({std::move(endless)});
  add_standing(cluster, problems);
  return problems;
}

std::string reason_of(const ClusterStatus& cluster, const MemberRow& row) {
  if (is_ahead_outside(cluster, row))
    return "it has writes that the members lack: keep its data directory";
  const std::vector<Condition> found = ranked_conditions(cluster, row.name);
  if (!row.status.reason.empty()) return row.status.reason;
  if (found.empty()) return why_it_stands_still(row.status);
  const Condition worst = of_one_that_answers(found.front());
  return worst.kind + (worst.reason.empty() ? "" : ": " + worst.reason);
}

bool is_standing(const Condition& condition) {
  return has_urgency(condition, health::Urgency::kStanding);
}

Condition of_one_that_answers(Condition condition) {
  if (condition.kind != base::kind::kDead) return condition;
  condition.kind = base::kind::kUnheard;
  condition.reason = "it answers clients, but " + condition.reason;
  return condition;
}

std::string describe_condition(const Condition& condition) {
  static const std::set<std::string> with_duration_in_reason = {
      base::kind::kStuck,   base::kind::kStalled, base::kind::kNoAgreedTime, base::kind::kDead,
      base::kind::kUnheard, base::kind::kStopped, base::kind::kPartial,      base::kind::kOneWay};
  std::string text = condition.member + (condition.other.empty() ? "" : " and " + condition.other);
  text += ": " + condition.kind;
  if (!with_duration_in_reason.contains(condition.kind))
    text += " for " + base::format_duration(condition.for_ms);
  return text + (condition.reason.empty() ? "" : ": " + condition.reason);
}

std::string headline_of(const ClusterStatus& cluster) {
  if (cluster.is_split()) return headline_of_split(cluster);
  if (std::ranges::none_of(cluster.members, &MemberRow::reachable))
    return "unavailable, no member answers";
  if (cluster.leader.empty()) return "unavailable, nobody leads" + lost_quorum_of(cluster);
  return (cluster.healthy() ? "healthy, " : "degraded, ") + tolerance_of(cluster) + ", led by " +
         cluster.leader;
}

std::vector<std::string> details_of(const ClusterStatus& cluster) {
  std::vector<std::string> texts;
  if (cluster.is_split()) return {advice_on_split(cluster)};
  for (const Problem& each : cluster.problems) texts.push_back(each.text);
  if (cluster.leader.empty()) return texts;
  for (const MemberRow& row : cluster.members) {
    if (!row.belongs && row.reachable && !is_ahead_outside(cluster, row))
      texts.push_back(row.name + ": " + (row.reason.empty() ? "no member" : row.reason));
  }
  if (const auto load = cluster.overload()) {
    texts.push_back("overloaded: " + health::describe({load->bottleneck, load->calls_per_second,
                                                       load->bytes_per_second}));
  }
  return texts;
}

std::map<std::string, std::vector<std::string>> protections_off(const ClusterStatus& cluster) {
  std::map<std::string, std::vector<std::string>> lacking;
  for (const MemberRow& row : cluster.members) {
    if (!row.belongs) continue;
    for (const std::string& name : row.status.protections_off) lacking[name].push_back(row.name);
  }
  return lacking;
}

std::string describe_protections(const ClusterStatus& cluster) {
  std::string text;
  for (const auto& [name, members] : protections_off(cluster))
    text +=
        (text.empty() ? "protections off: " : "; ") + name + " at " + base::list_of_names(members);
  return text;
}

std::vector<std::string> lines_below_headline(const ClusterStatus& cluster) {
  std::vector<std::string> lines = details_of(cluster);
  if (std::string writes = describe_writes(cluster); !writes.empty())
    lines.push_back(std::move(writes));
  if (std::string off = describe_protections(cluster); !off.empty())
    lines.push_back(std::move(off));
  return lines;
}

std::string summary_of(const ClusterStatus& cluster) {
  std::string text = headline_of(cluster);
  const char* separator = text.find(':') == std::string::npos ? ": " : "; ";
  for (const std::string& each : details_of(cluster)) text += std::exchange(separator, "; ") + each;
  return text;
}

}  // namespace client
