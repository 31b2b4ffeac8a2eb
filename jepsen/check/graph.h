// Finds cycles in a graph that says which operation must come before which (Adya, "Weak
// consistency", 1999; Alvaro and Kingsbury, "Elle", VLDB 2020). Pure; any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

namespace jepsen {

/// Why one operation must come before another.
enum class Edge : std::uint8_t {
  kWriteWrite = 1,   // the first wrote what the second overwrote
  kWriteRead = 2,    // the first wrote what the second read
  kReadWrite = 4,    // the first read what the second overwrote
  kTime = 8,         // the first had ended before the second began
  kOnward = 16,      // continues the arrows into a node that stands for several operations
  kTimeToRead = 32,  // as kTime, into an operation that only reads
  kAssumed = 64,     // as kWriteWrite, but nobody has seen that order
};
using Edges = std::uint8_t;

class Graph {
 public:
  explicit Graph(std::size_t nodes) : after_(nodes) {}
  void add(std::uint32_t from, std::uint32_t to, Edge edge, std::uint32_t key = 0) {
    after_[from].push_back({to, key, edge});
  }
  std::uint32_t add_node() {
    after_.emplace_back();
    return static_cast<std::uint32_t>(after_.size() - 1);
  }
  std::size_t size() const { return after_.size(); }

  struct Step {
    std::uint32_t node;
    Edge edge;  // to the next one
    std::uint32_t key = 0;
  };
  struct Writers {
    std::uint32_t key;
    std::vector<std::uint32_t> nodes;
  };
  struct Cycles {
    std::uint64_t count = 0;
    std::vector<Step> example;  // a short one
    bool is_whole = true;       // false: the search gave up
  };
  /// A search breaks the cycles that it finds, by marking their arrows of the kind `blamed`. So a
  /// later one that leaves those out finds other cycles only.
  struct Search {
    Edges edges = 0;            // the kinds of arrows that it follows
    std::uint16_t without = 0;  // the marks of arrows that it does not
    Edge blamed = Edge::kReadWrite;
    std::uint16_t mark = 0;
  };

  /// Removes each arrow that is on no cycle. Returns whether any is left.
  bool keep_only_cycles();
  /// Counts the strongly connected components.
  Cycles cycles(const Search& search);
  /// Likewise, for cycles in which no two blamed arrows follow each other.
  Cycles cycles_without_adjacent(const Search& search);
  /// Likewise, for components that get such a cycle in whichever order the writers of each key
  /// have written. Requires: cycles_without_adjacent() has made the same search.
  Cycles cycles_in_each_order(Search search, const std::vector<Writers>& unordered);
  /// Counts the nodes with a blamed arrow that is the only one of its kind on some cycle, unless a
  /// search that this one leaves out has blamed them. `surely_reaches` may know of a path without a
  /// search. Requires: the other arrows form no cycle.
  Cycles cycles_with_one(const Search& search,
                         const std::function<bool(std::uint32_t, std::uint32_t)>& surely_reaches);

 private:
  class Ordering;
  struct Arrow {
    std::uint32_t to, key;
    Edge edge;
    std::uint16_t marks = 0;
    bool is_in(const Search& search) const {
      return (search.edges & static_cast<Edges>(edge)) != 0 && (marks & search.without) == 0;
    }
  };
  using Test = std::function<bool(std::uint32_t node)>;

  Graph doubled(const Search& search) const;
  std::vector<std::uint32_t> components(const Search& search) const;
  std::vector<std::uint32_t> depths(const Search& search) const;
  std::vector<Step> path(std::uint32_t from, const Search& search, const Test& may_pass,
                         const Test& is_goal);

  std::vector<std::vector<Arrow>> after_;
  std::vector<Step> came_;      // path() leaves it blank
  std::uint64_t followed_ = 0;  // how many arrows path() has looked at
};

}  // namespace jepsen
