// The part of Simulation (simulation.h) that lets another generation of the cluster follow when a
// run has ended well.
#include "sim/faults/schedule.h"
#include "sim/simulation.h"

namespace sim {
namespace {

constexpr Time kSeatEvery = 250 * kMillisecond;
constexpr Time kComesBack = 20 * kMillisecond;

}  // namespace

void Simulation::inherit(const Inheritance& from) {
  checks_.ledger().begin_after(from.position, from.model);
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    cluster_.node(i).inherit(from.directories[i], from.left_behind == i);
  }
  if (from.left_behind) {
    // This member still runs on its old directory, and members of the new generation do not hear
    // it. After a while an operator gives it an empty directory.
    // C++ leaves open which argument of a call comes first, so each number is drawn by itself.
    const std::uint64_t incarnation = random_.next() | 1;
    const Time delay = random_.between(300, 1500) * kMillisecond;
    queue_.after(delay, [this, number = *from.left_behind, incarnation] {
      Node& node = cluster_.node(number);
      const base::MemberId id = incarnation % 3 == 0 ? next_id_after(node.id()) : node.id();
      cluster_.crash(number, Crash::kKill, kComesBack);
      node.replace_disks(base::Incarnation(incarnation), id);
    });
  }
  queue_.after(kSeatEvery, [this] { seat_everybody(); });
}

std::unique_ptr<Simulation> Simulation::restore() {
  const Inheritance from = succession_.save_and_restore(now()).value();
  return std::unique_ptr<Simulation>(new Simulation(seed_of_next(seed_), options_, now(), &from));
}

void Simulation::seat_everybody() {
  if (nemesis_.restore_members()) return;
  queue_.after(kSeatEvery, [this] { seat_everybody(); });
}

std::vector<PlannedFault> Simulation::plan(std::uint64_t seed, const Options& options) {
  std::vector<PlannedFault> planned = plan_faults(options, plan_seed(seed));
  if (options.ending == Ending::kNone) return planned;
  const std::uint64_t next = seed_of_next(seed);
  for (PlannedFault fault : plan(next, options_of_next(options, next))) {
    fault.after += options.fault_time;  // the next generation begins at this time at the earliest
    planned.push_back(fault);
  }
  return planned;
}

void Simulation::plan_ending() {
  if (options_.ending == Ending::kNone) return;
  base::Random random(seed_of_next(seed_));
  queue_.after(random.below(options_.fault_time), [this] {
    inheritance_ = options_.ending == Ending::kRecovery ? succession_.recover(now())
                                                        : succession_.save_and_restore(now());
    if (!inheritance_) journal_.count("ending not possible now");
  });
}

/// Simulated time goes on: the next generation begins when the present one has ended.
void Simulation::run_next_generation() {
  const std::uint64_t seed = seed_of_next(seed_);
  Options options = options_of_next(options_, seed);
  for (const auto& node : cluster_.nodes()) {
    options.inherits_true_time = options.inherits_true_time && node->kept_time();
  }
  const auto run_from = [&](Time start, const Inheritance& from) {
    journal_.line("the next generation begins");
    std::unique_ptr<Simulation> next(new Simulation(seed, options, start, &from));
    journal_.hand_lines_of(next->journal());
    next->run();
    journal_.take_over(next->journal());
    return next;
  };
  next_ = run_from(now(), *inheritance_);
  if (options_.ending != Ending::kRestore || seed % 2 == 0 || journal_.violation()) return;
  // The first restore was a mistake, so the same file is restored once more.
  const Simulation* last = next_.get();
  while (last->next_ != nullptr) last = last->next_.get();
  const Inheritance again = succession_.restore(last->now());
  // A restore has no clock to go by if the state's time is ahead of it (docs/limits.md).
  if (last->options_.inherits_true_time &&
      again.position.revision <= last->checks_.ledger().model().revision)
    return journal_.violation("a second restore gives out revisions again");
  journal_.count("restored from the same file twice");
  options.ending = Ending::kNone;
  run_from(last->now(), again);
}

}  // namespace sim
