// What happened in the last day, from the journals of all members, as `holdfast why` tells it: who
// led, why that ended, who decided it, and for how long nobody led; which conditions there
// were, and who found them; and which faults were injected. What no journal says is reported as not
// known. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/diagnose/answers.h"

namespace client::ctl {

/// One line of the story. Times are in milliseconds since 1970, by the clock of the member that
/// wrote them down.
struct Happening {
  enum class Kind : std::uint8_t { kLeaderChange, kCondition, kFault, kOther };
  Kind kind = Kind::kOther;
  std::uint64_t at_ms = 0;
  std::string member;                // whom it is about; for a change of leader: the new leader
  std::string text;                  // the rest of the sentence
  std::vector<std::string> sources;  // for a condition: the members that found it
  /// For a change of leader: how long nobody led. Nothing if that is not known.
  std::optional<std::uint64_t> took_ms;
  /// For a condition: when it ended for the last member that had found it; 0: it stands. The same
  /// as `at_ms` if nobody knows when it ended (episodes.h).
  std::uint64_t ended_ms = 0;
  health::ConditionKey condition = {};
  bool is_cleared = false;  // of a fault
  std::uint64_t term = 0;   // of a change of leader
};

/// Local time with its zone: "23:08:47.646+01:00", or "22:08:47.646Z".
std::string time_of(std::uint64_t at_ms);

/// The journals of all members that answered. The events of each journal keep their order.
std::vector<JournalEvent> events_of(const std::vector<HealthAnswer>& answers);
/// Oldest first.
std::vector<Happening> story_of(const std::vector<HealthAnswer>& answers);
/// Its line, after the time and the member.
std::string sentence(const Happening& one);
std::string simple_why(const std::vector<Happening>& story);
nlohmann::ordered_json json_of(const std::vector<Happening>& story);

}  // namespace client::ctl
