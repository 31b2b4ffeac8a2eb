#include "server/pipeline/admission.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace server {

std::size_t Admission::share() const {
  if (!overloaded()) return 0;
  const std::size_t sharers = std::max({connections_, most_connections_, sharers_, std::size_t{1}});
  return std::min(std::max(calls_ / sharers, limits_.calls_of_everybody),
                  limits_.calls_per_connection);
}

std::size_t Admission::room(std::size_t own) const {
  std::size_t most = limits_.calls_per_connection;
  // A client learns of a smaller share only with its next answer. So a little more is let in.
  if (overloaded()) most = std::min(share() + share() / 2, most);
  return most > own ? most - own : 0;
}

base::Status Admission::refusal() {
  pressed_ = true;
  return {base::Code::kOverloaded, overloaded() ? "this member has more work than it gets done"
                                                : "too many calls of this connection"};
}

/// How many calls the member can finish within AdmissionLimits::ahead_ms, at its recent rate.
std::size_t Admission::fitting() const {
  const std::size_t soon = fastest_ * limits_.ahead_ms / kReviewEveryMs;
  return std::clamp(soon, limits_.calls_at_once, limits_.most_calls);
}

void Admission::began(std::size_t& own, std::size_t calls) {
  if (own == 0 && calls > 0) ++connections_;
  own += calls;
  under_way_ += calls;
  most_connections_ = std::max(most_connections_, connections_);
  if (limits_.sheds && under_way_ > fitting()) calls_ = std::min(calls_, fitting());
  if (overloaded() && own >= share()) pressed_ = true;
}

void Admission::ended(std::size_t& own) {
  CHECK(own > 0 && connections_ > 0, "a call ends once");
  --under_way_;
  ++done_;
  if (--own == 0) --connections_;
}

void Admission::tick(std::uint64_t now_ms, std::uint64_t waited_us) {
  least_waited_us_ = std::min(least_waited_us_, waited_us);
  if (now_ms < next_review_ms_) return;
  next_review_ms_ = now_ms + kReviewEveryMs;
  review();
  least_waited_us_ = UINT64_MAX;
  fastest_ = std::max(std::exchange(done_, 0), fastest_ - fastest_ / 64);
  sharers_ = std::exchange(most_connections_, connections_);
  was_pressed_ = std::exchange(pressed_, false);
}

/// Only the shortest wait counts. After a burst work waits for a moment, and that passes. If it
/// waits all the time, a queue stands that does not get shorter by itself.
void Admission::review() {
  if (!limits_.sheds) return;
  const std::uint64_t bound_us = std::uint64_t{limits_.wait_ms} * 1000;
  if (least_waited_us_ > bound_us) {
    // Half as many calls wait half as long. But each step is small, because the calls that were let
    // in before must end until its effect shows.
    const double excess = static_cast<double>(least_waited_us_) / static_cast<double>(bound_us);
    const double fitting =
        static_cast<double>(std::min(calls_, under_way_)) / std::min(excess, 1.5);
    calls_ = std::clamp(static_cast<std::size_t>(fitting), limits_.least_calls, limits_.most_calls);
  } else if (overloaded()) {
    // Work waits little, so more may come in: a little more while clients still use their shares,
    // to stay close to the right limit, and much more once the load is gone.
    calls_ = std::min(pressed_ ? calls_ + calls_ / 10 : calls_ * 2, limits_.most_calls);
  }
}

}  // namespace server
