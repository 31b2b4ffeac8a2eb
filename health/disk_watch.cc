#include "health/disk_watch.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/duration.h"

namespace health {

void DiskWatch::round(const base::DiskCalls& calls, std::uint64_t now_us, std::uint64_t stall_ms,
                      std::uint64_t shared_ms) {
  constexpr std::array kNames = {" a read", " a write", " a sync", " a metadata call"};
  if (now_us - std::exchange(round_us_, now_us) > stall_ms * 1000) awake_us_ = now_us;
  // A read that has hung, or that waited while the process was paused, does not show how slow reads
  // usually are. So it is skipped.
  if (awake_us_ == now_us || !hung_call_.empty()) reads_ = calls.reads;
  judge_reads(calls.reads);
  hung_call_.clear();
  late_call_.clear();
  const std::uint64_t background_ms = 10 * stall_ms;
  if (now_us >= late_until_us_) late_ms_ = 0;
  for (const base::DiskCall& call : calls.pending) {
    const std::uint64_t age_ms = (now_us - std::clamp(call.began_us, awake_us_, now_us)) / 1000;
    if (age_ms < stall_ms / 2) continue;
    const std::string reason = std::string("the disk has not answered") +
                               kNames.at(static_cast<std::size_t>(call.kind)) + " for " +
                               base::format_duration(age_ms);
    const bool is_urgent = call.is_foreground && call.kind == base::DiskCall::Kind::kRead;
    const std::uint64_t limit_ms =
        is_urgent ? 2 * stall_ms : std::max(background_ms, 3 * shared_ms);
    if (hung_call_.empty() && age_ms >= limit_ms) hung_call_ = reason;
    if (late_call_.empty() && (call.is_foreground || age_ms >= background_ms)) late_call_ = reason;
    if (age_ms < late_ms_) continue;
    late_ms_ = age_ms;
    late_until_us_ = now_us + 2 * background_ms * 1000;
  }
}

void DiskWatch::judge_reads(const base::DiskReads& reads) {
  // Reads are slow only if one in twenty is. A few slow ones are normal on a busy disk, or if a
  // thread has waited for the CPU.
  constexpr std::uint64_t kSlowOneIn = 20, kMinWaitUs = 40'000;
  // The verdict lasts until the next slow read can have ended, but for less than a second. So a
  // single read cannot make a member slow.
  constexpr std::uint64_t kRoundUs = 100'000, kMinRounds = 3, kMaxRounds = 7;
  const base::DiskReads before = std::exchange(reads_, reads);
  const std::uint64_t slow = reads.slow - before.slow;
  if (slow_rounds_ > 0) --slow_rounds_;
  if (reads.slow_us - before.slow_us < kMinWaitUs || slow * kSlowOneIn < reads.all - before.all)
    return;
  const std::uint64_t mean_us = (reads.slow_us - before.slow_us) / slow;
  slow_read_ms_ = static_cast<double>(mean_us) / 1000;
  slow_rounds_ = std::min(kMinRounds + mean_us / kRoundUs, kMaxRounds);
}

}  // namespace health
