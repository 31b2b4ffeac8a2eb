// The journal: what this member decided in the last day that it ran, and why. It holds changes of
// role, stalls, conditions of members and links, and injected faults. `holdfast why` and /health
// show it to people who look into an incident. journal_file.h keeps it over a restart. Any thread.
#pragma once

#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <vector>

#include "base/clock.h"
#include "health/condition.h"

namespace server {

/// Invariant: `detail` never holds keys or values of clients.
struct JournalEvent {
  std::uint64_t wall_ms = 0;  // by this member's clock
  /// Such as "stepped-down"; see base/wire_names.h.
  std::string what;
  std::uint64_t term = 0;
  std::string peer;    // a member's name; may be empty
  std::string detail;  // why, in plain words
  /// The journal sets this when it takes the event. It grows with the time that the member runs,
  /// also over restarts.
  std::uint64_t ran_ms = 0;
  /// Of "condition" and "condition-ended". Otherwise its kind is empty; "stalled" has a stage.
  health::ConditionKey condition = {};
  /// Of "became-leader": when the newest entry before its term was made. 0: not known.
  std::uint64_t last_entry_ms = 0;
};

/// Invariants:
/// - There are at most kMost events. If there are more, that condition which came and went most
///   often loses its oldest event. Without conditions, the oldest event goes.
/// - An event goes once the member has run for kKeptMs since. The wall clock has no part in that,
///   so a clock that jumps removes nothing.
class Journal {
 public:
  static constexpr std::size_t kMost = 1024;
  static constexpr std::uint64_t kKeptMs = 24 * 3'600'000;

  /// Cheap enough for the loop thread: it waits for no disk, and holds the lock only for moments.
  /// `now_ms`: boot-time clock.
  void add(JournalEvent event, std::uint64_t now_ms = base::boot_ms());
  /// Oldest first.
  std::vector<JournalEvent> read() const;

  /// Puts in what an earlier process has kept, oldest first. Call it before the first add().
  void restore(std::vector<JournalEvent> events, std::uint64_t now_ms = base::boot_ms());
  /// The events that were added since the last call, oldest first, and at most kMost.
  std::vector<JournalEvent> take_new();

 private:
  void drop_old(std::uint64_t ran_ms);
  std::deque<JournalEvent>::const_iterator least_needed() const;

  mutable std::mutex mutex_;
  std::deque<JournalEvent> events_;  // guarded by mutex_
  std::deque<JournalEvent> added_;   // guarded by mutex_; what take_new() returns next
  std::uint64_t ahead_ms_ = 0;  // guarded by mutex_; JournalEvent::ran_ms minus boot-time clock
};

}  // namespace server
