// Judges the calls of a member to its volume. Raft notices only a log write or an entry that waits.
// This notices a call that hangs on any thread, and reads that are slow. Pure.
//
// A sound disk may take seconds over a sync of a compaction, or over the reads of a backup. So only
// the reads that clients wait for can be slow, and all other calls get much longer to return.
// Members flush and compact at the same time. So such a call does not count as hung while it takes
// about as long at a majority.
#pragma once

#include <cstdint>
#include <string>

#include "base/disk_calls.h"

namespace health {

class DiskWatch {
 public:
  /// Call it in each round. `stall_ms`: for how long a log write may be pending. `shared_ms`:
  /// a majority of the voters has no longer late_ms() than this.
  void round(const base::DiskCalls& calls, std::uint64_t now_us, std::uint64_t stall_ms,
             std::uint64_t shared_ms = 0);

  /// The reason of the condition kStalled. Empty: no call hangs.
  const std::string& hung_call() const { return hung_call_; }
  /// The same, if Raft has found this member stalled. A shorter wait then shows that the disk is
  /// the cause, and not the apply thread.
  const std::string& late_call() const { return late_call_; }
  /// The longest that a call of the last seconds has taken so far. 0: none was late.
  std::uint64_t late_ms() const { return late_ms_; }
  /// What slow reads take. 0: there are none, or only a few among many quick ones.
  double slow_read_ms() const { return slow_rounds_ > 0 ? slow_read_ms_ : 0; }

 private:
  void judge_reads(const base::DiskReads& reads);

  std::uint64_t round_us_ = 0;
  std::uint64_t awake_us_ = 0;  // since when the process has run without a pause
  std::string hung_call_, late_call_;
  std::uint64_t late_ms_ = 0, late_until_us_ = 0;
  base::DiskReads reads_;
  double slow_read_ms_ = 0;
  std::uint64_t slow_rounds_ = 0;  // for so many more, that figure counts
};

}  // namespace health
