#include <algorithm>

#include "jepsen/check/anomaly.h"
#include "jepsen/check/check.h"
#include "jepsen/check/registers.h"
#include "jepsen/check/revisions.h"
#include "jepsen/check/search.h"
#include "jepsen/check/store_model.h"

namespace jepsen {
namespace {

using Part = std::vector<std::uint32_t>;
using Answer = SearchResult::Answer;

/// Judges the history up to some moment. Operations that had not ended by then count as open, and
/// those that had not begun are left out.
class Beginning {
 public:
  Beginning(const History& history, const CheckOptions& options)
      : history_(history), options_(options) {}

  SearchResult look(const Part& part, std::uint32_t until) const {
    Part begun;
    for (const std::uint32_t number : part) {
      const Operation& operation = history_.operations[number];
      if (operation.invoked > until) continue;
      if (operation.returned > until && only_reads(history_, operation)) continue;
      begun.push_back(number);
    }
    StoreModel model(history_, begun, options_.initial,
                     options_.only_owners_release.value_or(false));
    std::vector<Call> calls = model.calls();
    for (Call& call : calls)
      if (call.returned > until) call.returned = UINT32_MAX;
    SearchBounds bounds;
    bounds.states_max = options_.states_max;
    bounds.expired = options_.expired;
    return search(calls, model, bounds);
  }
  bool wrong(const Part& part, std::uint32_t until) const {
    return look(part, until).answer == Answer::kNo;
  }

