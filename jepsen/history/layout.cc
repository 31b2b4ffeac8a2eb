#include "jepsen/history/layout.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>

namespace jepsen {

bool has_key(const std::string& f, const Value& value) {
  return value.is_pair() && (f != "cas" || value.items[1].is_pair());
}

std::optional<long double> loose_time_of(const Event& event) {
  const Value* const time = event.more.find("time");
  if (time == nullptr) return std::nullopt;
  long double number = time->real;
  if (time->kind != Value::Kind::kReal) {
    char* end = nullptr;
    number = std::strtold(time->text.c_str(), &end);
    if (time->text.empty() || *end != '\0') return std::nullopt;
  }
  return std::isfinite(number) && number >= 0 ? std::optional(number) : std::nullopt;
}

/// Times with a point are mostly seconds. Larger ones must still fit into 63 bits.
static std::uint64_t time_factor_of(std::span<const Event> events) {
  long double latest = 0;
  bool has_point = false;
  for (const Event& event : events) {
    const long double time = loose_time_of(event).value_or(event.time_ns);
    latest = std::max(latest, time);
    has_point = has_point || time != std::floor(time);
  }
  std::uint64_t factor = has_point ? 1'000'000'000 : 1;
  while (factor > 1 && latest * factor > 0x1p62L) factor /= 1000;
  return factor;
}

Layout layout_of(std::span<const Event> events, std::optional<bool> keyed) {
  Layout layout;
  layout.time_factor = time_factor_of(events);
  layout.set = std::ranges::any_of(
      events, [](const Event& event) { return event.type == Type::kInvoke && event.f == "add"; });
  // Without any write, only a set can be read as an empty list.
  if (std::ranges::none_of(events,
                           [](const Event& each) { return each.f == "write" || each.f == "cas"; }))
    layout.set |= std::ranges::any_of(events, [](const Event& each) {
      return each.f == "read" && each.value.is_list() && each.value.items.empty();
    });
  bool with_key = false, without_key = false, reads = false;
  for (const Event& event : events) {
    const bool read = event.f == "read";
    if (event.type != Type::kInvoke || (!read && event.f != "write" && event.f != "cas")) continue;
    if (!has_key(event.f, event.value)) {
      without_key = without_key || !(read && layout.set);
    } else if (read) {
      reads = true;
      with_key = with_key || event.value.items[1].is_nil();
    }
  }
  layout.said = keyed.has_value();
  layout.keyed = keyed.value_or(with_key || !without_key);
  layout.guessed = !layout.said && reads && !with_key && !without_key;
  return layout;
}

}  // namespace jepsen
