// The Raft log as the core keeps it in memory: term, hash and size of every entry, and the payloads
// of the newest ones. So the core can compare logs without waiting for a disk. The log on the disk
// is in storage/. Runs on the loop thread, without clock, lock or I/O.
#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "raft/entry.h"

namespace raft {

/// Invariants (each CHECKed):
/// - Term, hash and size are known from first() to last(), without a gap. Of the entry before
///   first() term and hash are known, too, so that a follower's log can be compared there.
/// - Payloads are in memory from cached_from() to last(), without a gap.
class Log {
 public:
  /// `marker`: the entry before the first one. `entries`: the last entries of the log, with their
  /// payloads. `floor_time`: the timestamp of the entry before them, or zero if there is none.
  Log(const EntryId& marker, std::vector<EntryMeta> metas, std::vector<EntryPtr> entries,
      HybridTime floor_time);

  Index first() const { return marker_.index.next(); }
  Index last() const { return marker_.index + metas_.size(); }
  Index cached_from() const { return Index(last().value + 1 - cache_.size()); }
  Term last_term() const { return term_at(last()); }
  ChainHash last_hash() const { return hash_at(last()); }
  /// The timestamp of the last entry; zero if it is not known.
  HybridTime last_time() const;

  /// Whether term and hash at `index` are known: from first() - 1 to last().
  bool knows(Index index) const { return index >= marker_.index && index <= last(); }
  /// Requires: knows(index).
  Term term_at(Index index) const;
  ChainHash hash_at(Index index) const;
  /// Requires: first() <= index <= last().
  std::uint32_t size_at(Index index) const;
  /// Requires: cached_from() <= index <= last().
  const EntryPtr& entry_at(Index index) const;
  /// The first known index of the unbroken run of entries that have the same term as the one at
  /// `index`. Takes time in proportion to that run. Requires: knows(index).
  Index first_of_term_at(Index index) const;

  /// The entries from `from` on, until their sizes reach `limit_bytes`; at least one. Requires:
  /// cached_from() <= from <= last().
  std::vector<EntryPtr> slice(Index from, std::size_t limit_bytes) const;

  /// Requires: entry->index == last() + 1.
  void append(EntryPtr entry);
  /// Removes the end of the log, from `from` on. Requires: first() <= from.
  void truncate(Index from);
  /// Removes the beginning of the log, up to `through`. Does nothing if that is gone already.
  /// Requires: through <= last().
  void cut(Index through);
  /// Empties the log. The next entry follows `marker`, which has the timestamp `time`.
  void restart(const EntryId& marker, HybridTime time);
  /// Drops the oldest payloads from memory while all of them take more than `limit_bytes`. Payloads
  /// from `keep_from` on always stay.
  void evict(Index keep_from, std::size_t limit_bytes);

 private:
  template <class>
  friend struct Fields;

  void drop_front();
  const EntryMeta& meta(Index index) const;

  EntryId marker_;  // the entry before first()
  std::deque<EntryMeta> metas_;
  std::deque<EntryPtr> cache_;
  std::size_t cache_bytes_ = 0;  // the sizes of all entries in cache_
  HybridTime floor_time_;        // the timestamp of the entry before cached_from()
};

}  // namespace raft
