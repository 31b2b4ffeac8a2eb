#include "jepsen/check/graph.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace jepsen {
namespace {

constexpr std::uint32_t kNoNode = UINT32_MAX;
/// The example is the shortest of so many cycles.
constexpr int kExamples = 64;

void keep_shorter(std::vector<Graph::Step>& best, std::vector<Graph::Step> other) {
  if (best.empty() || other.size() < best.size()) best = std::move(other);
}

}  // namespace

/// Finds the strongly connected components, with Tarjan's algorithm (1972) but without recursion.
/// Returns the component of each node.
std::vector<std::uint32_t> Graph::components(const Search& search) const {
  std::vector<std::uint32_t> component(size(), kNoNode), index(size(), kNoNode), low(size(), 0);
  std::vector<std::uint32_t> stack;
  std::vector<std::pair<std::uint32_t, std::size_t>> calls;  // node, and its next arrow to follow
  std::uint32_t next = 0, components = 0;
  for (std::uint32_t root = 0; root < size(); ++root) {
    if (index[root] != kNoNode) continue;
    calls.emplace_back(root, 0);
    while (!calls.empty()) {
      auto& [node, arrow] = calls.back();
      if (arrow == 0) {
        index[node] = low[node] = next++;
        stack.push_back(node);
      }
      bool went_down = false;
      while (arrow < after_[node].size()) {
        const Arrow& to = after_[node][arrow++];
        if (!to.is_in(search)) continue;
        if (index[to.to] == kNoNode) {
          calls.emplace_back(to.to, 0);
          went_down = true;
          break;
        }
        if (component[to.to] == kNoNode) low[node] = std::min(low[node], index[to.to]);
      }
      if (went_down) continue;
      const std::uint32_t done = node;
      if (low[done] == index[done]) {
        for (std::uint32_t member = kNoNode; member != done;) {
          member = stack.back();
          stack.pop_back();
          component[member] = components;
        }
        ++components;
      }
      calls.pop_back();
      if (!calls.empty()) low[calls.back().first] = std::min(low[calls.back().first], low[done]);
    }
  }
  return component;
}

/// For each node, the length of the longest path to it. Requires: there is no cycle.
std::vector<std::uint32_t> Graph::depths(const Search& search) const {
  const auto component = components(search);
  std::vector<std::uint32_t> order(size()), depth(size(), 0);
  std::iota(order.begin(), order.end(), 0U);
  std::ranges::sort(order, std::greater(), [&](std::uint32_t node) { return component[node]; });
  for (const std::uint32_t node : order)
    for (const Arrow& arrow : after_[node])
      if (arrow.is_in(search)) depth[arrow.to] = std::max(depth[arrow.to], depth[node] + 1);
  return depth;
}

/// The shortest path of at least one arrow to a goal, without that goal. Empty: there is none.
std::vector<Graph::Step> Graph::path(std::uint32_t from, const Search& search, const Test& may_pass,
                                     const Test& is_goal) {
  came_.resize(size(), {kNoNode, Edge::kTime});
  std::vector<std::uint32_t> queue = {from};
  std::vector<Step> steps;
  for (std::size_t next = 0; next < queue.size() && steps.empty(); ++next) {
    for (const Arrow& arrow : after_[queue[next]]) {
      ++followed_;
      if (!arrow.is_in(search) || came_[arrow.to].node != kNoNode) continue;
      if (is_goal(arrow.to)) {
        for (steps = {{queue[next], arrow.edge, arrow.key}}; steps.back().node != from;)
          steps.push_back(came_[steps.back().node]);
        break;
      }
      if (!may_pass(arrow.to)) continue;
      came_[arrow.to] = {queue[next], arrow.edge, arrow.key};
      queue.push_back(arrow.to);
    }
  }
  for (const std::uint32_t node : queue) came_[node].node = kNoNode;
  std::ranges::reverse(steps);
  return steps;
}

bool Graph::keep_only_cycles() {
  const auto component = components({.edges = UINT8_MAX});
  bool has_cycle = false;
  for (std::uint32_t node = 0; node < size(); ++node) {
    std::erase_if(after_[node],
                  [&](const Arrow& arrow) { return component[arrow.to] != component[node]; });
    has_cycle = has_cycle || !after_[node].empty();
  }
  return has_cycle;
}

