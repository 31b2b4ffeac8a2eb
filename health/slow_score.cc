#include "health/slow_score.h"

#include <algorithm>
#include <bit>

namespace health {
namespace {

constexpr int kWindowRounds = 30;
constexpr int kLingerRounds = 25;

}  // namespace

std::string_view name_of(SpeedClass speed) {
  switch (speed) {
    case SpeedClass::kHealthy:
      return "healthy";
    case SpeedClass::kDegraded:
      return "degraded";
    case SpeedClass::kSlow:
      return "slow";
  }
  return "?";
}

std::string in_ms(double ms) {
  const auto tenths = static_cast<std::uint64_t>(std::max(0.0, ms) * 10 + 0.5);
  if (tenths >= 100) return std::to_string((tenths + 5) / 10) + " ms";
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " ms";
}

void SlowScore::round(bool bad, int count) {
  for (int i = 0; i < count; ++i)
    rounds_ = (rounds_ << 1 | (bad ? 1u : 0u)) & ((1u << kWindowRounds) - 1);
  slow_for_rounds_ =
      bad_rounds() >= kSlowRounds ? kLingerRounds : std::max(0, slow_for_rounds_ - 1);
}

int SlowScore::bad_rounds() const {
  return std::popcount(rounds_);
}

SpeedClass SlowScore::speed() const {
  if (slow_for_rounds_ > 0) return SpeedClass::kSlow;
  return bad_rounds() >= kSlowRounds / 2 ? SpeedClass::kDegraded : SpeedClass::kHealthy;
}

double SlowScore::score() const {
  return slow_for_rounds_ > 0 ? 100 : 80.0 * bad_rounds() / kSlowRounds;
}

}  // namespace health
