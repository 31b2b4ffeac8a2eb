// Decides whether this member is stalled, and says why in words. Keeps the invariant that work
// which moves is never called stalled, however slow it is.
#include "raft/stall.h"

#include "base/duration.h"

namespace raft {

namespace {

std::string nothing(const char* has_happened, const PendingAge& age, std::uint32_t tick_ms) {
  return "no " + std::string(has_happened) + " for " +
         base::format_duration(std::uint64_t{age.ticks()} * tick_ms);
}

}  // namespace

/// A write of term and vote takes two fsyncs, so twice the usual time is no stall yet.
std::uint32_t stall_limit(std::uint32_t expected, std::uint32_t stall_ticks) {
  const std::uint32_t max = kMaxStallFactor * stall_ticks;
  return std::clamp(3 * std::min(expected, max), stall_ticks, max);
}

StallCause Stall::cause(std::uint32_t stall_ticks) const {
  if (log.ticks() >= log_limit(stall_ticks)) return StallCause::kLog;
  if (apply.ticks() >= stall_limit(apply.others(), stall_ticks)) return StallCause::kApply;
  return fit ? StallCause::kNone : StallCause::kUnfit;
}

std::string Stall::reason(StallCause cause, std::uint32_t tick_ms) const {
  if (cause == StallCause::kLog) return nothing("log write has completed", log, tick_ms);
  if (cause == StallCause::kApply) return nothing("entry was applied", apply, tick_ms);
  return unfit_reason.empty() ? "unfit by its own assessment" : unfit_reason;
}

}  // namespace raft
