#include "jepsen/check/fencing.h"

#include <algorithm>
#include <map>

namespace jepsen {

Finding check_fencing(const History& history) {
  Finding finding;
  finding.checker = "fencing";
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
      ++finding.checked;
      const std::int64_t last = token(before->second);
      if (acquires ? token(i) > last : token(i) >= last) continue;
      (void)contradict(history, finding,
                       std::string("stale token: ") + (acquires ? "an acquire" : "a write") +
                           " with token " + std::to_string(token(i)) +
                           " succeeded after one with token " + std::to_string(last),
                       {before->second, i});
      return finding;
    }
  }
  finding.verdict = finding.checked == 0 ? Verdict::kEmpty : Verdict::kValid;
  finding.why = "no stale token in " + count_of(finding.checked, "call");
  return finding;
}

}  // namespace jepsen
