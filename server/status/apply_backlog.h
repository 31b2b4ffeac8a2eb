// ApplyBacklog: how long committed entries wait until they are applied. Without load that is a
// moment. If it stays long, more writes come in than this member can apply, and the door lets in
// fewer calls (server/pipeline/admission.h). The loop thread writes it, any thread may read it.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <utility>

#include "base/ids.h"
#include "base/metrics.h"

namespace server {

class ApplyBacklog {
 public:
  /// Loop thread, in each turn.
  void note(base::Index commit, base::Index applied, std::uint64_t now_us) {
    if (commit > (committed_.empty() ? applied : committed_.back().first)) {
      committed_.emplace_back(commit, now_us);
    }
    while (!committed_.empty() && committed_.front().first <= applied) {
      waits_.record_us(now_us - committed_.front().second);
      committed_.pop_front();
    }
    waits_us_.store(committed_.empty() ? 0 : now_us - committed_.front().second,
                    std::memory_order_relaxed);
  }
  /// How long the oldest committed entry has waited to be applied; 0: none waits. Any thread.
  std::uint64_t waits_us() const { return waits_us_.load(std::memory_order_relaxed); }
  /// How long each rise of the commit index has taken to be applied. Any thread.
  base::DurationHistogram::Reading waits() const { return waits_.read(); }

 private:
  /// Commit indexes that are not applied yet, and when each was reached; the oldest first.
  std::deque<std::pair<base::Index, std::uint64_t>> committed_;
  std::atomic<std::uint64_t> waits_us_{0};
  base::DurationHistogram waits_;
};

}  // namespace server
