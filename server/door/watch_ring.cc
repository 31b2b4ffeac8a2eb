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

WatchRing::GroupPtr WatchRing::group(const kv::KeyRange& range) {
  remove_expired();
  Slot& slot = this->slot(range);
  if (GroupPtr known = slot.lock()) return known;
  const auto group = std::make_shared<Group>(Group{range, {}});
  for (std::uint64_t place = first_; place < first_ + changes_.size(); ++place) {
    if (kv::contains(range, at(place).event.item.key)) group->places.push_back(place);
  }
  slot = group;
  return group;
}

bool WatchRing::has_news(const Group& group, Revision after) const {
  return !group.places.empty() && group.places.back() >= first_ &&
         at(group.places.back()).event.item.modify_revision > after;
}

void WatchRing::visit(Group& group, Revision after,
                      const std::function<bool(const Change& change)>& visit) const {
  CHECK(after >= after_, "what is older was let go");
  while (!group.places.empty() && group.places.front() < first_) group.places.pop_front();
  const auto begin = std::partition_point(
      group.places.begin(), group.places.end(),
      [&](std::uint64_t place) { return at(place).event.item.modify_revision <= after; });
  for (auto each = begin; each != group.places.end(); ++each) {
    if (!visit(at(*each))) return;
  }
}

}  // namespace server
