#include "jepsen/check/check.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "jepsen/check/appends.h"
#include "jepsen/check/caveats.h"
#include "jepsen/check/coverage.h"
#include "jepsen/check/exactly_once.h"
#include "jepsen/check/feed.h"
#include "jepsen/check/fencing.h"
#include "jepsen/check/kinds.h"
#include "jepsen/check/locks.h"
#include "jepsen/check/observed.h"
#include "jepsen/check/revisions.h"
#include "jepsen/check/sets.h"
#include "jepsen/check/verdict.h"
#include "jepsen/check/watches.h"
#include "jepsen/check/weaker_registers.h"

namespace jepsen {
namespace {

using Kind = Micro::Kind;

struct Shape {
  bool lists = false, sets = false;
};

Shape shape_of(const History& history) {
  Shape shape;
  for (const Micro& micro : history.micros) {
    shape.lists = shape.lists || micro.kind == Kind::kAppend || micro.kind == Kind::kList;
    shape.sets = shape.sets || micro.kind == Kind::kAdd || micro.kind == Kind::kMembers;
  }
  return shape;
}

/// Compares what members told of themselves, as a map from their names to texts "HASH at PLACE". Of
/// the same place they must tell the same.
void compare(const Value& told, Finding& finding) {
  std::map<std::string, std::string> known;  // by the place
  std::vector<std::string> words;
  bool same = true;
  for (std::size_t i = 0; i + 1 < told.items.size(); i += 2) {
    const std::string& text = told.items[i + 1].text;
    const auto at = text.find(" at ");
    const std::string place = at == std::string::npos ? "" : text.substr(at);
    same = same && known.emplace(place, text).first->second == text;
    words.push_back(told.items[i].text + ": " + text);
  }
  if (same && known.size() <= 1) return;
  // What is wrong counts more than what cannot be compared.
  if (same && finding.verdict == Verdict::kInvalid) return;
  finding.verdict = same ? Verdict::kUnknown : Verdict::kInvalid;
  finding.why = same ? "the members were at different log indexes when they were compared"
                     : "divergence: members have different data at the same log index";
  finding.words = std::move(words);
}

/// Members that have applied the same entries must hold the same data. The note `digests` has a
/// running hash over the effects of all entries, and `contents` one over all keys.
Finding check_digests(const History& history) {
  Finding finding;
  finding.checker = "digests";
  finding.verdict = Verdict::kEmpty;
  finding.why = "no digests were taken";
  for (const Event& note : history.notes) {
    if (note.f != "digests" && note.f != "contents") continue;
    if (finding.verdict == Verdict::kEmpty) {
      finding.verdict = Verdict::kValid;
      finding.checked = note.value.items.size() / 2;
      finding.why = std::to_string(finding.checked) + " members have identical data at the end";
    }
    compare(note.value, finding);
  }
  return finding;
}

/// Reports what went wrong with the run itself: a member that failed an assertion, a cluster that
/// did not recover, or a harness that died.
Finding check_run(const History& history) {
  Finding finding;
  finding.checker = "run";
  finding.checked = history.notes.size();
  for (const Event& note : history.notes) {
    if (note.f != "wrong") continue;
    finding.verdict = Verdict::kInvalid;
    finding.why = note.actor + ": " + note.value.text;
    return finding;
  }
  finding.verdict = history.ended ? Verdict::kValid : Verdict::kUnknown;
  finding.why = history.ended ? "completed; all members recovered, and none exited unexpectedly"
                              : "the run did not complete";
  if (history.ended && history.about.contains("endpoints")) {
    const bool has_left_keys = std::ranges::count(history.notes, "keys-left", &Event::f) > 0;
    finding.why = has_left_keys
                      ? "completed; all members recovered, but the test keys remain"
                      : "completed; all members recovered, and the test keys were removed";
  }
  if (const auto own = history.about.find("own_store"); history.ended && own != history.about.end())
    finding.why = own->second == "nodes" ? "completed; no node exited by itself" : "completed";
  std::string reasons;
  for (const Event& note : history.notes)
    if (note.f == "abandoned") reasons += (reasons.empty() ? "" : "; ") + note.value.text;
  if (!reasons.empty()) finding.why = reasons;
  return finding;
}

Finding doubt_about_file(std::string why) {
  Finding finding;
  finding.checker = "file";
  finding.verdict = Verdict::kUnknown;
  finding.why = std::move(why);
  return finding;
}

/// What a run of another store, or of the user's program, cannot check.
void note_limits(const History& history, Judgement& judgement) {
  auto& remarks = judgement.remarks;
  if (history.about.contains("serializable_reads"))
    remarks.emplace_back(
        "--serializable-reads: the store may answer with old data, which --model serializable "
        "permits");
  for (std::string& each : remarks_on_cases(history)) remarks.push_back(std::move(each));
  if (history.about.contains("spares_store"))
    remarks.emplace_back(
        "left out: compactions, and writes that read a compacted or future revision. They can "
        "damage the store, so they need --allow-damage");
  if (history.about.contains("new_leases"))
    remarks.emplace_back("left out: a second Lock with the same lease, which needs --repeat-locks");
  for (const Event& note : history.notes) {
    if (note.f == "keys-left") remarks.push_back(note.value.text);
    if (const Value* after = note.value.find("after"); note.f == "feed-lost" && after != nullptr)
      remarks.push_back("not checked: watches and exactly-once writes after revision " +
                        std::to_string(after->number) +
                        ", because somebody else compacted the store");
  }
  if (history.about.empty() || history.has_all_writes()) return;
  const auto own = history.about.find("own_store");
  if (own != history.about.end() && own->second == "unseen" && !judgement.episodes.empty())
    remarks.emplace_back("not checked: whether a fault took effect");
  if (own == history.about.end() && history.about.contains("command"))
    remarks.emplace_back(
        "not checked: watches and exactly-once writes, which need a built-in workload");
  if (std::string early = remark_on_early_exit(history); !early.empty())
    remarks.push_back(std::move(early));
  if (history.about.contains("endpoints"))
    remarks.emplace_back(
        "not checked in an external cluster: digests, the members' logs, gaps in revisions, and "
        "whether a fault took effect");
  if (!judgement.episodes.empty() && judgement.episodes.front().bound_ms == 0)
    remarks.emplace_back("not checked: the length of write pauses; --bound-ms sets a limit");
}

void note_untested(const Observed& observed, Judgement& judgement) {
  auto& remarks = judgement.remarks;
  if (observed.anything && observed.unobserved_keys > 0)
    remarks.push_back("not checked: " + std::to_string(observed.unobserved_keys) + " of " +
                      std::to_string(observed.written_keys) +
                      " written keys, which nobody read afterwards");
  if (observed.last_holder_ns && !observed.last_contention_ns)
    remarks.emplace_back("not tested: mutual exclusion, since no acquire met a held lock");
  if (judgement.episodes.empty() || !observed.last_read_ns) return;
  const auto outlives_fault = [healed_ns = judgement.episodes.back().end_ns](const auto& span) {
    return span.first <= healed_ns && healed_ns < span.second;
  };
  if (std::ranges::none_of(observed.spans_ns, outlives_fault))
    remarks.emplace_back(
        "not tested: durability, since only new keys were read after the last fault");
}

/// Beside check_fencing(), the search reads the tokens of acquires.
bool may_rest_on_tokens(const History& history, const Finding& finding) {
  return std::ranges::any_of(finding.witness, [&](std::uint32_t number) {
    const std::uint32_t first = history.operations[number].first;
    return history.tokens.contains(first) &&
           (finding.checker == "fencing" || (history.micros[first].kind == Kind::kAcquire &&
                                             anomaly_of(finding) == kNotLinearizable));
  });
}

class Judge {
 public:
  Judge(History& history, const CheckOptions& options) : history_(history), options_(options) {}

