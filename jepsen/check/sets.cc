#include "jepsen/check/sets.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <unordered_map>
#include <unordered_set>

#include "jepsen/check/kinds.h"

namespace jepsen {
namespace {

using Kind = Micro::Kind;
using Number = std::uint32_t;

struct Element {
  Number adder = 0;
  std::uint32_t known = kOpen;  // a read that begins after this place must find it
  Number by = 0;                // the operation that ended at that place
  bool is_blamed = false;       // it is an anomaly already, so no read is wrong because of it
};

class Sets {
 public:
  explicit Sets(const History& history) : history_(history), anomalies_(history, "set") {}
  Findings run();

 private:
  void collect();
  void look_at_elements(Number read);
  void find_lost();
  void add_lost(std::int64_t value);
  void find_incomplete_reads();
  void add_incomplete(Number read, Number since);
  void find_forks();
  std::span<const std::int64_t> elements_of(Number read) const {
    return history_.elements_of(history_.micros_of(history_.operations[read]).front());
  }
  /// Without those that are blamed.
  std::vector<std::int64_t> sorted(Number read) const;
  /// The operations that show that the element was there, and a sentence about that.
  std::pair<std::vector<Number>, std::string> presence(std::int64_t value) const;

  const History& history_;
  std::unordered_map<std::int64_t, Element> elements_;
  std::vector<Number> reads_;
  std::unordered_set<std::int64_t> garbage_, duplicates_;
  Anomalies anomalies_;
};

void Sets::collect() {
  for (Number i = 0; i < history_.size(); ++i) {
    const Operation& operation = history_.operations[i];
    for (const Micro& micro : history_.micros_of(operation)) {
      if (micro.kind == Kind::kAdd) {
        const bool ok = operation.end == End::kOk;
        // Of several adds, the first that may have happened counts, and the first that has ended.
        Element& element = elements_.try_emplace(micro.value, Element{i, kOpen, i}).first->second;
        if (history_.operations[element.adder].end == End::kFail && operation.end != End::kFail)
          element = {i, kOpen, i};
        if (ok && operation.returned < element.known)
          element.known = operation.returned, element.by = i;
      } else if (micro.kind == Kind::kMembers && operation.end == End::kOk && !operation.stale) {
        reads_.push_back(i);
      }
    }
  }
}

std::vector<std::int64_t> Sets::sorted(Number read) const {
  std::vector<std::int64_t> elements;
  for (const std::int64_t value : elements_of(read)) {
    const auto found = anomalies_.empty() ? elements_.end() : elements_.find(value);
    if (anomalies_.empty() || (found != elements_.end() && !found->second.is_blamed))
      elements.push_back(value);
  }
  std::ranges::sort(elements);
  elements.erase(std::unique(elements.begin(), elements.end()), elements.end());
  return elements;
}

std::pair<std::vector<Number>, std::string> Sets::presence(std::int64_t value) const {
  const Element& element = elements_.at(value);
  const std::string what = "the element " + history_.values.name(value) + " was ";
  if (element.by == element.adder) return {{element.adder}, what + "acknowledged"};
  return {{element.adder, element.by}, what + "seen"};
}

void Sets::look_at_elements(Number read) {
  const Operation& operation = history_.operations[read];
  std::vector<std::int64_t> values(elements_of(read).begin(), elements_of(read).end());
  std::ranges::sort(values);
  for (std::size_t i = 0; i < values.size(); ++i) {
    const auto add = [&](const char* kind, const char* what, std::vector<Number> witness) {
      anomalies_.add(kind + (": the element " + history_.values.name(values[i])) + what,
                     std::move(witness), {}, values[i]);
    };
    if (i > 0 && values[i] == values[i - 1] && duplicates_.insert(values[i]).second)
      add("duplicate element", " was read twice in one set", {read});
    const auto found = elements_.find(values[i]);
    if (found == elements_.end()) {
      if (garbage_.insert(values[i]).second)
        add("garbage read", " was read and added by nobody", {read});
      continue;
    }
    Element& element = found->second;
    const Operation& adder = history_.operations[element.adder];
    const bool is_early = operation.returned < adder.invoked;
    if (adder.end != End::kFail && !is_early) {
      if (operation.returned < element.known) element.known = operation.returned, element.by = read;
    } else if (std::exchange(element.is_blamed, true)) {
      continue;
    } else if (adder.end != End::kFail) {
      add("future read", " was read before anybody added it", {element.adder, read});
    } else if (is_early) {
      add("garbage read", " was read and added by nobody", {read});
    } else {
      add("aborted read", " was read, though its add had failed", {element.adder, read});
    }
  }
}

void Sets::find_lost() {
  std::vector<std::pair<std::uint32_t, std::int64_t>> lost;  // known, value
  for (const Number read : reads_) {
    const Operation& operation = history_.operations[read];
    if (read != reads_.back() && !history_.is_last_read(operation)) continue;
    const auto values = sorted(read);
    for (auto& [value, element] : elements_) {
      if (element.is_blamed || element.known > operation.invoked ||
          std::ranges::binary_search(values, value))
        continue;
      element.is_blamed = true;
      lost.emplace_back(element.known, value);
    }
  }
  if (lost.empty()) return;
  add_lost(std::ranges::min(lost).second);
  for (std::size_t i = 1; i < lost.size(); ++i) (void)anomalies_.recurs("lost write");
}

/// The proof has the last read that saw the element, and the one from which on it stayed away.
void Sets::add_lost(std::int64_t value) {
  auto [witness, what] = presence(value);
  std::optional<Number> lacking, seen;
  for (const Number read : reads_) {
    const Operation& operation = history_.operations[read];
    if (operation.invoked < elements_.at(value).known) continue;
    if (std::ranges::count(elements_of(read), value) == 0) {
      lacking = lacking.value_or(read);
      if (history_.is_last_read(operation)) break;
    } else {
      lacking.reset();
      seen = read;
    }
  }
  if (seen && lacking) witness.push_back(*seen);
  witness.push_back(lacking.value_or(reads_.back()));
  anomalies_.add("lost write: " + what + ", and a later read lacks it", std::move(witness), {},
                 value);
}

/// A read is compared with all elements only for a proof.
void Sets::find_incomplete_reads() {
  std::vector<std::uint32_t> known;
  known.reserve(elements_.size());
  for (const auto& [value, element] : elements_)
    if (!element.is_blamed) known.push_back(element.known);
  std::ranges::sort(known);
  for (const Number read : reads_) {
    Number latest = 0;  // of the adds that it shows, the one that began last
    std::vector<std::uint32_t> found;
    for (const std::int64_t value : sorted(read)) {
      const Element& element = elements_.at(value);
      latest = std::max(latest, element.adder);
      found.push_back(element.known);
    }
    // A replica that only lags has no gap.
    for (const Number since : {latest, read}) {
      const auto is_due = [begun = history_.operations[since].invoked](std::uint32_t place) {
        return place < begun;
      };
      if (std::ranges::count_if(found, is_due) <
          std::ranges::partition_point(known, is_due) - known.begin()) {
        add_incomplete(read, since);
        break;
      }
    }
  }
}

/// `read` lacks an element that was there before the operation `since` began.
void Sets::add_incomplete(Number read, Number since) {
  if (anomalies_.recurs(since == read ? kStaleRead : kRealTimeViolation)) return;
  const auto values = sorted(read);
  const auto first_missing = std::ranges::min_element(elements_, {}, [&](const auto& each) {
    return each.second.is_blamed || std::ranges::binary_search(values, each.first)
               ? kOpen
               : each.second.known;
  });
  auto [witness, what] = presence(first_missing->first);
  if (since != read) witness.push_back(since);
  witness.push_back(read);
  anomalies_.add(since == read ? "stale read: " + what + ", and a later read lacks it"
                               : "real-time violation: " + what +
                                     " before another was added, and a read has only the other",
                 std::move(witness));
}

void Sets::find_forks() {
  std::vector<std::pair<std::size_t, Number>> by_size;
  for (const Number read : reads_)
    by_size.emplace_back(anomalies_.empty() ? elements_of(read).size() : sorted(read).size(), read);
  std::ranges::sort(by_size);
  std::vector<std::int64_t> smaller;
  for (std::size_t i = 0; i < by_size.size(); ++i) {
    std::vector<std::int64_t> larger = sorted(by_size[i].second);
    std::vector<std::int64_t> only;
    std::ranges::set_difference(smaller, larger, std::back_inserter(only));
    if (!only.empty())
      anomalies_.add("long fork: one read has the element " + history_.values.name(only[0]) +
                         ", and another lacks it, but has one that the first lacks",
                     {by_size[i - 1].second, by_size[i].second}, {}, only[0]);
    smaller = std::move(larger);
  }
}

Findings Sets::run() {
  collect();
  const std::size_t reads = reads_.size();
  if (reads == 0) return anomalies_.or_else(Verdict::kEmpty, "the set was not read");
  for (const Number read : reads_) look_at_elements(read);
  find_lost();
  find_forks();
  find_incomplete_reads();
  return anomalies_.or_else(Verdict::kValid,
                            "no lost or unexpected element in " + count_of(reads, "read"),
                            elements_.size() + reads);
}

}  // namespace

Findings check_sets(const History& history) {
  return Sets(history).run();
}

}  // namespace jepsen
