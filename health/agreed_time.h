// What time it is according to a majority of the members' clocks, and how far this member's clock
// is from that. A member with a wrong clock is found this way, and must not lead.
//
// Each round trip to another member tells how far that member's clock is from this one's, as in
// NTP. Marzullo's algorithm then finds the span of time on which most clocks agree.
//
// Wall clocks count microseconds since 1970. They are remembered relative to this member's
// boot-time clock, which nobody can set. So a jump of this member's wall clock shows at once. Runs
// on the loop thread; the caller reads the clocks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"

namespace health {

/// A span of microseconds. Both ends belong to it.
struct Span {
  std::int64_t low_us = 0;
  std::int64_t high_us = 0;
  bool operator==(const Span&) const = default;
};

/// How far another member's clock is ahead of this one's. The true value lies within half of the
/// delay around `offset_us`.
struct OffsetSample {
  std::int64_t offset_us = 0;
  std::int64_t delay_us = 0;
  Span span() const { return {offset_us - delay_us / 2, offset_us + (delay_us + 1) / 2}; }
};

struct Overlap {
  Span span;
  std::size_t sources = 0;  // how many of the given spans contain it
  bool operator==(const Overlap&) const = default;
};
/// The span that most of the given ones have in common. If there are several, the lowest. Without
/// any given span there are no sources.
Overlap overlap_of(const std::vector<Span>& spans);

enum class ClockState : std::uint8_t {
  kUnknown,  // this member hears no majority of clocks that agree
  kAgreed,   // this member's clock is close to the time that a majority agrees on
  kFar,      // a majority agrees on a time, and this member's clock is far from it
};
/// "unknown", "agreed", "far".
std::string_view name_of(ClockState state);

struct ClockVerdict {
  ClockState state = ClockState::kUnknown;
  Span agreed;  // the agreed time minus this member's clock; zeros if unknown
  /// How far this member's clock is ahead of the agreed span. Negative: behind it. 0: within it.
  std::int64_t off_us = 0;
  bool lacks_samples = false;  // it is unknown because too few clocks were compared

  /// The time of this member's clock, moved into the agreed span. Requires: the state is not
  /// kUnknown.
  std::uint64_t corrected_ms(std::uint64_t wall_ms) const;
  /// The latest time that the agreed span allows. Requires: the state is not kUnknown.
  std::uint64_t latest_ms(std::uint64_t wall_ms) const;
};

/// Collects the other members' clocks, and judges this member's own.
///
/// Invariants:
/// - Of each member only one sample counts: the one with the shortest delay in the last ten
///   seconds. If a later sample contradicts an earlier one, that clock was set, and the earlier one
///   is dropped.
/// - Only the clocks of voters count. This member's clock counts only if this member is a voter.
class AgreedTime {
 public:
  static constexpr std::uint64_t kWindowUs = 10'000'000;
  /// A clock that is further away from the agreed time counts as wrong.
  static constexpr std::int64_t kMostOffUs = 500'000;

  /// `time_scale`: slow test builds stretch all times. Samples then count for so many times longer.
  explicit AgreedTime(std::uint32_t time_scale = 1) : window_us_(kWindowUs * time_scale) {}

  /// A round trip to `peer` has just ended. `boot_us`: this member's boot-time clock.
  /// `peer_wall_us`: the wall clock of `peer` when it answered. `delay_us`: how long question and
  /// answer travelled.
  void sample(base::MemberId peer, std::uint64_t boot_us, std::uint64_t peer_wall_us,
              std::uint64_t delay_us);
  /// Finds anew on which time a majority of `voters` agrees. The owner calls this regularly.
  void agree(base::MemberId self, const std::vector<base::MemberId>& voters, std::uint64_t boot_us,
             std::uint64_t wall_us);
  /// Compares this member's clock with what agree() found last.
  ClockVerdict judge(std::uint64_t boot_us, std::uint64_t wall_us) const;
  /// How far the clock of `peer` is ahead of this member's; nothing if that is not known.
  std::optional<OffsetSample> offset(base::MemberId peer, std::uint64_t boot_us,
                                     std::uint64_t wall_us) const;

 private:
  struct Sample {
    std::uint64_t at_us = 0;
    OffsetSample ahead;  // the wall clock of the peer minus this member's boot-time clock
  };
  const Sample* best(base::MemberId peer, std::uint64_t boot_us) const;

  const std::uint64_t window_us_;
  std::map<base::MemberId, std::deque<Sample>> samples_;
  bool lacks_samples_ = true;
  std::optional<Span> agreed_;  // the agreed time minus this member's boot-time clock
};

/// For people, such as "its clock is 3600.0 s ahead of the time that a majority agrees on". If
/// `off_us` is negative, the clock is behind.
std::string describe_off(std::int64_t off_us);

}  // namespace health
