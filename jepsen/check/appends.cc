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

struct Append {
  Number operation = 0;
  bool last = true;                     // whether this is the operation's last append to the key
  std::optional<std::int64_t> after{};  // its append to the key before this one
  bool is_read = false;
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
};

class Appends {
 public:
  explicit Appends(const History& history)
      : history_(history), has_happened_(history.size()), graph_(history.size()) {}
  Finding run();

 private:
  bool collect();
  bool collect(Number number);
  bool read_one(Number number, const Micro& micro, const std::vector<std::int64_t>& own);
  bool check(Key& key, const std::string& name);
  void connect(const Key& key);
  void connect_time();
  void find_cycle();
  bool fail(std::string why, std::vector<Number> witness) {
    return contradict(history_, finding_, std::move(why), std::move(witness));
  }
  std::string why(const Graph::Step& step, Number to) const;

  const History& history_;
  std::unordered_map<std::uint32_t, Key> keys_;
  std::vector<bool> has_happened_;  // for each operation: it ended ok, or was seen
  Graph graph_;
  Finding finding_;
};

bool Appends::read_one(Number number, const Micro& micro, const std::vector<std::int64_t>& own) {
  const auto all = history_.elements_of(micro);
  const bool ends_with_own =
      all.size() >= own.size() &&
      std::equal(own.begin(), own.end(), all.end() - static_cast<long>(own.size()));
  if (!ends_with_own)
    return fail("internal: an operation did not read what it had appended itself", {number});
  keys_[micro.key].reads.push_back({number, all.first(all.size() - own.size())});
  return true;
}

bool Appends::collect(Number number) {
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
      if (!read_one(number, micro, own[micro.key])) return false;
    }
  }
  return true;
}

bool Appends::collect() {
  for (Number i = 0; i < history_.size(); ++i) {
    if (!collect(i)) return false;
    has_happened_[i] = history_.operations[i].end == End::kOk;
    finding_.checked += has_happened_[i] ? 1 : 0;
  }
  return true;
}

bool Appends::check(Key& key, const std::string& name) {
  Number longest = 0;
  for (const Read& read : key.reads)
    if (std::ranges::equal(read.elements, key.order)) longest = read.operation;
  for (const Read& read : key.reads) {
    if (!std::equal(read.elements.begin(), read.elements.end(), key.order.begin()))
      return fail("incompatible order: two lists of the key " + name +
                      " were read of which neither is a prefix of the other",
                  {read.operation, longest});
    if (read.elements.empty()) continue;
    const auto last = key.appends.find(read.elements.back());
    if (last != key.appends.end() && last->second.operation == read.operation)
      return fail("internal: an operation read an element before it appended it", {read.operation});
    if (last != key.appends.end() && !last->second.last)
      return fail("G1b: intermediate read: a list was read between two appends of one transaction",
                  {last->second.operation, read.operation});
  }
  for (const std::int64_t element : key.order) {
    const auto found = key.appends.find(element);
    if (found != key.appends.end() && std::exchange(found->second.is_read, true))
      return fail("duplicate: the element " + history_.values.name(element) + " of the key " +
                      name + " is there twice",
                  {longest});
    const Operation* appender =
        found == key.appends.end() ? nullptr : &history_.operations[found->second.operation];
    if (appender == nullptr ||
        (appender->end == End::kFail && appender->invoked > history_.operations[longest].returned))
      return fail("garbage: the element " + history_.values.name(element) + " of the key " + name +
                      " was appended by nobody",
                  {longest});
    if (appender->end == End::kFail)
      return fail("G1a: aborted read: an element was read whose append had failed",
                  {found->second.operation, longest});
    if (const auto after = found->second.after; after && !key.appends.at(*after).is_read)
      return fail("not linearizable: a list lacks what a transaction had appended before " +
                      history_.values.name(element),
                  {found->second.operation, longest});
    has_happened_[found->second.operation] = true;
  }
  return true;
}

