// Admission: how many calls of clients this member works on at once. If more calls come in than the
// member gets done, they pile up. Each takes longer, and clients give up on calls that are then
// carried out for nothing. So the door refuses what is too much at once, before it costs anything,
// and the calls that it lets in stay fast. Pure: the door tells the time. Door thread.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/status.h"

namespace server {

struct AdmissionLimits {
  bool sheds = true;  // false: nothing is refused because the member is overloaded
  /// The member is overloaded if its work always waits for longer than this.
  std::uint32_t wait_ms = 30;
  std::size_t least_calls = 256;       // the limit never falls below this
  std::size_t most_calls = 16'384;     // the limit while the member is not overloaded
  std::size_t calls_of_everybody = 8;  // each connection may have so many, whatever the limit
  std::size_t calls_per_connection = 4096;
  /// If more calls are under way than the member finishes in `ahead_ms`, and more than
  /// `calls_at_once`, it counts as overloaded at once, before any of them has waited long.
  std::uint32_t ahead_ms = 300;
  std::size_t calls_at_once = 1024;
};

/// The limit follows from how long work waits, not from a number that somebody has to guess: a fast
/// machine gets more done in wait_ms than a slow one.
///
/// The connections that have calls under way share the limit evenly. So one client that sends far
/// too much costs the others little. Clients are told their share, so that they keep back what
/// would be refused.
class Admission {
 public:
  static constexpr std::uint64_t kReviewEveryMs = 100;

  explicit Admission(AdmissionLimits limits) : limits_(limits), calls_(limits.most_calls) {}

  /// How many calls a connection should have under way at most; 0: the member is not overloaded.
  std::size_t share() const;
  /// How many more calls a connection may begin. `own` is the number that it has under way.
  std::size_t room(std::size_t own) const;
  /// The answer to a call for which there is no room.
  base::Status refusal();
  /// Calls of a connection begin. Adds them to `own`, its number of calls under way.
  void began(std::size_t& own, std::size_t calls);
  void ended(std::size_t& own);
  /// Call it often. `waited_us`: how long the work that is done now has waited. Adapts the limit
  /// every kReviewEveryMs.
  void tick(std::uint64_t now_ms, std::uint64_t waited_us);

  bool overloaded() const { return calls_ < limits_.most_calls; }
  /// Whether some connection has used its whole share of late.
  bool holds_back() const { return overloaded() && (pressed_ || was_pressed_); }
  /// How many calls may be under way at once.
  std::size_t limit() const { return calls_; }

 private:
  std::size_t fitting() const;
  void review();

  const AdmissionLimits limits_;
  std::size_t calls_;            // the present limit
  std::size_t under_way_ = 0;    // of all connections
  std::size_t connections_ = 0;  // that have calls under way
  /// The highest number of such connections in the period before the last review. So a client that
  /// has just got all of its answers keeps its share.
  std::size_t sharers_ = 0;
  std::size_t fastest_ = 0;  // how many calls ended between two reviews; the most of late
  std::uint64_t next_review_ms_ = 0;
  bool was_pressed_ = false;  // before the last review
  // Since the last review.
  std::uint64_t least_waited_us_ = UINT64_MAX;
  std::size_t most_connections_ = 0;
  std::size_t done_ = 0;
  bool pressed_ = false;  // a connection has used its whole share
};

}  // namespace server
