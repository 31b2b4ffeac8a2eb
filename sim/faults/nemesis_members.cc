// The part of Nemesis (nemesis.h) that changes the members, aims other faults at the steps of such
// a change, and plays the operator who repairs the cluster afterwards.
#include <algorithm>
#include <vector>

#include "sim/faults/nemesis.h"

namespace sim {

/// A hasty operator sends further requests before the first one is answered.
void Nemesis::change_members() {
  constexpr Range kHaste{0, 40 * kMillisecond};
  operator_.change_members(random_);
  for (std::uint64_t more = options_.hasty ? random_.below(4) : 0; more > 0; --more) {
    heal_later(kHaste, [this, own = base::Random(random_.next())]() mutable {
      if (losses_.waits_for_word()) return;
      own.chance(4) ? operator_.move_leader(own) : operator_.change_members(own);
    });
  }
}

/// A change takes a few milliseconds, so a fault that is drawn by time hardly ever meets one.
void Nemesis::aim_at_change() {
  constexpr Time kSteps = 1500 * kMillisecond;  // a new member is added, bound and promoted by then
  aims_until_ = queue_.now() + kSteps;
  aim_ = base::Random(random_.next());
  change_members();
}

/// The leader is just appending a configuration. One step of a change is hit, so that the steps
/// before it get through.
void Nemesis::note_step_of_change() {
  if (queue_.now() >= aims_until_ || aim_.chance(2)) return;
  aims_until_ = 0;
  const bool strands = options_.aimed.empty() || !aim_.chance(3);
  const Time later = strands ? 0 : aim_.below(5 * kMillisecond);
  queue_.after(later, [this, strands, own = aim_] {
    if (queue_.now() >= end_ || losses_.waits_for_word()) return;
    random_ = own;
    hit_step_of_change(strands);
  });
}

/// The member whose vote comes or goes with the leader's newest configuration.
std::optional<std::size_t> Nemesis::changing_voter() const {
  const auto leader = cluster_.leader();
  if (!leader) return std::nullopt;
  const raft::CoreStatus core = cluster_.node(*leader).status().core;
  const raft::Configuration joint = core.configuration.joint()
                                        ? core.configuration
                                        : core.previous_configuration.value_or(core.configuration);
  for (const base::MemberId id : joint.ids()) {
    const auto is_in = [id](const std::vector<raft::Member>& voters) {
      return std::ranges::count(voters, id, &raft::Member::id) > 0;
    };
    if (joint.joint() && is_in(joint.voters) != is_in(joint.outgoing)) return number_of(id);
  }
  return std::nullopt;
}

void Nemesis::hit_step_of_change(bool strands) {
  const auto leader = cluster_.leader();
  const std::vector<Fault>& faults = options_.aimed;
  if (leader && strands) {
    // The messages under way are dropped, so nobody else gets this step.
    journal_.count("step of a change stranded");
    journal_.line("the step of a change stays at n" + std::to_string(*leader));
    for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
      if (peer != *leader) cluster_.network().reset(*leader, peer);
    }
    isolate(*leader);
  }
  if (faults.empty()) return;
  const Fault fault = faults[random_.below(faults.size())];
  journal_.count("fault at a step of a change");
  journal_.line("fault " + std::string(name_of(fault)) + " at a step of a change");
  dispatch(fault);
}

void Nemesis::mend_losses() {
  constexpr Time kLooks = 500 * kMillisecond;
  losses_.mend();
  (void)operator_.seat_newcomers();
  queue_.after(kLooks, [this] {
    if (queue_.now() < end_) mend_losses();
  });
}

bool Nemesis::restore_members() {
  losses_.mend();
  return operator_.restore_members();
}

}  // namespace sim
