#include "jepsen/check/search.h"

#include <algorithm>
#include <new>
#include <utility>

#include "base/check.h"
#include "base/random.h"

namespace jepsen {
namespace {

constexpr std::uint32_t kEnd = 0;  // the node at which the ring of events begins and ends
constexpr std::uint32_t kNever = UINT32_MAX;

/// A set of hashes with open addressing.
class Hashes {
 public:
  Hashes() : slots_(1 << 10) {}
  std::size_t size() const { return size_; }
  /// Returns whether the hash was new.
  bool insert(const Hash& hash) {
    if (size_ * 2 > slots_.size()) grow();
    return place(hash);
  }

 private:
  bool place(const Hash& hash) {
    std::size_t at = hash.low & (slots_.size() - 1);
    while (slots_[at] != Hash{}) {
      if (slots_[at] == hash) return false;
      at = (at + 1) & (slots_.size() - 1);
    }
    slots_[at] = hash;
    ++size_;
    return true;
  }
  void grow() {
    std::vector<Hash> old(slots_.size() * 2);
    old.swap(slots_);
    size_ = 0;
    for (const Hash& hash : old)
      if (hash != Hash{}) place(hash);
  }
  std::vector<Hash> slots_;
  std::size_t size_ = 0;
};

/// The beginnings and ends of all calls, in the order of time, in a doubly linked list. While a
/// call counts as done, it is taken out of the list.
class Search {
 public:
  Search(const std::vector<Call>& calls, Model& model, const SearchBounds& bounds)
      : calls_(calls), model_(model), bounds_(bounds), is_candidate_(calls.size()) {
    base::Random random(0x5ea4c4);
    for (std::size_t i = 0; i < calls.size(); ++i) keys_.push_back({random.next(), random.next()});
    build(calls);
  }

  SearchResult run();

 private:
  struct Node {
    std::uint32_t call = 0;
    bool is_return = false;
    std::uint32_t match = kEnd;  // for a beginning: the node of the call's end; kEnd if it has none
    std::uint32_t before = kEnd, after = kEnd;
  };
  struct Step {
    std::uint32_t node;
    bool forced;  // no other call needs to be tried in its place
  };

  void build(const std::vector<Call>& calls);
  void unlink(std::uint32_t node);
  void relink(std::uint32_t node);
  void lift(std::uint32_t node, bool forced);
  bool first_visit(std::uint32_t call);
  void take_reads();
  void choose_candidates();
  std::uint32_t back();
  bool out_of_bounds();
  SearchResult::Answer find_order();

