// Converts a data directory of format 1 to today's format. Only this folder knows format 1. Blocks.
//
// The members of a cluster convert their directories alone, and their logs may end at different
// entries. A member cannot tell which of its last entries were committed. So each voter applies all
// of them, and the first election chooses one state for everybody:
// - The voters are unbound, as in a new cluster. So the leader needs every vote, and has the most
//   up-to-date log of all, with every committed entry.
// - The last entry gets a new index, which is higher the more up-to-date the log is, and differs
//   between voters. So every other member is behind the leader, and installs its snapshot.
#pragma once

#include <string>

#include "base/status.h"
#include "kv/position.h"
#include "storage/data_directory.h"

namespace storage::format1 {

/// Whether the directory has format 1, and belongs to this member of this cluster. Ids of zero
/// stand for any. What cannot be read is left to DataDirectory::open to report.
bool needs_conversion(const DataDirectoryOptions& directory);

enum class Purpose {
  kStart,    // the member goes on with the others, so it must have lost nothing
  kRecover,  // it goes on alone, with all that can be read
};

/// What the original held, and what has become of it.
struct Converted {
  kv::Position state;     // of the original
  base::Index last;       // the last entry of the original that the new state has applied
  base::Term term;        // the highest term that the member knew of
  std::string loss;       // what the member had lost; only with Purpose::kRecover
  kv::Position position;  // of the new state
  std::string kept;       // where the original is now
};

/// Builds a new directory beside the original, checks it, and exchanges the two in one step. So a
/// crash leaves the one or the other, and no file of the original ever changes.
/// Errors: kLocked, kIo, kDiskFull, kUnsupported; kCorrupt, with what to do.
base::Result<Converted> convert(const std::string& data_dir, Purpose purpose);

}  // namespace storage::format1
