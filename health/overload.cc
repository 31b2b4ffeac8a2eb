#include "health/overload.h"

#include <algorithm>
#include <utility>

namespace health {

std::string describe(const Overload& overload) {
  const std::string& stage = overload.bottleneck;
  const std::string what = stage.empty() ? "not known" : stage == "apply" ? stage : "the " + stage;
  return "the bottleneck is " + what + ", at " + std::to_string(overload.calls_per_second) +
         " calls and " + std::to_string(overload.bytes_per_second / 1000) +
         " kB of writes a second";
}

void OverloadMeter::tick(std::uint64_t now_ms, const Reading& reading) {
  constexpr std::uint64_t kSecondMs = 1000, kMaxTickMs = 100;
  const std::uint64_t tick_ms = std::min(now_ms - std::exchange(ticked_ms_, now_ms), kMaxTickMs);
  if (reading.holds_back) second_.held_ms += tick_ms;
  if (reading.bottleneck)
    second_.stages_ms[static_cast<std::size_t>(*reading.bottleneck)] += tick_ms;
  const std::uint64_t took_ms = now_ms - second_.began_ms;
  if (took_ms < kSecondMs) return;
  const Second past = std::exchange(second_, {now_ms, reading.calls, reading.bytes});
  if (2 * past.held_ms > took_ms && reading.calls > past.calls) {
    const std::uint64_t longest_ms = std::ranges::max(past.stages_ms);
    const auto stage =
        static_cast<Stage>(std::ranges::find(past.stages_ms, longest_ms) - past.stages_ms.begin());
    const auto rate = [&](std::uint64_t count) {
      return (count * kSecondMs + took_ms / 2) / took_ms;
    };
    overload_ = {std::string(4 * longest_ms > took_ms ? name_of(stage) : ""),
                 rate(reading.calls - past.calls), rate(reading.bytes - past.bytes)};
    overloaded_ms_ = now_ms;
  } else if (now_ms >= overloaded_ms_ + 2 * kSecondMs) {
    overload_.reset();
  }
}

}  // namespace health
