// Carries out `holdfast export --snapshot`: writes the keys of a snapshot file as JSON lines.
// Blocks.
#pragma once

#include <cstdio>
#include <string>

#include "base/status.h"

namespace server {

/// It reads the file once, and writes nothing unless all of it is sound. `notes` gets the progress,
/// unless it is null. Errors: those of storage::SnapshotFile, schema::SortedKeys and DumpWriter.
base::Status export_snapshot(const std::string& path, const std::string& prefix, std::FILE* to,
                             std::FILE* notes);

}  // namespace server