Graph::Cycles Graph::cycles(const Search& search) {
  const auto component = components(search);
  std::vector<bool> is_counted(size());
  Cycles found;
  int tries = 0;
  for (std::uint32_t node = 0; node < size(); ++node) {
    const auto is_inside = [&](std::uint32_t other) { return component[other] == component[node]; };
    bool is_on_cycle = false;
    for (Arrow& arrow : after_[node]) {
      if (arrow.edge != search.blamed || !arrow.is_in(search) || !is_inside(arrow.to)) continue;
      arrow.marks |= search.mark;
      is_on_cycle = true;
    }
    if (!is_on_cycle) continue;
    found.count += is_counted[component[node]] ? 0 : 1;
    is_counted[component[node]] = true;
    if (++tries > kExamples) continue;
    keep_shorter(found.example,
                 path(node, search, is_inside, [node](std::uint32_t to) { return to == node; }));
  }
  return found;
}

/// Each node becomes two. The odd one is reached by a blamed arrow, and no such arrow leaves it.
Graph Graph::doubled(const Search& search) const {
  Graph twins(2 * size());
  for (std::uint32_t node = 0; node < size(); ++node) {
    for (const Arrow& arrow : after_[node]) {
      if (!arrow.is_in(search)) continue;
      const bool is_blamed = arrow.edge == search.blamed, is_onward = arrow.edge == Edge::kOnward;
      twins.add(2 * node, 2 * arrow.to + (is_blamed ? 1 : 0), arrow.edge, arrow.key);
      if (!is_blamed)
        twins.add(2 * node + 1, 2 * arrow.to + (is_onward ? 1 : 0), arrow.edge, arrow.key);
    }
  }
  return twins;
}

Graph::Cycles Graph::cycles_without_adjacent(const Search& search) {
  Graph twins = doubled(search);
  Cycles found = twins.cycles(search);
  for (Step& step : found.example) step.node /= 2;
  for (std::size_t node = 0; node < size(); ++node) {
    auto twin = twins.after_[2 * node].begin();
    for (Arrow& arrow : after_[node])
      if (arrow.is_in(search)) arrow.marks |= (twin++)->marks;
  }
  return found;
}

Graph::Cycles Graph::cycles_with_one(
    const Search& search, const std::function<bool(std::uint32_t, std::uint32_t)>& surely_reaches) {
  Search others = search;
  others.edges &= static_cast<Edges>(~static_cast<Edges>(search.blamed));
  const auto depth = depths(others);
  constexpr std::uint64_t kLeastEffort = 50'000'000, kEffortOfANode = 500;
  const std::uint64_t until = followed_ + kLeastEffort + kEffortOfANode * size();
  Cycles found;
  for (std::uint32_t node = 0; node < size() && found.is_whole; ++node) {
    const auto may_pass = [&](std::uint32_t other) { return depth[other] < depth[node]; };
    bool is_counted = std::ranges::any_of(after_[node], [&](const Arrow& arrow) {
      return arrow.edge == search.blamed && (arrow.marks & search.without) != 0;
    });
    for (Arrow& arrow : after_[node]) {
      if (arrow.edge != search.blamed || !arrow.is_in(search) || !may_pass(arrow.to)) continue;
      const bool needs_path = found.count < kExamples;
      const auto is_goal = [&](std::uint32_t other) {
        return other == node || (!needs_path && surely_reaches(other, node));
      };
      if (!is_goal(arrow.to)) {
        auto steps = path(arrow.to, others, may_pass, is_goal);
        if (steps.empty()) continue;
        steps.insert(steps.begin(), {node, arrow.edge, arrow.key});
        if (needs_path && !is_counted) keep_shorter(found.example, std::move(steps));
      }
      arrow.marks |= search.mark;
      found.count += std::exchange(is_counted, true) ? 0 : 1;
    }
    found.is_whole = followed_ < until;
  }
  return found;
}

}  // namespace jepsen
