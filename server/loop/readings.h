// What only the system knows, and tells the MemberLoop. In holdfastd it comes from clocks, the file
// system, /proc and the sockets. The simulator draws it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/scheduler_times.h"
#include "server/detector/observer.h"

namespace server {

/// How much room a member has. server/status/space_probe.h explains the fields.
struct Room {
  std::uint64_t free_bytes = UINT64_MAX, reserve_bytes = 0;
  std::uint64_t state_bytes = 0, used_bytes = 0;
  bool is_low = false, is_filled_by_puts = false, is_near_quota = false;
  /// Why writes that store something must be refused. Empty: there is room for them.
  std::string why_full = {};
};

/// What is read for each turn.
struct TurnReadings {
  std::uint64_t now_us = 0;   // the boot-time clock
  std::uint64_t wall_ms = 0;  // the clock from which entries get their timestamps
  Room room = {};
};

struct ApplyActivity {
  std::uint64_t began_ms = 0;  // when the apply thread began its present work; 0: it is idle
  std::uint64_t used_us = 0;   // its processor time since it started
};

/// What is read once for each health report.
struct RoundReadings {
  /// The members that refuse the certificate of this one.
  std::vector<base::MemberId> refusing;
  /// Nothing: long work of the apply thread counts as a stall.
  std::optional<ApplyActivity> apply;
  /// Of the thread that runs the loop. Nothing: the kernel does not tell them.
  std::optional<base::SchedulerTimes> scheduler;
};

/// A peer with data that calls this member, and is not among the members that it knows.
struct CallingStore {
  base::MemberId id;
  std::string who;  // its name and address, for people
};

/// The readings that cost too much for each turn. The MemberLoop asks for them within a turn.
class ReadingsPort {
 public:
  virtual ~ReadingsPort() = default;
  virtual RoundReadings read_round() const = 0;
  /// The MemberLoop adds `low_space` and the waits for the CPU.
  virtual OwnReading read_self(const ReplicaStatus& status, std::uint64_t now_ms) const = 0;
  virtual std::vector<CallingStore> calling_stores() const = 0;
};

}  // namespace server
