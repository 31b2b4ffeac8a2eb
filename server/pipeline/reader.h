// Long reads. The apply thread only begins them. They go on over a snapshot, on the reader thread,
// a slice at a time. Connections take turns, and the reads of one connection go in order. Door
// thread.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "server/pipeline/ports.h"

namespace server {

class Reader {
 public:
  static constexpr std::size_t kSliceBytes = 1 << 20;

  using Sizes = std::shared_ptr<std::vector<std::size_t>>;

  struct Receiver {
    const void* connection = nullptr;  // only compared
    /// Called before each slice. If it returns false, the read ends without a result.
    std::function<bool()> is_wanted;
    std::function<void(base::Result<kv::TransactionResult>)> done;
  };

  /// `fail` hears of each error, since it may be one of the disk.
  Reader(Background thread, std::function<void(const base::Status&)> fail)
      : thread_(std::move(thread)), fail_(std::move(fail)) {}

  void finish(std::unique_ptr<kv::Reading> reading, Receiver receiver);
  /// Reads ranges of a state, with the limits of one reply. It checks no rights. `sizes`: null,
  /// or as in kv::RangeScan::measure_values().
  void read(std::shared_ptr<kv::StateSnapshot> state, std::vector<kv::RangeOperation> ranges,
            Sizes sizes, Receiver receiver);
  /// The reads that wait for their next slice.
  std::size_t waiting() const { return waiting_; }

 private:
  /// Reader thread. Returns whether the result is complete.
  using Slice = std::function<base::Result<bool>(kv::TransactionResult& result)>;
  /// All that the reader thread touches. It may outlive the door.
  struct Work {
    Slice slice;
    base::Result<bool> complete = false;
    kv::TransactionResult result{};
  };
  struct Job {
    std::shared_ptr<Work> work;
    Receiver receiver;
  };
  using JobPtr = std::shared_ptr<Job>;
  struct Line {
    const void* connection;
    std::deque<JobPtr> jobs{};  // never empty
  };

  void add(Slice slice, Receiver receiver);
  void queue(JobPtr job, bool first);
  void run();
  void sliced();

  const Background thread_;
  const std::function<void(const base::Status&)> fail_;
  std::deque<Line> lines_;  // the front one has the next turn
  std::size_t waiting_ = 0;
  std::deque<JobPtr> running_;  // of which the thread has a slice, in its order
};

}  // namespace server
