#include "sim/diagnoses/scorecard.h"

#include <algorithm>

namespace sim {
namespace {

std::string percentile_ms(std::vector<std::uint64_t> all, std::size_t percent) {
  if (all.empty()) return "–";
  std::ranges::sort(all);
  return std::to_string(all[(all.size() * percent - 1) / 100]);
}

}  // namespace

void Scorecard::add(const DiagnosisSeed& seed) {
  Score& score = scores_[seed.kind];
  ++score.seeds;
  const bool is_sampled = !seed.run.faults.empty() || !seed.run.diagnoses.empty();
  for (const std::string& each : is_sampled ? jepsen::check_diagnoses(seed.run) : seed.violations)
    ++(each.starts_with("missed") ? score.missed : score.false_diagnoses);
  score.false_diagnoses += seed.false_deaths;
  score.needless_transfers += seed.needless_transfers;
  for (const jepsen::InjectedFault& fault : seed.run.faults) {
    const jepsen::Diagnosis* first = first_naming(seed.run, fault);
    if (first != nullptr && fault.above_threshold && first->from_ms >= fault.from_ms)
      score.named_ms.push_back(first->from_ms - fault.from_ms);
  }
  if (seed.longest_pause_ms) score.pauses_ms.push_back(*seed.longest_pause_ms);
}

std::string Scorecard::text() const {
  std::string text =
      "| Kind | Seeds | False | Missed | Named after: median, 99% (ms) | Needless transfers "
      "| Pause: 99%, longest (ms) |\n|---|---|---|---|---|---|---|\n";
  for (const auto& [kind, score] : scores_) {
    for (const std::string& cell :
         {kind, std::to_string(score.seeds), std::to_string(score.false_diagnoses),
          std::to_string(score.missed),
          percentile_ms(score.named_ms, 50) + ", " + percentile_ms(score.named_ms, 99),
          std::to_string(score.needless_transfers),
          percentile_ms(score.pauses_ms, 99) + ", " + percentile_ms(score.pauses_ms, 100)})
      text += "| " + cell + " ";
    text += "|\n";
  }
  return text;
}

}  // namespace sim
