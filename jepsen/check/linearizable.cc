#include <algorithm>
#include <iterator>
#include <optional>

#include "jepsen/check/anomaly.h"
#include "jepsen/check/appends.h"
#include "jepsen/check/check.h"
#include "jepsen/check/kinds.h"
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
SearchResult look(const History& history, const CheckOptions& options, const Part& part,
                  std::uint32_t until) {
  StoreModel model(history, part, options.initial, options.only_owners_release.value_or(false),
                   until);
  if (model.lacks_a_write()) return {.answer = Answer::kNo};
  return search(model.calls(), model, {options.states_max, options.expired});
}

/// Makes the proof of a wrong part small, as far as time and states allow.
class Shortening {
 public:
  Shortening(const History& history, const CheckOptions& options)
      : history_(history), options_(options) {}

  /// The earliest end of an operation up to which the history is already wrong. A bisection finds
  /// it, because each beginning of a correct history is correct. It is mostly just after `reached`.
  std::uint32_t first_wrong_end(const Part& part, std::uint32_t reached) {
    std::vector<std::uint32_t> ends;
    for (const std::uint32_t number : part) {
      const std::uint32_t end = history_.operations[number].returned;
      if (end != kOpen && end >= reached) ends.push_back(end);
    }
    std::ranges::sort(ends);
    const auto is_right = [&](std::uint32_t end) { return !is_wrong(part, end); };
    auto from = ends.begin(), to = ends.end() - 1;
    for (std::ptrdiff_t step = 8; step < to - from; step *= 8)
      is_right(from[step]) ? from += step + 1 : to = from + step;
    return *std::partition_point(from, to, is_right);
  }

  /// Removes the reads that are not needed for the contradiction. This is sound, because a correct
  /// history stays correct without some of its reads.
  Part without_needless_reads(const Part& part, std::uint32_t until) {
    Part writes, reads;
    for (const std::uint32_t number : part) {
      const Operation& operation = history_.operations[number];
      if (operation.invoked <= until)
        (only_reads(history_, operation) ? reads : writes).push_back(number);
    }
    const auto with = [&](const Part& some) {
      Part all;
      std::ranges::merge(writes, some, std::back_inserter(all));
      return all;
    };
    const auto drop = [&](std::size_t from, std::size_t count) {
      Part fewer = reads;
      fewer.erase(
          fewer.begin() + static_cast<std::ptrdiff_t>(from),
          fewer.begin() + static_cast<std::ptrdiff_t>(std::min(from + count, reads.size())));
      if (!is_wrong(with(fewer), until)) return false;
      reads = std::move(fewer);
      return true;
    };
    if (constexpr std::size_t kLast = 16; reads.size() > kLast) drop(0, reads.size() - kLast);
    // Each look goes over all writes, and only the end of a long proof is shown.
    constexpr std::size_t kManyWrites = 10'000;
    for (std::size_t size = writes.size() < kManyWrites ? reads.size() : 0; size > 0; size /= 2) {
      for (std::size_t from = 0; from < reads.size() && !is_over();)
        if (!drop(from, size)) from += size;
    }
    return with(reads);
  }

  /// Whether each look so far has come to an answer.
  bool is_exact() const { return is_exact_; }

 private:
  bool is_over() const {
    constexpr int kMaxLooks = 200;
    return looks_ >= kMaxLooks || (options_.expired && options_.expired());
  }
  bool is_wrong(const Part& part, std::uint32_t until) {
    const Answer answer =
        is_over() ? Answer::kUndecided : look(history_, options_, part, until).answer;
    ++looks_;
    is_exact_ = is_exact_ && answer != Answer::kUndecided;
    return answer == Answer::kNo;
  }

  const History& history_;
  const CheckOptions& options_;
  int looks_ = 0;
  bool is_exact_ = true;
};

