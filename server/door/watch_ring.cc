#include "server/door/watch_ring.h"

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

}  // namespace

void WatchRing::restart(Revision at) {
  first_ += changes_.size();
  changes_.clear();
  index_.clear();
  bytes_ = 0;
  after_ = through_ = at;
}

void WatchRing::add(kv::Changes changes) {
  CHECK(changes.after == through_, "changes follow each other without a gap");
  through_ = changes.through;
  for (Change& change : changes.changes) {
    bytes_ += change.size_bytes();
    changes_.push_back(std::move(change));
    place(first_ + changes_.size() - 1);
  }
  trim();
}

/// Adds a place to a group. Those of changes that are gone are removed here as well, because nobody
/// visits the group of a watch that begins at a future revision.
void WatchRing::append(Group& group, std::uint64_t place) const {
  while (!group.places.empty() && group.places.front() < first_) group.places.pop_front();
  group.places.push_back(place);
  if (group.places.size() <= kPlaces) return;
  group.since = group.places.front() + 1;
  group.places.pop_front();
}

/// Adds a place to the group of this key or prefix, if there is one.
void WatchRing::append(Slots& slots, const std::string& name, std::uint64_t place) const {
  const auto at = slots.find(name);
  if (at == slots.end()) return;
  if (const GroupPtr group = at->second.lock()) {
    append(*group, place);
  } else {
    slots.erase(at);
  }
}

/// There may be thousands of groups. So those of keys and prefixes are looked up, and only the
/// other ranges are compared with the key one by one.
void WatchRing::place(std::uint64_t place) {
  const std::string& key = at(place).event.item.key;
  append(keys_, key, place);
  for (const std::size_t size : prefix_sizes_) {
    if (size > key.size()) break;
    append(prefixes_, key.substr(0, size), place);
  }
  for (auto each = ranges_.begin(); each != ranges_.end();) {
    const GroupPtr group = each->second.lock();
    if (group == nullptr) {
      each = ranges_.erase(each);
      continue;
    }
    if (kv::contains(group->range, key)) append(*group, place);
    ++each;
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
  if (range.end.empty()) return keys_[range.begin];
  if (!is_prefix(range)) return ranges_[{range.begin, range.end}];
  prefix_sizes_.insert(range.begin.size());
  return prefixes_[range.begin];
}

/// Looks only if there are twice as many groups as after the last time. So most calls cost nothing.
void WatchRing::remove_expired() {
  const auto all = [this] { return keys_.size() + prefixes_.size() + ranges_.size(); };
  if (all() <= 2 * slots_left_ + 100) return;
  const auto expired = [](const auto& each) { return each.second.expired(); };
  std::erase_if(keys_, expired);
  std::erase_if(prefixes_, expired);
  std::erase_if(ranges_, expired);
  prefix_sizes_.clear();
  for (const auto& [prefix, group] : prefixes_) prefix_sizes_.insert(prefix.size());
  slots_left_ = all();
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
  while (!group.places.empty() && group.places.front() < first_) group.places.pop_front();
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
