// Compaction: how old versions of keys are removed. This takes two steps. First Position::compacted
// rises, at the same entry on all members: from then on nobody can read what is older. Then each
// member deletes these rows from its disk when it has time. The apply thread runs both.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "kv/engine.h"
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

/// Deletes rows that nobody can read any more. Of the versions of a key up to the compacted
/// revision it keeps only the newest, and not even that if it is a delete.
///
/// A version has a row in kVersions and an event. The row goes first. The event goes later, in one
/// batch with the place up to which the sweep has come. So after a crash, and in a snapshot, each
/// version has its event, and the history is whole from the stored place on. The sweep then repeats
/// its work from there.
class Sweeper {
 public:
  /// Reads about `slice_bytes` of events, and notes the versions that they have replaced.
  /// Requires: `engine` has all events up to `compacted`. Errors: kIo, kCorrupt, kNewerFormat.
  base::Result<Swept> sweep(Engine& engine, Revision compacted, std::size_t slice_bytes);
  /// Whether commit() has anything to do, and about how much memory that takes.
  bool has_advanced() const { return has_advanced_; }
  std::size_t size_bytes() const { return size_bytes_; }
  /// Removes the versions that were noted. Requires: `engine` has a position in which they are
  /// compacted. Errors: as Engine::commit.
  base::Status commit(Engine& engine);
  /// Whether nothing of the history after this revision was removed. Errors: as sweep().
  base::Result<bool> is_whole_after(Revision revision, RowReader& rows);

 private:
  base::Status load(RowReader& rows);

  /// The key of the event with which sweep() goes on; empty: it has never run.
  std::optional<std::string> place_;
  std::vector<std::string> dead_versions_, dead_events_;  // the keys of their rows
  std::size_t size_bytes_ = 0;
  bool has_advanced_ = false;
};

}  // namespace kv
