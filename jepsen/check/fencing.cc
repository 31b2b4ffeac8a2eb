#include "jepsen/check/fencing.h"

#include <algorithm>
#include <map>

namespace jepsen {

Findings check_fencing(const History& history) {
  Anomalies anomalies(history, "fencing");
  std::uint64_t checked = 0;
  std::vector<std::pair<std::uint32_t, std::uint32_t>> events;  // place, operation
  for (std::uint32_t i = 0; i < history.size(); ++i) {
    const Operation& each = history.operations[i];
    if (history.tokens.contains(each.first))
      events.insert(events.end(), {{each.invoked, i}, {each.returned, i}});
  }
  std::ranges::sort(events);
  const auto token = [&](std::uint32_t i) {
    return history.tokens.at(history.operations[i].first);
  };
  std::map<std::uint32_t, std::uint32_t> highest;  // for each key, of the calls that have ended
  for (const auto& [place, i] : events) {
    for (const Micro& micro : history.micros_of(history.operations[i])) {
      const bool acquires = micro.kind == Micro::Kind::kAcquire;
      if (!acquires && !micro.writes()) continue;
      const auto before = highest.find(micro.key);
      if (place == history.operations[i].returned) {
        if (before == highest.end() || token(i) > token(before->second)) highest[micro.key] = i;
        continue;
      }
      if (before == highest.end()) continue;
      ++checked;
      const std::int64_t last = token(before->second);
      if (acquires ? token(i) > last : token(i) >= last) continue;
      anomalies.add(std::string("stale token: ") + (acquires ? "an acquire" : "a write") +
                        " with token " + std::to_string(token(i)) +
                        " succeeded after one with token " + std::to_string(last),
                    {before->second, i});
      break;
    }
  }
  return anomalies.or_else(checked == 0 ? Verdict::kEmpty : Verdict::kValid,
                           "no stale token in " + count_of(checked, "call"), checked);
}

}  // namespace jepsen
