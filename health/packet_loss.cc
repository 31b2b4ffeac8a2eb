#include "health/packet_loss.h"

#include <algorithm>

namespace health {
namespace {

constexpr std::size_t kLossRounds = 20;
constexpr int kMinLossyRounds = 3;
/// The shortest retransmission timeout of Linux.
constexpr double kRetransmitMs = 200;
/// A write waits for about so many segments on the leader's links: its call, its append and their
/// answers, and those before each of them on the same connection.
constexpr double kSegmentsOfWrite = 16;
/// A link that has lost a few segments could by chance have lost so many more.
constexpr std::uint64_t kSparedSegments = 4;

}  // namespace

void LossMeter::end_round(std::uint64_t sent, std::uint64_t lost) {
  if (!rounds_.empty() && sent < rounds_.back().sent) rounds_.clear();
  if (rounds_.size() > kLossRounds) rounds_.pop_front();
  rounds_.push_back({sent, lost});
}

double LossMeter::cost_ms() const {
  int lossy = 0;
  for (std::size_t i = 1; i < rounds_.size(); ++i) lossy += rounds_[i].lost > rounds_[i - 1].lost;
  return lossy < kMinLossyRounds ? 0 : cost_with(0);
}

double LossMeter::possible_cost_ms() const {
  return rounds_.empty() ? 0 : cost_with(kSparedSegments);
}

double LossMeter::cost_with(std::uint64_t more_lost) const {
  const Totals &first = rounds_.front(), &last = rounds_.back();
  // `lost` falls when a segment turns out to have been sent again for nothing.
  if (last.lost <= first.lost || last.sent == first.sent) return 0;
  const double share = static_cast<double>(last.lost - first.lost + more_lost) /
                       static_cast<double>(last.sent - first.sent);
  return std::min(1.0, share * kSegmentsOfWrite) * kRetransmitMs;
}

}  // namespace health
