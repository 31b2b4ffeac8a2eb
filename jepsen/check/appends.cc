#include "jepsen/check/appends.h"

#include <algorithm>
#include <span>
#include <unordered_map>
#include <unordered_set>

#include "jepsen/check/cycles.h"
#include "jepsen/check/kinds.h"
#include "jepsen/check/store_model.h"
#include "jepsen/check/written.h"

namespace jepsen {
namespace {

using Kind = Micro::Kind;
using Number = std::uint32_t;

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
  std::uint32_t number = 0;
  std::unordered_map<std::int64_t, Append> appends;
  std::vector<Read> reads;
  std::span<const std::int64_t> order;  // the longest list that was read
  Number longest = 0;                   // who has read it
  std::vector<Number> writers;          // of the elements of `order` that are no anomaly
  std::vector<std::uint32_t> places;    // for each length of a list, how many of these it has
};

class Appends {
 public:
  Appends(const History& history, const StorePromise& promise)
      : history_(history),
        promise_(promise),
        has_happened_(history.size()),
        graph_(history.size()),
        anomalies_(history, "append") {}
  Findings run();

 private:
  const Operation& at(Number number) const { return history_.operations[number]; }
  void collect(Number number);
  void read_one(Number number, const Micro& micro, const std::vector<std::int64_t>& own);
  void drop_lost(Key& key);
  void add_lost(const Key& key, std::int64_t element, Number reader);
  void drop_wrong_reads(Key& key);
  void find_writers(Key& key);
  void add_wrong_element(const Key& key, std::size_t place, const std::string& kind,
                         const std::string& what, std::optional<Number> appender);
  void connect(const Key& key);
  void connect_time();
  std::string name(const Key& key, std::int64_t element) const {
    return "the element " + history_.values.name(element) + " of the key " +
           history_.key_name(key.number);
  }

