#include "etcd/watch/watches.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/clock.h"

namespace etcd {

Watches::~Watches() noexcept(false) {
  for (const auto& [id, there] : away_) backend_.watcher().cancel(there);
}

void Watches::add(std::uint64_t id, client::WatchOptions options) {
  if (feed_ == nullptr) feed_ = backend_.store->watch(*this);
  feed_->add(id, watches_[id] = std::move(options));
}

void Watches::cancel(std::uint64_t id) {
  if (watches_.erase(id) == 0) return;
  if (const auto away = away_.extract(id)) backend_.watcher().cancel(away.mapped());
  stranded_ms_.erase(id);
  feed_->cancel(id);
}

base::Revision Watches::reached(std::uint64_t id) const {
  return away_.contains(id) ? base::Revision(watches_.at(id).from.value - 1) : feed_->reached(id);
}

base::Revision Watches::reached() const {
  base::Revision least(UINT64_MAX);
  if (away_.size() < watches_.size()) least = feed_->reached();
  for (const auto& [id, there] : away_) least = std::min(least, reached(id));
  return least;
}

void Watches::request_progress() {
  if (!away_.empty()) backend_.watcher().request_progress();
}

std::uint64_t Watches::unserved_ms() const {
  if (away_.empty()) return 0;
  const std::uint64_t stranded_ms =
      stranded_ms_.empty() ? 0 : base::boot_ms() - stranded_ms_.begin()->second;
  return std::max(stranded_ms, backend_.watcher().silent_ms());
}

/// What this member tells.
kj::Promise<void> Watches::tell(const std::vector<Changed>& batches) {
  std::vector<Changed> passed;
  for (const Changed& batch : batches) {
    const auto at = watches_.find(batch.watch);
    if (at == watches_.end()) continue;
    if (batch.end.code() == base::Code::kUnavailable) {
      if (batch.resume) at->second.from = batch.resume;
      send_away(batch.watch);
      continue;
    }
    if (!batch.end.is_ok()) watches_.erase(at);
    passed.push_back(batch);
  }
  return passed.empty() ? kj::READY_NOW : sink_.tell(passed);
}

void Watches::send_away(std::uint64_t id) {
  // Thousands of watches may be away, and each would put a large revision together for itself.
  client::WatchOptions options = watches_.at(id);
  options.any_size = false;
  options.all_previous = false;  // WatchWriter reads them, within the memory of the port
  away_[id] = backend_.watcher().watch(
      std::move(options),
      [this, id](client::WatchBatch&& batch) { return told_by_another(id, std::move(batch)); },
      [this, id](const base::Status& why, base::Revision resume) {
        ended_by_another(id, why, resume);
      });
  if (!std::exchange(brings_back_, true)) bringing_back_ = bring_back().eagerlyEvaluate(nullptr);
}

kj::Promise<void> Watches::told_by_another(std::uint64_t id, client::WatchBatch&& batch) {
  backend_.state.term = std::max(backend_.state.term, batch.header.term);
  client::WatchOptions& options = watches_.at(id);
  options.from = std::max(options.from, batch.revision.next());
  if (batch.events.empty()) return kj::READY_NOW;
  std::vector<kv::Change> changes;
  std::vector<const kv::Change*> pointers;
  changes.reserve(batch.events.size());
  for (client::WatchEvent& each : batch.events)
    pointers.push_back(&changes.emplace_back(std::move(each.event), std::move(each.previous)));
  return sink_.tell({{.watch = id, .revision = batch.revision, .changes = pointers}});
}

/// The limits of another member's client port end no watch.
void Watches::ended_by_another(std::uint64_t id, const base::Status& why, base::Revision resume) {
  away_.at(id) = 0;
  if (why.code() == base::Code::kTooLarge || why.code() == base::Code::kOverloaded) {
    stranded_ms_.emplace(id, base::boot_ms());
    return;
  }
  away_.erase(id);
  feed_->cancel(id);
  watches_.erase(id);
  std::ignore = sink_.tell({{.watch = id, .end = why, .resume = resume}});
}

kj::Promise<void> Watches::bring_back() {
  constexpr kj::Duration kLookEvery = 250 * kj::MILLISECONDS;
  return backend_.state.timer.afterDelay(kLookEvery).then([this]() -> kj::Promise<void> {
    if (!away_.empty() && !feed_->is_ready()) return bring_back();
    for (const auto& [id, there] : std::exchange(away_, {})) {
      backend_.watcher().cancel(there);
      feed_->add(id, watches_.at(id));
    }
    stranded_ms_.clear();
    brings_back_ = false;
    return kj::READY_NOW;
  });
}

}  // namespace etcd
