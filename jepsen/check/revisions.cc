#include "jepsen/check/revisions.h"

#include <algorithm>
#include <map>
#include <span>
#include <unordered_map>
#include <unordered_set>

#include "jepsen/check/written.h"

namespace jepsen {
namespace {

using Kind = Micro::Kind;

/// What one key holds at some revision.
struct Cell {
  std::int64_t value = kAbsent;
  std::uint64_t modified = 0;
  std::uint64_t sum = 0;  // for a set: a hash that does not depend on the order of the elements
  std::vector<std::int64_t> elements;
};

std::uint64_t mixed(std::int64_t element) {
  std::uint64_t hash = static_cast<std::uint64_t>(element) * 0x9e3779b97f4a7c15u;
  hash ^= hash >> 29;
  return hash * 0xbf58476d1ce4e5b9u;
}

class Replay {
 public:
  Replay(const History& history, const Feed& feed, std::int64_t initial)
      : history_(history),
        feed_(feed),
        cells_(history.keys.size(), Cell{initial, 0, 0, {}}),
        anomalies_(history, "revisions") {
    const auto nemesis = history.about.find("nemesis");
    compacts_ =
        nemesis == history.about.end() || nemesis->second.find("compact") != std::string::npos;
    for (const Operation& operation : history.operations) {
      for (const Micro& micro : history.micros_of(operation)) {
        if (micro.kind == Kind::kAppend || micro.kind == Kind::kAdd || micro.has_list())
          collections_.insert(micro.key);
        if (micro.kind == Kind::kAdd) sets_[micro.key];
      }
    }
  }
  Findings run();

 private:
  using Number = std::uint32_t;

  void sort();
  bool wrote(const Operation& operation) const {
    const auto micros = history_.micros_of(operation);
    return std::any_of(micros.begin(), micros.end(), [](const Micro& m) { return m.writes(); });
  }
  void step(Number number);
  void check_real_time();
  void gaps(std::uint64_t from, std::uint64_t to);
  void catch_up(std::uint64_t revision);
  void compare_with_feed(Number number);
  std::size_t times_fed(std::uint32_t key, std::int64_t value);
  void check_reads(Number number);
  bool read_holds(const Operation& operation, const Micro& micro, const Cell& cell);
  void write(std::uint32_t key, std::int64_t value, std::uint64_t revision);
  const Operation& at(Number number) const { return history_.operations[number]; }

