// What the values of a history's calls stand for. A single event cannot tell: [1 2] may be the
// value 2 of the key 1, or a vector in the only register, or what a set holds. Pure; any thread.
#pragma once

#include <optional>
#include <span>

#include "jepsen/history/event.h"

namespace jepsen {

struct Layout {
  /// Whether the value of a read, write or cas is [key value]. Not set: it is if it is a pair.
  std::optional<bool> keyed;
  bool said = false;     // the user has said it; it then also tells whether values name locks
  bool guessed = false;  // `keyed` is true, but the history would also make sense without keys
  bool set = false;      // elements are added, so a read without a key reads the set
  std::uint64_t time_factor = 1;  // makes whole numbers of times that have a point
};

/// The time of an event that is a number, but no integer: it has a point, or stands in quotes.
std::optional<long double> loose_time_of(const Event& event);

/// Whether `value` has the form of a key and what the call `f` does to it.
bool has_key(const std::string& f, const Value& value);

/// Tells the layout from the first events. A read of a key names it when it begins: [key nil].
Layout layout_of(std::span<const Event> events, std::optional<bool> keyed);

}  // namespace jepsen
