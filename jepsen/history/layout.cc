#include "jepsen/history/layout.h"

#include <algorithm>

namespace jepsen {

bool has_key(const std::string& f, const Value& value) {
  return value.is_pair() && (f != "cas" || value.items[1].is_pair());
}

Layout layout_of(std::span<const Event> events, std::optional<bool> keyed) {
  Layout layout;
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
