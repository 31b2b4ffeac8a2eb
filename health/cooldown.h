// Keeps members from passing leadership around when no transfer helps. Pure.
//
// The load can make one stage slow wherever the leader is. If all links are narrow, each leader
// finds its own links the slowest, since only it sends appends. So after a transfer for slowness,
// the new leader does not transfer because of the same stage for 15 s. Each further transfer that
// does not help makes this cooldown four times as long.
//
// If the new leader carries the same load well, the transfer has helped. That may be luck, so the
// cooldown is only shortened by three steps. It is reset if the old leader stays slow as a
// follower, or after an hour without a bad round.
#pragma once

#include <cstdint>
#include <optional>

#include "health/samples.h"

namespace health {

/// How a leader has fared in one round.
struct LeaderRound {
  bool is_worse = false;  // than its best successor
  bool busy = false;
  std::uint64_t log_bytes = 0;  // in the last second
};

class Cooldown {
 public:
  /// Reads the transfers in the members' rows. `led_term` is 0 if this member does not lead.
  void begin_round(const Samples& samples, std::uint64_t led_term);
  void end_round(const LeaderRound& round);

  std::uint64_t led_term() const { return led_term_; }
  bool holds(Stage stage) const;
  /// Whether about this rate has filled the links of the last leader, too.
  bool holds_full_links(std::uint64_t rate) const;
  /// Whether an operator may have chosen this leader. It then transfers for a fault, but not
  /// because another member is closer to a majority.
  bool may_be_chosen() const { return chosen_term_ == led_term_; }
  /// What this leader tells its successor, if it transfers for this stage now.
  Transfer next(Stage stage) const;

 private:
  struct Trial {
    std::uint64_t began_ms = 0;
    std::uint64_t bad_ms = 0;  // of the last bad round
    int good_rounds = 0;       // in a row, since one with the same load
    bool has_helped = false, is_forgotten = false;
  };
  bool is_on_trial() const {
    return last_.stage && led_term_ == last_.term + 1 && !trial_.is_forgotten;
  }

  std::uint64_t now_ms_ = 0;  // at a time scale of 1
  std::uint64_t led_term_ = 0, chosen_term_ = 0;
  Transfer last_;  // for slowness, of any member
  bool predecessor_is_slow_ = false;
  Trial trial_;
  std::uint64_t slow_load_ = 0;  // see Transfer::log_bytes
};

}  // namespace health
