#include "server/threads/disk_thread.h"

#include <utility>

#include "base/clock.h"
#include "server/status/divergence.h"
#include "storage/directory/discard.h"
#include "storage/snapshot/snapshot.h"

namespace server {

using base::Code;
using base::Status;

namespace {

/// A scrub reads at most 25 MB a second. That is half of what a slow disk can do, and next to
/// nothing for a fast one.
constexpr std::uint32_t kScrubEveryMs = 5;
constexpr std::size_t kScrubBytes = 128 << 10;

}  // namespace

DiskThread::DiskThread(storage::LogStore& log, SnapshotTransfers::Begin begin, PostToLoop post,
                       Fatal fatal, Activity& activity, LogSink& lines, SpaceProbe& space)
    : log_(log),
      post_(std::move(post)),
      fatal_(std::move(fatal)),
      activity_(activity),
      lines_(lines),
      space_(space),
      transfers_(std::move(begin)) {}

void DiskThread::run() {
  for (;;) {
    std::vector<Work> batch =
        queue_.wait(scrub_ || key_counter_.counts() ? kScrubEveryMs : kWatermarkMs);
    const bool last = batch.empty() && queue_.finished();
    if (last) next_sync_ms_ = 0;  // the watermark is synced once more
    Status status = sync_if_due();
    for (auto work = batch.begin(); status.is_ok() && work != batch.end(); ++work) {
      status = serve(*work);
      if (status.is_ok()) status = sync_if_due();
    }
    if (status.is_ok()) status = continue_scrub();
    if (!status.is_ok()) return fatal_(status);
    if (last) return;
    if (key_counter_.counts()) {
      const Busy busy(activity_, base::boot_ms());
      key_counter_.advance(base::boot_ms(), space_.full());
    }
  }
}

Status DiskThread::sync_if_due() {
  const std::uint64_t now = base::boot_ms();
  if (now < next_sync_ms_) return Status::ok();
  next_sync_ms_ = now + kWatermarkMs;
  const Busy busy(activity_, now);
  space_.measure();
  const Status status = log_.sync_watermark();
  if (save_) save_();
  return status;
}

Status DiskThread::serve(Work& work) {
  const Busy busy(activity_, base::boot_ms());
  if (const auto* load = std::get_if<raft::LoadRequest>(&work)) return serve_load(*load);
  if (const auto* cut = std::get_if<CutWork>(&work)) return serve_cut(*cut);
  if (const auto* discard = std::get_if<DiscardWork>(&work)) return serve_discard(*discard);
  if (const auto* fence = std::get_if<FenceWork>(&work))
    return server::store_fence(fence->member_directory, fence->mark);
  if (const auto* reopen = std::get_if<ReopenWork>(&work)) return serve_reopen(*reopen);
  if (auto* scrub = std::get_if<ScrubWork>(&work)) {
    // A member that catches up applies many scrubs at once. None of those has taken too long.
    const std::uint64_t due_ms = scrub->frozen.position.time.milliseconds();
    const std::uint64_t interval_ms = due_ms - std::exchange(scrub_due_ms_, due_ms);
    const std::uint64_t now_ms = base::boot_ms();
    const std::uint64_t had_ms = now_ms - std::exchange(scrub_began_ms_, now_ms);
    if (scrub_ && had_ms >= interval_ms / 2)
      end_scrub({Code::kOverloaded,
                 "the next scrub is due before this one has read the state: raise --scrub-ms"});
    scrub_.emplace(std::move(scrub->frozen));
    return Status::ok();
  }
  if (auto* count = std::get_if<CountWork>(&work)) {
    key_counter_.begin(std::move(count->frozen), base::boot_ms());
    return Status::ok();
  }
  if (auto* sampler = std::get_if<kv::HistorySampler>(&work)) {
    serve_sample(*sampler);
    return Status::ok();
  }
  return serve_snapshot(work);
}

/// Other work comes between two samples. Errors are left to the reads that matter.
void DiskThread::serve_sample(kv::HistorySampler& sampler) {
  const auto more = sampler.advance();
  if (more.is_ok() && more.value()) return queue_.push(std::move(sampler));
  std::vector<LoopEvent> events;
  events.emplace_back(more.is_ok() ? sampler.usage() : kv::HistoryUsage());
  post_(std::move(events));
}

/// Returns the error with which the member must end. If it is ok, the member goes on.
Status DiskThread::judge_reading(const Status& failure) {
  return judge_ && !failure.is_ok() ? judge_(failure) : Status::ok();
}

/// Reads one slice of the state that is scrubbed. Other work comes between two slices.
Status DiskThread::continue_scrub() {
  if (!scrub_ || base::boot_ms() < next_scrub_ms_) return Status::ok();
  const Busy busy(activity_, base::boot_ms());
  const auto more = scrub_->advance(kScrubBytes);
  next_scrub_ms_ = base::boot_ms() + kScrubEveryMs;
  if (more.is_ok() && more.value()) return Status::ok();
  if (const Status verdict = judge_reading(more.status()); !verdict.is_ok()) {
    return {verdict.code(), "its state cannot be read whole: " + verdict.detail()};
  }
  end_scrub(more.status());
  return Status::ok();
}

void DiskThread::end_scrub(const Status& status) {
  ScrubbedEvent event{scrub_->index(), status, {}};
  if (status.is_ok()) event.digests = scrub_->digests();
  scrub_.reset();
  std::vector<LoopEvent> events;
  events.emplace_back(std::move(event));
  post_(std::move(events));
}

Status DiskThread::serve_discard(const DiscardWork& work) {
  Status status = work.upgrading ? write_divergence(work.member_directory, work.reason) : Status();
  if (status.is_ok()) status = storage::mark_state_for_discard(work.member_directory, work.reason);
  if (!status.is_ok()) return status;
  return {Code::kCorrupt, work.reason + std::string(storage::kSetAsideNext)};
}

Status DiskThread::serve_reopen(const ReopenWork& work) {
  const std::string& reason = work.reopening.reason;
  if (!work.reopening.discards) return {Code::kCorrupt, reason + "; the next start repairs it"};
  Status status = storage::mark_log_for_discard(work.member_directory, reason);
  if (status.is_ok()) status = storage::mark_state_for_discard(work.member_directory, reason);
  if (!status.is_ok()) return status;
  return {Code::kCorrupt,
          reason + "; log and state are put aside at the next start, and come anew"};
}

Status DiskThread::serve_load(const raft::LoadRequest& request) {
  auto entries = log_.load(request.from, request.to, request.limit_bytes);
  if (!entries) {
    lines_.write(LogLevel::kWarn, "entries could not be loaded",
                 {{"from", request.from.value}, {"reason", entries.status().to_string()}});
    // The next start finds out what was lost. Until then, this member may not vote or acknowledge
    // with such a log.
    if (entries.status().code() == Code::kCorrupt) return entries.status();
  }
  std::vector<LoopEvent> events;
  events.emplace_back(
      raft::Loaded{request.peer, request.from,
                   entries ? std::move(entries).value() : std::vector<raft::EntryPtr>()});
  post_(std::move(events));
  return Status::ok();
}

Status DiskThread::serve_cut(const CutWork& work) {
  const Status status = log_.cut(work.through);
  if (!status.is_ok()) return status;
  std::vector<LoopEvent> events;
  events.emplace_back(raft::LogCut{work.through.index});
  post_(std::move(events));
  return Status::ok();
}

/// An error ends the transfer of the snapshot. It ends the member only if the member's own state is
/// damaged.
Status DiskThread::serve_snapshot(Work& work) {
  if (auto* open = std::get_if<OpenWork>(&work)) {
    return tell(transfers_.open(open->request, std::move(open->frozen)));
  } else if (const auto* read = std::get_if<raft::SnapshotReadRequest>(&work)) {
    return tell(transfers_.read(*read));
  } else if (const auto* drop = std::get_if<DropWork>(&work)) {
    transfers_.drop(drop->peer);
  } else if (const auto* store = std::get_if<raft::SnapshotStoreRequest>(&work)) {
    const bool ok = store_chunk(*store);
    if (!ok) {
      lines_.write(LogLevel::kWarn, "a snapshot could not be stored",
                   {{"chunk", store->chunk}, {"reason", transfers_.failure().to_string()}});
    }
    std::vector<LoopEvent> events;
    events.emplace_back(raft::SnapshotStored{store->id, ok});
    post_(std::move(events));
  } else if (auto* take = std::get_if<TakeWork>(&work)) {
    take->take(transfers_.take());
  } else {
    auto& part = std::get<PartWork>(work);
    Status verdict;
    if (part.give) {
      auto next = part.source->next();
      verdict = judge_reading(next.status());
      if (next.is_ok() && next->done) saved_.fetch_add(1, std::memory_order_relaxed);
      part.give(std::move(next));
    }
    part.source.reset();
    return verdict;
  }
  return Status::ok();
}

/// A snapshot must not use up the room that deletes, flushes and compactions need. But a small one
/// may be what makes the disk less full: it replaces the old state, which is large. So it may use
/// half of the reserve, and always a quarter of what is free.
bool DiskThread::store_chunk(const raft::SnapshotStoreRequest& request) {
  const bool cancels = request.data == nullptr;
  if (!cancels) space_.note_chunk();
  space_.measure();
  const bool is_small = (request.chunk + 1) * storage::kChunkBytes <= space_.free_bytes() / 4;
  if (cancels || is_small || space_.free_bytes() >= space_.reserve_bytes() / 2)
    return transfers_.store(request);
  transfers_.refuse({Code::kDiskFull, std::to_string(space_.free_bytes() >> 20) +
                                          " MiB are free, and " + SpaceProbe::kSnapshotAdvice});
  return false;
}

Status DiskThread::tell(raft::SnapshotRead read) {
  Status verdict;
  if (read.data == nullptr) {
    verdict = judge_reading(transfers_.failure());
    lines_.write(LogLevel::kWarn, "a snapshot could not be read",
                 {{"chunk", read.chunk}, {"reason", transfers_.failure().to_string()}});
  }
  std::vector<LoopEvent> events;
  events.emplace_back(std::move(read));
  post_(std::move(events));
  return verdict;
}

}  // namespace server
