// Carries out `holdfast snapshot restore`: makes the data directory of one member of a new cluster
// from a snapshot file. No member may run on that directory. Blocks.
#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "server/process/config.h"
#include "storage/snapshot/snapshot_file.h"

namespace server {

struct RestoreOptions {
  std::string file;
  std::string data_dir;
  std::string name;              // the name of the new member
  std::string cluster_token;     // of the new cluster; must not be that of the old one
  std::uint64_t generation = 0;  // its number; 0: the one after that of the file
  /// All members of the new cluster, also the one that `name` names.
  std::vector<MemberConfig> members;
};

struct Restored {
  storage::SnapshotFileHeader from;
  base::MemberId member;
  std::string filled;     // the name of the member that gets the data
  std::string set_aside;  // the folder with what was in the directory; empty: nothing was
  // Only for that member:
  base::ClusterId cluster;
  kv::Position position;
  std::string audit;  // the record that was written to the file AUDIT
};

/// The id of the cluster of which the file is a snapshot.
base::ClusterId cluster_of(const storage::SnapshotFileHeader& file);

/// Restores one member. Revision and cluster id depend on the clock and on chance, so only the
/// member whose name sorts first gets the data. For each other one, this checks the file, and
/// leaves a directory that waits for that member. An UnusedMember there is set aside.
/// Errors: kInvalidArgument: the directory holds anything else, or the token is that of the old
/// cluster or of the filled directory; kLocked; others as SnapshotFile and NewDirectory. After an
/// error there is no new member in the directory.
base::Result<Restored> restore_snapshot(const RestoreOptions& options);

}  // namespace server
