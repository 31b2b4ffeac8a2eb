#include "jepsen/check/appends.h"

#include <algorithm>
#include <span>
#include <unordered_map>
#include <unordered_set>

#include "jepsen/check/graph.h"
#include "jepsen/check/written.h"

namespace jepsen {
namespace {

using Kind = Micro::Kind;
using Number = std::uint32_t;

constexpr Edges kWw = static_cast<Edges>(Edge::kWriteWrite);
constexpr Edges kWr = static_cast<Edges>(Edge::kWriteRead);
constexpr Edges kRw = static_cast<Edges>(Edge::kReadWrite);
constexpr Edges kRt = static_cast<Edges>(Edge::kTime);
constexpr Edges kOnward = static_cast<Edges>(Edge::kOnward);

struct Append {
  Number operation = 0;
  bool last = true;                     // whether this is the operation's last append to the key
  std::optional<std::int64_t> after{};  // its append to the key before this one
  bool is_read = false, is_lost = false;
};
struct Read {
  Number operation = 0;
  /// Without those that the operation itself had appended before.
  std::span<const std::int64_t> elements;
};
struct Key {
  std::unordered_map<std::int64_t, Append> appends;
  std::vector<Read> reads;
  std::span<const std::int64_t> order;  // the longest list that was read
  std::vector<Number> writers;          // of the elements of `order` that are no anomaly
  std::vector<std::uint32_t> places;    // for each length of a list, how many of these it has
};

class Appends {
 public:
  explicit Appends(const History& history)
      : history_(history),
        has_happened_(history.size()),
        graph_(history.size()),
        anomalies_(history, "append") {}
  Findings run();

 private:
  const Operation& at(Number number) const { return history_.operations[number]; }
  void collect(Number number);
  void read_one(Number number, const Micro& micro, const std::vector<std::int64_t>& own);
  void drop_lost(Key& key, const std::string& name);
  void drop_wrong_reads(Key& key, const std::string& name);
  void find_writers(Key& key, Number longest, const std::string& name);
  void connect(const Key& key);
  void connect_time();
  void find_cycles();
  void add_cycles(const std::string& kind, const Graph::Cycles& cycles);
  std::string why(const Graph::Step& step, Number to) const;

