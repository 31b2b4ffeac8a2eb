// The newest changes of the store, in memory, and which of them lie in each range that is watched.
// Watches that keep up are fed from here. A watch that needs older changes reads the history on
// disk instead (watch_hub.h). Door thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "kv/changes.h"
#include "kv/types.h"

namespace server {

/// Invariants:
/// - It holds all changes of the revisions above after(), up to through(), and no others.
/// - It holds about kBytes of them at most, but always the whole newest revision.
/// - A group holds at most kPlaces places, however many changes lie in its range.
/// The place of a change is its number, counted from the first change that was ever added.
class WatchRing {
 public:
  static constexpr std::size_t kBytes = 8 << 20;
  static constexpr std::size_t kPlaces = 256;

  /// A range that is watched. All watches of the same range share one group.
  struct Group {
    kv::KeyRange range;
    std::vector<std::uint64_t> places;  // of the changes that lie in the range, from `since` on
    std::uint64_t since = 0;  // before this place, visit() compares each key with the range
    /// Its watches, by stream and id. The owner keeps them.
    std::set<std::pair<std::uint64_t, std::uint64_t>> watches{};
  };
  using GroupPtr = std::shared_ptr<Group>;

  explicit WatchRing(std::size_t limit_bytes = kBytes) : limit_bytes_(limit_bytes) {}

  kv::Revision after() const { return after_; }
  kv::Revision through() const { return through_; }
  std::size_t bytes() const { return bytes_; }
  /// Drops all changes. The next ones must be those after revision `at`.
  void restart(kv::Revision at);
  /// Adds the changes that follow, and returns the groups that have some of them. Requires:
  /// changes.after is through().
  std::vector<GroupPtr> add(kv::Changes changes);
  /// The group of this range. It lives for as long as somebody holds it.
  GroupPtr group(const kv::KeyRange& range);
  /// Calls `visit` with each change of the group above revision `after`, in order, until it returns
  /// false. Returns how many changes it has looked at. Requires: after >= after().
  std::size_t visit(Group& group, kv::Revision after,
                    const std::function<bool(const kv::Change& change)>& visit) const;
  /// False if the group has no change above revision `after`. True: it may have one.
  bool has_news(const Group& group, kv::Revision after) const;

 private:
  using Slot = std::weak_ptr<Group>;
  /// Groups by the begin and end of their range.
  using Ranges = std::map<std::pair<std::string, std::string>, Slot>;

  Slot& slot(const kv::KeyRange& range);
  void remove_expired();
  void update_index();
  void fill(Group& group);
  void forget_old(Group& group) const;
  void append(Group& group, std::uint64_t place) const;
  void place(std::uint64_t at, std::uint64_t first_new, std::vector<GroupPtr>& touched);
  void trim();
  const kv::Change& at(std::uint64_t place) const { return changes_[place - first_]; }
  std::uint64_t end() const { return first_ + changes_.size(); }

  const std::size_t limit_bytes_;
  kv::Revision after_, through_;
  std::deque<kv::Change> changes_;
  std::uint64_t first_ = 0;  // the place of changes_.front()
  std::size_t bytes_ = 0;
  std::unordered_map<std::string, Slot> keys_;  // the groups of single keys
  /// The other groups, by the prefix that all keys of their range have.
  std::unordered_map<std::string, Ranges> prefixes_;
  std::set<std::size_t> prefix_sizes_;  // how long these prefixes are
  std::size_t slots_ = 0;               // in keys_ and prefixes_
  std::size_t slots_left_ = 0;  // how many there were after expired groups were last removed
  /// Keys and places of the changes before the place indexed_, by key. Only new groups need it, so
  /// only they bring it up to date. Until then it may name changes that are gone.
  std::vector<std::pair<std::string_view, std::uint64_t>> index_;
  std::uint64_t indexed_ = 0;
  std::uint64_t index_first_ = 0;  // what first_ was when index_ was last brought up to date
  std::size_t walked_ = 0;         // changes that new groups have looked at without the index
};

}  // namespace server
