// Tells a damaged database from a failing disk. Blocks; any thread.
#pragma once

#include <string>

#include "base/status.h"
#include "storage/volume/faults.h"

namespace storage {

/// Tries whether the disk can keep new data: makes a small database beside the others, syncs and
/// closes it, and reads it again. `faults`: those injected into that disk; null: none. Errors: kIo,
/// kDiskFull.
base::Status try_disk(const std::string& member_directory, VolumeFaults* faults);

}  // namespace storage
