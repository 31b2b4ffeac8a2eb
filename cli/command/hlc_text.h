// A whole HLC timestamp as text: "1764478800123-00002", its milliseconds and its counter. Such
// texts sort as their times do. As one number it would lose digits in most readers of JSON. Pure.
#pragma once

#include <charconv>
#include <optional>
#include <string>
#include <string_view>

#include "base/hlc.h"

namespace client::ctl {

inline constexpr std::size_t kCounterDigits = 5;

inline std::string format_hlc(base::HybridTime time) {
  const std::string counter = std::to_string(time.counter());
  return std::to_string(time.milliseconds()) + "-" +
         std::string(kCounterDigits - counter.size(), '0') + counter;
}

/// Nothing unless format_hlc() gives this very text, for a time above zero.
inline std::optional<base::HybridTime> parse_hlc(std::string_view text) {
  if (text.size() < kCounterDigits) return std::nullopt;
  const char* end = text.data() + text.size();
  std::uint64_t ms = 0;
  std::uint16_t counter = 0;
  std::from_chars(text.data(), end, ms);
  std::from_chars(end - kCounterDigits, end, counter);
  const base::HybridTime time(ms, counter);
  return ms != 0 && format_hlc(time) == text ? std::optional(time) : std::nullopt;
}

}  // namespace client::ctl
