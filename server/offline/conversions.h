// Snapshot files that are made from other files: from etcd's, for etcd, and for an earlier moment.
// Blocks. Errors of all: as OutputFile::create(); kCorrupt, kIo, kDiskFull. Then there is no
// output.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/offline/state_builder.h"

namespace server {

struct FromEtcd {
  BuiltState state;
  std::uint64_t users = 0, roles = 0;
  bool checks_rights = false;
  bool had_digest = false;                    // false: nothing could show damage within values
  std::vector<std::string> void_permissions;  // the roles that had one with an empty key
};
/// Keys keep revisions, versions and leases. Errors: also kTooLarge; kLocked.
base::Result<FromEtcd> from_etcd(const std::string& in, const std::string& out,
                                 const Progress& progress);

struct ToEtcd {
  base::Revision revision;  // of the input
  /// From here etcd goes on, and counts all before as compacted. So no client takes its cache for
  /// current, even if it has seen writes that the file lacks.
  base::Revision next_revision;
  std::uint64_t keys = 0, leases = 0, users = 0, roles = 0;
  std::vector<std::string> lost_passwords;  // the users whose hashes etcd cannot check
  std::vector<std::string> lost_rights;     // the roles with rights that etcd does not know
};
/// Errors: also kInvalidArgument: `root` could not log in at etcd.
base::Result<ToEtcd> to_etcd(const std::string& in, const std::string& out,
                             const Progress& progress);

/// One of the two is set.
struct RewindPoint {
  std::optional<base::Revision> revision{};
  std::optional<std::uint64_t> time_ms{};
};
struct Rewound {
  BuiltState state;
  base::Revision to;         // the last revision that is kept
  std::uint64_t undone = 0;  // changes of keys
};
/// The keys as they were at the point. Revision, generation, users and revoked certificates stay
/// those of the input. Sessions go, since their outcomes would call an undone write applied, and so
/// do leases without keys, since their holders may have lost a lock. Errors: also kCompacted and
/// kFutureRevision, which name what the file holds.
base::Result<Rewound> rewind_snapshot(const std::string& in, const std::string& out,
                                      const RewindPoint& point, const Progress& progress);

/// summarize_snapshot_file() with progress.
base::Result<storage::SnapshotFileSummary> visit_snapshot(const std::string& path,
                                                          const Progress& progress,
                                                          const storage::RowVisit& visit);

}  // namespace server
