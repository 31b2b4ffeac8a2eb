#include "sim/operator.h"

#include <algorithm>

#include "sim/pipeline_host.h"

namespace sim {
namespace {

std::string name_of(const Node& node) {
  return base::to_hex(node.id().value);
}

/// A change may wait in the pipeline for the one before it. All changes here are forced, so a
/// second replacement would then push out the directory that the first has let in.
bool has_open_change(Node& node) {
  return node.pipeline() != nullptr && node.pipeline()->carries_member_change();
}

}  // namespace

bool Operator::nothing_changes() const {
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    if (cluster_.node(i).configuration_index() > checks_.ledger().last()) return false;
    if (has_open_change(cluster_.node(i))) return false;
  }
  return true;
}

std::optional<raft::Configuration> Operator::settled() const {
  const auto leader = cluster_.leader();
  if (!leader) return std::nullopt;
  if (!nothing_changes()) return std::nullopt;
  const raft::CoreStatus core = cluster_.node(*leader).status().core;
  const bool committed = core.configuration_index <= core.commit &&
                         core.configuration_index >= checks_.ledger().last_configuration();
  if (!committed || core.configuration.joint()) return std::nullopt;
  return core.configuration;
}

bool Operator::everybody_votes() const {
  const auto now = settled();
  if (!now || now->voters.size() != cluster_.size()) return false;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const raft::Member* member = now->find_voter(cluster_.node(i).id());
    if (member == nullptr) return false;
    if (member->incarnation && member->incarnation != cluster_.node(i).incarnation()) return false;
  }
  return true;
}

bool Operator::knows_every_directory() const {
  const auto now = settled();
  if (!now || gone(*now)) return false;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const raft::Member* member = now->find(cluster_.node(i).id());
    if (member != nullptr && member->incarnation != cluster_.node(i).incarnation()) return false;
  }
  return true;
}

base::MemberId Operator::gone(const raft::Configuration& now) const {
  for (const base::MemberId id : now.ids()) {
    if (cluster_.node(number_of(id)).id() != id) return id;
  }
  return {};
}

bool Operator::change_for(const raft::Configuration& now, std::size_t i,
                          server::MemberChange& change) const {
  const raft::Member* member = now.find(cluster_.node(i).id());
  change.name = name_of(cluster_.node(i));
  if (member == nullptr) {
    change.kind = server::MemberChange::Kind::kAdd;
    change.id = cluster_.node(i).id();
    change.peer_address = "simulated:1";
    return true;
  }
  const Node& node = cluster_.node(i);
  const bool claims = cluster_.options().claims && (!node.running() || node.summary().awaits_data);
  if (claims && !cluster_.has_twin(i)) return false;
  // While a replacement is joint, the old directory is still an outgoing voter. A second
  // replacement would bar the new one.
  const auto learner = std::ranges::find(now.learners, node.id(), &raft::Member::id);
  if (learner != now.learners.end()) member = &*learner;
  change.kind = server::MemberChange::Kind::kReplace;
  return member->incarnation && member->incarnation != cluster_.node(i).incarnation();
}

bool Operator::restore_members() {
  if (everybody_votes()) return true;
  const auto leader = cluster_.leader();
  if (!leader || has_open_change(cluster_.node(*leader))) return false;
  if (!seat_newcomers()) return false;
  const raft::Configuration now = cluster_.node(*leader).status().core.configuration;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    server::MemberChange change;
    if (!change_for(now, i, change)) continue;
    cluster_.node(*leader).change_members(change);
    break;
  }
  return false;
}

bool Operator::seat_newcomers() {
  const auto leader = cluster_.leader();
  if (!leader) return false;
  const raft::Configuration now = cluster_.node(*leader).status().core.configuration;
  const base::MemberId left = gone(now);
  if (!left) return true;
  const std::size_t place = number_of(left);
  server::MemberChange change;
  const bool added = now.find_voter(cluster_.node(place).id()) != nullptr;
  const bool adds_first = place % 2 == 0;
  if (added || !adds_first) {
    remove(*leader, left);
  } else if (change_for(now, place, change)) {
    cluster_.node(*leader).change_members(change);
  }
  return false;
}

void Operator::remove(std::size_t leader, base::MemberId id) {
  server::MemberChange change;
  change.kind = server::MemberChange::Kind::kRemove;
  change.name = base::to_hex(id.value);
  cluster_.node(leader).change_members(change);
}

void Operator::replace_members() {
  const auto leader = cluster_.leader();
  if (!leader || has_open_change(cluster_.node(*leader))) return;
  const raft::Configuration now = cluster_.node(*leader).status().core.configuration;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    server::MemberChange change;
    if (!change_for(now, i, change) || change.kind != server::MemberChange::Kind::kReplace)
      continue;
    cluster_.node(*leader).change_members(change);
  }
}

void Operator::remove_member(base::Random& random) {
  const auto leader = cluster_.leader();
  if (!leader) return;
  const raft::Configuration now = cluster_.node(*leader).status().core.configuration;
  if (now.voters.size() < 3) return;
  remove(*leader, now.voters[random.below(now.voters.size())].id);
}

void Operator::replace_member(std::size_t node) {
  const auto leader = cluster_.leader();
  if (!leader) return;
  server::MemberChange change;
  change.kind = server::MemberChange::Kind::kReplace;
  change.name = name_of(cluster_.node(node));
  // Otherwise a second replacement of a member that works would be taken for a repetition.
  const raft::Configuration now = cluster_.node(*leader).status().core.configuration;
  const raft::Member* member = now.find(cluster_.node(node).id());
  change.force = member != nullptr && member->replaced;
  cluster_.node(*leader).change_members(change);
}

void Operator::move_leader(base::Random& random) {
  move_leader(random.below(cluster_.size()));
}

void Operator::move_leader(std::size_t to) {
  const auto leader = cluster_.leader();
  if (leader) cluster_.node(*leader).move_leader(name_of(cluster_.node(to)));
}

}  // namespace sim
