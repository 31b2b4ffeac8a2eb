#include "storage/state/waiting_removals.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace storage {

void WaitingRemovals::add(std::vector<std::string> keys, kv::EngineRow note) {
  constexpr std::size_t kSortedAtOnce = 8192;  // to sort all at the end would pause the writes
  std::ranges::move(keys, std::back_inserter(keys_));
  note_ = std::move(note);
  if (keys_.size() - sorted_ >= kSortedAtOnce) sort();
}

void WaitingRemovals::note_event(std::size_t bytes) {
  if (empty()) return;
  ++events_;
  event_bytes_ += bytes;
}

void WaitingRemovals::sort() {
  const auto rest = keys_.begin() + static_cast<std::ptrdiff_t>(sorted_);
  std::sort(rest, keys_.end());
  std::inplace_merge(keys_.begin(), rest, keys_.end());
  sorted_ = keys_.size();
}

kv::EngineBatch WaitingRemovals::take() {
  sort();
  kv::EngineBatch batch;
  batch.changes.reserve(keys_.size() + 1);
  for (std::string& key : keys_) batch.remove(kv::Space::kHistory, std::move(key));
  if (!empty()) batch.put(note_.space, std::move(note_.key), std::move(note_.value));
  *this = WaitingRemovals();
  return batch;
}

}  // namespace storage