  Judgement run() {
    const bool counts_nil = options_.nil_reads != CheckOptions::NilReads::kAnything;
    const Observed observed = find_observed(history_, options_.initial, counts_nil);
    judgement_.calls = describe_tallies(history_);
    judgement_.episodes = episodes_of(history_);
    const std::uint64_t unknown_permille = indeterminate_permille(history_, judgement_.episodes);
    const std::string caveats = caveats_of(history_, judgement_.episodes);
    judgement_.outcomes = resolve_unknown(history_, options_.initial);
    auto feed = read_feed(history_);
    const bool has_feed = feed.is_ok();
    if (!has_feed) {
      Finding finding;
      finding.checker = "feed";
      finding.verdict = Verdict::kInvalid;
      finding.why = feed.status().detail();
      take(std::move(finding));
      feed = Feed();
    }
    const Shape shape = shape_of(history_);
    const bool ours = !history_.about.empty();
    take(check_revisions(history_, feed.value(), options_.initial));
    take(check_fencing(history_));
    CheckOptions searching = options_;
    if (options_.promise.allowed.empty() && options_.promise.model->is_strict() &&
        std::ranges::count(judgement_.findings, Verdict::kInvalid, &Finding::verdict) > 0)
      searching.states_max = std::min(searching.states_max, kStatesBesideRevisions);
    take(under_promise(history_, searching, check_linearizable(history_, searching)));
    if (shape.lists) take(check_appends(history_, options_.promise));
    if (shape.sets) take(check_sets(history_));
    take(check_exactly_once(history_, feed.value()));
    // A feed that cannot be read would make each event of a watch look wrong.
    if (has_feed) take(check_watches(history_, feed.value()));
    take(check_locks(history_));
    take(check_leases(history_));
    if (!observed.anything) withhold_passes(advice_on_empty(history_, observed, counts_nil));
    take(check_availability(history_, judgement_.episodes, options_.time_scale));
    take(check_coverage(history_, judgement_.episodes, observed, unknown_permille));
    take(check_digests(history_));
    Finding run = check_run(history_);
    if (ours || run.verdict == Verdict::kInvalid) take(std::move(run));
    for (const std::string& doubt : history_.doubts) take(doubt_about_file(doubt));
    conclude(history_, options_.promise, judgement_);
    judgement_.remarks = history_.remarks;
    if (judgement_.verdict == Verdict::kValid) {
      judgement_.why += caveats;
      note_untested(observed, judgement_);
      for (std::string& each :
           remarks_on_gaps(history_, judgement_.episodes, !judgement_.allowed.empty()))
        judgement_.remarks.push_back(std::move(each));
    }
    note_limits(history_, judgement_);
    return std::move(judgement_);
  }