  const std::vector<Call>& calls_;
  Model& model_;
  const SearchBounds& bounds_;
  /// A random key for each call; together they make the hash of a set of calls.
  std::vector<Hash> keys_;
  std::vector<Node> nodes_;
  std::vector<Step> steps_;
  Hash done_;
  Hashes visited_;
  std::vector<bool> is_candidate_;  // of the calls that have begun
  std::vector<std::uint32_t> candidates_, others_;
  std::size_t returns_left_ = 0;
  std::uint64_t turns_ = 0;
  SearchResult result_;
};

void Search::build(const std::vector<Call>& calls) {
  struct Point {
    std::uint32_t at;
    bool is_return;
    std::uint32_t call;
  };
  std::vector<Point> points;
  for (std::uint32_t i = 0; i < calls.size(); ++i) {
    points.push_back({calls[i].invoked, false, i});
    if (calls[i].returned != kNever) points.push_back({calls[i].returned, true, i});
  }
  // If one call ends at the place where another begins, the beginning comes first, since the two
  // may overlap.
  std::stable_sort(points.begin(), points.end(), [](const Point& a, const Point& b) {
    return a.at != b.at ? a.at < b.at : a.is_return < b.is_return;
  });
  nodes_.resize(points.size() + 1);
  std::vector<std::uint32_t> call_node(calls.size());
  for (std::uint32_t i = 0; i < points.size(); ++i) {
    const std::uint32_t at = i + 1;
    nodes_[at] = {points[i].call, points[i].is_return, kEnd, i,
                  at == points.size() ? kEnd : at + 1};
    if (points[i].is_return) {
      nodes_[call_node[points[i].call]].match = at;
      ++returns_left_;
    } else {
      call_node[points[i].call] = at;
    }
  }
  nodes_[kEnd].before = static_cast<std::uint32_t>(points.size());
  nodes_[kEnd].after = points.empty() ? kEnd : 1;
}

void Search::unlink(std::uint32_t node) {
  nodes_[nodes_[node].before].after = nodes_[node].after;
  nodes_[nodes_[node].after].before = nodes_[node].before;
}

void Search::relink(std::uint32_t node) {
  nodes_[nodes_[node].before].after = node;
  nodes_[nodes_[node].after].before = node;
}

bool Search::first_visit(std::uint32_t call) {
  Hash hash = done_;
  hash.toggle(keys_[call]);
  hash.toggle(model_.state());
  return visited_.insert(hash);
}

void Search::lift(std::uint32_t node, bool forced) {
  steps_.push_back({node, forced});
  done_.toggle(keys_[nodes_[node].call]);
  unlink(node);
  if (nodes_[node].match == kEnd) return;
  unlink(nodes_[node].match);
  --returns_left_;
}

void Search::take_reads() {
  for (std::uint32_t at = nodes_[kEnd].after; at != kEnd && !nodes_[at].is_return;) {
    const std::uint32_t next = nodes_[at].after, match = nodes_[at].match;
    const bool fits =
        match != kEnd && model_.only_reads(nodes_[at].call) && model_.apply(nodes_[at].call);
    if (fits) lift(at, true);
    at = fits && next == match ? nodes_[match].after : next;
  }
}

/// Requires: a call is left that has an end.
void Search::choose_candidates() {
  others_.clear();
  std::uint32_t at = nodes_[kEnd].after;
  for (; !nodes_[at].is_return; at = nodes_[at].after) {
    CHECK(at != kEnd, "a return stands before the end");
    others_.push_back(nodes_[at].call);
    is_candidate_[nodes_[at].call] = false;
  }
  const std::uint32_t next_to_end = nodes_[at].call;
  result_.reached = std::max(result_.reached, calls_[next_to_end].returned);
  std::erase(others_, next_to_end);
  candidates_.assign(1, next_to_end);
  while (!candidates_.empty()) {
    const std::uint32_t call = candidates_.back();
    candidates_.pop_back();
    is_candidate_[call] = true;
    std::erase_if(others_, [&](std::uint32_t other) {
      if (!model_.conflict(call, other)) return false;
      candidates_.push_back(other);
      return true;
    });
  }
}

/// Undoes the newest choice, and returns the node from which the search goes on. kEnd: there is no
/// choice left.
std::uint32_t Search::back() {
  while (!steps_.empty()) {
    const Step step = steps_.back();
    steps_.pop_back();
    const Node& node = nodes_[step.node];
    model_.undo();
    done_.toggle(keys_[node.call]);
    if (node.match != kEnd) {
      relink(node.match);
      ++returns_left_;
    }
    relink(step.node);
    if (!step.forced) return node.after;
  }
  return kEnd;
}

bool Search::out_of_bounds() {
  constexpr std::uint64_t kBetween = 1 << 10;
  if (visited_.size() > bounds_.states_max) return true;
  return ++turns_ % kBetween == 0 && bounds_.expired && bounds_.expired();
}

SearchResult::Answer Search::find_order() {
  take_reads();
  std::uint32_t at = nodes_[kEnd].after;
  for (bool has_moved = true; returns_left_ > 0;) {
    if (out_of_bounds()) return SearchResult::Answer::kUndecided;
    if (std::exchange(has_moved, true)) choose_candidates();
    const Node& node = nodes_[at];
    if (node.is_return) {
      at = back();
      if (at == kEnd) return SearchResult::Answer::kNo;
      continue;
    }
    const bool fits = is_candidate_[node.call] && model_.apply(node.call);
    if (fits && first_visit(node.call)) {
      lift(at, false);
      take_reads();
      at = nodes_[kEnd].after;
      continue;
    }
    if (fits) model_.undo();
    at = node.after;
    has_moved = false;
  }
  return SearchResult::Answer::kYes;
}

SearchResult Search::run() {
  try {
    result_.answer = find_order();
  } catch (const std::bad_alloc&) {
    result_.answer = SearchResult::Answer::kUndecided;
  }
  result_.states = visited_.size();
  return result_;
}

}  // namespace

Hash Hash::of(std::uint64_t place, std::uint64_t value) {
  base::Random places(place);
  return {base::Random(places.next() + value).next(), base::Random(places.next() ^ value).next()};
}

SearchResult search(const std::vector<Call>& calls, Model& model, const SearchBounds& bounds) {
  return Search(calls, model, bounds).run();
}

}  // namespace jepsen
