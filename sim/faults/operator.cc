#include "sim/faults/operator.h"

#include <algorithm>
#include <utility>

#include "sim/member/pipeline_host.h"

namespace sim {
namespace {

bool has_open_change(Node& node) {
  return node.pipeline() != nullptr && node.pipeline()->carries_member_change();
}

server::MemberChange change_of(server::MemberChange::Kind kind, base::MemberId id) {
  server::MemberChange change;
  change.kind = kind;
  change.name = base::to_hex(id.value);
  return change;
}

}  // namespace

// ---- What the operator sees ----

std::optional<raft::Configuration> Operator::members() const {
  const auto leader = cluster_.leader();
  if (!leader) return std::nullopt;
  return cluster_.node(*leader).status().core.configuration;
}

bool Operator::is_idle() const {
  return std::ranges::none_of(cluster_.nodes(),
                              [](const auto& node) { return has_open_change(*node); });
}

bool Operator::nothing_changes() const {
  return is_idle() && std::ranges::all_of(cluster_.nodes(), [this](const auto& node) {
           return node->configuration_index() <= checks_.ledger().last();
         });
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
  if (!now || now->voters.size() != cluster_.size() || !now->learners.empty()) return false;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const raft::Member* member = now->find_voter(cluster_.node(i).id());
    if (member == nullptr) return false;
    if (member->incarnation && member->incarnation != cluster_.node(i).incarnation()) return false;
  }
  return true;
}

base::MemberId Operator::gone(const raft::Configuration& now) const {
  for (const base::MemberId id : now.ids()) {
    if (cluster_.node(number_of(id)).id() != id) return id;
  }
  return {};
}

std::optional<Operator::Kind> Operator::step_for(const raft::Configuration& now,
                                                 std::size_t i) const {
  const Node& node = cluster_.node(i);
  const raft::Member* member = now.find(node.id());
  if (member == nullptr) return Kind::kAdd;
  // While a replacement is joint, the old directory is still an outgoing voter.
  const auto learner = std::ranges::find(now.learners, node.id(), &raft::Member::id);
  if (learner != now.learners.end()) member = &*learner;
  if (member->incarnation && member->incarnation != node.incarnation()) {
    const bool claims =
        cluster_.options().claims && (!node.running() || node.summary().awaits_data);
    if (!claims || cluster_.has_twin(i)) return Kind::kReplace;
  }
  if (learner != now.learners.end() && !learner->promote) return Kind::kPromote;
  return std::nullopt;
}

// ---- Requests ----

void Operator::ask(Kind kind, base::MemberId id, bool as_learner) {
  server::MemberChange change = change_of(kind, id);
  change.learner = as_learner;
  if (kind == Kind::kAdd) change.peer_address = "simulated:1";
  send(std::move(change), false);
}

/// Raft must stay safe also through changes that no operator should make, so some seeds force them.
/// Only a reckless operator forces out a voter at random while a member is not sound. For the
/// others the server must refuse the change if it would cost the majority.
void Operator::send(server::MemberChange change, bool takes_a_vote) {
  const Options& options = cluster_.options();
  const bool is_risky = takes_a_vote && !majority_.all_are_sound();
  change.force = options.forces && (!is_risky || options.reckless);
  if (is_risky && change.force) majority_.put_at_risk();
  if (is_risky)
    journal_.count(change.force ? "forced removal after a loss" : "removal after a loss");
  if (!change.force) journal_.count("change without force");
  if (takes_a_vote && !nothing_changes()) journal_.count("removal while a change is open");
  cluster_.node(*cluster_.leader()).change_members(std::move(change));
}

// ---- Faults ----

void Operator::change_members(base::Random& random) {
  const auto now = members();
  if (!now) return;
  const std::size_t number = random.below(cluster_.size());
  const base::MemberId id = cluster_.node(number).id();
  if (random.chance(10)) {
    server::MemberChange change = change_of(Kind::kUpdate, id);
    (random.chance(2) ? change.client_address : change.peer_address) = "simulated:1";
    if (!change.client_address.empty()) change.client_address += std::to_string(random.below(10));
    journal_.count("update of addresses");
    return send(std::move(change), false);
  }
  const bool may_shrink = now->voters.size() > cluster_.options().least_voters;
  for (std::size_t i = 0, first = random.below(2 * cluster_.size()); i < cluster_.size(); ++i) {
    if (may_shrink && first >= cluster_.size()) break;
    const std::size_t other = (first + i) % cluster_.size();
    const auto step = step_for(*now, other);
    if (!step) continue;
    const bool as_learner = *step == Kind::kAdd && random.chance(4);
    if (as_learner) journal_.count("addition of a learner that stays one");
    return ask(*step, cluster_.node(other).id(), as_learner);
  }
  const std::vector<base::MemberId> ids = now->ids();
  const base::MemberId leaving = ids[random.below(ids.size())];
  if (random.chance(8)) return replace_member(number_of(leaving));
  if (!may_shrink && now->find_voter(leaving) != nullptr) return;
  if (now->voters.size() == 2 && now->find_voter(leaving) != nullptr)
    journal_.count("removal of the last voter but one");
  send(change_of(Kind::kRemove, leaving), true);
}

void Operator::replace_member(std::size_t node) {
  if (cluster_.leader()) send(change_of(Kind::kReplace, cluster_.node(node).id()), true);
}

void Operator::move_leader(base::Random& random) {
  move_leader(random.below(cluster_.size()));
}

void Operator::move_leader(std::size_t to) {
  const auto leader = cluster_.leader();
  if (leader) cluster_.node(*leader).move_leader(base::to_hex(cluster_.node(to).id().value));
}

// ---- Repairs ----

bool Operator::restore_members() {
  if (everybody_votes()) return true;
  const auto now = members();
  if (!now) return false;
  // Over long links, the claims of two newcomers can keep a change open at all times.
  constexpr std::uint32_t kMostWaits = 40;
  if (has_open_change(cluster_.node(*cluster_.leader())) && ++waits_ < kMostWaits) return false;
  waits_ = 0;
  if (!seat_newcomers()) return false;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const auto step = step_for(*now, i);
    if (!step) continue;
    ask(*step, cluster_.node(i).id());
    break;
  }
  return false;
}

bool Operator::seat_newcomers() {
  const auto now = members();
  if (!now) return false;
  const base::MemberId left = gone(*now);
  if (!left) return true;
  const std::size_t place = number_of(left);
  const Node& newcomer = cluster_.node(place);
  // A quarantine waits for every voter, so the runbook says to remove one that is gone.
  const bool waits = newcomer.running() && newcomer.summary().quarantined;
  const bool adds_first = place % 2 == 0 && !waits;
  if (!adds_first || now->find_voter(newcomer.id()) != nullptr) {
    ask(Kind::kRemove, left);
  } else if (const auto step = step_for(*now, place)) {
    ask(*step, newcomer.id());
  }
  return false;
}

void Operator::replace_members() {
  const auto now = members();
  if (!now || has_open_change(cluster_.node(*cluster_.leader()))) return;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    if (step_for(*now, i) == Kind::kReplace) ask(Kind::kReplace, cluster_.node(i).id());
  }
}

}  // namespace sim
