#include "jepsen/check/cycles.h"

#include <algorithm>
#include <string>
#include <utility>

#include "jepsen/check/kinds.h"
#include "jepsen/check/store_model.h"

namespace jepsen {
namespace {

/// Each kind is a special case of those after it.
enum Level : std::uint8_t { kG0, kG1c, kGSingle, kGNonadjacent, kG2 };
constexpr unsigned kLevels = kG2 + 1;
/// Which arrows of time a search follows: none; all but those into a transaction that only reads,
/// which a replica that lags also keeps; or all.
enum Timing : std::uint8_t { kUntimed, kOfWrites, kOfAll };

struct KindOfCycle {
  const char *name, *meaning;
};
constexpr KindOfCycle kCycles[kLevels] = {
    {"G0", "these transactions each wrote before the next, in a circle"},
    {"G1c", "these transactions each built on what the one before had written, in a circle"},
    {"G-single", "one transaction missed a write that must have come before it"},
    {"G-nonadjacent", "transactions saw the writes of others in different orders"},
    {"G2", "transactions missed each other's writes, as in a write skew"},
};

/// It leaves out the cycles of the searches that are special cases of it.
Graph::Search search_for(Level level, Timing timing) {
  const auto bit_if = [](bool is_wanted, Edge edge) {
    return is_wanted ? static_cast<unsigned>(edge) : 0U;
  };
  const unsigned mark = 1U << (level + timing * kLevels);
  unsigned without = 0;
  for (unsigned each = 0; each <= timing; ++each) without |= ((2U << level) - 1) << each * kLevels;
  return {
      .edges = static_cast<Edges>(
          bit_if(true, Edge::kWriteWrite) | bit_if(true, Edge::kOnward) |
          bit_if(level >= kG1c, Edge::kWriteRead) | bit_if(level >= kGSingle, Edge::kReadWrite) |
          bit_if(timing >= kOfWrites, Edge::kTime) | bit_if(timing == kOfAll, Edge::kTimeToRead)),
      .without = static_cast<std::uint16_t>(without & ~mark),
      .blamed = level == kG0    ? Edge::kWriteWrite
                : level == kG1c ? Edge::kWriteRead
                                : Edge::kReadWrite,
      .mark = static_cast<std::uint16_t>(mark)};
}

class CycleFinder {
 public:
  CycleFinder(const History& history, Graph& graph, const std::vector<Graph::Writers>& unordered,
              const StorePromise& promise, Anomalies& anomalies)
      : history_(history),
        graph_(graph),
        unordered_(unordered),
        promise_(promise),
        anomalies_(anomalies) {}

  CycleSearch run() {
    for (const Timing timing : {kUntimed, kOfWrites, kOfAll}) {
      // Only a missed write or time leads out of a read, so G0 and G1c need no time that leads in.
      if (timing != kOfAll) {
        for (const Level level : {kG0, kG1c})
          add(level, timing, graph_.cycles(search_for(level, timing)));
      }
      const auto has_ended_before = [&](std::uint32_t one, std::uint32_t other) {
        return timing != kUntimed && one < history_.size() &&
               at(one).returned < at(other).invoked &&
               (timing == kOfAll || !only_reads(history_, at(other)));
      };
      add(kGSingle, timing, graph_.cycles_with_one(search_for(kGSingle, timing), has_ended_before));
      const Graph::Search nonadjacent = search_for(kGNonadjacent, timing);
      add(kGNonadjacent, timing, graph_.cycles_without_adjacent(nonadjacent));
      const Graph::Cycles hidden = graph_.cycles_in_each_order(nonadjacent, unordered_);
      add(kGSingle, timing, hidden);
      if (!hidden.is_whole && promise_.passes(name_of(kG2, timing)) &&
          !promise_.passes(name_of(kGSingle, timing)))
        result_.is_decided = false;
      add(kG2, timing, graph_.cycles(search_for(kG2, timing)));
    }
    return result_;
  }

 private:
  const Operation& at(std::uint32_t number) const { return history_.operations[number]; }
  std::string process(std::uint32_t number) const {
    return "process " + history_.process_name(at(number).process);
  }
  static std::string elles_name(Level level, Timing timing) {
    return kCycles[level].name + std::string(timing == kUntimed ? "" : "-realtime");
  }
  static std::string name_of(Level level, Timing timing) {
    return level == kGSingle && timing == kOfAll ? kStaleRead : elles_name(level, timing);
  }

  /// The first element that the transaction has appended to that key.
  std::string element_of(std::uint32_t number, std::uint32_t key) const {
    for (const Micro& micro : history_.micros_of(at(number)))
      if (micro.kind == Micro::Kind::kAppend && micro.key == key)
        return history_.values.name(micro.value);
    return "";
  }

