#include "jepsen/check/sets.h"

#include <algorithm>
#include <unordered_map>

namespace jepsen {
namespace {

using Kind = Micro::Kind;
using Number = std::uint32_t;

struct Element {
  Number adder = 0;
  std::uint32_t known = kOpen;  // a read that begins after this place must find it
  Number by = 0;                // the operation that ended at that place
};

class Sets {
 public:
  explicit Sets(const History& history) : history_(history) {}
  Finding run();

 private:
  bool fail(std::string why, std::vector<Number> witness) {
    return contradict(history_, finding_, std::move(why), std::move(witness));
  }
  void collect();
  bool reads_what_was_added();
  bool reads_all();
  bool fail_for_missing(Number read, Number since);
  bool reads_are_nested();
  std::span<const std::int64_t> elements_of(Number read) const {
    return history_.elements_of(history_.micros_of(history_.operations[read]).front());
  }
  std::vector<std::int64_t> sorted(Number read) const;

  const History& history_;
  std::unordered_map<std::int64_t, Element> elements_;
  std::vector<Number> reads_;
  Finding finding_;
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
  const auto all = elements_of(read);
  std::vector<std::int64_t> elements(all.begin(), all.end());
  std::sort(elements.begin(), elements.end());
  return elements;
}

bool Sets::reads_what_was_added() {
  for (const Number read : reads_) {
    const Operation& operation = history_.operations[read];
    const auto elements = sorted(read);
    for (std::size_t i = 0; i < elements.size(); ++i) {
      const auto name = [&] { return "the element " + history_.values.name(elements[i]); };
      if (i > 0 && elements[i] == elements[i - 1])
        return fail("duplicate element: " + name() + " was read twice in one set", {read});
      const auto found = elements_.find(elements[i]);
      if (found == elements_.end())
        return fail("garbage read: " + name() + " was read and added by nobody", {read});
      Element& element = found->second;
      const Operation& adder = history_.operations[element.adder];
      if (adder.end == End::kFail && operation.returned < adder.invoked)
        return fail("garbage read: " + name() + " was read and added by nobody", {read});
      if (adder.end == End::kFail)
        return fail("aborted read: " + name() + " was read, though its add had failed",
                    {element.adder, read});
      if (operation.returned < adder.invoked)
        return fail("future read: " + name() + " was read before anybody added it",
                    {read, element.adder});
      if (operation.returned < element.known) element.known = operation.returned, element.by = read;
    }
  }
  return true;
}

/// A read is compared with all elements only if it has too few.
bool Sets::reads_all() {
  std::vector<std::uint32_t> known;
  known.reserve(elements_.size());
  for (const auto& [value, element] : elements_) known.push_back(element.known);
  std::ranges::sort(known);
  for (const Number read : reads_) {
    Number latest = read;  // of the read and the adds that it shows, the one that began last
    std::vector<std::uint32_t> found;
    for (const std::int64_t value : elements_of(read)) {
      const Element& element = elements_.at(value);
      latest = std::max(latest, element.adder);
      found.push_back(element.known);
    }
    for (const Number since : {read, latest}) {
      const auto is_due = [begun = history_.operations[since].invoked](std::uint32_t place) {
        return place < begun;
      };
      if (std::ranges::count_if(found, is_due) <
          std::ranges::partition_point(known, is_due) - known.begin())
        return fail_for_missing(read, since);
    }
  }
  return true;
}

/// `read` lacks an element that was there before the operation `since` began.
bool Sets::fail_for_missing(Number read, Number since) {
  const auto elements = sorted(read);
  const auto& [value, element] = *std::ranges::min_element(elements_, {}, [&](const auto& each) {
    return std::ranges::binary_search(elements, each.first) ? kOpen : each.second.known;
  });
  const bool seen = element.by != element.adder;
  std::vector<Number> witness = {element.adder};
  if (seen) witness.push_back(element.by);
  if (since != read) witness.push_back(since);
  witness.push_back(read);
  const std::string what =
      "the element " + history_.values.name(value) + " was " + (seen ? "seen" : "acknowledged");
  if (since != read)
    return fail(
        "not linearizable: " + what + " before another was added, and a read has only the other",
        std::move(witness));
  const bool returns = std::ranges::binary_search(sorted(reads_.back()), value);
  return fail((returns ? "stale read: " : "lost write: ") + what + ", and a later read lacks it",
              std::move(witness));
}

bool Sets::reads_are_nested() {
  std::vector<Number> by_size = reads_;
  std::ranges::stable_sort(by_size, {}, [this](Number read) { return elements_of(read).size(); });
  std::vector<std::int64_t> smaller;
  for (std::size_t i = 0; i < by_size.size(); ++i) {
    std::vector<std::int64_t> larger = sorted(by_size[i]);
    if (!std::ranges::includes(larger, smaller))
      return fail("long fork: two reads saw different elements first",
                  {by_size[i - 1], by_size[i]});
    smaller = std::move(larger);
  }
  return true;
}

Finding Sets::run() {
  finding_.checker = "set";
  collect();
  finding_.checked = elements_.size() + reads_.size();
  if (reads_.empty()) {
    finding_.verdict = Verdict::kEmpty;
    finding_.why = "the set was not read";
    return finding_;
  }
  if (!reads_what_was_added() || !reads_all() || !reads_are_nested()) return finding_;
  finding_.why = "no lost or unexpected element in " + count_of(reads_.size(), "read");
  return finding_;
}

}  // namespace

Finding check_sets(const History& history) {
  return Sets(history).run();
}

}  // namespace jepsen
