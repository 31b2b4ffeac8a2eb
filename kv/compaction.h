// Compaction: how old versions of keys are removed. This takes two steps. First Position::compacted
// rises, at the same entry on all members: from then on nobody can read what is older. Then each
// member deletes these rows from its disk when it has time. The apply thread runs both.
#pragma once

#include <optional>
#include <utility>

#include "base/status.h"
#include "kv/overlay.h"
#include "kv/position.h"

namespace kv {

/// Automatic compaction: raises Position::compacted by the rules in Position::retention. It looks
/// only at the state, and not at a clock. So all members do the same without another log entry.
class RetentionRule {
 public:
  /// To be called after each entry. By the rule for the age, one call raises it by at most
  /// kStepsMax revisions, so that no entry takes long. Errors: kIo, kCorrupt, kNewerFormat.
  base::Status advance(RowReader& rows, Position& position);

  static constexpr int kStepsMax = 64;
  /// The rule for the number of revisions acts only once so many more are there than are to be
  /// kept. Otherwise it would act after each write, and look up a timestamp each time.
  static constexpr std::uint64_t slack(std::uint64_t revisions) { return revisions / 8 + 100; }

 private:
  /// The timestamp of a revision.
  base::Result<HybridTime> time_of(Revision revision, RowReader& rows);

  /// The last result of time_of(). While the oldest revision is too young to go, each entry asks
  /// for the same one.
  std::optional<std::pair<Revision, HybridTime>> known_;
};

/// Whether sweep() has removed nothing of the history after this revision. Errors: kIo, kCorrupt,
/// kNewerFormat.
base::Result<bool> is_whole_after(Revision revision, RowReader& rows);

/// Deletes rows that nobody can read any more. Of the versions of a key up to the revision
/// `compacted` it keeps only the newest, and not even that if it is a delete. It reads about
/// `slice_bytes` of rows and stores where the next call, also after a restart, has to go on.
/// Errors: kIo, kCorrupt, kNewerFormat.
base::Result<Swept> sweep(Overlay& overlay, Revision compacted, std::size_t slice_bytes);

}  // namespace kv
