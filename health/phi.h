// When a peer is silent: the phi accrual failure detector (Hayashibara et al.), with the formula of
// Akka. Pure; times are milliseconds of the caller's clock.
//
// A fixed timeout calls a member on an overbooked host dead at each of its pauses. Phi says how
// unusual a silence is for this peer. At phi 3, it would be silent for so long once in 1,000 times;
// at phi 8, once in 100 million times. So a steady peer is silent after 600 ms, and one that stands
// still for one second in five only after two.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "health/timeouts.h"

namespace health {

inline constexpr double kDefaultPhiThreshold = 8;

/// Phi of a silence of `silent_ms`, if the times between messages have this mean and this standard
/// deviation. The result is finite for all arguments. A negative silence counts as none.
double phi(double silent_ms, double mean_ms, double deviation_ms);
/// "phi 12, limit 2100 ms".
std::string describe_phi(double phi, std::uint64_t limit_ms);

/// Learns the pauses between the health reports of one peer. Each weighs as much as it has lasted:
/// by their number, rare pauses would vanish among the reports that came on time.
///
/// Invariants:
/// - The limit lies between Timeouts::min_silence_ms and max_silence_ms.
/// - One outage is no pattern. Beside other pauses, it counts only about as far as the limit.
class PhiAccrual {
 public:
  explicit PhiAccrual(const Timeouts& timeouts, double threshold = kDefaultPhiThreshold);

  /// A report came, `interval_ms` after the one before.
  void heard(std::uint64_t now_ms, std::uint64_t interval_ms);
  void forget();
  /// Phi of a silence, up to 1,000.
  double value(std::uint64_t silent_ms) const;
  /// The silence at which phi passes the threshold.
  std::uint32_t limit_ms() const;
  bool is_irregular() const { return limit_ms() > timeouts_.min_silence_ms; }
  /// How long the pauses of an irregular peer are, until halfway to the next one. Otherwise 0.
  double stutter_ms(std::uint64_t now_ms) const;

 private:
  struct Pause {
    std::uint64_t began_ms = 0, ended_ms = 0;
    double counted_ms = 0;
  };

  Timeouts timeouts_;
  double deviations_ = 0;     // above the mean, at which phi passes the threshold
  std::deque<Pause> pauses_;  // the newest first
  double mean_ms_ = 0, deviation_ms_ = 0;
};

}  // namespace health
