// Tries the orders of writers that no read has shown.
#include <algorithm>
#include <map>

#include "jepsen/check/graph.h"

namespace jepsen {

/// Searches for an order of each pair that closes no cycle in a doubled graph.
class Graph::Ordering {
 public:
  struct Pair {
    std::uint32_t first, second, key;
    Pair swapped() const { return {second, first, key}; }
  };

  Ordering(Graph twins, const std::vector<std::uint32_t>& component)
      : twins_(std::move(twins)), component_(component) {}

  /// Also true if it has given up.
  bool can_order(std::vector<Pair> open) {
    const std::size_t before = assumed_.size();
    if (assume_what_must_be(open)) {
      if (open.empty() || has_given_up()) return true;
      const Pair pair = open.back();
      open.pop_back();
      for (const Pair& order : {pair, pair.swapped()}) {
        const std::size_t forced = assumed_.size();
        assume(order);
        if (can_order(open)) return true;
        retract_to(forced);
      }
    }
    retract_to(before);
    return false;
  }
  bool has_given_up() const {
    constexpr std::uint64_t kEffort = 50'000'000;
    return twins_.followed_ > kEffort;
  }
  /// The last cycle that an order has closed.
  const std::vector<Step>& example() const { return example_; }

 private:
  /// Takes the pairs out of `open` that have only one order. Returns false if one has none.
  bool assume_what_must_be(std::vector<Pair>& open) {
    for (std::size_t count = 0; count != open.size();) {
      count = open.size();
      for (std::size_t i = open.size(); i-- > 0 && !has_given_up();) {
        const bool forward = closes_cycle(open[i]), backward = closes_cycle(open[i].swapped());
        if (forward && backward) return false;
        if (!forward && !backward) continue;
        assume(forward ? open[i].swapped() : open[i]);
        open[i] = open.back();
        open.pop_back();
      }
    }
    return true;
  }

  bool closes_cycle(const Pair& order) {
    std::vector<Step> steps = twins_.path(
        2 * order.second, {.edges = UINT8_MAX},
        [&](std::uint32_t twin) { return component_[twin / 2] == component_[order.first]; },
        [&](std::uint32_t twin) { return twin / 2 == order.first; });
    if (steps.empty()) return false;
    for (Step& step : steps) step.node /= 2;
    steps.push_back({order.first, Edge::kAssumed, order.key});
    example_ = std::move(steps);
    return true;
  }

  void assume(const Pair& order) {
    for (const std::uint32_t twin : {2 * order.first, 2 * order.first + 1})
      twins_.add(twin, 2 * order.second, Edge::kAssumed, order.key);
    assumed_.push_back(2 * order.first);
  }
  void retract_to(std::size_t count) {
    for (; assumed_.size() > count; assumed_.pop_back())
      for (const std::uint32_t twin : {assumed_.back(), assumed_.back() + 1})
        twins_.after_[twin].pop_back();
  }

  Graph twins_;
  const std::vector<std::uint32_t>& component_;
  std::vector<std::uint32_t> assumed_;  // the even twins at which such arrows begin
  std::vector<Step> example_;
};

Graph::Cycles Graph::cycles_in_each_order(Search search, const std::vector<Writers>& unordered) {
  constexpr std::size_t kMostPairs = 2000;  // of one component
  search.without |= search.mark;
  // Writers in different components can take the order of those.
  const auto component = components(search);
  std::map<std::uint32_t, std::vector<Ordering::Pair>> pairs;  // by component
  Cycles found;
  for (const Writers& writers : unordered) {
    std::map<std::uint32_t, std::vector<std::uint32_t>> earlier;  // likewise
    for (const std::uint32_t node : writers.nodes) {
      for (const std::uint32_t other : earlier[component[node]]) {
        auto& inside = pairs[component[node]];
        found.is_whole = found.is_whole && inside.size() < kMostPairs;
        if (inside.size() == kMostPairs) break;
        inside.push_back({other, node, writers.key});
      }
      earlier[component[node]].push_back(node);
    }
  }
  if (pairs.empty()) return found;
  Ordering ordering(doubled(search), component);
  std::vector<bool> is_wrong(size());
  for (const auto& [number, inside] : pairs) {
    if (ordering.can_order(inside)) continue;
    is_wrong[number] = true;
    if (++found.count == 1 || ordering.example().size() < found.example.size())
      found.example = ordering.example();
  }
  for (std::uint32_t node = 0; node < size(); ++node)
    for (Arrow& arrow : after_[node])
      if (is_wrong[component[node]] && arrow.edge == search.blamed) arrow.marks |= search.mark;
  found.is_whole = found.is_whole && !ordering.has_given_up();
  return found;
}

}  // namespace jepsen