 private:
  const History& history_;
  const CheckOptions& options_;
};

/// The earliest end of an operation up to which the history is already wrong. A bisection finds it,
/// because each beginning of a correct history is correct.
std::uint32_t shortest(const History& history, const Part& part, const Beginning& beginning) {
  std::vector<std::uint32_t> ends;
  for (const std::uint32_t number : part)
    if (history.operations[number].returned != kOpen)
      ends.push_back(history.operations[number].returned);
  std::sort(ends.begin(), ends.end());
  const auto found = std::partition_point(
      ends.begin(), ends.end() - 1, [&](std::uint32_t end) { return !beginning.wrong(part, end); });
  return *found;
}

/// Removes the reads that are not needed for the contradiction. This is sound, because a correct
/// history stays correct without some of its reads.
Part without_needless_reads(const History& history, Part part, const Beginning& beginning,
                            std::uint32_t until) {
  std::erase_if(part,
                [&](std::uint32_t number) { return history.operations[number].invoked > until; });
  for (std::size_t size = part.size(); size > 0; size /= 2) {
    for (std::size_t from = 0; from < part.size();) {
      Part fewer;
      bool dropped = false;
      for (std::size_t i = 0; i < part.size(); ++i) {
        const bool drop =
            i >= from && i < from + size && only_reads(history, history.operations[part[i]]);
        dropped = dropped || drop;
        if (!drop) fewer.push_back(part[i]);
      }
      if (dropped && beginning.wrong(fewer, until))
        part = std::move(fewer);
      else
        from += size;
    }
  }
  return part;
}

Finding blame(const History& history, const Part& part, const Beginning& beginning) {
  Finding finding;
  finding.checker = "linearizable";
  finding.verdict = Verdict::kInvalid;
  const std::uint32_t until = shortest(history, part, beginning);
  const Part few = without_needless_reads(history, part, beginning, until);
  constexpr std::size_t kFew = 12;
  for (const std::uint32_t number : part)
    if (history.operations[number].returned == until)
      finding.why = "no order explains " + describe(history, history.operations[number]);
  // If there are many operations, only the last ones are shown.
  for (std::size_t i = few.size() - std::min(few.size(), kFew); i < few.size(); ++i) {
    finding.witness.push_back(few[i]);
    finding.words.push_back(describe(history, history.operations[few[i]]));
  }
  if (few.size() > kFew)
    finding.words.insert(finding.words.begin(),
                         std::to_string(few.size() - kFew) + " operations before, and then:");
  return finding;
}

/// Whether check_revisions() looks at all that a part says. It knows no locks, and only a feed
/// tells it of a write that has no revision.
bool revisions_cover(const History& history, const Part& part, bool fed) {
  return std::ranges::all_of(part, [&](std::uint32_t number) {
    const Operation& operation = history.operations[number];
    const auto micros = history.micros_of(operation);
    if (micros[0].kind == Micro::Kind::kAcquire || micros[0].kind == Micro::Kind::kRelease)
      return false;
    if (has_place(history, operation, fed)) return true;
    return fed && std::ranges::none_of(micros, &Micro::reads);
  });
}

/// Whether the first operation only writes what is there anyway, as in an exported key. Without it
/// the values may be unique.
bool begins_with_initial(const History& history, const Part& part, std::int64_t initial) {
  const Operation& first = history.operations[part[0]];
  const Micro& micro = history.micros_of(first)[0];
  return part.size() > 1 && first.returned < history.operations[part[1]].invoked &&
         first.count == 1 && micro.kind == Micro::Kind::kWrite && micro.value == initial;
}

/// An element that nobody has seen explains no reply. The search would try each subset of them.
void drop_unseen_elements(const History& history, const std::vector<bool>& confirmed, Part& part) {
  std::erase_if(part, [&](std::uint32_t number) {
    return !confirmed[number] &&
           std::ranges::all_of(
               history.micros_of(history.operations[number]),
               [](const Micro& each) { return each.adds() || each.kind == Micro::Kind::kUnread; });
  });
}

}  // namespace

Finding check_linearizable(const History& history, const CheckOptions& options) {
  Finding all;
  all.checker = "linearizable";
  std::size_t by_order = 0, by_search = 0, states = 0;
  // A search over thousands of operations may never end. If replies carry revisions,
  // check_revisions() judges such a part instead, and a smaller one whose search gives up.
  constexpr std::size_t kSearchedOperations = 1000;
  const bool fed =
      std::ranges::any_of(history.notes, [](const Event& note) { return note.f == "feed"; });
  std::string undecided;
  const std::vector<bool> confirmed = find_confirmed(history, options.initial);
  for (Part& part : independent_parts(history)) {
    drop_unseen_elements(history, confirmed, part);
    if (part.empty()) continue;
    if (history.doubted_keys.contains(history.micros_of(history.operations[part[0]])[0].key))
      continue;
    all.checked += part.size();
    const Part rest(part.begin() + (begins_with_initial(history, part, options.initial) ? 1 : 0),
                    part.end());
    if (auto finding = check_registers(history, rest, options.initial)) {
      if (finding->verdict == Verdict::kInvalid)
        return name_anomaly(history, options.initial, *finding);
      ++by_order;
      continue;
    }
    const bool is_covered = revisions_cover(history, part, fed);
    if (part.size() > kSearchedOperations && is_covered) {
      all.checked -= part.size();
      continue;
    }
    CheckOptions bounded = options;
    if (is_covered) bounded.states_max = std::min(options.states_max, kStatesBesideRevisions);
    const Beginning beginning(history, bounded);
    const SearchResult result = beginning.look(part, history.events);
    ++by_search;
    states += result.states;
    if (result.answer == Answer::kNo) {
      Finding finding = blame(history, part, beginning);
      finding.checked = part.size();
      return name_anomaly(history, options.initial, std::move(finding));
    }
    if (result.answer != Answer::kUndecided) continue;
    if (is_covered) {
      all.checked -= part.size();
      --by_search;
    } else {
      undecided =
          "the search gave up after " + std::to_string(result.states) +
          " states; raise --seconds and --states of `check`, or use fewer calls of the key " +
          history.key_name(history.micros_of(history.operations[part[0]])[0].key);
    }
  }
  if (!undecided.empty()) {
    all.verdict = Verdict::kUnknown;
    all.why = undecided;
  } else if (all.checked == 0) {
    all.verdict = Verdict::kEmpty;
    all.why = "no operation to check";
  } else {
    all.why = "a linearization exists for " + count_of(all.checked, "operation") + " on " +
              count_of(by_order + by_search, "independent key");
    if (by_search > 0) all.why += " (" + count_of(states, "state") + " searched)";
  }
  return all;
}

}  // namespace jepsen
