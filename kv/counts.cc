#include "kv/counts.h"

#include <algorithm>
#include <utility>

namespace kv {

void Counts::record_from(Revision now) {
  if (!last_read_) complete_from_ = std::max(complete_from_, now);
  last_read_ = now;
}

void Counts::add(Revision revision, std::string_view key, bool created) {
  if (!last_read_) return;
  changes_.push_back({revision, std::string(key), created});
  bytes_ += changes_.back().size_bytes();
  for (; bytes_ > kMaxBytes; changes_.pop_front()) {
    complete_from_ = std::max(complete_from_, changes_.front().revision);
    if (complete_from_ > last_read_) return stop(complete_from_);
    bytes_ -= changes_.front().size_bytes();
  }
}

void Counts::roll_back(Revision revision) {
  for (; !changes_.empty() && changes_.back().revision == revision; changes_.pop_back())
    bytes_ -= changes_.back().size_bytes();
}

void Counts::stop(Revision complete_from) {
  *this = {};
  complete_from_ = complete_from;
}

void Counts::remember(RangeCount count) {
  if (!last_read_ || count.revision < complete_from_) return;
  const auto known = std::ranges::find(counts_, count.range, &RangeCount::range);
  if (known != counts_.end()) {
    if (known->revision > count.revision) count = std::move(*known);
    counts_.erase(known);
  }
  if (counts_.size() == kMaxRanges) counts_.pop_front();
  counts_.push_back(std::move(count));
}

std::optional<std::uint64_t> Counts::derive(const KeyRange& range, Revision at) {
  const auto known = std::ranges::find(counts_, range, &RangeCount::range);
  if (known == counts_.end()) return std::nullopt;
  const Revision older = std::min(known->revision, at), newer = std::max(known->revision, at);
  if (older < complete_from_) return std::nullopt;
  std::uint64_t keys = known->keys;
  for (auto each = std::ranges::upper_bound(changes_, older, {}, &KeyChange::revision);
       each != changes_.end() && each->revision <= newer; ++each) {
    // On the way into the past, a create takes a key away.
    if (contains(range, each->key)) each->created == (at == newer) ? ++keys : --keys;
  }
  remember({range, at, keys});
  return keys;
}

}  // namespace kv
