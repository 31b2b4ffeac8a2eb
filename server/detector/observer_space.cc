// What a leader makes of the members' reports that old versions fill their volumes.
#include <algorithm>

#include "server/detector/observer.h"

namespace server {

bool Observer::majority_has_room(std::uint64_t now_us, const raft::CoreStatus& core) const {
  return core.configuration.decides([&](const raft::Member& voter) {
    const auto known = matrix_.rows().find(voter.id);
    if (known != matrix_.rows().end() && known->second.row.low_space) return false;
    // A restart or a short partition must not cost the history.
    constexpr std::uint64_t kAbsenceMs = 60'000;
    const auto peer = peers_.find(voter.id);
    return peer == peers_.end() || now_us < peer->second.heard_us + scaled_us(kAbsenceMs);
  });
}

std::optional<Observer::Compaction> Observer::needed_compaction(std::uint64_t now_us,
                                                                const ReplicaStatus& status) const {
  const kv::Position& position = status.position;
  // A new leader may not have applied the last change of the policy yet.
  if (led_term(status.core) == 0 || position.term != status.core.term ||
      position.retention != kv::kFirstRetention || majority_has_room(now_us, status.core))
    return std::nullopt;
  const base::Revision half(position.compacted.value +
                            (position.revision - position.compacted) / 2);
  for (const auto& [id, known] : matrix_.rows()) {
    const health::LowSpace asked = known.row.low_space.value_or(health::LowSpace());
    const base::Revision to = std::min(asked.compact_to, half);
    if (asked.compacted == position.compacted && to > position.compacted &&
        is_fresh(known, now_us) && status.core.configuration.find_voter(id) != nullptr)
      return Compaction{id, to};
  }
  return std::nullopt;
}

}  // namespace server