Finding blame(const History& history, CheckOptions options, const Part& part,
              const SearchResult& refuted) {
  Finding finding;
  // With fewer reads a search has more freedom. A shorter proof is not worth a much longer one.
  options.states_max = std::min(
      options.states_max, kStatesBesideRevisions + 4 * std::max(refuted.states, 4 * part.size()));
  Shortening shortening(history, options);
  const std::uint32_t until = shortening.first_wrong_end(part, refuted.reached);
  const std::string lacks =
      shortening.is_exact() ? "no order explains " : "no order explains the calls up to this: ";
  const Part few = shortening.without_needless_reads(part, until);
  constexpr std::size_t kFew = 12;
  for (const std::uint32_t number : part) {
    if (history.operations[number].returned != until) continue;
    finding.why = lacks + describe(history, history.operations[number]);
    finding.culprits = {number};
  }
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

/// Whether check_sets() or check_appends() decides this part, as well as a search would.
bool is_of_collections(const History& history, const Part& part, bool lists_tell_order) {
  const auto has_only = [&](Micro::Kind write, Micro::Kind read) {
    return std::ranges::all_of(part, [&](std::uint32_t number) {
      const Operation& operation = history.operations[number];
      return std::ranges::all_of(history.micros_of(operation), [&](const Micro& each) {
        return each.kind == write || each.kind == read || each.kind == Micro::Kind::kUnread ||
               (each.reads() && operation.end != End::kOk);
      });
    });
  };
  return has_only(Micro::Kind::kAdd, Micro::Kind::kMembers) ||
         (lists_tell_order && has_only(Micro::Kind::kAppend, Micro::Kind::kList));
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

class Parts {
 public:
  Parts(const History& history, const CheckOptions& options)
      : history_(&history),
        options_(options),
        anomalies_(history, "linearizable"),
        is_fed_(std::ranges::count(history.notes, "feed", &Event::f) > 0) {}

  Findings run() {
    const bool has_unique_appends = appends_are_unique(*history_);
    const std::vector<bool> confirmed = find_confirmed(*history_, options_.initial);
    for (Part& part : independent_parts(*history_)) {
      drop_unseen_elements(*history_, confirmed, part);
      if (!part.empty() && !history_->doubted_keys.contains(key_of(part)) &&
          !is_of_collections(*history_, part, has_unique_appends))
        take(part);
    }
    if (!undecided_.empty()) return anomalies_.or_else(Verdict::kUnknown, undecided_, checked_);
    if (checked_ == 0) return anomalies_.or_else(Verdict::kEmpty, "no operation to check");
    std::string why = "a linearization exists for " + count_of(checked_, "operation") + " on " +
                      count_of(parts_, "independent key");
    if (states_ > 0) why += " (" + count_of(states_, "state") + " searched)";
    return anomalies_.or_else(Verdict::kValid, why, checked_);
  }

 private:
  struct Judged {
    SearchResult result;
    std::optional<Finding> by_order{};  // from check_registers()
    bool is_covered = false;            // by check_revisions()
  };

  std::uint32_t key_of(const Part& part) const {
    return history_->micros[history_->operations[part[0]].first].key;
  }
  CheckOptions bounds(bool is_covered) const {
    CheckOptions bounded = options_;
    if (is_covered) bounded.states_max = std::min(bounded.states_max, kStatesBesideRevisions);
    return bounded;
  }

  Judged judge(const Part& part) const {
    const Part rest(part.begin() + (begins_with_initial(*history_, part, options_.initial) ? 1 : 0),
                    part.end());
    if (auto finding = check_registers(*history_, rest, options_.initial)) {
      const Answer answer = finding->verdict == Verdict::kInvalid ? Answer::kNo : Answer::kYes;
      return {{.answer = answer}, std::move(finding)};
    }
    // A search over thousands of operations may never end. If replies carry revisions, another
    // checker judges such a part, and a smaller one whose search gives up.
    constexpr std::size_t kSearchedOperations = 1000;
    const bool is_covered = revisions_cover(*history_, part, is_fed_);
    if (is_covered && part.size() > kSearchedOperations)
      return {{.answer = Answer::kUndecided}, std::nullopt, true};
    return {look(*history_, bounds(is_covered), part, kOpen), std::nullopt, is_covered};
  }

  void take(const Part& part) {
    Judged judged = judge(part);
    const auto is_left_to_revisions = [&] {
      return judged.is_covered && judged.result.answer == Answer::kUndecided;
    };
    if (judged.result.answer != Answer::kYes && !is_left_to_revisions() &&
        !std::exchange(has_swept_, true) && take_out_wrong_values(part))
      judged = judge(part);
    if (is_left_to_revisions()) return;
    checked_ += part.size();
    ++parts_;
    states_ += judged.result.states;
    if (judged.result.answer == Answer::kNo) add_unnamed(part, judged);
    if (judged.result.answer == Answer::kUndecided)
      undecided_ =
          "the search gave up after " + std::to_string(judged.result.states) +
          " states; raise --seconds and --states of `check`, or use fewer calls of the key " +
          history_->key_name(key_of(part));
  }

  /// From now on, the history lacks what these calls have found. Returns whether `part` has any.
  bool take_out_wrong_values(const Part& part) {
    const std::vector<std::uint32_t> places =
        find_wrong_values(*history_, options_.initial, anomalies_);
    if (places.empty()) return false;
    rest_ = *history_;
    history_ = &rest_;
    std::set<std::uint32_t> keys;
    for (const std::uint32_t place : places) {
      Micro& micro = rest_.micros[place];
      micro.kind = micro.kind == Micro::Kind::kCas ? Micro::Kind::kWrite : Micro::Kind::kUnread;
      keys.insert(micro.key);
    }
    return std::ranges::any_of(part, [&](std::uint32_t number) {
      return std::ranges::any_of(rest_.micros_of(rest_.operations[number]),
                                 [&](const Micro& each) { return keys.contains(each.key); });
    });
  }

  void add_unnamed(const Part& part, const Judged& judged) {
    const Micro::Kind kind = history_->micros[history_->operations[part[0]].first].kind;
    const bool is_lock = kind == Micro::Kind::kAcquire || kind == Micro::Kind::kRelease;
    if (!is_lock && anomalies_.recurs(kNotLinearizable)) return;
    const Finding proof = judged.by_order
                              ? *judged.by_order
                              : blame(*history_, bounds(judged.is_covered), part, judged.result);
    if (find_two_holders(*history_, proof.witness, anomalies_)) return;
    Finding& finding = anomalies_.add("not linearizable: " + proof.why, proof.witness);
    if (finding.count == 1) finding.words = proof.words, finding.culprits = proof.culprits;
    finding.is_whole = false;
  }

  const History* history_;
  History rest_;
  const CheckOptions& options_;
  Anomalies anomalies_;
  const bool is_fed_;
  bool has_swept_ = false;
  std::size_t checked_ = 0, parts_ = 0, states_ = 0;
  std::string undecided_;
};

}  // namespace

bool are_all_placed(const History& history) {
  const bool is_fed = std::ranges::count(history.notes, "feed", &Event::f) > 0;
  return std::ranges::all_of(independent_parts(history), [&](const Part& part) {
    return revisions_cover(history, part, is_fed);
  });
}

Findings check_linearizable(const History& history, const CheckOptions& options) {
  return Parts(history, options).run();
}

}  // namespace jepsen
