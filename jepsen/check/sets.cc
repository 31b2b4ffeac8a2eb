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
  bool reads_are_nested();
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
  const auto all = history_.elements_of(history_.micros_of(history_.operations[read]).front());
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

bool Sets::reads_all() {
  for (const Number read : reads_) {
    const auto elements = sorted(read);
    const Operation& operation = history_.operations[read];
    for (const auto& [value, element] : elements_) {
      if (element.known >= operation.invoked) continue;
      if (std::binary_search(elements.begin(), elements.end(), value)) continue;
      const bool seen = element.by != element.adder;
      std::vector<Number> witness = {element.adder};
      if (seen) witness.push_back(element.by);
      witness.push_back(read);
      const bool returns = std::ranges::binary_search(sorted(reads_.back()), value);
      return fail(std::string(returns ? "stale read" : "lost write") + ": the element " +
                      history_.values.name(value) + " was " + (seen ? "seen" : "acknowledged") +
                      ", and a later read lacks it",
                  std::move(witness));
    }
  }
  return true;
}

bool Sets::reads_are_nested() {
  std::vector<std::pair<std::vector<std::int64_t>, Number>> all;
  for (const Number read : reads_) all.emplace_back(sorted(read), read);
  std::sort(all.begin(), all.end(),
            [](const auto& a, const auto& b) { return a.first.size() < b.first.size(); });
  for (std::size_t i = 0; i + 1 < all.size(); ++i) {
    const auto& [smaller, one] = all[i];
    const auto& [larger, other] = all[i + 1];
    if (!std::includes(larger.begin(), larger.end(), smaller.begin(), smaller.end()))
      return fail("long fork: two reads saw different elements first", {one, other});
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
