#include "sim/faults/disasters.h"

namespace sim {
namespace {

constexpr Range kGoneFor{30 * kMillisecond, 400 * kMillisecond};

}  // namespace

void Disasters::spoil_state(std::size_t target, base::Random& random) {
  Node& node = cluster_.node(target);
  if (!losses_.admit(target)) return;
  node.spoil_state();
  if (random.chance(2)) cluster_.crash(target, Crash::kKill, kGoneFor.draw(random));
}

void Disasters::replace_for_good(std::size_t target, base::Random& random) {
  Node& node = cluster_.node(target);
  if (!losses_.admit(target)) return;
  const Time down = kGoneFor.draw(random);
  const base::Incarnation incarnation(random.next() | 1);
  cluster_.crash(target, Crash::kKill, down);
  node.replace_disks(incarnation, next_id_after(node.id()));
  journal_.count("member replaced by one with a new id");
}

}  // namespace sim