void Appends::connect(const Key& key) {
  const auto writer = [&](std::int64_t element) { return key.appends.at(element).operation; };
  const auto arrow = [&](Number from, Number to, Edge edge) {
    if (from != to) graph_.add(from, to, edge);
  };
  for (std::size_t i = 0; i + 1 < key.order.size(); ++i)
    arrow(writer(key.order[i]), writer(key.order[i + 1]), Edge::kWriteWrite);
  // An element that is in no list came after the longest list that was read. One node stands for
  // all of them, so that not each reader of that list needs an arrow to each.
  std::set<Number> unread;
  for (const auto& [element, append] : key.appends)
    if (!append.is_read && has_happened_[append.operation]) unread.insert(append.operation);
  const Number all_unread = graph_.add_node();
  for (const Number later : unread) {
    arrow(all_unread, later, Edge::kWriteWrite);
    if (!key.order.empty()) arrow(writer(key.order.back()), later, Edge::kWriteWrite);
  }
  std::optional<Number> extender;  // has read the longest list, and appended to it
  for (const Read& read : key.reads) {
    if (!read.elements.empty())
      arrow(writer(read.elements.back()), read.operation, Edge::kWriteRead);
    if (read.elements.size() < key.order.size()) {
      arrow(read.operation, writer(key.order[read.elements.size()]), Edge::kReadWrite);
    } else if (!unread.contains(read.operation)) {
      arrow(read.operation, all_unread, Edge::kReadWrite);
    } else if (extender) {
      arrow(read.operation, *extender, Edge::kReadWrite);  // which is a cycle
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
  }
  return text;
}

void Appends::find_cycle() {
  struct Anomaly {
    const char* name;
    Edges edges;
    bool one;  // with exactly one arrow kReadWrite
  };
  constexpr Anomaly kAnomalies[] = {
      {"G0", kWw, false},
      {"G1c", kWw | kWr, false},
      {"G-single", kWw | kWr, true},
      {"G2", kWw | kWr | kRw, false},
      {"G0-realtime", kWw | kRt, false},
      {"G1c-realtime", kWw | kWr | kRt, false},
      {"G-single-realtime", kWw | kWr | kRt, true},
      {"G2-realtime", kWw | kWr | kRw | kRt, false},
  };
  // The last kind allows all arrows. If it has no cycle, no other kind has one.
  if (graph_.cycle(kAnomalies[7].edges).empty()) return;
  for (const Anomaly& anomaly : kAnomalies) {
    const auto steps = anomaly.one ? graph_.cycle_with_one(anomaly.edges, Edge::kReadWrite)
                                   : graph_.cycle(anomaly.edges);
    if (steps.empty()) continue;
    std::vector<Graph::Step> known;  // without the nodes that are no operations
    for (const auto& step : steps)
      if (step.node < history_.size()) known.push_back(step);
    finding_.verdict = Verdict::kInvalid;
    finding_.why = std::string(anomaly.name) + ": a dependency cycle of " +
                   count_of(known.size(), "transaction");
    for (std::size_t i = 0; i < known.size(); ++i) {
      finding_.witness.push_back(known[i].node);
      finding_.words.push_back(why(known[i], known[(i + 1) % known.size()].node));
    }
    if (!known.empty()) finding_.words.push_back("the first of these again");
    return;
  }
}

Finding Appends::run() {
  finding_.checker = "append";
  if (!appends_are_unique(history_)) {
    finding_.verdict = Verdict::kEmpty;
    finding_.why = "an element was appended twice, so the lists tell no order";
    return finding_;
  }
  if (!collect()) return finding_;
  std::size_t reads = 0;
  for (auto& [number, key] : keys_) {
    for (const Read& read : key.reads)
      if (read.elements.size() > key.order.size()) key.order = read.elements;
    reads += key.reads.size();
    if (!check(key, history_.key_name(number))) return finding_;
  }
  if (reads == 0) {
    finding_.verdict = Verdict::kEmpty;
    finding_.why = "no list was read";
    return finding_;
  }
  for (const auto& [number, key] : keys_) connect(key);
  connect_time();
  find_cycle();
  if (finding_.verdict == Verdict::kValid)
    finding_.why = "no dependency cycle in " + count_of(reads, "list read");
  return finding_;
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

Finding check_appends(const History& history) {
  return Appends(history).run();
}

}  // namespace jepsen
