#include "sim/member/log_disk.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace sim {
namespace {

constexpr Time kWatermark = 100 * kMillisecond;
constexpr Range kDiskWork{50, 2 * kMillisecond};

}  // namespace

LogDisk::LogDisk(EventQueue& queue, base::Random& random, const DiskBehaviour& behaviour,
                 std::unique_ptr<storage::MemoryLog> log, bool acknowledge_before_sync,
                 LogCompletions completions)
    : queue_(queue),
      random_(random),
      behaviour_(behaviour),
      log_(std::move(log)),
      acknowledge_before_sync_(acknowledge_before_sync),
      completions_(std::move(completions)) {
  later(kWatermark, [this] { sync_watermark(); });
}

LogDisk::~LogDisk() {
  *alive_ = false;
}

void LogDisk::later(Time delay, std::function<void()> work) {
  queue_.after(delay, [alive = alive_, work = std::move(work)] {
    if (*alive) work();
  });
}

// ---- The log thread ----

void LogDisk::append(raft::PersistRequest request) {
  if (failed_) return;
  waiting_.push_back(std::move(request));
  // The sync never starts within the replica's own call, since a real log thread must wake up
  // first.
  if (waiting_.size() == 1 && in_sync_.empty()) later(0, [this] { start_sync(); });
}

void LogDisk::start_sync() {
  if (failed_ || !in_sync_.empty() || waiting_.empty()) return;
  if (behaviour_.fails) return fail({base::Code::kIo, "injected"});
  if (behaviour_.full) return fail({base::Code::kDiskFull, "injected"});
  in_sync_ = std::exchange(waiting_, {});
  if (acknowledge_before_sync_) {
    completions_.persisted(in_sync_.back().ordinal);
  }
  if (base::Status status = log_->write(in_sync_); !status.is_ok()) return fail(std::move(status));
  const Time delay = draw_sync_time();
  later(delay, [this] { finish_sync(); });
  // If a cut is waiting, it is done while the log thread is replacing entries. In the server these
  // two threads can meet like that.
  if (cut_ && truncates()) later(random_.below(delay + 1), [this] { serve_cut(); });
}

/// As in storage::RocksLog, term and vote are synced to the watermark, too.
Time LogDisk::draw_sync_time() {
  const Time delay = behaviour_.sync_delay.draw(random_);
  if (behaviour_.fsync == 0) return delay;
  const bool votes = std::any_of(in_sync_.begin(), in_sync_.end(), [](const auto& request) {
    return request.hard_state.has_value();
  });
  return delay + (votes ? 2 : 1) * random_.between(behaviour_.fsync * 3 / 4, behaviour_.fsync);
}

bool LogDisk::truncates() const {
  return std::any_of(in_sync_.begin(), in_sync_.end(),
                     [](const auto& request) { return request.truncate_from.has_value(); });
}

bool LogDisk::hangs_now() const {
  return behaviour_.hangs || (behaviour_.hangs_at_truncations && truncates());
}

void LogDisk::finish_sync() {
  if (hangs_now()) {
    hung_ = true;
    return;
  }
  hung_ = false;
  if (base::Status status = log_->sync(); !status.is_ok()) return fail(std::move(status));
  const std::vector<raft::PersistRequest> done = std::exchange(in_sync_, {});
  completions_.synced(done);
  later(0, [this] { start_sync(); });
  if (!acknowledge_before_sync_) completions_.persisted(done.back().ordinal);
}

void LogDisk::wake() {
  if (hung_)
    later(0, [this] {
      if (hung_) finish_sync();
    });
}

void LogDisk::fail(base::Status status) {
  failed_ = true;
  completions_.failed(std::move(status));
}

// ---- The disk thread ----

void LogDisk::sync_watermark() {
  CHECK(log_->sync_watermark().is_ok());
  later(kWatermark, [this] { sync_watermark(); });
}

void LogDisk::load(raft::LoadRequest request) {
  later(kDiskWork.draw(random_), [this, request] {
    auto entries = log_->load(request.from, request.to, request.limit_bytes);
    completions_.loaded(request.peer, request.from,
                        entries ? std::move(entries).value() : std::vector<raft::EntryPtr>());
  });
}

void LogDisk::cut(const raft::EntryId& through) {
  cut_ = through;
  later(behaviour_.cut_delay.draw(random_), [this] { serve_cut(); });
}

void LogDisk::serve_cut() {
  if (failed_ || !cut_) return;
  const raft::EntryId through = *std::exchange(cut_, std::nullopt);
  if (base::Status status = log_->cut(through); !status.is_ok()) return fail(std::move(status));
  completions_.was_cut(through.index);
  completions_.cut(through.index);
}

void LogDisk::quarantine(std::string reason) {
  later(kDiskWork.draw(random_), [this, reason] { CHECK(log_->quarantine(reason).is_ok()); });
}

/// No injected fault leads to this while a process runs. If it happens all the same, the run fails
/// with the reason.
void LogDisk::reopen(raft::Reopening reopening) {
  later(kDiskWork.draw(random_), [this, reason = std::move(reopening.reason)] {
    fail({base::Code::kCorrupt, reason});
  });
}

}  // namespace sim
