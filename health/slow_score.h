// Whether a member was slow for long enough to act on it. Runs on the loop thread, once for each
// round of 100 ms.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace health {

/// A greater value means a slower member.
enum class SpeedClass : std::uint8_t { kHealthy = 0, kDegraded = 1, kSlow = 2 };
std::string_view name_of(SpeedClass speed);
/// Writes a duration for people, such as "0.7 ms" or "120 ms".
std::string in_ms(double ms);

/// Counts the bad rounds among the last thirty. They need not follow each other: a link that loses
/// packets stands still only now and then.
class SlowScore {
 public:
  /// So many bad rounds are a second, and make a member slow.
  static constexpr int kSlowRounds = 10;

  /// `count`: a round that has come late stands for several.
  void round(bool bad, int count = 1);
  int bad_rounds() const;
  bool had_good_second() const { return rounds_ % (1U << kSlowRounds) == 0; }
  /// Slow until 2.5 s after there were last kSlowRounds. Degraded from half as many.
  SpeedClass speed() const;
  /// 100 while it is slow; otherwise below 80.
  double score() const;

 private:
  std::uint32_t rounds_ = 0;  // one bit for each; the newest is the lowest
  int slow_for_rounds_ = 0;
};

}  // namespace health
