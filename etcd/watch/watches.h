// The watches of one call. This member feeds them. While it cannot, because it is cut off or its
// apply lags, another member does, and they come back afterwards. Runs on the thread of the port.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <unordered_map>
#include <vector>

#include "etcd/backend/backend.h"

namespace etcd {

/// Invariant: wherever a watch is served, its sink is told of each change once, and in order.
class Watches : private WatchSink {
 public:
  /// `backend` and `sink` outlive this. The sink may add and cancel watches.
  Watches(Backend& backend, WatchSink& sink) : backend_(backend), sink_(sink) {}
  ~Watches() noexcept(false) override;

  /// Requires: `id` was never used, and options.from is set.
  void add(std::uint64_t id, client::WatchOptions options);
  void cancel(std::uint64_t id);
  /// The sink was told all changes of this watch, or of all watches, up to here. 0: not known yet.
  base::Revision reached(std::uint64_t id) const;
  base::Revision reached() const;
  /// Another member tells its progress only twice a second, unless it is asked.
  void request_progress();
  /// Whether there are watches, and another member is to serve them all.
  bool are_away() const { return !away_.empty() && away_.size() == watches_.size(); }
  /// For how long no member has served some of the watches.
  std::uint64_t unserved_ms() const;

 private:
  kj::Promise<void> tell(const std::vector<Changed>& batches) override;
  bool has_room(bool for_little) const override { return sink_.has_room(for_little); }
  void send_away(std::uint64_t id);
  kj::Promise<void> told_by_another(std::uint64_t id, client::WatchBatch&& batch);
  void ended_by_another(std::uint64_t id, const base::Status& why, base::Revision resume);
  kj::Promise<void> bring_back();

  Backend& backend_;
  WatchSink& sink_;
  /// While a watch is away, its `from` is the first revision that was not told.
  std::unordered_map<std::uint64_t, client::WatchOptions> watches_;
  /// With their ids at Backend::watcher(). 0: the watch waits for this member.
  std::map<std::uint64_t, std::uint64_t> away_;
  std::map<std::uint64_t, std::uint64_t> stranded_ms_;  // since when each of the last kind waits
  std::unique_ptr<WatchFeed> feed_;
  bool brings_back_ = false;
  kj::Promise<void> bringing_back_ = nullptr;
};

}  // namespace etcd
