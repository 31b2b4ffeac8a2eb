// Reads the changes of all keys after a revision, in order. Watches are fed with them. The apply
// thread runs it.
#pragma once

#include <optional>
#include <vector>

#include "base/status.h"
#include "kv/engine.h"
#include "kv/reading.h"
#include "kv/types.h"

namespace kv {

struct Change {
  Event event{};
  /// What the key held before. nullopt: nothing, or it was not asked for, or did not fit into
  /// kPreviousBytes.
  std::optional<KeyValue> previous{};
  std::size_t size_bytes() const;
  bool operator==(const Change&) const = default;
};

/// All changes in the revisions above `after`, up to and including `through`.
struct Changes {
  Revision after{};
  Revision through{};
  std::vector<Change> changes{};
  std::size_t bytes = 0;  // the size of all changes
};

/// The previous values of one revision may take so much; further ones are left out.
inline constexpr std::size_t kPreviousBytes = 1 << 20;

/// Reads the changes after the revision `after`, until it has read `slice_bytes`, previous values
/// included. A revision is never split, and at least one is returned if there is one. `previous`:
/// read also what the keys held before; if there are `ranges`, only for the keys in them. If
/// `after` is not below past.revision, the result is empty and its `through` is `after`. Errors:
/// kCompacted, with the oldest revision that can be watched; kIo, kCorrupt, kNewerFormat.
///
/// With `fragment_from`, it reads only the next revision, from that sub-index on, and may stop
/// within it. Then `through` is `after`.
base::Result<Changes> changes(Revision after, bool previous, const std::vector<KeyRange>& ranges,
                              std::size_t slice_bytes, const Past& past, RowReader& rows,
                              std::optional<std::uint32_t> fragment_from = {});

}  // namespace kv
