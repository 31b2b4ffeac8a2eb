// LogTail: an outline of the log on disk, kept in memory. It covers all entries that were not cut
// off: it knows the first and the last index, and term and size of each entry, so that nobody has
// to read the disk for them. The owner must guard it against other threads.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "raft/entry.h"
#include "storage/log/log_rows.h"

namespace storage {

/// Describes what is on the disk. While a write replaces the end of the log, readers may load less.
/// Invariants: the entries are marker().index + 1 .. last(); size_bytes() is the sum of their
/// sizes.
class LogTail {
 public:
  LogTail() = default;
  LogTail(raft::EntryId marker, const std::vector<raft::EntryMeta>& metas);

  const raft::EntryId& marker() const { return marker_; }
  base::Index first() const { return marker_.index.next(); }
  base::Index last() const { return marker_.index + metas_.size(); }
  /// Requires: marker().index <= index <= last().
  base::Term term_at(base::Index index) const;
  base::Term last_term() const { return term_at(last()); }
  std::uint64_t size_bytes() const { return size_bytes_; }
  /// The last entry that readers may load; first() - 1 if there is none.
  base::Index last_readable() const;

  /// Call this when a write begins that replaces the entries from `from` on. Readers may no longer
  /// load them. They are still counted until truncate(). Requires: first() <= from.
  void hide_from(base::Index from);
  /// Removes the entries from `from` on. Requires: first() <= from.
  void truncate(base::Index from);
  /// Requires: entry.index is last() + 1.
  void push(const raft::Entry& entry);
  /// Removes the entries up to marker.index. Requires: first() <= marker.index <= last().
  void cut(const raft::EntryId& marker);

 private:
  struct Meta {
    base::Term term;
    std::uint32_t size_bytes = 0;
  };
  raft::EntryId marker_;
  std::deque<Meta> metas_;
  std::uint64_t size_bytes_ = 0;
  std::optional<base::Index> hidden_from_;  // set by hide_from(), cleared by truncate()
};

}  // namespace storage
