// Runs all checkers over one history. A new checker is a function that takes a History and returns
// Findings. Judge::run() in check.cc must call it. If a workload is worth nothing without it, its
// name belongs to the `checkers` of that workload (workload.cc). docs/jepsen.md has a table of
// them. Pure, except for the clock that `expired` asks; any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/check/availability.h"
#include "jepsen/check/finding.h"
#include "jepsen/check/models.h"
#include "jepsen/check/outcomes.h"
#include "jepsen/check/search.h"
#include "jepsen/history/history.h"

namespace jepsen {

struct CheckOptions {
  /// What a key holds at first. In our runs that is nothing; in histories of others it may be a
  /// number.
  std::int64_t initial = kAbsent;
  /// What a read says that returned nil: that the register held nothing, or nothing at all, as in
  /// Knossos. kEither: a history that is valid only in the second way is unknown.
  enum class NilReads : std::uint8_t { kEither, kNoValue, kAnything };
  NilReads nil_reads = NilReads::kEither;
  /// false: any process may release a lock, as in Knossos. Not set: a history that is valid only
  /// then is unknown.
  std::optional<bool> only_owners_release{};
  bool ignores_tokens = false;
  StorePromise promise{};
  std::size_t states_max = kMaxStates;
  std::function<bool()> expired{};  // returns true when a search must give up
  std::uint32_t time_scale = 1;     // multiplies the bounds on times
  /// Checkers that must have found something to check. "availability" is one of them if faults were
  /// planned.
  std::vector<std::string> required{};
};

/// Enough for a search whose answer the revisions have given already.
inline constexpr std::size_t kStatesBesideRevisions = 200'000;

struct Judgement {
  Verdict verdict = Verdict::kEmpty;
  std::string why;  // comes from the finding that decided
  std::string model;
  /// From all checkers that had something to check. Anomalies come first, the worst at the top,
  /// and each kind once.
  Findings findings;
  std::string anomalies, allowed;  // "552 lost writes, 3 stale reads"; empty: none
  std::vector<std::string> calls;  // how those of each `f` have ended
  Outcomes outcomes;
  std::vector<Episode> episodes;
  std::vector<std::string> remarks;  // what was left out or assumed
};

/// What follows the verdict: the counts of the anomalies if safety was breached, else the reason.
std::string headline_of(const Judgement& judgement);

/// What the run that has recorded the history was given.
StorePromise promise_of_run(const History& history);

/// Runs all checkers. First it looks for the outcomes of unknown writes and adds them to `history`.
/// A checker that found nothing to check counts only if it is required; then it is kEmpty. The
/// whole judgement is kEmpty if nothing was observed (observed.h). It is never kValid if the
/// history has a doubt.
Judgement check(History& history, const CheckOptions& asked = {});

/// Checks whether each key is linearizable, without using revisions. check_registers() does so
/// where it can, and search() does the rest. It leaves out what check_sets() or check_appends()
/// decides, and large parts that search() would need if check_revisions() covers them. If something
/// is wrong, find_wrong_values() names what it can, and the history is judged again without that.
/// The proof of what is still wrong then is made small: the shortest beginning of the history that
/// is wrong, without the reads that are not needed for that.
Findings check_linearizable(const History& history, const CheckOptions& options);
/// Whether check_revisions() judges all calls.
bool are_all_placed(const History& history);

}  // namespace jepsen
