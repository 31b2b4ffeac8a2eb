// Measure: which figures of the members' rows are evidence. Pure.
//
// A round trip of 300 ms says nothing of the link if one end stood still for 290. Nor do the
// appends that have waited for a silent, stalled or full member. So a sample is a duration less the
// pauses at its ends, and it is void if an end was in such a state.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "health/matrix.h"

namespace health {

/// For how long the loop of this member stands still at times.
double pause_ms(const Row& row);
double without_pause(double ms, double paused_ms);
/// Whether appends to this member wait for a known reason.
bool holds_up_appends(const Row& row);
/// What a leader reports of the appends that it has timed. `loss_ms`: LossMeter::cost_ms().
Delay filter_appends(const Delay& timed, double loss_ms, const Row& leader, const Row& follower,
                     const Timeouts& timeouts);

/// By how much a link is slower than it can be.
struct LinkSample {
  double trip_ms = 0;           // for health reports, at times
  double append_ms = 0;         // for appends, now
  double worst_ms = 0;          // for either, with the pauses
  double usual_append_ms = 0;   // as timed, whatever was lost
  double possible_loss_ms = 0;  // in either direction
};

/// The rows of one moment, as one member sees them. All arguments outlive this object.
struct Samples {
  /// Null if it is too old.
  const Row* row(base::MemberId id) const;
  const Row* leader() const;
  bool is_overdue(const LinkView& link) const { return link.silent_ms > timeouts.overdue_ms; }
  double distance_ms(base::MemberId from, base::MemberId to) const;
  /// Nothing if the sample is void.
  std::optional<LinkSample> link(const Row& from, base::MemberId to) const;

  const Matrix& matrix;
  const Row& own;  // in the matrix
  const std::vector<base::MemberId>& voters;
  std::uint64_t now_ms;
  const Timeouts& timeouts;
};

}  // namespace health