  const History& history_;
  std::map<std::uint32_t, Key> keys_;
  std::vector<bool> has_happened_;  // for each operation: it ended ok, or was seen
  Graph graph_;
  Anomalies anomalies_;
  bool is_whole_ = true;
};

void Appends::read_one(Number number, const Micro& micro, const std::vector<std::int64_t>& own) {
  const auto all = history_.elements_of(micro);
  const bool ends_with_own =
      all.size() >= own.size() &&
      std::equal(own.begin(), own.end(), all.end() - static_cast<long>(own.size()));
  if (ends_with_own) {
    keys_[micro.key].reads.push_back({number, all.first(all.size() - own.size())});
  } else {
    anomalies_.add("internal: an operation did not read what it had appended itself", {number});
  }
}

void Appends::collect(Number number) {
  const Operation& operation = history_.operations[number];
  std::unordered_map<std::uint32_t, std::vector<std::int64_t>> own;
  for (const Micro& micro : history_.micros_of(operation)) {
    if (micro.kind == Kind::kAppend) {
      Key& key = keys_[micro.key];
      auto& mine = own[micro.key];
      if (!mine.empty() && operation.end != End::kFail) key.appends[mine.back()].last = false;
      const Append append{number, true, mine.empty() ? std::nullopt : std::optional(mine.back())};
      mine.push_back(micro.value);
      const auto [found, added] = key.appends.emplace(micro.value, append);
      if (!added && operation.end != End::kFail) found->second = append;
    } else if (micro.kind == Kind::kList && operation.end == End::kOk && !operation.stale) {
      read_one(number, micro, own[micro.key]);
    }
  }
  has_happened_[number] = operation.end == End::kOk;
}

/// Counts the lost elements, and removes the reads that have one.
void Appends::drop_lost(Key& key, const std::string& name) {
  const Read last = key.reads.back();
  std::uint32_t until = history_.is_last_read(at(last.operation)) ? kOpen : 0;
  for (const std::int64_t element : last.elements) {
    const auto found = key.appends.find(element);
    if (found != key.appends.end() && at(found->second.operation).end != End::kFail)
      until = std::max(until, at(found->second.operation).invoked);
  }
  const bool is_final = until == kOpen;
  until = std::min(until, at(last.operation).invoked);
  // If a longer list goes on from the last one, its elements have only come late.
  std::span<const std::int64_t> kept = last.elements;
  for (const Read& read : key.reads) {
    if (!is_final && read.elements.size() > kept.size() &&
        std::ranges::equal(read.elements.first(last.elements.size()), last.elements))
      kept = read.elements;
  }
  const std::unordered_set<std::int64_t> is_kept(kept.begin(), kept.end());
  std::vector<std::pair<Number, std::int64_t>> lost;
  for (auto& [element, append] : key.appends) {
    const Operation& appender = at(append.operation);
    append.is_lost =
        appender.end == End::kOk && appender.returned < until && !is_kept.contains(element);
    if (append.is_lost) lost.emplace_back(append.operation, element);
  }
  if (lost.empty()) return;
  std::ranges::sort(lost);
  for (const auto& [appender, element] : lost)
    anomalies_.add("lost write: the element " + history_.values.name(element) + " of the key " +
                       name + " was acknowledged, and the last read lacks it",
                   {appender, last.operation});
  std::erase_if(key.reads, [&](const Read& read) {
    return std::ranges::any_of(read.elements, [&](std::int64_t element) {
      const auto found = key.appends.find(element);
      return found != key.appends.end() && found->second.is_lost;
    });
  });
}

/// Finds the order of the key, and removes the reads that do not fit it.
void Appends::drop_wrong_reads(Key& key, const std::string& name) {
  Number longest = 0;
  for (const Read& read : key.reads)
    if (read.elements.size() >= key.order.size())
      key.order = read.elements, longest = read.operation;
  const auto wrong = [this](const std::string& why, std::vector<Number> witness) {
    anomalies_.add(why, std::move(witness));
    return true;
  };
  std::erase_if(key.reads, [&](const Read& read) {
    if (!std::equal(read.elements.begin(), read.elements.end(), key.order.begin()))
      return wrong("incompatible order: two lists of the key " + name +
                       " were read of which neither is a prefix of the other",
                   {read.operation, longest});
    const auto last =
        read.elements.empty() ? key.appends.end() : key.appends.find(read.elements.back());
    if (last == key.appends.end()) return false;
    if (last->second.operation == read.operation)
      return wrong("internal: an operation read an element before it appended it",
                   {read.operation});
    return !last->second.last &&
           wrong("G1b: intermediate read: a list was read between two appends of one transaction",
                 {last->second.operation, read.operation});
  });
  find_writers(key, longest, name);
}

void Appends::find_writers(Key& key, Number longest, const std::string& name) {
  key.places.push_back(0);
  for (const std::int64_t element : key.order) {
    const auto what = [&] {
      return "the element " + history_.values.name(element) + " of the key " + name;
    };
    const auto found = key.appends.find(element);
    const Number appender = found == key.appends.end() ? 0 : found->second.operation;
    if (found != key.appends.end() && std::exchange(found->second.is_read, true)) {
      anomalies_.add("duplicate: " + what() + " is there twice", {longest});
    } else if (found == key.appends.end() ||
               (at(appender).end == End::kFail && at(appender).invoked > at(longest).returned)) {
      anomalies_.add("garbage: " + what() + " was appended by nobody", {longest});
    } else if (at(appender).end == End::kFail) {
      anomalies_.add("G1a: aborted read: an element was read whose append had failed",
                     {appender, longest});
    } else {
      const auto after = found->second.after;
      if (after && !key.appends.at(*after).is_read && !key.appends.at(*after).is_lost)
        anomalies_.add("not linearizable: a list lacks what a transaction had appended before " +
                           history_.values.name(element),
                       {appender, longest});
      has_happened_[appender] = true;
      key.writers.push_back(appender);
    }
    key.places.push_back(static_cast<std::uint32_t>(key.writers.size()));
  }
}

void Appends::connect(const Key& key) {
  const auto arrow = [&](Number from, Number to, Edge edge) {
    if (from != to) graph_.add(from, to, edge);
  };
  const std::vector<Number>& writers = key.writers;
  for (std::size_t i = 0; i + 1 < writers.size(); ++i)
    arrow(writers[i], writers[i + 1], Edge::kWriteWrite);
  // An element that is in no list came after the longest list that was read. One node stands for
  // all of them, so that not each reader of that list needs an arrow to each.
  std::set<Number> unread;
  for (const auto& [element, append] : key.appends)
    if (!append.is_read && !append.is_lost && has_happened_[append.operation])
      unread.insert(append.operation);
  const Number all_unread = graph_.add_node();
  for (const Number later : unread) {
    arrow(all_unread, later, Edge::kOnward);
    if (!writers.empty()) arrow(writers.back(), later, Edge::kWriteWrite);
  }
  std::optional<Number> extender;  // has read the longest list, and appended to it
  for (const Read& read : key.reads) {
    const std::uint32_t place = key.places[read.elements.size()];
    if (place > 0) arrow(writers[place - 1], read.operation, Edge::kWriteRead);
    if (place < writers.size()) {
      arrow(read.operation, writers[place], Edge::kReadWrite);
    } else if (!unread.contains(read.operation)) {
      arrow(read.operation, all_unread, Edge::kReadWrite);
    } else if (extender) {
      // One of the two appended after the other, and did not see that one.
      if (extender != read.operation)
        anomalies_.add("G-single: two transactions read the same list, and both appended to it",
                       {*extender, read.operation});
    } else {
      extender = read.operation;
      for (const Number later : unread) arrow(read.operation, later, Edge::kReadWrite);
    }
  }
}

/// Connects operations if one had ended before the other began. Moments of time are nodes of the
/// graph, too, so that not every pair of operations needs an arrow.
void Appends::connect_time() {
  struct Moment {
    std::uint32_t place;
    bool begins;  // false: the operation ends here
    Number operation;
    auto operator<=>(const Moment&) const = default;
  };
  std::vector<Moment> moments;
  for (Number i = 0; i < history_.size(); ++i) {
    const Operation& operation = history_.operations[i];
    if (operation.end == End::kFail) continue;
    moments.push_back({operation.invoked, true, i});
    if (operation.end == End::kOk) moments.push_back({operation.returned, false, i});
  }
  std::sort(moments.begin(), moments.end());
  std::uint32_t latest_end = kOpen;
  for (const Moment& moment : moments) {
    if (moment.begins) {
      if (latest_end != kOpen) graph_.add(latest_end, moment.operation, Edge::kTime);
      continue;
    }
    const std::uint32_t end = graph_.add_node();
    if (latest_end != kOpen) graph_.add(latest_end, end, Edge::kTime);
    graph_.add(moment.operation, end, Edge::kTime);
    latest_end = end;
  }
}

std::string Appends::why(const Graph::Step& step, Number to) const {
  std::string text = describe(history_, history_.operations[step.node]) + " — ";
  switch (step.edge) {
    case Edge::kWriteWrite:
      return text + "appended before process " +
             history_.process_name(history_.operations[to].process) + " did, to the same list:";
    case Edge::kWriteRead:
      return text + "and process " + history_.process_name(history_.operations[to].process) +
             " saw it:";
    case Edge::kReadWrite:
      return text + "did not see what came next:";
    case Edge::kTime:
      return text + "had ended before this began:";
    case Edge::kOnward:
      break;
  }
  return text;
}

void Appends::add_cycles(const std::string& kind, const Graph::Cycles& cycles) {
  is_whole_ = is_whole_ && cycles.is_whole;
  if (cycles.count == 0) return;
  std::vector<Graph::Step> known;  // without the nodes that are no operations
  std::vector<Number> witness;
  for (const auto& step : cycles.example)
    if (step.node < history_.size()) known.push_back(step), witness.push_back(step.node);
  Finding& finding = anomalies_.add(
      kind + ": a dependency cycle of " + count_of(known.size(), "transaction"), witness);
  if (finding.count == 1) {
    for (std::size_t i = 0; i < known.size(); ++i)
      finding.words[i] = why(known[i], known[(i + 1) % known.size()].node);
    finding.words.emplace_back("the first of these again");
  }
  finding.count += cycles.count - 1;
}

/// Each search leaves out the cycles of the kinds that are special cases of its own: those that
/// come before it here, and that need real time only if it does.
void Appends::find_cycles() {
  if (!graph_.keep_only_cycles()) return;
  constexpr const char* kKinds[] = {"G0", "G1c", "G-single", "G-nonadjacent", "G2"};
  constexpr unsigned kLevels = std::size(kKinds);
  for (const bool is_timed : {false, true}) {
    const auto has_ended_before = [&](Number one, Number other) {
      return is_timed && one < history_.size() && at(one).returned < at(other).invoked;
    };
    for (unsigned level = 0; level < kLevels; ++level) {
      const auto up_to_level = static_cast<std::uint16_t>((2U << level) - 1);
      const Graph::Search search{
          .edges = static_cast<Edges>(kWw | kOnward | (level > 0 ? kWr : 0) |
                                      (level > 1 ? kRw : 0) | (is_timed ? kRt : 0)),
          .without = static_cast<std::uint16_t>(
              is_timed ? up_to_level | (up_to_level >> 1 << kLevels) : up_to_level >> 1),
          .blamed = level == 0   ? Edge::kWriteWrite
                    : level == 1 ? Edge::kWriteRead
                                 : Edge::kReadWrite,
          .mark = static_cast<std::uint16_t>(1U << (level + (is_timed ? kLevels : 0)))};
      add_cycles(kKinds[level] + std::string(is_timed ? "-realtime" : ""),
                 level == 2   ? graph_.cycles_with_one(search, has_ended_before)
                 : level == 3 ? graph_.cycles_without_adjacent(search)
                              : graph_.cycles(search));
    }
  }
}

Findings Appends::run() {
  if (!appends_are_unique(history_))
    return anomalies_.or_else(Verdict::kEmpty,
                              "an element was appended twice, so the lists tell no order");
  for (Number i = 0; i < history_.size(); ++i) collect(i);
  const auto checked = static_cast<std::uint64_t>(std::ranges::count(has_happened_, true));
  std::size_t reads = 0;
  for (auto& [number, key] : keys_) {
    reads += key.reads.size();
    if (!key.reads.empty()) drop_lost(key, history_.key_name(number));
    drop_wrong_reads(key, history_.key_name(number));
  }
  if (reads == 0) return anomalies_.or_else(Verdict::kEmpty, "no list was read");
  for (const auto& [number, key] : keys_) connect(key);
  connect_time();
  find_cycles();
  Findings findings = anomalies_.or_else(
      Verdict::kValid, "no dependency cycle in " + count_of(reads, "list read"), checked);
  for (Finding& each : findings) each.is_whole = is_whole_;
  return findings;
}

}  // namespace

bool appends_are_unique(const History& history) {
  std::unordered_set<Written, HashOfWritten> appended;
  return std::ranges::all_of(history.operations, [&](const Operation& operation) {
    return operation.end == End::kFail ||
           std::ranges::all_of(history.micros_of(operation), [&](const Micro& each) {
             return each.kind != Kind::kAppend || appended.insert({each.key, each.value}).second;
           });
  });
}

Findings check_appends(const History& history) {
  return Appends(history).run();
}

}  // namespace jepsen