  const History& history_;
  const Feed& feed_;
  std::vector<Cell> cells_;
  bool compacts_ = false;  // whether somebody compacts, so that old versions are missing
  std::unordered_set<std::uint32_t> vague_;  // keys that were written at an unknown revision
  /// What was written at an unknown revision, or perhaps never: how often somebody asked for that.
  std::unordered_map<Written, std::size_t, HashOfWritten> unplaced_;
  /// Keys whose reads depend on all values that were written.
  std::unordered_set<std::uint32_t> collections_;
  std::map<std::uint32_t, std::unordered_set<std::int64_t>> sets_;  // what each of them holds
  std::vector<Number> order_;
  std::unordered_map<std::uint32_t, Number> writers_;  // the last writer of each key
  std::size_t fed_ = 0;                                // how many changes of the feed were replayed
  std::uint64_t revision_ = 0;
  std::optional<Number> writer_;  // the writer of revision_
  std::unordered_map<Written, std::size_t, HashOfWritten> times_fed_;
  std::uint64_t unexplained_ = 0, unknown_ = 0;
  Anomalies anomalies_;
};

void Replay::sort() {
  for (Number i = 0; i < history_.size(); ++i) {
    const Operation& operation = at(i);
    const bool placed = has_place(history_, operation, feed_.known);
    if (operation.end != End::kFail && !placed && wrote(operation)) ++unknown_;
    if (placed)
      order_.push_back(i);
    else if (operation.end != End::kFail)
      for (const Micro& micro : history_.micros_of(operation))
        if (micro.writes()) vague_.insert(micro.key), ++unplaced_[{micro.key, micro.value}];
  }
  struct SortKey {
    std::uint64_t revision;
    bool reads;
    std::uint32_t invoked;
    auto operator<=>(const SortKey&) const = default;
  };
  const auto key = [&](Number i) { return SortKey{at(i).revision, !wrote(at(i)), at(i).invoked}; };
  std::sort(order_.begin(), order_.end(), [&](Number a, Number b) { return key(a) < key(b); });
}

void Replay::write(std::uint32_t key, std::int64_t value, std::uint64_t revision) {
  Cell& cell = cells_[key];
  cell.value = value;
  cell.modified = revision;
  if (!collections_.contains(key)) return;
  if (const auto set = sets_.find(key); set != sets_.end() && !set->second.insert(value).second)
    return;
  cell.elements.push_back(value);
  cell.sum += mixed(value);
}

/// Only an anomaly needs this, so the changes are counted at the first one.
std::size_t Replay::times_fed(std::uint32_t key, std::int64_t value) {
  if (times_fed_.empty())
    for (const Change& each : feed_.changes) ++times_fed_[{each.key, each.value}];
  return times_fed_[{key, value}];
}

/// Replays the changes that the feed reports up to a revision, and that no operation of the history
/// is known to have made. They must come from writes whose revision is unknown.
void Replay::catch_up(std::uint64_t revision) {
  for (; fed_ < feed_.changes.size() && feed_.changes[fed_].revision <= revision; ++fed_) {
    const Change& change = feed_.changes[fed_];
    const auto asked = unplaced_.find({change.key, change.value});
    if (asked == unplaced_.end() || asked->second == 0) {
      const bool repeats = change.value != kAbsent && times_fed(change.key, change.value) > 1;
      anomalies_.add(std::string(repeats ? "duplicate" : "unexpected") +
                         " write: nobody asked for the change at revision " +
                         std::to_string(change.revision) + ", where " +
                         history_.key_name(change.key) + " became " +
                         (change.value == kAbsent ? "nothing" : std::to_string(change.value)),
                     {});
    } else {
      --asked->second;
    }
    write(change.key, change.value, change.revision);
    writers_.erase(change.key);
  }
}

void Replay::gaps(std::uint64_t from, std::uint64_t to) {
  if (!feed_.known) {
    if (to > from) unexplained_ += to - from;
    return;
  }
  // In a store that others use, the feed has only the keys of the run.
  if (history_.about.contains("endpoints")) return catch_up(to - 1);
  // Nothing is ever written at revision 1, with which a store begins.
  for (std::uint64_t revision = std::max(from, std::uint64_t{2});
       revision < to && revision <= feed_.end; ++revision) {
    if (feed_.explains(revision)) continue;
    anomalies_.add("revision gap: nobody wrote revision " + std::to_string(revision) +
                       ", and the change feed lacks it",
                   {});
    break;
  }
  catch_up(to - 1);
}

/// The feed must report this write just as it was asked for.
void Replay::compare_with_feed(Number number) {
  if (!feed_.known || at(number).revision > feed_.end) return;
  std::vector<std::pair<std::uint32_t, std::int64_t>> asked, found;
  for (const Micro& micro : history_.micros_of(at(number)))
    if (micro.writes()) asked.emplace_back(micro.key, micro.value);
  for (; fed_ < feed_.changes.size() && feed_.changes[fed_].revision == at(number).revision; ++fed_)
    found.emplace_back(feed_.changes[fed_].key, feed_.changes[fed_].value);
  // The two are compared without regard to their order.
  std::sort(asked.begin(), asked.end());
  std::sort(found.begin(), found.end());
  if (asked == found) return;
  std::vector<std::string> words;
  for (const auto& [key, value] : found)
    words.push_back("the change feed: revision " + std::to_string(at(number).revision) + " wrote " +
                    std::to_string(value) + " to key " + history_.key_name(key));
  if (found.empty()) words.push_back("the change feed has no write at that revision");
  const bool is_lost = std::ranges::any_of(
      asked, [&](const auto& write) { return times_fed(write.first, write.second) == 0; });
  anomalies_.add(std::string(is_lost ? "lost write" : "wrong revision") +
                     ": an acknowledged write differs from the change feed at its revision",
                 {number}, std::move(words));
}

bool Replay::read_holds(const Operation& operation, const Micro& micro, const Cell& cell) {
  switch (micro.kind) {
    case Kind::kRead:
    case Kind::kMiss:
      if (micro.kind == Kind::kMiss && micro.value == micro.expected) return false;
      return micro.value == cell.value && (micro.modified == 0 || micro.modified == cell.modified ||
                                           (cell.modified == 0 && cell.value != kAbsent));
    case Kind::kCas:
      return micro.expected == cell.value;
    case Kind::kVersions: {
      const auto elements = history_.elements_of(micro);
      const auto missing = static_cast<std::size_t>(std::max<std::int64_t>(micro.value, 0));
      return (missing == 0 || compacts_) && missing + elements.size() == cell.elements.size() &&
             std::ranges::equal(elements, std::span(cell.elements).subspan(missing));
    }
    case Kind::kList:
      return std::ranges::equal(history_.elements_of(micro), cell.elements);
    case Kind::kMembers: {
      std::uint64_t sum = 0;
      for (const std::int64_t element : history_.elements_of(micro)) sum += mixed(element);
      return history_.elements_of(micro).size() == cell.elements.size() && sum == cell.sum;
    }
    default:
      return operation.end == End::kOk;
  }
}

void Replay::check_reads(Number number) {
  const Operation& operation = at(number);
  std::map<std::uint32_t, Cell> own;  // what the operation itself had written before
  for (const Micro& micro : history_.micros_of(operation)) {
    const auto mine = own.find(micro.key);
    const Cell& cell = mine == own.end() ? cells_[micro.key] : mine->second;
    const bool told = feed_.known && operation.revision <= feed_.end;
    if (!read_holds(operation, micro, cell) && (told || !vague_.contains(micro.key))) {
      std::vector<Number> witness;
      if (const auto found = writers_.find(micro.key); found != writers_.end())
        witness.push_back(found->second);
      witness.push_back(number);
      std::string what = history_.values.name(cell.value);
      if (collections_.contains(micro.key))
        what = std::to_string(cell.elements.size()) + " elements, the last of them " + what;
      const bool is_same_value = micro.kind != Kind::kCas && !micro.has_list() &&
                                 micro.value == cell.value && micro.modified != cell.modified &&
                                 micro.modified != 0;
      const std::string read = is_same_value ? "the read says that it was written at revision " +
                                                   std::to_string(micro.modified)
                                             : "something else was read";
      anomalies_.add("inconsistent read: at revision " + std::to_string(operation.revision) +
                         " the key " + history_.key_name(micro.key) + " held " + what +
                         ", written at revision " + std::to_string(cell.modified) + ", and " + read,
                     std::move(witness));
      return;
    }
    if (micro.writes() && operation.count > 1) {
      Cell after = cell;
      after.value = micro.value;
      after.modified = operation.revision;
      after.elements.push_back(micro.value);
      after.sum += mixed(micro.value);
      own[micro.key] = std::move(after);
    }
  }
}

/// No operation may begin after one has ended that comes later in the order of the revisions.
void Replay::check_real_time() {
  struct Wrong {
    bool is_only_revision;  // what it has read is right, so it makes a poor proof
    Number late, ended;
    std::uint32_t key;
    auto operator<=>(const Wrong&) const = default;
  };
  std::vector<Wrong> wrong;
  std::optional<Number> soonest;  // of the later operations, the first to end
  std::vector<std::optional<Number>> writers(history_.keys.size());  // likewise, for each key
  const auto keep_sooner = [this](std::optional<Number>& known, Number other) {
    if (!known || at(other).returned < at(*known).returned) known = other;
  };
  for (auto each = order_.rbegin(); each != order_.rend(); ++each) {
    const Operation& call = at(*each);
    if (call.stale) continue;
    const auto is_missed = [&](const std::optional<Number>& other) {
      return other && at(*other).returned < call.invoked;
    };
    if (is_missed(soonest)) {
      wrong.push_back({true, *each, *soonest, 0});
      for (const Micro& micro : history_.micros_of(call))
        if (!wrote(call) && is_missed(writers[micro.key]))
          wrong.back() = {false, *each, *writers[micro.key], micro.key};
    }
    keep_sooner(soonest, *each);
    for (const Micro& micro : history_.micros_of(call))
      if (micro.writes()) keep_sooner(writers[micro.key], *each);
  }
  std::ranges::sort(wrong);
  for (const auto& [is_only_revision, late, ended, key] : wrong) {
    const std::string& name = history_.key_name(key);
    const std::string read = is_only_revision || name.empty() ? "a read" : "a read of key " + name;
    anomalies_.add(
        (wrote(at(late)) ? "real-time violation: a write got" : "stale read: " + read + " saw") +
            " revision " + std::to_string(at(late).revision) + ", although a " +
            (is_only_revision ? "call" : "write of it") + " had ended at revision " +
            std::to_string(at(ended).revision) + " before it began",
        {ended, late});
  }
}

void Replay::step(Number number) {
  const Operation& operation = at(number);
  const bool writes = wrote(operation);
  const bool is_second = writes && operation.revision == revision_ && writer_;
  if (is_second)
    anomalies_.add("duplicate revision: two writes have one revision", {*writer_, number});
  const std::uint64_t next = operation.revision + (writes ? 0 : 1);
  if (next > revision_ + 1) gaps(revision_ + 1, next);
  if (operation.revision > revision_) {
    revision_ = operation.revision;
    writer_.reset();
  }
  if (!is_second) check_reads(number);
  if (!writes) return;
  writer_ = number;
  if (!is_second) compare_with_feed(number);
  for (const Micro& micro : history_.micros_of(operation)) {
    if (!micro.writes()) continue;
    write(micro.key, micro.value, operation.revision);
    writers_[micro.key] = number;
  }
}

Findings Replay::run() {
  sort();
  if (order_.empty()) return anomalies_.or_else(Verdict::kEmpty, "no reply carries a revision");
  // Everything before the first operation was written by somebody else.
  if (!feed_.known) revision_ = at(order_.front()).revision - (wrote(at(order_.front())) ? 1 : 0);
  for (const Number number : order_) step(number);
  check_real_time();
  if (feed_.known) gaps(revision_ + 1, std::max(revision_, feed_.end) + 1);
  if (history_.has_all_writes() && unexplained_ > unknown_)
    anomalies_.add("revision gap: nobody wrote " + std::to_string(unexplained_) +
                       " of the revisions, and only " + std::to_string(unknown_) +
                       " writes are indeterminate",
                   {});
  return anomalies_.or_else(Verdict::kValid,
                            "all replies agree with revision order and real time, up to revision " +
                                std::to_string(revision_),
                            order_.size());
}

}  // namespace

Findings check_revisions(const History& history, const Feed& feed, std::int64_t initial) {
  return Replay(history, feed, initial).run();
}

bool has_place(const History& history, const Operation& operation, bool has_feed) {
  const auto deletes = [](const Micro& micro) {
    return micro.value == kAbsent &&
           (micro.kind == Kind::kWrite || (micro.kind == Kind::kCas && micro.expected == kAbsent));
  };
  return operation.end == End::kOk && operation.revision != 0 &&
         (has_feed || std::ranges::none_of(history.micros_of(operation), deletes));
}

}  // namespace jepsen
