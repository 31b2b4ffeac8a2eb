#include "health/phi.h"

#include <algorithm>
#include <cmath>

#include "base/check.h"
#include "base/duration.h"

namespace health {
namespace {

constexpr double kMaxPhi = 1000;
/// Pauses are remembered for so many times Timeouts::min_silence_ms: 30 s by default.
constexpr std::uint64_t kWindowSilences = 50;

/// log(1 + e^z) without overflow.
double softplus(double z) {
  return z > 0 ? z + std::log1p(std::exp(-z)) : std::log1p(std::exp(z));
}

}  // namespace

double phi(double silent_ms, double mean_ms, double deviation_ms) {
  // Akka's approximation of the normal distribution. Phi is -log10 of the chance that a link that
  // is well stays silent for longer.
  const double y = (std::max(silent_ms, 0.0) - mean_ms) / deviation_ms;
  return softplus(y * (1.5976 + 0.070566 * y * y)) / std::log(10.0);
}

std::string describe_phi(double phi, std::uint64_t limit_ms) {
  return "phi " + std::to_string(std::lround(phi)) + ", limit " + base::format_duration(limit_ms);
}

PhiAccrual::PhiAccrual(const Timeouts& timeouts, double threshold) : timeouts_(timeouts) {
  CHECK(timeouts.min_silence_ms <= timeouts.max_silence_ms && threshold <= kMaxPhi);
  while (phi(deviations_, 0, 1) < threshold) deviations_ += 1.0 / 64;
  forget();
}

void PhiAccrual::forget() {
  pauses_.clear();
  heard(0, 0);
}

void PhiAccrual::heard(std::uint64_t now_ms, std::uint64_t interval_ms) {
  const double on_time_ms = 1.5 * timeouts_.report_ms;  // their schedule allows for so much
  const auto took_ms = static_cast<double>(interval_ms);
  if (took_ms > on_time_ms + timeouts_.report_ms && interval_ms <= timeouts_.max_silence_ms) {
    // Once there is a pattern, longer pauses are learnt sooner.
    const double most_ms = limit_ms() * (is_irregular() ? 1.5 : 1);
    pauses_.push_front({now_ms - interval_ms, now_ms, std::min(took_ms, most_ms)});
  }
  const std::uint64_t window_ms = kWindowSilences * timeouts_.min_silence_ms;
  while (!pauses_.empty() && pauses_.back().began_ms + window_ms < now_ms) pauses_.pop_back();

  double late_ms = 0, squares = 0;  // means over the window
  for (const Pause& pause : pauses_) {
    if (pauses_.size() == 1) break;
    const double weight = pause.counted_ms / static_cast<double>(window_ms);
    const double by_ms = pause.counted_ms - on_time_ms;
    late_ms += weight * by_ms;
    squares += weight * by_ms * by_ms;
  }
  mean_ms_ = on_time_ms + late_ms;
  deviation_ms_ = std::max(mean_ms_ / 6, std::sqrt(std::max(0.0, squares - late_ms * late_ms)));
}

double PhiAccrual::value(std::uint64_t silent_ms) const {
  return std::min(kMaxPhi, phi(static_cast<double>(silent_ms), mean_ms_, deviation_ms_));
}

std::uint32_t PhiAccrual::limit_ms() const {
  return static_cast<std::uint32_t>(std::clamp<double>(
      mean_ms_ + deviations_ * deviation_ms_, timeouts_.min_silence_ms, timeouts_.max_silence_ms));
}

double PhiAccrual::stutter_ms(std::uint64_t now_ms) const {
  if (!is_irregular() || pauses_.size() < 3) return 0;
  const Pause &last = pauses_[0], &second = pauses_[1], &third = pauses_[2];
  const std::uint64_t between_ms =
      std::max(last.began_ms - std::min(last.began_ms, second.ended_ms),
               second.began_ms - std::min(second.began_ms, third.ended_ms));
  // The condition kSlow outlasts this by some seconds.
  if (now_ms > last.ended_ms + between_ms / 2) return 0;
  return static_cast<double>(last.ended_ms - last.began_ms);
}

}  // namespace health
