#include "health/link_load.h"

#include <algorithm>

#include "health/slow_score.h"

namespace health {
namespace {

constexpr std::size_t kRoundsPerSecond = SlowScore::kSlowRounds;
constexpr std::size_t kFullSeconds = 3, kFullRounds = kFullSeconds * kRoundsPerSecond;
/// The figures of a link outlast its load by two seconds (delay.h).
constexpr int kLoadedRounds = 3 * kRoundsPerSecond;
constexpr double kMaxIdleShare = 0.05;
constexpr double kQuickMs = 5, kFullQueueMs = 40;
constexpr std::size_t kHalf = kRoundsPerSecond / 2;

/// Of the sum of half a second.
double queue_ms(const LinkRound& all) {
  return std::max(0.0, all.append_ms - all.distance_ms) / kHalf;
}

}  // namespace

void LinkLoad::round(const LinkRound& links, bool is_slow) {
  loaded_rounds_ = std::max(0, loaded_rounds_ - 1);
  if (links.feeds_returned_member && is_slow) loaded_rounds_ = kLoadedRounds;
  // Where all links are full, none costs more than another. That load must count, too, since the
  // link that drains last keeps its figures longest.
  is_slow = is_slow || links.sender_queue_ms >= kFullQueueMs;
  // The first slow round is left out, since its bytes may have passed before a fault began.
  const bool counts = slow_rounds_ > 0;
  slow_rounds_ = is_slow ? static_cast<int>(kRoundsPerSecond) : std::max(0, slow_rounds_ - 1);
  rounds_.push_front(links);
  if (rounds_.size() > kFullRounds) rounds_.pop_back();
  if (links.feeds_returned_member) rounds_.clear();
  counted_ = counts ? std::min(counted_ + 1, rounds_.size()) : 0;
  follow_slowdown();
  const bool is_lossy = follow_loss();
  if (before_slowdown_ || has_carried_more()) {
    loaded_rounds_ = 0;
    return;
  }
  const std::size_t rounds = std::min(counted_, kRoundsPerSecond);
  if (!is_slow || is_lossy || rounds < kRoundsPerSecond / 2) return;
  const LinkRound all = sum(rounds);
  const double for_bytes_ms = all.append_ms - all.trip_ms;
  if (all.bytes * kRoundsPerSecond >= kMinBytesPerSecond * rounds &&
      for_bytes_ms > std::max((all.trip_ms - all.distance_ms) / 3, all.distance_ms / 10))
    loaded_rounds_ = kLoadedRounds;
}

/// A slowdown lasts while appends take much longer than before it, and carry hardly more.
void LinkLoad::follow_slowdown() {
  if (rounds_.size() < kRoundsPerSecond) return before_slowdown_.reset();
  const LinkRound now = sum(kHalf), before = before_slowdown_.value_or(sum(kHalf, kHalf));
  const bool is_slowdown = queue_ms(before) < kQuickMs && 2 * before.bytes >= kMinBytesPerSecond &&
                           queue_ms(now) > 3 * queue_ms(before) + kQuickMs &&
                           now.bytes < before.bytes + before.bytes / 8;
  before_slowdown_ = is_slowdown ? std::optional(before) : std::nullopt;
}

/// Returns whether the links lose packets although they are not full. A full link drops packets,
/// too. But then it carries much more than it did without a queue, or both its router and its
/// sender have one. Late trips alone say little: a busy machine has them, too.
bool LinkLoad::follow_loss() {
  // The loss of 1% costs 32 ms on average, and must count in its better rounds, too.
  constexpr double kLossyMs = 15, kDecay = 0.9, kMoreLoad = 1.5;
  if (rounds_.size() < kRoundsPerSecond) return false;
  const LinkRound& now = rounds_.front();
  const auto bytes = static_cast<double>(sum(kRoundsPerSecond).bytes);
  if (now.sender_queue_ms < kQuickMs + now.distance_ms / 4)
    quick_bytes_ = std::max(bytes, now.loss_ms > 0 ? quick_bytes_ : kDecay * quick_bytes_);
  const bool queues =
      now.router_queue_ms >= kQuickMs &&
      std::all_of(rounds_.begin(), rounds_.begin() + kRoundsPerSecond,
                  [](const auto& each) { return each.sender_queue_ms >= kQuickMs; });
  return now.loss_ms >= kLossyMs && !queues && bytes <= kMoreLoad * quick_bytes_;
}

/// Whether the links have lately carried much more without a queue. That shows a link which has
/// narrowed under clients that wait for each answer, and so build no queue.
bool LinkLoad::has_carried_more() const {
  for (std::size_t skipped = kHalf; skipped + kHalf <= rounds_.size(); skipped += kHalf) {
    const LinkRound now = sum(kHalf), before = sum(kHalf, skipped);
    if (queue_ms(before) < kQuickMs && 2 * before.bytes > 3 * now.bytes &&
        2 * now.bytes >= kMinBytesPerSecond)
      return true;
  }
  return false;
}

std::optional<std::uint64_t> LinkLoad::full_rate() const {
  if (!is_loaded() || counted_ < kFullRounds) return std::nullopt;
  const LinkRound all = sum(kFullRounds);
  const bool is_full = all.idle_share <= kMaxIdleShare * kFullRounds &&
                       all.append_ms - all.distance_ms >= kFullQueueMs * kFullRounds;
  const bool catches_up = all.bytes > all.log_bytes + all.log_bytes / 2;
  if (!is_full || catches_up) return std::nullopt;
  return all.log_bytes / kFullSeconds;
}

LinkRound LinkLoad::sum(std::size_t rounds, std::size_t skipped) const {
  LinkRound all{.idle_share = 0};
  for (std::size_t i = 0; i < rounds; ++i) {
    const LinkRound& each = rounds_[skipped + i];
    all.bytes += each.bytes;
    all.log_bytes += each.log_bytes;
    all.idle_share += each.idle_share;
    all.append_ms += each.append_ms;
    all.trip_ms += each.trip_ms;
    all.distance_ms += each.distance_ms;
  }
  return all;
}

}  // namespace health
