// The store's own account of its changes: what a watch of all keys was told, from the first
// revision on. It need not be true. The checkers compare it with what clients were told, so that an
// error on either side shows. Pure; any thread.
#pragma once

#include <cstdint>
#include <vector>

#include "base/status.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// One write at a revision. For a list or a set, `value` is the element that was added. kAbsent:
/// the key was deleted.
struct Change {
  std::uint64_t revision = 0;
  std::uint32_t key = 0;
  std::int64_t value = kAbsent;
  bool operator==(const Change&) const = default;
};

/// Invariant: `changes` are in the order of revisions.
struct Feed {
  bool known = false;
  std::uint64_t end = 0;  // the feed tells of all revisions up to this one
  bool is_lost = false;   // somebody else has compacted the changes after `end`
  std::vector<Change> changes;
  std::vector<std::uint64_t> others;  // revisions that changed nothing in this history
  bool explains(std::uint64_t revision) const;
};

/// Reads the feed from the notes whose f is `feed`. Their value is {end, changes: [[revision key
/// value]…], others: [revision…]}. A key that no operation names is added to the history. Errors:
/// kCorrupt if the revisions are out of order, or if a note cannot be understood.
base::Result<Feed> read_feed(History& history);

}  // namespace jepsen
