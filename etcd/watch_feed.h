// How the watches of the etcd port are fed by the member that the port belongs to. Nothing is
// copied or encoded on the way. Runs on the thread of the port.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <kj/async.h>

#include "client/watch.h"
#include "kv/changes.h"

namespace etcd {

/// The next changes of one watch: whole revisions, in order.
struct Changed {
  std::uint64_t watch = 0;
  base::Revision revision{};  // nothing is missing up to here
  std::span<const kv::Change* const> changes{};
  /// Only changes above this revision are told with their previous values.
  base::Revision previous_above{};
  base::Status end{};       // an error ends the watch, as in client::Watcher::OnEnd
  base::Revision resume{};  // where it can go on then; 0: nowhere
};

class WatchSink {
 public:
  virtual ~WatchSink() noexcept(false) = default;
  /// The changes live only during the call. More come once the promise has resolved, and ends at
  /// any time. The promise may outlive the sink.
  virtual kj::Promise<void> tell(const std::vector<Changed>& batches) = 0;
  /// While this is false, no changes come. `for_little`: they take only a few KiB.
  virtual bool has_room(bool /*for_little*/) const { return true; }
};

/// Watches of one user that share a sink. Its methods never call the sink.
class WatchFeed {
 public:
  virtual ~WatchFeed() noexcept(false) = default;
  /// Requires: `id` is in no use, and options.from is set. The watch ends with kUnavailable when
  /// this member cannot serve it, since its state may be old. It counts against the limits all the
  /// same, until it is cancelled or added again.
  virtual void add(std::uint64_t id, const client::WatchOptions& options) = 0;
  virtual void cancel(std::uint64_t id) = 0;
  /// Whether this member would serve a new watch.
  virtual bool is_ready() const = 0;
  /// The sink was told all changes of this watch up to here. 0: that is not known yet.
  virtual base::Revision reached(std::uint64_t id) const = 0;
  /// The same for all watches. It takes no time for those without news.
  virtual base::Revision reached() const = 0;
};

}  // namespace etcd
