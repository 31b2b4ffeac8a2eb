// Intake: what a follower still takes into its log when its disk is nearly full. The leader refuses
// writes only once a majority has no room. Until then it sends more than a single full member can
// store, and without this the member would write until its disk fails, and end. Loop thread.
#pragma once

#include <algorithm>
#include <cstdint>

namespace server {

/// What will be free once all committed entries are applied. The state may store a value
/// twice: as that of its key, and in the history.
inline std::uint64_t free_after_apply(std::uint64_t free_bytes, std::uint64_t unapplied_bytes) {
  return free_bytes - std::min(free_bytes, 2 * unapplied_bytes);
}

/// Messages that are not taken in are like lost ones: the leader sends them again. The member falls
/// behind, but it lives, and catches up once there is room.
///
/// With less than the reserve free, entries come in at a rate that shrinks with the free space. It
/// never becomes zero: the entries may be deletes, which make room, or the first one of a new
/// leader, who needs a majority for it.
class Intake {
 public:
  /// Whether to take in a message with so many bytes of entries.
  bool takes(std::uint64_t entry_bytes, std::uint64_t free_bytes, std::uint64_t reserve_bytes,
             std::uint64_t now_ms) {
    const auto passed_ms = static_cast<std::int64_t>(
        std::min<std::uint64_t>(now_ms - std::min(now_ms, filled_ms_), 1000));
    filled_ms_ = now_ms;
    const auto a_second = static_cast<std::int64_t>(
        std::max(std::min(free_bytes, reserve_bytes) / kSeconds, kLeastBytes));
    allowance_bytes_ = std::min(a_second, allowance_bytes_ + passed_ms * a_second / 1000);
    if (entry_bytes == 0 || free_bytes >= reserve_bytes) return true;
    if (allowance_bytes_ <= 0) return false;
    // A message may be larger than what is allowed. Then the next one has to wait for longer.
    allowance_bytes_ -= static_cast<std::int64_t>(entry_bytes);
    return true;
  }

 private:
  static constexpr std::uint64_t kSeconds = 200;  // at the rate of now, the room lasts for so long
  static constexpr std::uint64_t kLeastBytes = 16 << 10;  // a second

  std::int64_t allowance_bytes_ = kLeastBytes;  // negative after a large message
  std::uint64_t filled_ms_ = 0;
};

}  // namespace server
