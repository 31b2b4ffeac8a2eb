// Makes a snapshot file from changes of keys that no log has brought: those of etcd, or a part of
// the history in another file. It keeps only the newest version of each key, since a restore counts
// all older ones as compacted. The rows are sorted in a database beside the file. Blocks.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/hash.h"
#include "kv/overlay.h"
#include "kv/rights.h"
#include "kv/row.h"
#include "server/offline/output_file.h"
#include "server/offline/progress.h"
#include "storage/snapshot/snapshot_file.h"

namespace server {

struct BuiltState {
  kv::Position position;
  std::uint64_t keys = 0, leases = 0;
  std::uint64_t made_up_leases = 0;  // among them: a key named one that was not there
};

/// Errors of all functions: kIo, kDiskFull. After an error there is no file.
class StateBuilder {
 public:
  static constexpr std::uint64_t kMadeUpLeaseMs = 60'000;

  /// Errors: also as OutputFile::create().
  static base::Result<std::unique_ptr<StateBuilder>> open(const std::string& path,
                                                          kv::ClusterVersion version);

  /// In the order of their revisions.
  base::Status add(const kv::Event& event);
  /// Only its id, TTL, grant and user count. `needs_keys`: it is left out if no key has it.
  void add(const kv::LeaseRow& lease, bool needs_keys);
  void add(const kv::Rights& rights);
  /// A row of users and roles, as another state has it.
  void add_rights_row(const kv::EngineRow& row);
  /// Writes the file. All of `header.position` before its revision counts as compacted, and its
  /// hashes get the content, so that members of different files do not take each other for equal.
  /// Errors: also kTooLarge, which lists all that is beyond kv::Limits.
  base::Result<BuiltState> finish(storage::SnapshotFileHeader header, const Progress& progress);

 private:
  StateBuilder(std::unique_ptr<OutputFile> file, std::unique_ptr<kv::Engine> engine,
               kv::ClusterVersion version);
  base::Status commit_if_much();
  base::Status take_key(const std::string& key, const kv::LatestRow& row, BuiltState& built);
  base::Status attach_keys(BuiltState& built, const Progress& progress);
  base::Status write(const storage::SnapshotFileHeader& header, const Progress& progress);
  void complain(std::string what);

  const std::unique_ptr<OutputFile> file_;
  const std::unique_ptr<kv::Engine> engine_;  // in the file's scratch folder
  const kv::ClusterVersion version_;
  const kv::Limits limits_;
  kv::Overlay overlay_;
  base::Hasher content_;
  std::map<base::LeaseId, kv::LeaseRow> leases_;
  std::vector<base::LeaseId> kept_without_keys_;
  std::uint64_t keys_ = 0;
  std::uint64_t expected_bytes_ = 0;  // of the file; to measure it would take a pass of its own
  std::string beyond_limits_;
  std::uint64_t complaints_ = 0;
};

}  // namespace server