 private:
  bool required(const std::string& checker) const {
    return std::find(options_.required.begin(), options_.required.end(), checker) !=
           options_.required.end();
  }
  void take(Findings findings) {
    for (Finding& each : findings) take(std::move(each));
  }
  void take(Finding finding) {
    if (finding.verdict == Verdict::kEmpty && !required(finding.checker)) return;
    for (const std::uint32_t number : finding.witness)
      for (const Micro& micro : history_.micros_of(history_.operations[number]))
        if (history_.doubted_keys.contains(micro.key)) return;
    if (may_rest_on_tokens(history_, finding))
      finding.words.emplace_back(
          "the field `token` was read as a fencing token; if it is none, give --ignore-tokens");
    judgement_.findings.push_back(std::move(finding));
  }
  /// No call has observed anything. A feed, watches, holders and tokens may have.
  void withhold_passes(const std::string& advice) {
    std::erase_if(judgement_.findings, [](const Finding& each) {
      return each.verdict == Verdict::kValid &&
             (each.checker == "revisions" || each.checker == "linearizable" ||
              each.checker == "append" || each.checker == "set");
    });
    const auto decides = [this](const Finding& each) {
      return each.verdict != Verdict::kInvalid || !options_.promise.passes(each);
    };
    if (std::ranges::any_of(judgement_.findings, decides)) return;
    Finding& finding = judgement_.findings.emplace_back();
    finding.checker = "linearizable";
    finding.verdict = Verdict::kEmpty;
    finding.why = "nothing was tested: " + advice;
  }

