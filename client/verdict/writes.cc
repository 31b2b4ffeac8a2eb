#include "client/verdict/writes.h"

#include <algorithm>
#include <utility>

#include "base/duration.h"
#include "base/wire_names.h"
#include "health/condition.h"

namespace client {
namespace {

bool says(const MemberStatus& member, std::string_view kind) {
  return std::ranges::any_of(member.conditions, [&](const Condition& each) {
    return each.member == member.name && each.kind == kind;
  });
}

bool is_lonely(const MemberStatus& member) {
  return says(member, base::kind::kNoQuorum) || says(member, base::kind::kIsolated);
}

/// A voter, by its own word. What others say of it does not count, because they may be the ones
/// that are cut off. One that does not answer this client may be well.
struct Voter {
  PeerStatus seen;  // by the witness
  const MemberRow* row = nullptr;
  bool votes = true;   // and so it helps with an election, too
  bool stores = true;  // which is all that a leader in office needs of it

  bool answers() const { return row != nullptr && row->reachable; }
};

Voter voter_of(const ClusterStatus& cluster, const PeerStatus& seen) {
  Voter voter{seen};
  for (const MemberRow& row : cluster.members)
    if (voter.row == nullptr && row.belongs && row.name == seen.name) voter.row = &row;
  if (!voter.answers()) return voter;
  const MemberStatus& its = voter.row->status;
  voter.stores = its.log_stands_ms == 0;
  voter.votes = voter.stores && its.apply_stands_ms == 0;
  for (const Condition& each : its.conditions) {
    const auto kind = health::kind_of(each.kind);
    if (each.member != its.name || !kind || part_of(*kind) != health::Part::kNone) continue;
    voter.votes = false;
    voter.stores = voter.stores && still_stores(*kind, health::stage_of(each.stage));
  }
  return voter;
}

std::vector<Voter> voters_of(const ClusterStatus& cluster, const MemberStatus& witness) {
  std::vector<Voter> voters;
  for (const PeerStatus& peer : witness.peers)
    if (!peer.learner) voters.push_back(voter_of(cluster, peer));
  PeerStatus own;
  own.name = witness.name;
  own.link_up = true;
  if (witness.role != base::role::kLearner) voters.push_back(voter_of(cluster, own));
  return voters;
}

bool is_with_witness(const Voter& voter, const MemberStatus& witness) {
  constexpr std::uint64_t kSilentMs = 1000;
  const PeerStatus& seen = voter.seen;
  if (voter.row == nullptr) return seen.link_up;  // nobody has asked it, and heartbeats may be slow
  const bool is_heard = seen.link_up && !(witness.leads() && seen.silent_ms >= kSilentMs);
  if (!voter.answers()) return is_heard;
  const MemberStatus& its = voter.row->status;
  const bool missed_election = witness.leads() && its.header.term < witness.header.term;
  if (missed_election && (its.leads() || !its.ready)) return false;
  return is_heard || !is_lonely(its);
}

/// Members that have just started have no links yet, but do not say that they are lonely.
bool reaches(const MemberStatus& from, const Voter& to) {
  const auto peer = std::ranges::find(from.peers, to.seen.name, &PeerStatus::name);
  if (to.seen.name == from.name || (peer != from.peers.end() && peer->link_up)) return true;
  return to.answers() && !is_lonely(from) && !is_lonely(to.row->status);
}

/// The most votes that one member could get.
std::vector<std::string> best_electorate(const std::vector<Voter>& voters) {
  std::vector<std::string> best;
  for (const Voter& candidate : voters) {
    if (!candidate.answers()) continue;
    std::vector<std::string> names;
    for (const Voter& each : voters)
      if (each.votes && reaches(candidate.row->status, each)) names.push_back(each.seen.name);
    if (names.size() > best.size()) best = std::move(names);
  }
  return best;
}

std::uint32_t lacking(std::size_t count, std::size_t voters) {
  return static_cast<std::uint32_t>(voters / 2 + 1 - std::min(count, voters / 2 + 1));
}

void stop(ClusterStatus& cluster, std::uint32_t to_heal) {
  cluster.writes = Writes::kStopped;
  cluster.to_heal = std::max(1U, to_heal);
  cluster.stops_to_outage = 0;
}

/// Whether this voter is empty, and has no other condition than that the leader sends it the data.
bool is_being_filled(const Voter& voter) {
  if (!voter.answers() || voter.row->status.last) return false;
  const MemberStatus& its = voter.row->status;
  return says(its, base::kind::kCatchingUp) &&
         std::ranges::none_of(its.conditions, [&](const Condition& each) {
           return each.member == its.name && each.hinders_writes &&
                  each.kind != base::kind::kCatchingUp;
         });
}

/// Writes go on with this leader, or else after an election.
void judge_leader(ClusterStatus& cluster, const MemberStatus& leader,
                  const std::vector<Voter>& voters) {
  const auto storing = std::ranges::count_if(voters, [&](const Voter& each) {
    return each.seen.name == leader.name || (each.stores && is_with_witness(each, leader));
  });
  const bool works = std::ranges::count(cluster.out, leader.name) == 0;
  const std::uint32_t to_keep_it =
      (works ? 0 : 1) + lacking(static_cast<std::size_t>(storing), voters.size());
  const std::uint32_t to_heal =
      std::min(to_keep_it, lacking(best_electorate(voters).size(), voters.size()));
  // Others may have room and take the place of a full leader, but until then nobody can write.
  const bool blocks =
      leader.log_stands_ms + leader.apply_stands_ms > 0 || says(leader, base::kind::kFull);
  const auto filling = std::ranges::count_if(voters, [&](const Voter& each) {
    return is_being_filled(each) && is_with_witness(each, leader);
  });
  if (works && !blocks && filling > 0 && std::cmp_less_equal(to_keep_it, filling) &&
      (to_keep_it > 0 || cluster.stops_to_outage == 0U)) {
    stop(cluster, 0);
    cluster.to_heal = 0;
    cluster.to_fill = std::max(1U, to_keep_it);
    return;
  }
  // The leader hears only with the next health report that a member has caught up.
  const auto has_caught_up = [&](const Condition& each) {
    const auto voter =
        std::ranges::find(voters, each.member, [](const Voter& one) { return one.seen.name; });
    return each.kind == base::kind::kCatchingUp && voter != voters.end() && voter->answers() &&
           voter->votes;
  };
  if (to_keep_it == 0 && !blocks && cluster.stops_to_outage == 0U &&
      std::ranges::any_of(leader.conditions, has_caught_up))
    cluster.stops_to_outage.reset();
  if (to_heal > 0 || blocks || cluster.stops_to_outage == 0U) return stop(cluster, to_heal);
  if (to_keep_it == 0 && cluster.stops_to_outage) cluster.writes = Writes::kGoOn;
}

}  // namespace

void judge_writes(ClusterStatus& cluster, const MemberStatus* witness) {
  if (witness == nullptr) return stop(cluster, lacking(0, cluster.size));
  const std::vector<Voter> voters = voters_of(cluster, *witness);
  // Without a leader, the witness may be the one that is cut off.
  const bool is_led = !cluster.leader.empty();
  const std::vector<std::string> electorate = best_electorate(voters);
  for (const Voter& each : voters) {
    const bool helps = is_led ? each.votes && is_with_witness(each, *witness)
                              : std::ranges::count(electorate, each.seen.name) > 0;
    if (!helps) cluster.out.push_back(each.seen.name);
  }
  const std::size_t helping = voters.size() - cluster.out.size();
  const auto stops = static_cast<std::uint32_t>(helping - std::min(helping, voters.size() / 2));
  if (cluster.stops_to_outage > std::max(1U, stops)) cluster.stops_to_outage = std::max(1U, stops);
  if (witness->leads()) return judge_leader(cluster, *witness, voters);
  if (is_led ? cluster.stops_to_outage == 0U : stops == 0)
    return stop(cluster, lacking(helping, voters.size()));
  if (is_led && cluster.stops_to_outage) cluster.writes = Writes::kGoOn;
}

const char* name_of(Writes writes) {
  return writes == Writes::kGoOn ? "go-on" : writes == Writes::kStopped ? "stopped" : "unknown";
}

std::string describe_writes(const ClusterStatus& cluster) {
  // No healing helps a cluster that waits for `init`, or two clusters that were taken for one.
  const auto has_begun = [](const MemberRow& row) { return !row.reachable || row.status.last; };
  if (cluster.writes == Writes::kGoOn || cluster.is_split() ||
      (cluster.leader.empty() && std::ranges::none_of(cluster.members, has_begun)))
    return "";
  if (cluster.writes == Writes::kUnknown) return "it is not known yet whether writes go on";
  if (cluster.to_fill > 0) {
    return "writes begin once " + std::to_string(cluster.to_fill) +
           (cluster.to_fill == 1 ? " more member has" : " more members have") + " the data";
  }
  return "writes have stopped: at least " + std::to_string(cluster.to_heal) +
         (cluster.to_heal == 1 ? " member" : " members") + " must be healed";
}

std::string why_it_stands_still(const MemberStatus& member) {
  if (says(member, base::kind::kStalled) || says(member, base::kind::kStuck)) return "";
  if (member.log_stands_ms > 0)
    return "a write of its log has waited for " + base::format_duration(member.log_stands_ms, 1000);
  if (member.apply_stands_ms == 0) return "";
  return "no entry has been applied for " + base::format_duration(member.apply_stands_ms, 1000) +
         ", although some wait";
}

}  // namespace client
