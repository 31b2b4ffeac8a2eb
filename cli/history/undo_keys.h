// The work of `holdfast undo`: decides what becomes of each key, and writes the old values back.
// It keeps no state between runs, and only a few replies in memory. Main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/status.h"
#include "cli/history/undo_calls.h"

namespace client::ctl {

/// Undoes what has happened to the keys of `range` after the revision `to`, up to `from`.
struct UndoPlan {
  kv::KeyRange range;
  base::Revision to;
  base::Revision from;
  bool delete_newer = false;  // keys that `to` does not have
};

/// What becomes of a key. The first three are writes.
enum class UndoFate : std::uint8_t {
  kRecreate,
  kRevert,
  kDelete,
  kAlreadyUndone,  // a write after `from` has made it as it was at `to`
  kNewerWrite,     // any other put or delete after `from`
  kNewerKey,       // it stays for lack of `delete_newer`
  kLeased,         // it has a lease at one of the two revisions
  kUnchanged,
};

/// A put or a delete that the plan asks for.
struct UndoChange {
  UndoFate fate;
  std::string key;
  std::string value;        // at `to`
  base::Revision modified;  // as of `from`; 0: the key was missing
  std::size_t bytes;        // of its event for a watch, with the previous value
};

class UndoDeletes;
class UndoFile;
/// What lets an undo outlast a compaction.
struct UndoMemory {
  UndoFile* sink = nullptr;        // gets the changes that are left to be written
  UndoFile* source = nullptr;      // has the changes, so that the two revisions are not read
  std::uint64_t skipped = 0;       // so many of these are done
  UndoDeletes* deletes = nullptr;  // since `source` was begun
};

/// Is called once for each key that exists at one of the two revisions, or else is in the source.
using UndoTally = std::function<void(UndoFate fate, const std::string& key)>;

enum class UndoStep : std::uint8_t {
  kCompare,  // only the two revisions: enough while `from` is the newest
  kPreview,  // also what has happened since
  kWrite,    // the tally hears of a write once it is committed
};

/// Errors: those of the calls; kProtocol.
base::Status undo_keys(const UndoCalls& calls, const UndoPlan& plan, UndoStep step,
                       const UndoTally& tally, const UndoMemory& memory = {});

/// Changes nothing. Errors: kPermissionDenied unless the user may write all keys of the range;
/// those of the calls.
base::Status check_may_write(const UndoCalls& calls, const kv::KeyRange& range);

}  // namespace client::ctl
