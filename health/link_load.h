// Tells a loaded link from a faulty one. Only the leader's links carry entries, so under load they
// always look worse than the idle links between followers. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

namespace health {

/// One round on the links that carry entries: all those of a leader, or the one to a follower.
struct LinkRound {
  std::uint64_t bytes = 0;      // of entries, on the link that has carried most
  std::uint64_t log_bytes = 0;  // that this member has logged
  double idle_share = 1;        // of the time, a majority had no append in flight
  /// It catches up after an outage. Its first appends are neither timed nor counted.
  bool feeds_returned_member = false;
  // Of the slowest link.
  double append_ms = 0;
  double trip_ms = 0;      // of a small message
  double distance_ms = 0;  // the shortest trip ever
  // The most of any link.
  double loss_ms = 0;          // what lost packets add to a write
  double router_queue_ms = 0;  // by which the median trip exceeds the distance
  double sender_queue_ms = 0;  // by which appends exceed that trip, without `loss_ms`
};

/// Links are loaded if they carry much while they are slow, and appends take longer than small
/// messages. A delay hits both alike, and a link that is broken or very narrow carries little. Nor
/// is it load if they have just carried as much quickly, or lose packets without being full.
class LinkLoad {
 public:
  static constexpr std::uint64_t kMinBytesPerSecond = 150'000;

  /// `is_slow`: the links cost more than those of another member would.
  void round(const LinkRound& links, bool is_slow);
  bool is_loaded() const { return loaded_rounds_ > 0; }
  /// The bytes that are logged in a second, if clients' writes have kept the links full for some
  /// seconds. A follower that catches up does not count.
  std::optional<std::uint64_t> full_rate() const;

 private:
  void follow_slowdown();
  bool has_carried_more() const;
  bool follow_loss();
  LinkRound sum(std::size_t rounds, std::size_t skipped = 0) const;

  std::deque<LinkRound> rounds_;  // the newest first
  std::size_t counted_ = 0;       // so many of them have come since the links became slow
  std::optional<LinkRound> before_slowdown_;  // the sum of half a second
  double quick_bytes_ = 0;  // a second, that the links have lately carried without a queue
  int slow_rounds_ = 0, loaded_rounds_ = 0;  // that are left until each is forgotten
};

}  // namespace health
