// Probes the data directory for what other programs have done to it, and reports that. Disk thread.
#pragma once

#include <cstdint>

#include "base/status.h"
#include "server/status/shared.h"
#include "storage/directory/data_directory.h"

namespace server {

class DirectoryProbe {
 public:
  /// Both outlive it.
  DirectoryProbe(storage::DataDirectory& directory, Shared& shared);
  /// Errors: as DataDirectory::probe(); the process must exit.
  base::Status run_if_due();

 private:
  storage::DataDirectory& directory_;
  Shared& shared_;
  std::uint64_t next_ms_ = 0;
};

}  // namespace server
