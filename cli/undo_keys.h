// The work of `holdfast undo`: decides what becomes of each key, and writes the old values back.
// It keeps no state between runs, and only a few replies in memory. Main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/status.h"
#include "cli/undo_calls.h"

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

/// Is called once for each key that exists at one of the two revisions.
using UndoTally = std::function<void(UndoFate fate, const std::string& key)>;

enum class UndoStep : std::uint8_t {
  kCompare,  // only the two revisions: enough while `from` is the newest
  kPreview,  // also what has happened since
  kWrite,    // the tally hears of a write once it is committed
};

/// Errors: those of the calls; kProtocol.
base::Status undo_keys(const UndoCalls& calls, const UndoPlan& plan, UndoStep step,
                       const UndoTally& tally);

/// Changes nothing. Errors: kPermissionDenied unless the user may write all keys of the range;
/// those of the calls.
base::Status check_may_write(const UndoCalls& calls, const kv::KeyRange& range);

}  // namespace client::ctl