  History& history_;
  const CheckOptions& options_;
  Judgement judgement_;
};

void take_nil_as_absent(History& history) {
  for (const std::uint32_t place : history.nil_reads) history.micros[place].kind = Kind::kRead;
  history.nil_reads.clear();
}

/// Makes the times the clock. Calls that meet in one moment overlap.
void order_by_times(History& history) {
  std::vector<std::tuple<std::uint64_t, bool, std::size_t>> moments;  // time, is an end, operation
  for (std::size_t i = 0; i < history.size(); ++i) {
    const Operation& call = history.operations[i];
    moments.emplace_back(call.invoked_ns, false, i);
    const bool timed = call.returned_ns != 0 && call.returned_ns >= call.invoked_ns;
    if (call.returned != kOpen)
      moments.emplace_back(timed ? call.returned_ns : UINT64_MAX, true, i);
  }
  std::ranges::sort(moments);
  std::uint32_t place = 0;
  for (const auto& [time_ns, ends, i] : moments)
    (ends ? history.operations[i].returned : history.operations[i].invoked) = place++;
  std::ranges::sort(history.operations, {}, &Operation::invoked);
}

/// Judges another way to read the same file. If that is not valid, neither is `judgement`.
void doubt_unless_valid(History other, const CheckOptions& options, const std::string& why,
                        Judgement& judgement) {
  if (judgement.verdict != Verdict::kValid && judgement.verdict != Verdict::kEmpty) return;
  const Judgement second = Judge(other, options).run();
  if (second.verdict == Verdict::kValid || second.verdict == judgement.verdict) return;
  Finding finding = doubt_about_file(
      second.verdict == Verdict::kInvalid ? why : "it is not decided whether " + why);
  finding.words.push_back(second.why);
  judgement.verdict = finding.verdict;
  judgement.why = finding.checker + ": " + finding.why;
  judgement.findings.push_back(std::move(finding));
}

/// The history of a run has the flags that the run was given.
CheckOptions follow_flags(History& history, CheckOptions options) {
  if (options.ignores_tokens || history.about.contains("ignore_tokens")) {
    history.tokens.clear();
    history.remarks.emplace_back("not checked: fencing tokens, because of --ignore-tokens");
  }
  if (!options.only_owners_release && history.about.contains("releases"))
    options.only_owners_release = history.about["releases"] == "owner";
  return options;
}

}  // namespace

StorePromise promise_of_run(const History& history) {
  StorePromise promise;
  if (const auto model = history.about.find("model"); model != history.about.end())
    promise.model = &model_named(model->second);
  if (const auto allow = history.about.find("allow"); allow != history.about.end()) {
    if (const auto kinds = parse_kinds(allow->second)) promise.allowed = kinds.value();
  }
  return promise;
}

Judgement check(History& history, const CheckOptions& asked) {
  CheckOptions options = follow_flags(history, asked);
  const bool owner_is_open = !options.only_owners_release &&
                             std::ranges::count(history.micros, Kind::kRelease, &Micro::kind) > 0;
  using NilReads = CheckOptions::NilReads;
  // A command begins with an empty store, and only Knossos has a nil that says nothing.
  const bool is_elles = history.tallies.size() == 1 && history.tallies.contains("txn");
  if (options.nil_reads == NilReads::kNoValue ||
      (options.nil_reads == NilReads::kEither && (is_elles || history.about.contains("command"))))
    take_nil_as_absent(history);
  const bool nil_is_open = !history.nil_reads.empty() && options.nil_reads == NilReads::kEither;
  const bool two_clocks = history.times_go_back && history.resolutions.empty();
  const bool two_absents = !history.with_minus_one.empty();
  const auto has_lease = [](const Micro& each) {
    return each.kind == Kind::kAcquire && each.expected != 0;
  };
  const bool expiry_is_open =
      history.has_untimed_acquire && std::ranges::any_of(history.micros, has_lease);
  History as_read = nil_is_open || expiry_is_open || two_clocks || two_absents || owner_is_open
                        ? history
                        : History();
  Judgement judgement = Judge(history, options).run();
  if (nil_is_open) {
    take_nil_as_absent(as_read);
    doubt_unless_valid(as_read, options,
                       "it is valid only if a read of nil may have seen anything. If so, give "
                       "--nil-reads anything; if nil is an empty register, --nil-reads absent",
                       judgement);
  } else if (!history.nil_reads.empty()) {
    judgement.remarks.push_back("not checked: " + std::to_string(history.nil_reads.size()) +
                                " reads of nil; --nil-reads absent checks them");
  }
  if (owner_is_open) {
    options.only_owners_release = true;
    doubt_unless_valid(as_read, options,
                       "it is valid only if a process may release the lock of another. If so, give "
                       "--releases anyone; if not, --releases owner",
                       judgement);
  }
  if (expiry_is_open) {
    for (Micro& micro : as_read.micros)
      if (has_lease(micro)) micro.expected = 0;
    doubt_unless_valid(as_read, options,
                       "it is valid only if a lease has expired, which takes times to check. Give "
                       "each line a `time` in whole nanoseconds",
                       judgement);
  }
  if (two_absents) {
    for (const auto& [place, micro] : as_read.with_minus_one) as_read.micros[place] = micro;
    doubt_unless_valid(
        as_read, options,
        "it is valid only if -1 means no value, as nil does. If so, record only one of the two",
        judgement);
  }
  if (two_clocks) {
    order_by_times(as_read);
    doubt_unless_valid(std::move(as_read), options,
                       "it is valid in the order of its events, but not by their times. Sort it "
                       "by time, or remove times that are not of one clock",
                       judgement);
  }
  return judgement;
}

}  // namespace jepsen
