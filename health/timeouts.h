// The times by which the failure detector judges silence. Plain data.
#pragma once

#include <algorithm>
#include <cstdint>

namespace health {

/// Set the first two fields, and the others follow: `Timeouts{.election_ms = 5000}`.
struct Timeouts {
  std::uint32_t time_scale = 1;
  std::uint32_t election_ms = 300;  // T, the lowest election timeout, before scaling

  // These grow with T, since an operator raises T to tolerate longer delays.

  /// Between these two, phi decides when a peer is silent (phi.h).
  std::uint32_t min_silence_ms = std::max(600U, 2 * election_ms) * time_scale;
  std::uint32_t max_silence_ms = std::max(600U, 20 * election_ms) * time_scale;
  /// A member that takes in no entries for longer is gray.
  std::uint32_t append_ms = 2 * min_silence_ms;

  // These follow the rate of health reports, which is the same for each T.

  std::uint32_t report_ms = 100 * time_scale;
  /// After so long without a report, the figures of a link are out of date, and others relay.
  std::uint32_t overdue_ms = 6 * report_ms;
  std::uint32_t fresh_ms = 10 * report_ms;  // an older row is no evidence
  /// After a silence, a link has so much time to come back in both directions and to deliver what
  /// was waiting. Until then nobody calls it slow or one-way, or a member behind it gray.
  std::uint32_t settled_ms = 20 * report_ms;
};

}  // namespace health
