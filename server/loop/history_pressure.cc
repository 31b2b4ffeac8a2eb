#include "server/loop/history_pressure.h"

#include <algorithm>

#include "base/check.h"

namespace server {

bool HistoryPressure::begins_sample(const kv::Position& position, const Room& room,
                                    std::uint64_t now_ms) {
  // The first refusal should already have the right advice.
  if (!room.is_filled_by_puts && room.why_full.empty() && !room.is_near_quota) {
    usage_ = {};
    sampled_at_ = {};
    return false;
  }
  const std::pair now_at(position.compacted, room.state_bytes);
  if (now_ms < next_sample_ms_ || std::exchange(sampled_at_, now_at) == now_at) return false;
  sample_began_ms_ = now_ms;
  next_sample_ms_ = UINT64_MAX;
  return true;
}

void HistoryPressure::sampled(const kv::HistoryUsage& usage, std::uint64_t now_ms) {
  constexpr std::uint64_t kPauseFactor = 4;
  CHECK(next_sample_ms_ == UINT64_MAX, "one sample at a time");
  next_sample_ms_ = now_ms + kPauseFactor * (now_ms - sample_began_ms_);
  usage_ = usage;
}

bool HistoryPressure::is_due(const kv::Position& position, const Room& room) const {
  if (!compacts_ || position.retention != kv::kFirstRetention || !room.is_filled_by_puts)
    return false;
  // The volume may also hold the system, or two more members. Beside more, the history is not to
  // blame.
  const bool is_mostly_old =
      usage_.churn_bytes > std::max(room.state_bytes / 2, room.used_bytes / 4);
  return is_mostly_old || usage_.awaits_space;
}

std::optional<health::LowSpace> HistoryPressure::judge(const kv::Position& position,
                                                       const Room& room) const {
  if (is_due(position, room) && !usage_.awaits_space)
    return health::LowSpace{usage_.compacted, usage_.older_half};
  return room.is_low ? std::optional(health::LowSpace()) : std::nullopt;
}

/// A proposal may be lost or only late. So a repetition has the same revision, and does no harm.
std::optional<base::Revision> HistoryPressure::propose(base::Revision from, base::Revision to,
                                                       const std::string& member,
                                                       std::uint64_t now_ms) {
  constexpr std::uint64_t kRepeatMs = 2000;
  if (!compacts_) return std::nullopt;
  if (!proposal_) proposal_ = Proposal{.to = to, .member = member, .from = from};
  if (now_ms < proposal_->repeat_ms) return std::nullopt;
  proposal_->repeat_ms = now_ms + kRepeatMs;
  return proposal_->to;
}

std::optional<std::string> HistoryPressure::take_report(const kv::Position& position) {
  if (!proposal_ || position.compacted == proposal_->from) return std::nullopt;
  const Proposal ended = *proposal_;
  proposal_.reset();
  if (position.compacted != ended.to) return std::nullopt;  // somebody else has compacted
  return "compacted the history up to revision " + std::to_string(ended.to.value) +
         ": old versions had nearly filled the volume of " + ended.member +
         ". To choose what is kept, see `holdfast compact --help`";
}

}  // namespace server
