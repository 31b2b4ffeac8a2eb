#include "server/watch/watch_ring.h"

#include <algorithm>

#include "base/check.h"

namespace server {

using kv::Change;
using kv::Revision;

namespace {

/// Whether the range holds exactly the keys that start with its begin.
bool is_prefix(const kv::KeyRange& range) {
  const std::string_view begin = range.begin, end = range.end;
  if (end.empty() || end.size() > begin.size()) return false;
  const std::size_t last = end.size() - 1;
  return begin.substr(0, last) == end.substr(0, last) &&
         static_cast<unsigned char>(begin[last]) + 1 == static_cast<unsigned char>(end[last]) &&
         begin.find_first_not_of('\xff', last + 1) == std::string_view::npos;
}

std::string common_prefix(const kv::KeyRange& range) {
  if (is_prefix(range)) return range.begin;
  if (range.end == kv::kToTheEnd) return "";
  return {range.begin.begin(), std::ranges::mismatch(range.begin, range.end).in1};
}

}  // namespace

void WatchRing::restart(Revision at) {
  first_ += changes_.size();
  changes_.clear();
  index_.clear();
  bytes_ = 0;
  after_ = through_ = at;
}

std::vector<WatchRing::GroupPtr> WatchRing::add(kv::Changes changes) {
  CHECK(changes.after == through_, "changes follow each other without a gap");
  through_ = changes.through;
  std::vector<GroupPtr> touched;
  const std::uint64_t first_new = end();
  for (Change& change : changes.changes) {
    bytes_ += change.size_bytes();
    changes_.push_back(std::move(change));
    place(end() - 1, first_new, touched);
  }
  trim();
  return touched;
}

void WatchRing::forget_old(Group& group) const {
  group.places.erase(group.places.begin(), std::ranges::lower_bound(group.places, first_));
}

/// Adds a place to a group. Those of changes that are gone are removed here as well, because nobody
/// visits the group of a watch that begins at a future revision.
void WatchRing::append(Group& group, std::uint64_t place) const {
  forget_old(group);
  if (group.places.size() == kPlaces) {
    group.since = group.places.front() + 1;
    group.places.erase(group.places.begin());
  }
  group.places.push_back(place);
}

/// There may be many thousands of groups. So only those are looked at whose keys begin as this one.
void WatchRing::place(std::uint64_t place, std::uint64_t first_new,
                      std::vector<GroupPtr>& touched) {
  const std::string& key = at(place).event.item.key;
  const auto offer = [&](const Slot& slot) {
    const GroupPtr group = slot.lock();
    if (group == nullptr || !kv::contains(group->range, key)) return;
    if (group->places.empty() || group->places.back() < first_new) touched.push_back(group);
    append(*group, place);
  };
  if (const auto found = keys_.find(key); found != keys_.end()) offer(found->second);
  for (const std::size_t size : prefix_sizes_) {
    if (size > key.size()) break;
    const auto found = prefixes_.find(key.substr(0, size));
    if (found == prefixes_.end()) continue;
    for (const auto& [range, slot] : found->second) {
      if (range.first > key) break;
      offer(slot);
    }
  }
}

void WatchRing::trim() {
  while (bytes_ > limit_bytes_) {
    // Revisions are removed as a whole, because watches are told of them as a whole.
    const Revision oldest = changes_.front().event.item.modify_revision;
    if (oldest == changes_.back().event.item.modify_revision) return;
    while (changes_.front().event.item.modify_revision == oldest) {
      bytes_ -= changes_.front().size_bytes();
      changes_.pop_front();
      ++first_;
    }
    after_ = oldest;
  }
}

WatchRing::Slot& WatchRing::slot(const kv::KeyRange& range) {
  const auto counted = [this](auto emplaced) -> Slot& {
    slots_ += emplaced.second ? 1 : 0;
    return emplaced.first->second;
  };
  if (range.end.empty()) return counted(keys_.try_emplace(range.begin));
  const std::string prefix = common_prefix(range);
  prefix_sizes_.insert(prefix.size());
  return counted(prefixes_[prefix].try_emplace({range.begin, range.end}));
}

/// Looks only if there are twice as many groups as after the last time. So most calls cost nothing.
void WatchRing::remove_expired() {
  if (slots_ <= 2 * slots_left_ + 100) return;
  const auto expired = [](const auto& each) { return each.second.expired(); };
  slots_ -= std::erase_if(keys_, expired);
  for (auto& [prefix, ranges] : prefixes_) slots_ -= std::erase_if(ranges, expired);
  std::erase_if(prefixes_, [](const auto& each) { return each.second.empty(); });
  prefix_sizes_.clear();
  for (const auto& [prefix, ranges] : prefixes_) prefix_sizes_.insert(prefix.size());
  slots_left_ = slots_;
}

/// Sorting costs about as much as kWalks walks through the ring. So the new changes are sorted in
/// only once new groups have walked that much, as when thousands of watches move here.
void WatchRing::update_index() {
  constexpr std::size_t kWalks = 32;
  if (std::exchange(index_first_, first_) != first_)
    std::erase_if(index_, [this](const auto& each) { return each.second < first_; });
  indexed_ = std::max(indexed_, first_);
  walked_ += end() - indexed_;
  if (walked_ <= kWalks * changes_.size()) return;
  walked_ = 0;
  const auto sorted = static_cast<std::ptrdiff_t>(index_.size());
  for (; indexed_ < end(); ++indexed_) index_.emplace_back(at(indexed_).event.item.key, indexed_);
  std::sort(index_.begin() + sorted, index_.end());
  std::inplace_merge(index_.begin(), index_.begin() + sorted, index_.end());
}

/// Gives a new group the places of the changes that are here already.
void WatchRing::fill(Group& group) {
  update_index();
  const kv::KeyRange& range = group.range;
  const auto low = std::partition_point(index_.begin(), index_.end(),
                                        [&](const auto& each) { return each.first < range.begin; });
  const auto high = std::partition_point(
      low, index_.end(), [&](const auto& each) { return kv::contains(range, each.first); });
  if (static_cast<std::size_t>(high - low) > kPlaces) {
    group.since = end();
    return;
  }
  for (auto each = low; each != high; ++each) group.places.push_back(each->second);
  std::sort(group.places.begin(), group.places.end());
  for (std::uint64_t place = indexed_; place < end(); ++place) {
    if (kv::contains(range, at(place).event.item.key)) append(group, place);
  }
}

WatchRing::GroupPtr WatchRing::group(const kv::KeyRange& range) {
  remove_expired();
  Slot& slot = this->slot(range);
  if (GroupPtr known = slot.lock()) return known;
  const auto group = std::make_shared<Group>(Group{range, {}});
  fill(*group);
  slot = group;
  return group;
}

bool WatchRing::has_news(const Group& group, Revision after) const {
  const std::uint64_t behind = group.places.empty() ? group.since : group.places.back() + 1;
  return behind > first_ && at(behind - 1).event.item.modify_revision > after;
}

std::size_t WatchRing::visit(Group& group, Revision after,
                             const std::function<bool(const Change& change)>& visit) const {
  CHECK(after >= after_, "what is older was let go");
  forget_old(group);
  const auto is_old = [&](const Change& each) { return each.event.item.modify_revision <= after; };
  std::size_t looks = 0;
  if (group.since > first_) {
    const auto listed = changes_.begin() + static_cast<std::ptrdiff_t>(group.since - first_);
    for (auto each = std::partition_point(changes_.begin(), listed, is_old); each != listed;
         ++each) {
      ++looks;
      if (kv::contains(group.range, each->event.item.key) && !visit(*each)) return looks;
    }
  }
  const auto begin = std::partition_point(group.places.begin(), group.places.end(),
                                          [&](std::uint64_t place) { return is_old(at(place)); });
  for (auto each = begin; each != group.places.end(); ++each) {
    ++looks;
    if (!visit(at(*each))) break;
  }
  return looks;
}

}  // namespace server
