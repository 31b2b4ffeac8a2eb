// Converts a data directory of format 1 to today's format. Only this folder knows format 1. Blocks.
//
// The members of a cluster convert their directories alone, and their logs may end at different
// entries. A member cannot tell which of its last entries were committed. So each voter applies all
// of them, and the first election chooses one state for everybody:
// - The voters are unbound, as in a new cluster. So the leader needs every vote, and has the most
//   up-to-date log of all, with every committed entry.
// - The last entry gets a new index, which is higher the more up-to-date the log is, and differs
//   between voters. So every other member is behind the leader, and installs its snapshot.
//   That index is (term * 1,000,000 + index) * 16 + rank, counted within its generation. The rank
//   is a voter's place by id, from 1, and 0 for a learner, which applies no further entry.
// - A joint configuration keeps the voters of both sets.
//
// What format 1 has, and what becomes of it:
// - Position format 2, which marks its snapshot files: the byte is changed.
// - No sub-index in a key, and no replaced version in an event: both are taken from `versions`.
// - No index in a session or a lease: a session gets its id, which was that index, and a lease 1.
// - No hash in an outcome: it is taken from the log, unless that was cut.
// - A first write at revision 1: that becomes the oldest revision.
// - One column family in the log, no ids in `openSession`, no grants in `expire`, and 64 bytes for
//   an item: the entries are applied as they were meant, and an empty log begins.
//
// The new directory is built in DIR/before-conversion/, compared row by row with the original, and
// exchanged with it in one step. No file of the original changes.
#pragma once

#include <string>

#include "base/status.h"
#include "kv/position.h"
#include "storage/directory/data_directory.h"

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
