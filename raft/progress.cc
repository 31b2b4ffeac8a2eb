// How a leader follows the log of one follower: see raft/progress.h. Keeps the invariant that an
// acknowledged index never falls, except when the follower restarts.
#include "raft/progress.h"

#include <algorithm>

#include "base/check.h"

namespace raft {
namespace {

/// A longer wait than 2T would let a few lost messages look like a follower that is stuck.
constexpr std::uint32_t kMaxBackoff = 2;

}  // namespace

bool Progress::may_send(std::size_t window_messages, std::size_t window_bytes) const {
  if (state_ == State::kProbe) return !probe_sent_;
  if (state_ == State::kSnapshot) return false;
  return in_flight_.size() < window_messages && in_flight_bytes_ < window_bytes;
}

void Progress::sent(Index last, std::size_t bytes) {
  if (state_ == State::kProbe) {
    probe_sent_ = true;
    if (bytes > 0) ++filled_probes_;
    return;
  }
  if (last.next() == next_) return;
  in_flight_.push_back({last, bytes});
  in_flight_bytes_ += bytes;
  next_ = last.next();
  CHECK(match_ < next_);
}

bool Progress::acknowledged(Index match) {
  const bool entering = state_ != State::kReplicate;
  if (match > match_ || entering) {
    silent_ticks_ = 0;
    stuck_ticks_ = 0;
    filled_probes_ = 0;
  }
  match_ = std::max(match_, match);
  if (entering) {
    state_ = State::kReplicate;
    forget_flight();
    next_ = match_.next();
  }
  next_ = std::max(next_, match_.next());
  while (!in_flight_.empty() && in_flight_.front().last <= match_) {
    in_flight_bytes_ -= in_flight_.front().bytes;
    in_flight_.pop_front();
  }
  CHECK(match_ < next_);
  CHECK(!in_flight_.empty() || in_flight_bytes_ == 0);
  return entering;
}

bool Progress::rejected(Index previous, Index hint, bool wait) {
  // An answer to an earlier question says nothing about the present one.
  if (previous <= match_ || state_ == State::kSnapshot) return false;
  if (state_ == State::kProbe && previous.next() != next_) return false;
  // In a pipeline each message begins where another has ended. If any other rejection counted, late
  // rejections and acknowledgements in turn would each send the whole window again.
  if (state_ == State::kReplicate && std::ranges::count(in_flight_, previous, &InFlight::last) == 0)
    return false;
  // Finding out where the logs agree is progress, too. To learn that entries were lost is none.
  if (!wait && state_ == State::kProbe) stuck_ticks_ = 0;
  state_ = State::kProbe;
  forget_flight();
  filled_probes_ = 0;
  // Go back by one entry at least, as in the paper, and at once to where the hint leads.
  next_ = std::max(match_.next(), std::min(previous, hint.next()));
  probe_sent_ = wait;
  return true;
}

void Progress::postponed() {
  if (state_ == State::kSnapshot) return;
  resend();
  probe_sent_ = true;
  filled_probes_ = 0;
  stuck_ticks_ = 0;
}

void Progress::probe() {
  state_ = State::kProbe;
  forget_flight();
  next_ = match_.next();
}

void Progress::resend() {
  if (state_ == State::kReplicate) {
    probe();
  } else if (state_ == State::kProbe) {
    forget_flight();
  }
}

void Progress::probe_from(Index next) {
  probe();
  next_ = std::max(next_, next);
}

void Progress::await_snapshot() {
  forget_flight();
  state_ = State::kSnapshot;
}

void Progress::reset(Index next) {
  match_ = Index();
  probe();
  next_ = next;
  filled_probes_ = 0;
  load_wait_ticks_ = 0;
}

void Progress::forget_flight() {
  in_flight_.clear();
  in_flight_bytes_ = 0;
  probe_sent_ = false;
  silent_ticks_ = 0;
}

bool Progress::tick(bool behind, bool busy, std::uint32_t watchdog_ticks) {
  ++unsupported_ticks_;
  // A follower that waits for a snapshot takes in chunks instead of entries. Snapshots have a time
  // limit of their own.
  stuck_ticks_ = behind && state_ != State::kSnapshot ? stuck_ticks_ + 1 : 0;
  if (load_wait_ticks_ > 0) --load_wait_ticks_;
  if (!waiting() || busy) {
    silent_ticks_ = 0;
    return false;
  }
  const std::uint32_t doublings = std::clamp(filled_probes_, 1u, kMaxBackoff + 1) - 1;
  if (++silent_ticks_ < watchdog_ticks << doublings) return false;
  silent_ticks_ = 0;
  return true;
}

}  // namespace raft
