#include "server/threads/key_counter.h"

#include <algorithm>
#include <utility>

namespace server {

bool KeyCounter::take_turn(base::Revision revision, std::uint64_t scraped_ms,
                           std::uint64_t now_ms) {
  const std::lock_guard lock(mutex_);
  const bool is_asked_for = scraped_ms != 0 && now_ms < scraped_ms + kAskedForMs;
  if (now_ms < next_turn_ms_ || (is_given_up_ ? !is_asked_for : revision == counted_)) return false;
  is_asked_for_ = is_asked_for;
  next_turn_ms_ = UINT64_MAX;
  return true;
}

std::optional<std::uint64_t> KeyCounter::keys() const {
  const std::lock_guard lock(mutex_);
  return keys_;
}

void KeyCounter::begin(kv::StateSnapshot frozen, std::uint64_t now_ms) {
  const std::lock_guard lock(mutex_);
  count_ = Count{.frozen = std::move(frozen), .began_ms = now_ms, .is_asked_for = is_asked_for_};
}

void KeyCounter::advance(std::uint64_t now_ms, bool is_disk_full) {
  if (!count_ || now_ms < count_->next_slice_ms) return;
  Count& count = *count_;
  count.next_slice_ms = now_ms + kSliceEveryMs;
  const auto page = count.frozen.rows->read(count.cursor, kSliceBytes);
  if (!page.is_ok()) {
    end(std::nullopt, now_ms);
    return;
  }
  for (const kv::EngineRow& row : page->rows) count.keys += row.space == kv::Space::kLatest ? 1 : 0;
  const std::optional<kv::EngineCursor>& next = page->next;
  if (!next || next->space != kv::Space::kLatest) {
    end(count.keys, now_ms);
  } else if (!is_disk_full && (++count.slices < kUnaskedSlices || count.is_asked_for)) {
    count.cursor = *next;
  } else {
    end(std::nullopt, now_ms);
  }
}

void KeyCounter::end(std::optional<std::uint64_t> keys, std::uint64_t now_ms) {
  const std::optional<Count> count = std::exchange(count_, std::nullopt);
  if (!count) return;
  const std::lock_guard lock(mutex_);
  keys_ = keys;
  counted_ = count->frozen.position.revision;
  is_given_up_ = !keys;
  next_turn_ms_ = now_ms + std::max(kMinPauseMs, kPauseFactor * (now_ms - count->began_ms));
}

}  // namespace server
