// What a checker found. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jepsen/history/history.h"

namespace jepsen {

/// kUnknown: the checker ran out of time or memory. kEmpty: there was nothing to check. Only kValid
/// passes.
enum class Verdict : std::uint8_t { kValid, kInvalid, kUnknown, kEmpty };
const char* name_of(Verdict verdict);
/// The worse of the two: kInvalid, then kUnknown, then kEmpty, then kValid.
Verdict worse(Verdict a, Verdict b);

struct Finding {
  std::string checker;
  Verdict verdict = Verdict::kValid;
  std::string why{};                 // "ANOMALY: a sentence"; if valid: what that rests on
  std::vector<std::string> words{};  // if invalid: the contradiction, step by step
  std::vector<std::uint32_t>
      witness{};              // if invalid: the few operations that contradict each other
  std::uint64_t checked = 0;  // how many operations
};

/// The kind of anomaly with which an invalid finding begins, such as "stale read".
inline std::string anomaly_of(const Finding& finding) {
  return finding.why.substr(0, finding.why.find(':'));
}

/// "1 fault", "2 faults".
std::string count_of(std::uint64_t count, const std::string& noun);
/// "127 ms", "1.5 s".
std::string span_text(std::uint64_t ms);
/// "2.5031 s".
std::string seconds(std::uint64_t ns);
/// "read 101 from key 7 (n2, revision 17)".
std::string describe_call(const History& history, const Operation& operation);
/// "process 3 read 101 from key 7 (n2, revision 17), from 2.5030 s to 2.6110 s".
std::string describe(const History& history, const Operation& operation);

/// Makes `finding` invalid because the operations `witness` contradict each other. Their
/// descriptions are added to `finding.words`. Returns false always, so that a check can end with
/// this call.
bool contradict(const History& history, Finding& finding, std::string why,
                std::vector<std::uint32_t> witness);

}  // namespace jepsen
