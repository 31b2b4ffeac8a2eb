#include "server/threads/history_pressure.h"

#include <algorithm>

#include "base/clock.h"
#include "base/wire_names.h"

namespace server {

bool HistoryPressure::is_pressed(const kv::Position& position) const {
  return shared_.config.compact_when_full && position.retention == kv::kFirstRetention &&
         shared_.space.is_filled_by_puts();
}

bool HistoryPressure::begins_sample(const kv::Position& position, std::uint64_t now_ms) {
  const SpaceProbe& space = shared_.space;
  // The first refusal should already have the right advice.
  if (!space.is_filled_by_puts() && !space.full() && space.warning().empty()) {
    usage_ = {};
    sampled_at_ = {};
    return false;
  }
  const std::pair now_at(position.compacted, space.state_bytes());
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

std::optional<health::LowSpace> HistoryPressure::judge(const kv::Position& position) {
  follow_proposal(position);
  SpaceProbe& space = shared_.space;
  // The volume may also hold the system, or two more members. Beside more, the history is not to
  // blame.
  const bool is_mostly_old =
      usage_.churn_bytes > std::max(space.state_bytes() / 2, space.used_bytes() / 4);
  const bool is_due = is_pressed(position) && (is_mostly_old || usage_.awaits_space);
  space.note_history(usage_.old_bytes, is_due);
  if (is_due && !usage_.awaits_space) return health::LowSpace{usage_.compacted, usage_.older_half};
  return space.is_low() ? std::optional(health::LowSpace()) : std::nullopt;
}

/// A proposal may be lost or only late. So a repetition has the same revision, and does no harm.
std::optional<base::Revision> HistoryPressure::propose(base::Revision from, base::Revision to,
                                                       const std::string& member,
                                                       std::uint64_t now_ms) {
  constexpr std::uint64_t kRepeatMs = 2000;
  if (!shared_.config.compact_when_full) return std::nullopt;
  if (!proposal_) proposal_ = Proposal{.to = to, .member = member, .from = from};
  if (now_ms < proposal_->repeat_ms) return std::nullopt;
  proposal_->repeat_ms = now_ms + kRepeatMs;
  return proposal_->to;
}

void HistoryPressure::follow_proposal(const kv::Position& position) {
  if (!proposal_ || position.compacted == proposal_->from) return;
  const Proposal ended = *proposal_;
  proposal_.reset();
  if (position.compacted != ended.to) return;  // somebody else has compacted
  const std::string reason = "compacted the history up to revision " +
                             std::to_string(ended.to.value) +
                             ": old versions had nearly filled the volume of " + ended.member +
                             ". To choose what is kept, see `holdfast compact --help`";
  shared_.lines.write(LogLevel::kWarn, "history compacted for room", {{"reason", reason}});
  shared_.journal.add(
      {base::wall_ms(), base::event::kHistoryCompacted, position.term.value, "", reason});
}

}  // namespace server
