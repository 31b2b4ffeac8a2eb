// Injects the planned faults (schedule.h) into nodes and links, and heals them. Losses (losses.h)
// and Disasters (disasters.h) have the faults that destroy data. Runs on the thread of the
// simulation.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/random.h"
#include "sim/faults/copies.h"
#include "sim/faults/disasters.h"
#include "sim/faults/losses.h"
#include "sim/faults/majority.h"
#include "sim/faults/operator.h"
#include "sim/faults/schedule.h"
#include "sim/faults/upgrades.h"
#include "sim/member/cluster.h"

namespace sim {

class Nemesis {
 public:
  Nemesis(EventQueue& queue, Journal& journal, Checks& checks, const Options& options,
          Cluster& cluster, std::uint64_t seed);

  const std::vector<PlannedFault>& planned() const { return planned_; }
  /// Faults happen from now on for Options::fault_time. Then everything is healed, except for
  /// Options::member_stays_away and Options::clock_stays_wrong.
  void begin();
  void heal_what_lasts();
  const SoundMajority& majority() const { return majority_; }
  /// Asks the leader to take back one member that does not vote. Returns true if all members vote.
  bool restore_members();

 private:
  void inject(const PlannedFault& planned);
  void leave_faults();
  void dispatch(Fault fault);
  void inject_network(Fault fault);
  void inject_crash(Fault fault);
  void inject_loss(Fault fault);
  void inject_slowness(Fault fault, std::size_t target);
  void delay();
  void partition();
  void isolate(std::size_t target);
  void hang_truncations();
  void fill_volumes();
  void apply_long_entry(std::size_t target);
  void hunt_new_leaders(Time until, base::Term seen, base::Random random);
  void answer_late();
  void set_rivals();
  void make_orphan();
  void fell_leader_of_orphan(Time until, base::Random random);
  void fell_voter(std::size_t voter, Time until, base::Term seen, base::Random random);
  void swizzle();
  void crash(std::size_t target);
  /// Crashes a process, unless Losses::may_end() forbids it: the process may have to remember what
  /// another member has lost.
  void end(std::size_t target, Crash how, Time down);
  void change_members();
  void aim_at_change();
  void note_step_of_change();
  std::optional<std::size_t> changing_voter() const;
  void hit_step_of_change(bool strands);
  /// Repairs losses every half second, as an operator would who was called in.
  void mend_losses();
  std::size_t victim();
  /// Calls `heal` after a time that is drawn from `after`. By the end of the faults everything is
  /// healed, and it is not called any more.
  void heal_later(Range after, std::function<void()> heal);

  EventQueue& queue_;
  Journal& journal_;
  const Options& options_;
  Cluster& cluster_;
  SoundMajority majority_;
  Operator operator_;
  Losses losses_;
  Disasters disasters_;
  Upgrades upgrades_;
  Copies copies_;
  const std::vector<PlannedFault> planned_;
  base::Random random_;  // draws the details of the fault that is being injected
  Time end_ = 0;
  Time aims_until_ = 0;  // until then faults follow on the steps of a change
  base::Random aim_{0};  // draws those faults
  base::Random last_;    // draws the faults that last
};

}  // namespace sim
