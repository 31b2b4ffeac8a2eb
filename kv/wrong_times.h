// What the state remembers of clocks that were wrong. Timestamps never go back, so after a jump of
// most clocks they say nothing of when an entry was written, until the clocks have caught up. From
// kWrongTimes on. Plain values: any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/hlc.h"
#include "base/status.h"

namespace kv {

/// The moments after the first timestamp, up to and including the second.
struct TimeSpan {
  base::HybridTime after{}, through{};
  bool contains(base::HybridTime time) const { return after < time && time <= through; }
  bool operator==(const TimeSpan&) const = default;
};

/// A command: the leader has found that the timestamps of some moments are wrong.
struct Distrust {
  enum class Kind : std::uint8_t {
    /// The clocks were ahead. `span` ends at the time of the state at the latest.
    kAhead = 0,
    /// The clocks were behind. So the guess that they have caused is taken back. `span` counts only
    /// if a revision is stamped in it, before its last WrongTimes::kSlackMs.
    kBehind = 1,
    /// The state's time is ahead of the clocks, which show `span.through`, and the leader has seen
    /// no jump. The span begins at the last revision until then, and not before `span.after`.
    kGuess = 2,
  };
  Kind kind = Kind::kAhead;
  TimeSpan span{};
  bool operator==(const Distrust&) const = default;
};

/// The moments at which nobody can read.
struct WrongTimes {
  /// Beyond this, the two oldest become one.
  static constexpr std::size_t kMaxSpans = 64;
  /// Members see one jump at moments that differ by less than this.
  static constexpr std::uint64_t kSlackMs = 1000;

  std::optional<TimeSpan> find(base::HybridTime time) const;
  /// Whether one span reaches from `now` up to about the state's time.
  bool explain(base::HybridTime now, base::HybridTime state_time) const;
  /// Errors: kFutureRevision, which names the span.
  base::Status check(base::HybridTime time) const;
  /// `span`: the one that the command comes to in this state. Forgets the spans before `oldest`.
  void add(const Distrust& told, TimeSpan span, base::HybridTime oldest);

  std::vector<TimeSpan> spans{};  // in order, and apart from each other
  std::optional<TimeSpan> guess{};
  bool operator==(const WrongTimes&) const = default;
};

/// A step of the timestamps that compaction by age does not believe yet.
struct Leap {
  static constexpr std::uint64_t kMinMs = 2 * 3'600'000, kTrialMs = 3'600'000;
  /// Once the clocks have come back, only steps up to this count for the trial. The same fault may
  /// come again, and its step is then only as long as the time in between.
  static constexpr std::uint64_t kSteadyMs = 600'000;

  /// Call this for each entry. Without `has_history`, a step can destroy nothing.
  void follow(base::HybridTime last, base::HybridTime next, bool has_history);
  void follow(Distrust::Kind found);
  bool is_on_trial() const { return to != base::HybridTime(); }

  base::HybridTime from{};  // before the first step on trial
  base::HybridTime to{};    // after the last one
  bool has_come_back = false;
  bool operator==(const Leap&) const = default;
};

}  // namespace kv
