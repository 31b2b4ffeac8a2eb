#include "server/threads/log_thread.h"

#include <utility>

#include "base/clock.h"

namespace server {

LogThread::LogThread(storage::LogStore& log, PostToLoop post, Fatal fatal, Activity& activity,
                     base::DurationHistogram& times, ProcessFaults& faults, SpaceProbe& space)
    : log_(log),
      post_(std::move(post)),
      fatal_(std::move(fatal)),
      activity_(activity),
      times_(times),
      faults_(faults),
      space_(space) {}

void LogThread::run() {
  for (;;) {
    std::vector<Work> batch = queue_.wait(1000);
    if (batch.empty()) {
      if (queue_.finished()) return;
      continue;
    }
    const base::Status status = serve(std::move(batch));
    if (status.is_ok()) continue;
    std::vector<LoopEvent> events;
    events.emplace_back(LogFailed{status});
    post_(std::move(events));
    fatal_(status);
    return;
  }
}

/// Writes a batch in order. All writes between two marks of a quarantine share one sync.
base::Status LogThread::serve(std::vector<Work> batch) {
  std::vector<raft::PersistRequest> requests;
  for (std::size_t i = 0; i <= batch.size(); ++i) {
    if (i < batch.size() && std::holds_alternative<raft::PersistRequest>(batch[i])) {
      requests.push_back(std::get<raft::PersistRequest>(std::move(batch[i])));
      continue;
    }
    if (!requests.empty()) {
      if (base::Status status = append_all(requests); !status.is_ok()) return status;
      std::vector<LoopEvent> events;
      events.emplace_back(raft::Persisted{requests.back().ordinal});
      post_(std::move(events));
      requests.clear();
    }
    if (i == batch.size()) break;
    const Busy busy(activity_, base::boot_ms());
    const base::Status status = log_.quarantine(std::get<QuarantineWork>(batch[i]).reason);
    if (!status.is_ok()) return status;
  }
  return base::Status::ok();
}

base::Status LogThread::append_all(std::span<const raft::PersistRequest> requests) {
  const std::uint64_t start_us = base::boot_us();
  const Busy busy(activity_, start_us / 1000);
  faults_.stall_log.hold();
  base::Status status = log_.append(requests);
  std::uint64_t bytes = 0;
  for (const raft::PersistRequest& request : requests) {
    for (const raft::EntryPtr& entry : request.entries) bytes += entry->size_bytes();
  }
  space_.look(bytes);
  times_.record_us(base::boot_us() - start_us);
  return status;
}

}  // namespace server