  const History& history_;
  const StorePromise& promise_;
  std::map<std::uint32_t, Key> keys_;
  std::vector<bool> has_happened_;  // for each operation: it ended ok, or was seen
  Graph graph_;
  std::vector<Graph::Writers> unordered_;
  Anomalies anomalies_;
};

void Appends::read_one(Number number, const Micro& micro, const std::vector<std::int64_t>& own) {
  const auto all = history_.elements_of(micro);
  const bool ends_with_own =
      all.size() >= own.size() &&
      std::equal(own.begin(), own.end(), all.end() - static_cast<long>(own.size()));
  if (ends_with_own) {
    keys_[micro.key].reads.push_back({number, all.first(all.size() - own.size())});
  } else {
    anomalies_.add("internal: a read of the key " + history_.key_name(micro.key) +
                       " does not end with what its own transaction had appended",
                   {number});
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
void Appends::drop_lost(Key& key) {
  Read last = key.reads.back();
  for (const Read& read : key.reads)
    if (history_.is_last_read(at(read.operation)) && read.elements.size() < last.elements.size())
      last = read;
  std::uint32_t until = history_.is_last_read(at(last.operation)) ? kOpen : 0;
  if (until == 0 && !promise_.model->keeps_real_time) return;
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
    if (!anomalies_.recurs("lost write")) add_lost(key, element, last.operation);
  std::erase_if(key.reads, [&](const Read& read) {
    return std::ranges::any_of(read.elements, [&](std::int64_t element) {
      const auto found = key.appends.find(element);
      return found != key.appends.end() && found->second.is_lost;
    });
  });
}

void Appends::add_lost(const Key& key, std::int64_t element, Number reader) {
  std::vector<Number> witness = {key.appends.at(element).operation, reader};
  const auto seen = std::find_if(key.reads.rbegin(), key.reads.rend(), [&](const Read& read) {
    return read.operation < reader && std::ranges::count(read.elements, element) > 0;
  });
  if (seen != key.reads.rend() && seen->operation != witness[0])
    witness.insert(witness.begin() + 1, seen->operation);
  anomalies_.add(
      "lost write: " + name(key, element) + " was acknowledged, and the last read lacks it",
      std::move(witness), {}, element);
}

/// Finds the order of the key, and removes the reads that do not fit it.
void Appends::drop_wrong_reads(Key& key) {
  for (const Read& read : key.reads)
    if (read.elements.size() >= key.order.size())
      key.order = read.elements, key.longest = read.operation;
  const auto wrong = [this](const std::string& why, std::vector<Number> witness,
                            std::int64_t element) {
    anomalies_.add(why, std::move(witness), {}, element);
    return true;
  };
  std::erase_if(key.reads, [&](const Read& read) {
    if (const auto [own, other] = std::ranges::mismatch(read.elements, key.order);
        own != read.elements.end())
      return wrong("incompatible order: one read has " + name(key, *own) + " where another has " +
                       history_.values.name(*other),
                   {key.longest, read.operation}, *own);
    const auto last =
        read.elements.empty() ? key.appends.end() : key.appends.find(read.elements.back());
    if (last == key.appends.end()) return false;
    if (last->second.operation == read.operation)
      return wrong(
          "internal: a transaction read " + name(key, last->first) + " before it appended it",
          {read.operation}, last->first);
    return !last->second.last &&
           wrong("G1b: intermediate read: a list ends with " + name(key, last->first) +
                     ", although its transaction appended more",
                 {last->second.operation, read.operation}, last->first);
  });
  find_writers(key);
}

/// The proof has the first read that is long enough to show this place of the list.
void Appends::add_wrong_element(const Key& key, std::size_t place, const std::string& kind,
                                const std::string& what, std::optional<Number> appender) {
  if (anomalies_.recurs(kind)) return;
  const auto first = std::ranges::find_if(key.reads, [&](const Read& read) {
    return read.elements.size() > place &&
           (!appender || at(*appender).invoked < at(read.operation).returned);
  });
  std::vector<Number> witness = {first != key.reads.end() ? first->operation : key.longest};
  if (appender && appender != witness[0]) witness.insert(witness.begin(), *appender);
  anomalies_.add(kind + ": " + name(key, key.order[place]) + what, std::move(witness), {},
                 key.order[place]);
}

void Appends::find_writers(Key& key) {
  key.places.push_back(0);
  for (std::size_t place = 0; place < key.order.size(); ++place) {
    const auto found = key.appends.find(key.order[place]);
    const Number appender = found == key.appends.end() ? 0 : found->second.operation;
    if (found != key.appends.end() && std::exchange(found->second.is_read, true)) {
      add_wrong_element(key, place, "duplicate", " is there twice", appender);
    } else if (found == key.appends.end() || (at(appender).end == End::kFail &&
                                              at(appender).invoked > at(key.longest).returned)) {
      add_wrong_element(key, place, "garbage", " was appended by nobody", std::nullopt);
    } else if (at(appender).end == End::kFail) {
      add_wrong_element(key, place, "G1a", " was read, although its append had failed", appender);
    } else {
      const auto after = found->second.after;
      if (after && !key.appends.at(*after).is_read && !key.appends.at(*after).is_lost)
        add_wrong_element(key, place, kNotLinearizable,
                          " does not follow what its transaction had appended before it", appender);
      has_happened_[appender] = true;
      key.writers.push_back(appender);
    }
    key.places.push_back(static_cast<std::uint32_t>(key.writers.size()));
  }
}

void Appends::connect(const Key& key) {
  const auto arrow = [&](Number from, Number to, Edge edge) {
    if (from != to) graph_.add(from, to, edge, key.number);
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
  if (unread.size() > 1) unordered_.push_back({key.number, {unread.begin(), unread.end()}});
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
        anomalies_.add("G-single: two transactions read the same list in the key " +
                           history_.key_name(key.number) +
                           ", and both appended to it, so one missed the other",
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
      const bool reads = only_reads(history_, at(moment.operation));
      if (latest_end != kOpen)
        graph_.add(latest_end, moment.operation, reads ? Edge::kTimeToRead : Edge::kTime);
      continue;
    }
    const std::uint32_t end = graph_.add_node();
    if (latest_end != kOpen) graph_.add(latest_end, end, Edge::kTime);
    graph_.add(moment.operation, end, Edge::kTime);
    latest_end = end;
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
    key.number = number;
    if (!key.reads.empty()) drop_lost(key);
    drop_wrong_reads(key);
  }
  if (reads == 0) return anomalies_.or_else(Verdict::kEmpty, "no list was read");
  for (const auto& [number, key] : keys_) connect(key);
  connect_time();
  const CycleSearch search = find_cycles(history_, graph_, unordered_, promise_, anomalies_);
  Findings findings =
      search.is_decided
          ? anomalies_.or_else(Verdict::kValid,
                               "no dependency cycle in " + count_of(reads, "list read"), checked)
          : anomalies_.or_else(Verdict::kUnknown,
                               "no read shows the order of too many appends; read each list once "
                               "more at the end of the history",
                               checked);
  for (Finding& each : findings) each.is_whole = search.is_whole;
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

Findings check_appends(const History& history, const StorePromise& promise) {
  return Appends(history, promise).run();
}

}  // namespace jepsen