  /// A few words for a picture, and a sentence.
  std::pair<std::string, std::string> explain(const Graph::Step& step, std::uint32_t to,
                                              const std::string& other) const {
    if (step.edge == Edge::kTime) return {"ended before", "it ended before " + other + " began"};
    const std::string key = "key " + history_.key_name(step.key);
    const std::string own = element_of(step.node, step.key), next = element_of(to, step.key);
    if (step.edge == Edge::kReadWrite)
      return {"missed " + next,
              "its read of " + key + " lacks " + next + ", which " + other + " appended"};
    if (step.edge == Edge::kWriteRead)
      return {own + " was read", other + " read its element " + own + " in " + key};
    const std::string order =
        "it appended " + own + " to " + key + " before " + other + " appended " + next;
    if (step.edge == Edge::kWriteWrite) return {"appended first", order};
    return {
        "if it appended first",
        "suppose that " + order + ". No read shows that, but each other order has a cycle, too"};
  }

  void add(Level level, Timing timing, const Graph::Cycles& cycles) {
    result_.is_whole = result_.is_whole && cycles.is_whole;
    if (cycles.count == 0) return;
    std::vector<Graph::Step> steps = cycles.example;
    std::erase_if(steps, [this](const Graph::Step& each) { return each.node >= history_.size(); });
    // A proof ends with the call that is wrong.
    if (const auto miss = std::ranges::find(steps, Edge::kReadWrite, &Graph::Step::edge);
        miss != steps.end())
      std::ranges::rotate(steps, miss + 1);
    // The search counts each moment of time as a step, so it may have gone round one arrow of time.
    if (level == kGSingle && timing != kUntimed && steps.back().edge == Edge::kReadWrite &&
        at(steps[0].node).returned < at(steps.back().node).invoked)
      steps = {{steps[0].node, Edge::kTime}, steps.back()};
    std::vector<std::uint32_t> witness;
    for (const Graph::Step& step : steps)
      if (std::ranges::count(witness, step.node) == 0) witness.push_back(step.node);
    Finding& finding = anomalies_.add(name_of(level, timing) + ": " + headline(steps), witness);
    if (finding.count == 1) {
      prove(steps, finding);
      finding.words.push_back(
          name_of(level, timing) == kStaleRead
              ? "a stale read misses a write that was there before it; Elle says G-single-realtime"
              : elles_name(level, timing) + " means that " + kCycles[level].meaning +
                    (timing == kUntimed ? "" : ", if their order in time counts"));
      if (timing == kOfAll)
        finding.other_kind = level == kGSingle ? elles_name(level, timing) : kStaleRead;
    }
    finding.count += cycles.count - 1;
  }

  std::string headline(const std::vector<Graph::Step>& steps) const {
    const std::string cycle = "a cycle of " + count_of(steps.size(), "transaction");
    const Graph::Step& last = steps.back();
    if (last.edge != Edge::kReadWrite) return cycle;
    return process(last.node) + " read key " + history_.key_name(last.key) + " without " +
           element_of(steps[0].node, last.key) +
           (steps.size() == 2 && steps[0].edge == Edge::kTime
                ? ", which was appended before it began"
                : ", in " + cycle);
  }

  void prove(const std::vector<Graph::Step>& steps, Finding& finding) const {
    finding.words.clear();
    finding.culprits.clear();
    for (std::size_t i = 0; i < steps.size(); ++i) {
      const std::uint32_t from = steps[i].node, to = steps[(i + 1) % steps.size()].node;
      auto [label, sentence] =
          explain(steps[i], to, i + 1 < steps.size() ? "the next call" : "the first call");
      finding.words.push_back(describe(history_, at(from)));
      finding.words.push_back("  → " + sentence);
      finding.arrows.push_back({from, to, std::move(label)});
      if (steps[i].edge == Edge::kReadWrite) finding.culprits.push_back(from);
    }
    if (finding.culprits.empty()) finding.culprits = finding.witness;
    finding.cause = steps.back().node;
  }

  const History& history_;
  Graph& graph_;
  const std::vector<Graph::Writers>& unordered_;
  const StorePromise& promise_;
  Anomalies& anomalies_;
  CycleSearch result_;
};

}  // namespace

CycleSearch find_cycles(const History& history, Graph& graph,
                        const std::vector<Graph::Writers>& unordered, const StorePromise& promise,
                        Anomalies& anomalies) {
  if (!graph.keep_only_cycles()) return {};
  return CycleFinder(history, graph, unordered, promise, anomalies).run();
}

}  // namespace jepsen
