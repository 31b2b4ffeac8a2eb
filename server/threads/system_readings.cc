#include "server/threads/system_readings.h"

#include <atomic>

namespace server {

RoundReadings SystemReadings::read_round() const {
  RoundReadings round;
  round.refusing = links_.refusing();
  if (const Activity& apply = shared_.activities.apply; shared_.config.protections.slices)
    round.apply = {apply.at_ms.load(std::memory_order_relaxed), processor_us(apply).value_or(0)};
  round.scheduler = base::read_scheduler_times();
  return round;
}

OwnReading SystemReadings::read_self(const ReplicaStatus& status, std::uint64_t now_ms) const {
  OwnReading own;
  const Activity& apply = shared_.activities.apply;
  own.times = {apply.batches.load(std::memory_order_acquire),
               apply.waited_us.load(std::memory_order_relaxed),
               processor_us(shared_.activities.loop).value_or(0)};
  own.disk = shared_.volume->calls();
  own.load = shared_.load.read(now_ms);
  own.nearly_full = shared_.space.warning();
  own.at_limit = shared_.limit_uses.reached(status.core.role == raft::Role::kLeader);
  if (auto complaint = probe_complaint(shared_.probes.read(), now_ms, shared_.probe)) {
    own.unserved = std::move(complaint->reason);
    own.unserved_since_ms = complaint->since_ms;
  }
  links_.add_to(own);
  return own;
}

}  // namespace server
