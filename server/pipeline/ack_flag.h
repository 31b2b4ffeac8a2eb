// A member acknowledges a write once it is committed. Its own log may lack the write then, and
// after a restart nothing would tell that its state is older than what its clients have seen. So a
// flag on its disk says that acknowledgements may be ahead of the log. A process that finds the
// flag serves no serializable read of a managed call until it has caught up (read_floor.h).
//
// To wait for the own log instead would give each write the latency of the slowest member that
// clients use. The flag costs one sync when writes begin after a pause. Door thread.
#pragma once

#include <cstdint>
#include <functional>

#include "server/pipeline/ports.h"

namespace server {

/// Invariant: the flag leaves the disk only while the durable log has all that this member has
/// acknowledged, in this process and in those before it.
///
/// If the disk refuses the flag, it counts as raised, since a delete must get through when the disk
/// is full. It is then tried again each second. It also counts as raised once the disk has stalled
/// over it: a majority has the write, and this disk may never answer.
class AckFlag {
 public:
  /// `inherited`: the flag was there at the start. `raised` is called when the disk has answered a
  /// raise.
  AckFlag(ReplicaPort& disk, bool inherited, std::uint64_t pause_ms, std::function<void()> raised);

  /// A write may be acknowledged soon.
  void raise(std::uint64_t now_ms);
  /// An answer waits for the flag. That ends `stall_ms` after the flag went to the disk.
  void limit_wait(std::uint64_t now_ms, std::uint64_t stall_ms);
  bool is_raised() const { return wanted_ && (stores_ == 0 || is_overdue_); }
  bool is_lowered() const { return !wanted_ && stores_ == 0; }
  /// A write was acknowledged from the state at this index. Requires: is_raised().
  void acknowledged(base::Index index);
  /// A linearizable read has seen the state at this index, and so all that earlier processes have
  /// acknowledged.
  void caught_up(base::Index index);
  /// `logged`: StatusPort::logged().
  void tick(std::uint64_t now_ms, base::Index logged);
  /// From now on the flag is lowered without a pause.
  void hurry() { pause_ms_ = 0; }

 private:
  void store(bool raised);

  ReplicaPort& disk_;
  const std::function<void()> raised_;
  std::uint64_t pause_ms_;
  bool wanted_;
  bool was_refused_ = false;
  bool is_overdue_ = false;
  std::uint64_t raised_ms_ = 0;
  std::uint64_t next_try_ms_ = 0;
  bool inherited_;          // and this process has not caught up yet
  std::size_t stores_ = 0;  // under way
  base::Index needed_;
  std::uint64_t used_ms_ = 0;
};

}  // namespace server
