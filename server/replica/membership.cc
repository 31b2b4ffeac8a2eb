#include "server/replica/membership.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/excerpt.h"
#include "base/text.h"
#include "base/wire_names.h"
#include "net/address.h"
#include "net/revocations.h"

namespace server {
namespace {

using base::Code;
using base::Result;
using base::Status;
using raft::Configuration;
using raft::Member;

/// Stands for the old directory of a member that was replaced before it had one.
constexpr base::Incarnation kNoDirectory(UINT64_MAX);

void insert(std::vector<Member>& members, Member member) {
  const auto at = std::lower_bound(members.begin(), members.end(), member,
                                   [](const Member& a, const Member& b) { return a.id < b.id; });
  members.insert(at, std::move(member));
}

void erase(std::vector<Member>& members, base::MemberId id) {
  std::erase_if(members, [&](const Member& each) { return each.id == id; });
}

Status wrong(const MemberChange& change, const std::string& why) {
  return {Code::kInvalidArgument,
          "member '" + base::printable(base::excerpt(change.name)) + "': " + why};
}

Status check_addresses(const MemberChange& change) {
  for (const auto* address : {&change.peer_address, &change.client_address}) {
    if (address->empty()) continue;
    if (base::printable(*address) != *address) {
      return wrong(change, "an address must be UTF-8 without control characters");
    }
    if (auto parsed = net::parse_address(*address); !parsed.is_ok()) {
      return wrong(change, parsed.status().detail());
    }
  }
  return Status::ok();
}

void set_addresses(const MemberChange& change, Member& member) {
  if (!change.peer_address.empty()) member.peer_address = change.peer_address;
  if (!change.client_address.empty()) member.client_address = change.client_address;
}

/// Only for new members: a name that is stored stays valid.
Status check_new_name(const Configuration& now, const MemberChange& change) {
  const std::string& name = change.name;
  if (base::printable(name) != name) {
    return wrong(change, "a name must be UTF-8 without control characters");
  }
  if (name.find_first_of(",=") != std::string::npos || base::trimmed(name) != name) {
    return wrong(change,
                 "--initial-cluster cannot hold this name: leave out ',' and '=', and spaces at "
                 "its ends");
  }
  if (find_member(now, name) != nullptr) {
    return wrong(change, "that is the name or the id of another member: choose another name");
  }
  return Status::ok();
}

Result<Configuration> add(Configuration next, const MemberChange& change) {
  if (change.name.empty() || !change.id) return wrong(change, "a name is needed");
  if (change.peer_address.empty()) return wrong(change, "a peer address is needed");
  if (const Member* known = next.find(change.id)) {
    const bool same = known->peer_address == change.peer_address;
    if (same) return next;
    return wrong(change, "is a member already, at " + known->peer_address +
                             "; `member update` changes its addresses");
  }
  if (Status status = check_new_name(next, change); !status.is_ok()) return status;
  net::Revocations revoked(next.revoked);
  revoked.remove_member(change.id);
  next.revoked = revoked.text();
  Member member{change.id};
  member.name = change.name;
  member.promote = !change.learner;
  set_addresses(change, member);
  insert(next.learners, std::move(member));
  return next;
}

Result<Configuration> promote(Configuration next, const Member& member) {
  for (Member& learner : next.learners) {
    if (learner.id == member.id) learner.promote = true;
  }
  return next;
}

Result<Configuration> replace(Configuration next, const MemberChange& change, Member member) {
  if (next.find_voter(member.id) != nullptr && next.voters.size() == 1) {
    return wrong(change, "is the only voter: there is nobody from whom its state could come");
  }
  member.promote = member.promote || next.find_voter(member.id) != nullptr;
  erase(next.voters, member.id);
  erase(next.learners, member.id);
  // The configuration remembers the old data directory, so that the leader does not take it for the
  // new one.
  if (member.incarnation) member.replaced = std::exchange(member.incarnation, base::Incarnation());
  if (!member.replaced) member.replaced = kNoDirectory;
  set_addresses(change, member);
  insert(next.learners, std::move(member));
  return next;
}

/// `etcdctl member add` leaves a placeholder at the address (etcd/admin/join.h), which says whether
/// the new member is to vote.
Result<Configuration> claim_new_name(Configuration next, MemberChange change) {
  const auto placeholder = std::ranges::find_if(next.learners, [&](const Member& each) {
    return each.peer_address == change.peer_address && !each.incarnation &&
           each.client_address.empty() && net::parse_address(each.name).is_ok();
  });
  if (placeholder != next.learners.end()) {
    change.learner = !placeholder->promote;
    next.learners.erase(placeholder);
  } else if (net::Revocations(next.revoked).has_member(change.id)) {
    return wrong(change, "was removed, and comes back only by `holdfast member add`");
  }
  return add(std::move(next), change);
}

Result<Configuration> claim(const Configuration& now, const MemberChange& change) {
  if (!change.incarnation) return wrong(change, "a claim needs the incarnation of its directory");
  const Member* member = now.find(change.id);
  if (member == nullptr) return claim_new_name(now, change);
  if (member->replaced == change.incarnation)
    return wrong(change, "this data directory was replaced: start with an empty one");
  if (!member->incarnation || member->incarnation == change.incarnation) return now;
  // A second process under this name would wait for the member's next restart, and push it out.
  if (!member->peer_address.empty() && member->peer_address != change.peer_address) {
    return wrong(
        change,
        "is a member at " + member->peer_address +
            ". If that machine is lost, run `holdfast member replace` with the new addresses");
  }
  return replace(now, change, *member);
}

Result<Configuration> remove(Configuration next, const MemberChange& change, base::MemberId id) {
  erase(next.voters, id);
  erase(next.learners, id);
  if (next.voters.empty()) return wrong(change, "is the only voter: add another member first");
  net::Revocations revoked(next.revoked);
  revoked.add_member(id);
  next.revoked = revoked.text();
  return next;
}

Result<Configuration> revoke(Configuration next, const MemberChange& change) {
  constexpr std::size_t kMostDigits = 40;  // of a serial number (RFC 5280)
  const std::string& serial = change.name;
  if (serial.empty() || serial.size() > kMostDigits ||
      serial.find_first_not_of("0123456789ABCDEF") != std::string::npos) {
    return Status(Code::kInvalidArgument,
                  "'" + base::excerpt(serial) + "' is no serial number: 1 to 40 of 0-9 and A-F");
  }
  net::Revocations revoked(next.revoked);
  const bool adds = change.kind == MemberChange::Kind::kRevoke;
  adds ? revoked.add_certificate(serial) : revoked.remove_certificate(serial);
  if (adds && !revoked.is_within_bounds()) {
    return Status(
        Code::kTooLarge,
        "too many certificates are revoked: run `holdfast cert unrevoke` for those that have "
        "expired, or make a new CA with `holdfast cert ca`, and new certificates for all");
  }
  next.revoked = revoked.text();
  return next;
}

Result<Configuration> update(Configuration next, const MemberChange& change, base::MemberId id) {
  if (change.peer_address.empty() && change.client_address.empty()) {
    return wrong(change, "no address given");
  }
  for (auto* members : {&next.voters, &next.learners}) {
    for (Member& each : *members) {
      if (each.id == id) set_addresses(change, each);
    }
  }
  return next;
}

std::string shown_name(const Member& member) {
  return base::printable(
      base::excerpt(member.name.empty() ? base::to_hex(member.id.value) : member.name));
}

/// Why the leader cannot count on this member; empty if it can.
std::string why_not_working(const raft::CoreStatus& leader, base::MemberId id, base::Index proof) {
  if (id == leader.leader) {
    return leader.stalled || leader.durable < proof ? "is stalled" : "";
  }
  const auto peer = std::find_if(leader.peers.begin(), leader.peers.end(),
                                 [id](const raft::PeerStatus& each) { return each.id == id; });
  if (peer == leader.peers.end() || !peer->link_up) return "cannot be reached";
  if (peer->progress.quarantined) return "is in quarantine";
  if (peer->progress.needs_snapshot || peer->snapshot) return "waits for a snapshot";
  if (peer->progress.stalled) return "is stalled";
  return peer->match < proof ? "does not acknowledge new entries" : "";
}

}  // namespace

Status check_quorum(const raft::CoreStatus& leader, const Configuration& next, base::Index proof) {
  const Configuration& now = leader.configuration;
  std::vector<Member> voters = next.voters;
  for (const Member& learner : next.learners) {
    // A learner without a known directory was not heard yet, or is being replaced.
    const Member* before = now.find(learner.id);
    if (learner.promote && learner.incarnation && before != nullptr && !before->promote) {
      voters.push_back(learner);
    }
  }
  bool changes = voters.size() != now.voters.size();
  std::size_t working = 0;
  std::string others;
  for (const Member& voter : voters) {
    const Member* before = now.find(voter.id);
    const bool moves =
        voters.size() > 1 && before != nullptr && before->peer_address != voter.peer_address;
    changes = changes || moves;
    const std::string why =
        moves ? "may not answer at its new address" : why_not_working(leader, voter.id, proof);
    if (why.empty()) {
      ++working;
      continue;
    }
    others += (others.empty() ? "" : ", ") + shown_name(voter) + " " + why;
  }
  const std::size_t needed = voters.size() / 2 + 1;
  if (!changes || working >= needed) return Status::ok();
  return {Code::kInvalidArgument,
          std::string(base::tag::kUnhealthyCluster) + ": this change would leave " +
              std::to_string(working) + " of " + std::to_string(voters.size()) +
              " voters working, and a quorum needs " + std::to_string(needed) + ": " + others +
              ". Nothing was changed. First repair or remove what has failed, or add a voter; "
              "`holdfast member` with --force makes the change anyway"};
}

Status check_vacancy(const raft::CoreStatus& leader, const MemberChange& claim,
                     std::uint64_t waited_ticks) {
  const Member* member = leader.configuration.find(claim.id);
  if (member == nullptr) return Status::ok();
  const auto peer = std::ranges::find(leader.peers, claim.id, &raft::PeerStatus::id);
  if (peer != leader.peers.end() && peer->silent_ticks >= waited_ticks) return Status::ok();
  return wrong(
      claim,
      "another process runs under this name, with the member's data directory: end one of the two");
}

const Configuration& committed_members(const raft::CoreStatus& leader) {
  const auto& previous = leader.previous_configuration;
  return previous && !previous->unbound() ? *previous : leader.configuration;
}

std::string describe_open_change(const raft::CoreStatus& leader) {
  Configuration from = committed_members(leader), to = leader.configuration;
  if (from == to && !from.joint()) return "";
  to.outgoing.clear();
  if (from.joint()) from.voters = std::exchange(from.outgoing, {});
  for (const base::MemberId id : from.ids()) {
    if (to.find(id) == nullptr) return "the removal of " + shown_name(*from.find(id));
  }
  for (const base::MemberId id : to.ids()) {
    const Member *before = from.find(id), &after = *to.find(id);
    const std::string name = shown_name(after);
    if (to.find_voter(id) != nullptr && from.find_voter(id) == nullptr)
      return "the promotion of " + name;
    if (before == nullptr) return "the addition of " + name;
    if (before->replaced != after.replaced) return "the replacement of " + name;
    if (before->promote != after.promote) return "the promotion of " + name;
    if (before->incarnation != after.incarnation) return "the new data directory of " + name;
    if (*before != after) return "the new address of " + name;
  }
  return "a change of the revoked certificates";
}

std::optional<std::string> revocations_in_quarantine(const raft::CoreStatus& member) {
  if (member.awaited.empty()) return std::nullopt;
  const auto leader = std::ranges::find(member.peers, member.leader, &raft::PeerStatus::id);
  if (leader == member.peers.end() || leader->progress.last < member.configuration_index ||
      leader->progress.commit >= member.configuration_index)
    return std::nullopt;
  net::Revocations revoked(member.configuration.revoked);
  for (const Member& each : member.awaited) {
    if (!revoked.has_member(each.id)) continue;
    revoked.remove_member(each.id);
    return revoked.text();
  }
  return std::nullopt;
}

Repetition judge_repetition(const raft::CoreStatus& leader, const MemberChange& change,
                            std::uint64_t waited_ticks, std::uint64_t lost_ticks) {
  if (change.kind != MemberChange::Kind::kReplace || change.force) return Repetition::kNo;
  const Member* member = find_member(leader.configuration, change.name);
  if (member == nullptr || !member->replaced || !member->incarnation) return Repetition::kNo;
  Member moved = *member;
  set_addresses(change, moved);
  if (moved != *member) return Repetition::kNo;
  const auto peer = std::ranges::find(leader.peers, member->id, &raft::PeerStatus::id);
  if (peer == leader.peers.end()) return Repetition::kYes;  // it leads
  if (peer->silent_ticks >= lost_ticks) return Repetition::kNo;
  // A learner may stall while it installs a snapshot.
  const bool hangs =
      peer->progress.stalled && leader.configuration.find_voter(member->id) != nullptr;
  const bool works = peer->silent_ticks < waited_ticks && !peer->progress.quarantined && !hangs;
  return works ? Repetition::kYes : Repetition::kUnproven;
}

Status check_upgrade(const raft::CoreStatus& leader, kv::ClusterVersion leaders_max,
                     kv::ClusterVersion version, base::Index proof) {
  std::string others;
  for (const base::MemberId id : leader.configuration.ids()) {
    kv::ClusterVersion max = leaders_max;
    for (const raft::PeerStatus& peer : leader.peers) {
      if (peer.id == id) max = peer.progress.max_cluster_version;
    }
    std::string why = why_not_working(leader, id, proof);
    if (why.empty() && max < version) why = "can apply only version " + std::to_string(max);
    if (why.empty()) continue;
    others += (others.empty() ? "" : ", ") + shown_name(*leader.configuration.find(id)) + " " + why;
  }
  if (others.empty()) return Status::ok();
  return {Code::kInvalidArgument,
          "not every member can follow to cluster version " + std::to_string(version) + ": " +
              others + ". Nothing was changed. Start each with the new program, or remove it"};
}

const Member* find_member(const Configuration& configuration, const std::string& name) {
  std::uint64_t id = 0;
  const bool may_be_id = base::from_hex(name, &id);  // etcdctl leaves out leading zeros
  for (const auto* members :
       {&configuration.voters, &configuration.outgoing, &configuration.learners}) {
    for (const Member& member : *members) {
      if (member.name == name || (may_be_id && member.id.value == id)) return &member;
    }
  }
  return nullptr;
}

Result<Configuration> apply_change(const Configuration& now, const MemberChange& change) {
  CHECK(!now.joint(), "one change at a time");
  if (change.kind == MemberChange::Kind::kList) return now;
  if (Status status = check_addresses(change); !status.is_ok()) return status;
  if (change.kind == MemberChange::Kind::kAdd) return add(now, change);
  if (change.kind == MemberChange::Kind::kClaim) return claim(now, change);
  if (change.kind == MemberChange::Kind::kRevoke || change.kind == MemberChange::Kind::kUnrevoke)
    return revoke(now, change);
  const Member* member = find_member(now, change.name);
  if (member == nullptr) {
    // The member may have been removed by this very request: a client repeats it if the answer was
    // lost.
    if (change.kind == MemberChange::Kind::kRemove) return now;
    return wrong(change, "there is no such member");
  }
  switch (change.kind) {
    case MemberChange::Kind::kPromote:
      return promote(now, *member);
    case MemberChange::Kind::kRemove:
      return remove(now, change, member->id);
    case MemberChange::Kind::kReplace:
      return replace(now, change, *member);
    case MemberChange::Kind::kUpdate:
      return update(now, change, member->id);
    default:
      return wrong(change, "this kind of change is not known here");
  }
}

}  // namespace server
