// When each condition began and ended, from the journals of all members. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "health/condition.h"

namespace client {

/// Members that report the same condition, or the same leader, within this time mean one event.
inline constexpr std::uint64_t kSameEventMs = 3000;

/// See server/status/journal.h.
struct JournalEvent {
  std::string by;  // the member that wrote it into its journal
  std::uint64_t at_ms = 0;
  std::string what;
  std::uint64_t term = 0;
  std::string peer = {};
  std::string reason = {};
  std::uint64_t ran_ms = 0;  // grows with the time that the member runs; 0: not reported
  health::ConditionKey condition = {};
  std::uint64_t last_entry_ms = 0;
};

/// One condition with one stage, whoever has found it.
struct Episode {
  JournalEvent began;  // the first report of it
  std::vector<std::string> found_by = {};
  /// When it ended for the last of these members; 0: it is ongoing. The same as its beginning if
  /// nobody knows: those that had found it exited first, or heard too few others to judge it.
  std::uint64_t ended_ms = 0;
};

/// Oldest first. Requires: the events of each journal are in their order.
std::vector<Episode> episodes_of(const std::vector<JournalEvent>& events);

}  // namespace client
