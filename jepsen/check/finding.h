// What a checker found. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "jepsen/history/history.h"

namespace jepsen {

/// kUnknown: the checker ran out of time or memory. kEmpty: there was nothing to check. Only kValid
/// passes.
enum class Verdict : std::uint8_t { kValid, kInvalid, kUnknown, kEmpty };
const char* name_of(Verdict verdict);
/// The worse of the two: kInvalid, then kUnknown, then kEmpty, then kValid.
Verdict worse(Verdict a, Verdict b);

/// One call of a cycle must come before another.
struct ProofArrow {
  std::uint32_t from, to;
  std::string label;
};

struct Finding {
  std::string checker;
  Verdict verdict = Verdict::kValid;
  std::string why{};                 // "ANOMALY: a sentence"; if valid: what that rests on
  std::vector<std::string> words{};  // if invalid: the contradiction, step by step
  std::vector<std::uint32_t>
      witness{};              // if invalid: the few operations that contradict each other
  std::uint64_t checked = 0;  // how many operations

  // If it is invalid, it stands for all anomalies of one kind, and proves one of them.
  std::uint64_t count = 1;
  bool is_whole = true;     // false: the checker could not go on, so there may be more of any kind
  bool is_allowed = false;  // by --model or --allow
  std::uint64_t from_ns = 0, until_ns = 0;  // the time that the proof covers; 0: it has no times
  std::string other_kind{};                 // --allow also passes it under this name
  std::vector<std::uint32_t> culprits{};    // of the witness, those that are wrong
  std::optional<std::uint32_t> cause{};  // likewise, the call at or after which the damage was done
  std::vector<ProofArrow> arrows{};
};
/// What one checker has found: one finding for each kind of anomaly, the worst first. Without any
/// anomaly there is a single one. If the checker also gave up somewhere, a last one is kUnknown.
using Findings = std::vector<Finding>;

/// The kind of anomaly with which an invalid finding begins, such as "stale read".
inline std::string anomaly_of(const Finding& finding) {
  return finding.why.substr(0, finding.why.find(':'));
}

/// The name of its verdict, or "allowed".
inline const char* verdict_of(const Finding& finding) {
  return finding.is_allowed ? "allowed" : name_of(finding.verdict);
}

/// "1 fault", "2 faults".
std::string count_of(std::uint64_t count, const std::string& noun);
/// "127 ms", "1.5 s".
std::string span_text(std::uint64_t ms);
/// "2.5031 s".
std::string seconds(std::uint64_t ns);
/// Likewise for a time of the history, counted from History::begin_ns().
std::string moment(const History& history, std::uint64_t ns);
/// "read 101 from key 7 (n2, revision 17)". Of a long list it shows the end, and the element
/// `focus`.
std::string describe_call(const History& history, const Operation& operation,
                          std::optional<std::int64_t> focus = {});
/// "process 3 read 101 from key 7 (n2, revision 17), from 2.5030 s to 2.6110 s".
std::string describe(const History& history, const Operation& operation,
                     std::optional<std::int64_t> focus = {});
/// As its client was told: a compare-and-swap that found another value has failed.
End told_end(const History& history, const Operation& operation);

/// Counts the anomalies that a checker finds, and keeps the first proof of each kind.
class Anomalies {
 public:
  Anomalies(const History& history, std::string checker)
      : history_(history), checker_(std::move(checker)) {}

  /// The operations `witness` contradict each other, and the last is wrong. `why` is "KIND: a
  /// sentence". The proof is `words`, and then the descriptions of the witness. Returns the finding
  /// of that kind.
  Finding& add(std::string why, std::vector<std::uint32_t> witness,
               std::vector<std::string> words = {}, std::optional<std::int64_t> focus = {});
  /// Likewise for a proof that is only `words`, about what happened between these times.
  Finding& add_told(std::string why, std::vector<std::string> words, std::uint64_t from_ns,
                    std::uint64_t until_ns);
  /// Counts one more if this kind has its proof already. That spares the caller a costly add().
  bool recurs(std::string_view kind);
  bool empty() const { return findings_.empty(); }

  /// The anomalies. If there are none, a finding with these contents. kUnknown is always added.
  Findings or_else(Verdict verdict, std::string why, std::uint64_t checked = 0);

 private:
  Finding* find(std::string_view kind);

  const History& history_;
  const std::string checker_;
  Findings findings_;
};

}  // namespace jepsen
