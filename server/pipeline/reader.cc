#include "server/pipeline/reader.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/disk_calls.h"

namespace server {
namespace {

constexpr std::size_t kMaxSlices = 2;  // with a second one the thread need not wait for the door

/// Like kv::Reading, over a state that others read, too.
class RangeReading {
 public:
  RangeReading(std::shared_ptr<kv::StateSnapshot> state, std::vector<kv::RangeOperation> ranges,
               Reader::Sizes sizes)
      : state_(std::move(state)), ranges_(std::move(ranges)), sizes_(std::move(sizes)) {}

  base::Result<bool> advance(kv::TransactionResult& result) {
    kv::ReadBudget budget{.bytes = 2 * Reader::kSliceBytes, .is_late = base::ReadPatience()};
    const kv::Position& now = state_->position;
    result.revision = now.revision;
    while (result.results.size() < ranges_.size()) {
      if (!scan_) {
        const kv::RangeOperation& range = ranges_[result.results.size()];
        const auto at = kv::revision_of_read(range, kv::past_of(now), *state_->rows);
        if (!at) return at.status();
        scan_.emplace(range, at.value(), now.compacted, room_);
        scan_->skip_other_versions();
        if (sizes_ != nullptr) scan_->measure_values(*sizes_);
      }
      if (base::Status status = scan_->advance(*state_->rows, budget); !status.is_ok())
        return status;
      if (!scan_->done()) return false;
      result.results.emplace_back(scan_->take());
      scan_.reset();
    }
    return true;
  }

 private:
  const std::shared_ptr<kv::StateSnapshot> state_;
  const std::vector<kv::RangeOperation> ranges_;
  const Reader::Sizes sizes_;
  kv::ReplyRoom room_{kv::Limits().range_bytes};
  std::optional<kv::RangeScan> scan_;
};

}  // namespace

void Reader::finish(std::unique_ptr<kv::Reading> reading, Receiver receiver) {
  add(
      [rest = std::shared_ptr(std::move(reading))](
          kv::TransactionResult& result) -> base::Result<bool> {
        if (base::Status status = rest->advance(kSliceBytes, base::ReadPatience()); !status.is_ok())
          return status;
        if (!rest->done()) return false;
        result = rest->take();
        return true;
      },
      std::move(receiver));
}

void Reader::read(std::shared_ptr<kv::StateSnapshot> state, std::vector<kv::RangeOperation> ranges,
                  Sizes sizes, Receiver receiver) {
  const auto reading =
      std::make_shared<RangeReading>(std::move(state), std::move(ranges), std::move(sizes));
  add([reading](kv::TransactionResult& result) { return reading->advance(result); },
      std::move(receiver));
}

void Reader::add(Slice slice, Receiver receiver) {
  queue(std::make_shared<Job>(std::make_shared<Work>(std::move(slice)), std::move(receiver)),
        false);
  run();
}

void Reader::queue(JobPtr job, bool first) {
  const void* connection = job->receiver.connection;
  const auto found = std::ranges::find(lines_, connection, &Line::connection);
  auto& jobs = (found == lines_.end() ? lines_.emplace_back(connection) : *found).jobs;
  ++waiting_;
  jobs.insert(first ? jobs.begin() : jobs.end(), std::move(job));
}

void Reader::run() {
  while (running_.size() < kMaxSlices && !lines_.empty()) {
    Line line = std::move(lines_.front());
    lines_.pop_front();
    const JobPtr job = std::move(line.jobs.front());
    line.jobs.pop_front();
    --waiting_;
    if (!line.jobs.empty()) lines_.push_back(std::move(line));
    if (!job->receiver.is_wanted()) continue;
    running_.push_back(job);
    thread_([work = job->work] { work->complete = work->slice(work->result); },
            [this] { sliced(); });
  }
}

void Reader::sliced() {
  const JobPtr job = std::move(running_.front());
  running_.pop_front();
  Work& work = *job->work;
  if (!work.complete) {
    fail_(work.complete.status());
    job->receiver.done(work.complete.status());
  } else if (work.complete.value()) {
    job->receiver.done(std::move(work.result));
  } else {
    queue(job, true);
  }
  run();
}

}  // namespace server
