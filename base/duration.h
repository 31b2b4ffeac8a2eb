// Durations as people write them. One rule everywhere: a number without a unit is in seconds. Any
// thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"

namespace base {

// Errors of all: kInvalidArgument, naming the text.

/// "500ms", "5s", "1.5s", "2m", "1h30m" or "5" (seconds) in milliseconds. At most 24 h.
Result<std::uint32_t> parse_duration_ms(const std::string& text);
/// The same up to a hundred years, with "7d" and with "0".
Result<std::uint64_t> parse_age_ms(const std::string& text);
/// "2026-11-30T05:00:00Z", also with "+01:00", "-5m" (before `now_ms`), or seconds since 1970, as
/// `date +%s` prints them. Milliseconds since 1970 are understood, too: the JSON of `history` has
/// them.
Result<std::uint64_t> parse_moment_ms(const std::string& text, std::uint64_t now_ms);
/// "2026-11-30T05:00:00.123Z".
std::string format_moment(std::uint64_t ms);
/// For people: "700 ms", or whole seconds from `seconds_from_ms` on: "12 s", or "26 h 5 min".
std::string format_duration(std::uint64_t ms, std::uint64_t seconds_from_ms = 10'000);

}  // namespace base
