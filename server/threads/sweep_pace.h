// SweepPace: how fast the apply thread removes compacted history. With the default rule 125,000
// revisions are compacted at once. Removing them without a pause would keep this thread busy for
// seconds, on all members at the same time, and clients would wait. Pure. Apply thread.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/ids.h"

namespace server {

/// While nobody writes, the thread rests for some times as long as each slice took. While somebody
/// writes, it removes at least five revisions for four new ones. So the history does not grow,
/// however much is written, and the cost is spread evenly over the writes. More would cost more
/// than its time: if most rows of a new file are removals, RocksDB merges that file at once
/// (kMostlyRemovals in storage/state/rocks_engine.cc).
class SweepPace {
 public:
  static constexpr std::uint32_t kRest = 16;
  /// One slice removes more than is owed. It counts for the next revisions, up to so many.
  static constexpr std::int64_t kAhead = 1000;

  /// The state has reached `revision`.
  void reached(base::Revision revision) {
    if (newest_ && revision > newest_) {
      owed_ += 5 * static_cast<std::int64_t>(revision.value - newest_.value);
    }
    newest_ = revision;
  }
  /// All compacted history is removed.
  void done() { owed_ = 0; }
  /// A slice has removed so many revisions, which took `took_us`.
  void worked(std::uint64_t now_us, std::uint64_t took_us, std::uint64_t revisions) {
    owed_ = std::max(owed_ - 4 * static_cast<std::int64_t>(revisions), -4 * kAhead);
    next_us_ = now_us + kRest * took_us;
  }
  /// Whether less was removed than the new revisions ask for.
  bool is_behind() const { return owed_ > 0; }
  /// How long to rest from now on; 0: the next slice is due.
  std::uint64_t rest_us(std::uint64_t now_us) const {
    return is_behind() || next_us_ <= now_us ? 0 : next_us_ - now_us;
  }

 private:
  base::Revision newest_;
  std::int64_t owed_ = 0;  // quarters of revisions, to be removed without a rest
  std::uint64_t next_us_ = 0;
};

}  // namespace server
