// What the loop thread counts and measures for the metrics, for traces and for the door. No rule of
// the MemberLoop depends on it. Loop thread.
#pragma once

#include <cstdint>

#include "base/clock.h"
#include "server/loop/member_loop.h"
#include "server/status/shared.h"
#include "server/threads/apply_thread.h"
#include "server/threads/contacts.h"
#include "server/threads/disk_thread.h"

namespace server {

class LoopFigures {
 public:
  /// All arguments outlive this object.
  LoopFigures(Shared& shared, DiskThread& disk, ApplyThread& apply)
      : shared_(shared), disk_(disk), apply_(apply) {}

  /// Call it after each turn.
  void note_turn(const Replica& replica, const Contacts& contacts, std::uint64_t now_us);
  /// Call it with each health report.
  void note_round(const Replica& replica, std::uint64_t now_ms);
  void note(const raft::TraceEvent& event);
  void note(const ScrubbedEvent& scrubbed);
  void add_to(NodeStatus& status, std::uint64_t now_ms) const;

 private:
  bool wants_key_count(std::uint64_t now_ms) const;
  void count_keys(std::uint64_t now_ms);

  Shared& shared_;
  DiskThread& disk_;
  ApplyThread& apply_;
  const std::uint64_t started_ms_ = base::boot_ms();
  std::uint64_t sent_snapshots_ = 0, installed_snapshots_ = 0, failed_scrubs_ = 0;
};

}  // namespace server
