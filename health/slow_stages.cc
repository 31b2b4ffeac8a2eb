#include "health/slow_stages.h"

#include <algorithm>
#include <utility>

namespace health {

std::string describe(const BadRound& bad, bool is_past) {
  constexpr const char* kTexts[kStages][2] = {
      {"its reads or log syncs take ", "its reads or log syncs took "},
      {"a round trip on its links takes ", "a round trip on its links took "},
      {"each batch waits for ", "each batch waited for "},
      {"its loop stood still for ", "its loop stood still for "}};
  return std::string(name_of(bad.stage)) + ": " +
         kTexts[static_cast<std::size_t>(bad.stage)][is_past ? 1 : 0] + in_ms(bad.own_ms);
}

void SlowStages::round(const std::optional<BadRound>& bad, int count) {
  for (std::size_t i = 0; i < kStages; ++i) {
    Record& record = records_[i];
    const bool is_bad = bad && static_cast<std::size_t>(bad->stage) == i;
    record.score.round(is_bad, count);
    if (is_bad)
      record.evidence.insert(record.evidence.end(), static_cast<std::size_t>(count), *bad);
    while (std::ssize(record.evidence) > SlowScore::kSlowRounds) record.evidence.pop_front();
  }
}

void SlowStages::forget() {
  for (Record& record : records_) {
    if (record.score.speed() != SpeedClass::kSlow) record = {};
  }
}

const SlowStages::Record& SlowStages::worst(std::initializer_list<Stage> stages) const {
  const Stage stage = std::ranges::max(stages, {}, [&](Stage each) {
    const SlowScore& score = records_[static_cast<std::size_t>(each)].score;
    return std::pair(score.speed(), score.bad_rounds());
  });
  return records_[static_cast<std::size_t>(stage)];
}

std::optional<Stage> SlowStages::stage() const {
  const Record& record = worst({Stage::kDisk, Stage::kNetwork, Stage::kApply, Stage::kCpu});
  if (record.score.speed() != SpeedClass::kSlow) return std::nullopt;
  return record.evidence.back().stage;
}

std::string SlowStages::reason() const {
  const std::optional<Stage> slow = stage();
  if (!slow) return "";
  const Record& record = records_[static_cast<std::size_t>(*slow)];
  std::deque<BadRound> sorted = record.evidence;
  std::ranges::stable_sort(sorted, {}, &BadRound::own_ms);
  const BadRound& median = sorted[sorted.size() / 2];
  const bool is_past = record.score.had_good_second();
  return describe(median, is_past) + ", and " + in_ms(median.best_ms) + " at the best member" +
         (is_past ? ", until a moment ago" : "");
}

}  // namespace health
