// How many bytes of writes a member has in flight. A write in the log cannot be taken back, and all
// later ones wait behind it. On a link of 1 MB/s, a burst of 10 MB would make every write late for
// ten seconds, and the clients' retries would keep it so. So the excess waits before the log, where
// others can pass it, and where it can be dropped. Pure. Door thread.
#pragma once

#include <array>
#include <cstdint>
#include <deque>

#include "health/link_queues.h"

namespace server {

/// The window is what the cluster completes within the allowed latency, whatever the bottleneck is.
/// That latency is a few times that of a write without a queue, plus kTargetMs. So long links and
/// slow syncs keep their batches. The window is set once in each round, which is the time of one
/// write.
class WriteWindow {
 public:
  static constexpr double kTargetMs = 100;
  /// No disk or processor takes long for so much. If a write is late behind less, it is not for the
  /// queue. Only a link can be narrower.
  static constexpr std::uint64_t kMinBytes = 256 << 10, kMinLinkBytes = 16 << 10;

  /// A write that was applied.
  struct Sample {
    std::uint64_t size_bytes = 0;
    std::uint64_t ahead_bytes = 0;  // in flight when it began
    std::uint64_t sent_ms = 0;
  };

  explicit WriteWindow(std::uint32_t time_scale) : target_ms_(kTargetMs * time_scale) {}

  /// `others_wait`: for room in the window.
  void completed(const Sample& write, bool others_wait, std::uint64_t now_ms);
  void tick(std::uint64_t now_ms, health::LinkQueues queues);

  /// Commits do not wait for the follower that forwards them. So if its clients fill its link, it
  /// must leave room for the leader's appends.
  std::uint64_t limit_bytes() const { return lags_ && is_full() ? kMinLinkBytes : limit_bytes_; }
  /// Whether writes have waited for some rounds, and a larger window would not help them.
  bool is_full() const;
  /// How long a write that begins now is likely to take. One hiccup does not count.
  std::uint64_t latency_ms() const;

 private:
  struct Round {
    std::uint64_t began_ms = 0;
    double bytes = 0, byte_ms = 0;
    std::uint64_t max_ahead_bytes = 0, max_flight_bytes = 0;
    bool others_waited = false;
  };

  void end_round(std::uint64_t now_ms);
  bool has_shrunk_in_vain(double latency_ms);
  void learn_base(double latency_ms);
  double lowest_ms() const;
  double allowed_ms(double base_ms) const;
  std::uint64_t min_bytes() const { return links_queue_ ? kMinLinkBytes : kMinBytes; }

  const double target_ms_;
  std::uint64_t limit_bytes_ = kMinBytes;
  Round round_;
  double base_ms_ = 0;                 // of a write without a queue
  std::deque<double> unqueued_ms_;     // of the last rounds in which nearly nothing was ahead
  std::array<double, 3> recent_ms_{};  // of the last rounds
  struct {
    std::uint64_t flight_bytes = 0;  // 0: the last round was in time
    double latency_ms = 0;
  } first_late_;  // of the late rounds in a row
  std::size_t full_rounds_ = 0;
  std::uint64_t used_ms_ = 0;  // when much of the window was last used
  bool lags_ = false, links_queue_ = false;
  std::uint64_t links_queue_until_ms_ = 0;
};

}  // namespace server
