#include "health/cooldown.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace health {
namespace {

constexpr int kMaxSteps = 4, kStepsOfHelping = 3;
/// The share of its predecessor's load that a successor must carry.
constexpr double kSameLoad = 0.6;
/// A lossy link is fast at times. So it counts as good only after so many good seconds in a row.
constexpr int kGoodLinkSeconds = 5;

/// 15 s, a minute, and so on up to an hour.
std::uint64_t cooldown_ms(int steps) {
  constexpr std::uint64_t kFirstMs = 15'000;
  return steps < 0 ? 0 : kFirstMs << (2 * std::min(steps, kMaxSteps));
}

}  // namespace

void Cooldown::begin_round(const Samples& samples, std::uint64_t led_term) {
  now_ms_ = samples.now_ms / samples.timeouts.time_scale;
  if (std::exchange(led_term_, led_term) != led_term) {
    slow_load_ = 0;
    if (led_term == last_.term + 1) trial_ = {now_ms_, now_ms_};
  }
  predecessor_is_slow_ = false;
  for (const auto& [id, known] : samples.matrix.rows()) {
    const std::optional<Transfer>& told = known.row.transfer;
    if (!told) continue;
    const bool began_this_term = told->term + 1 == led_term;
    if (!told->stage) {
      // The operator may have named the leader itself.
      if (began_this_term || told->term == led_term) chosen_term_ = led_term;
      if (told->term == last_.term) last_.stage.reset();  // that attempt had failed
    } else if (began_this_term ||
               (told->term >= last_.term && told->term != led_term && !is_on_trial())) {
      if (std::exchange(last_, *told).term != told->term) trial_ = {now_ms_, now_ms_};
      predecessor_is_slow_ = known.row.has(ConditionKind::kSlow);
    }
  }
}

void Cooldown::end_round(const LeaderRound& round) {
  // A burst is logged before its rounds turn bad, and good rounds may lie between the bad ones. So
  // the highest load is kept until no round was bad for this long.
  constexpr std::uint64_t kLullMs = 3000;
  if (round.is_worse) trial_.bad_ms = now_ms_;
  slow_load_ = std::max(round.log_bytes, now_ms_ <= trial_.bad_ms + kLullMs ? slow_load_ : 0);
  if (!is_on_trial()) return;
  const bool same_load =
      static_cast<double>(round.log_bytes) >= kSameLoad * static_cast<double>(last_.log_bytes);
  const bool is_good = !round.is_worse && !round.busy && (same_load || trial_.good_rounds > 0);
  trial_.good_rounds = is_good ? trial_.good_rounds + 1 : 0;
  const int seconds = last_.stage == Stage::kNetwork ? kGoodLinkSeconds : 1;
  trial_.has_helped |= trial_.good_rounds >= seconds * SlowScore::kSlowRounds;
  trial_.is_forgotten =
      now_ms_ >= trial_.bad_ms + cooldown_ms(predecessor_is_slow_ ? 0 : kMaxSteps);
}

bool Cooldown::holds(Stage stage) const {
  // After a transfer that did not help, the cooldown covers all stages. Otherwise leaders could go
  // on transferring by blaming two stages in turn.
  const bool covers = stage == last_.stage || (last_.in_vain > 0 && !trial_.has_helped);
  const int steps = last_.in_vain - (trial_.has_helped ? kStepsOfHelping : 0);
  return is_on_trial() && covers && now_ms_ < trial_.began_ms + cooldown_ms(steps);
}

bool Cooldown::holds_full_links(std::uint64_t rate) const {
  // Only the direct successor sees whether a transfer has helped. A later leader may be the member
  // with the narrow links again, so it remembers the rate only for a minute.
  const bool remembers = is_on_trial() || now_ms_ < trial_.began_ms + cooldown_ms(1);
  const bool is_same =
      last_.stage == Stage::kNetwork && rate > last_.log_bytes / 2 && rate < 2 * last_.log_bytes;
  return holds(Stage::kNetwork) || (remembers && is_same && !trial_.has_helped);
}

Transfer Cooldown::next(Stage stage) const {
  CHECK(led_term_ != 0, "only a leader transfers");
  const bool again = is_on_trial() && (!trial_.has_helped || last_.stage == stage);
  const int in_vain = again ? std::min(last_.in_vain + 1, kMaxSteps + kStepsOfHelping) : 0;
  return {led_term_, stage, slow_load_, static_cast<std::uint8_t>(in_vain)};
}

}  // namespace health
