// Opens a member's data directory, and compares log and state. Both happen before the threads
// start.
//
// DIR/member/ holds:
//   LOCK         locked while a process uses the directory
//   FORMAT       the cluster version, which older programs refuse (identity.h)
//   IDENTITY     cluster, member and incarnation (identity.h)
//   EPOCH        counts how often the directory was opened (identity.h)
//   log/         the Raft log, with term and vote (rocks_log.h)
//   watermark    how far the log is durable (watermark.h)
//   state/       what was applied: keys, sessions, leases (rocks_engine.h)
//   evidence/    what is left of a log that has lost synced data (evidence.h)
//   discarded-log/, discarded-state/   what was damaged and set aside (discard.h)
//   AUDIT        restores and recoveries that a person has done here (new_directory.h)
//   QUARANTINE   exists while the member is in quarantine (evidence.h)
//   DIVERGED     a new program has failed a scrub (server/status/divergence.h)
//   FENCED       a newer generation has fenced this member (server/process/fence_file.h)
//   ACKS-AHEAD   the log may lack writes that were acknowledged (server/pipeline/ack_flag.h)
//   reserve      takes up room on a volume that fills up (volume.h)
//   journal      what happened in the last day, for people (server/status/journal_file.h)
//   DIR/JOINS    beside member/: a restore has filled another member (server/process/preflight.h)
//   DIR/before-restore-N/   an unused member/ that a restore has set aside (unused_member.h)
//
// These exist only for a while. A crash may leave them:
//   DISCARD-LOG, DISCARD-STATE, SUSPECT-STATE, state.trial/   (discard.h)
//   state.incoming/        a state that is being installed (rocks_engine.h)
//   evidence.undecided/    (evidence.h)
//   NAME.tmp               a file that is being replaced (files.h)
//   exchange.one/, exchange.other/   while the file system is tried (files.h)
//   DIR/restoring/         beside member/, while a restore is made (new_directory.h)
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/ids.h"
#include "base/status.h"
#include "kv/state_machine.h"
#include "raft/core.h"
#include "storage/log/log_store.h"
#include "storage/volume/faults.h"
#include "storage/volume/files.h"

namespace storage {

struct DataDirectoryOptions {
  std::string path;                 // created with mode 0700 if missing
  base::ClusterId cluster;          // an existing directory must belong to this cluster
  base::MemberId member;            // and to this member
  StorageFaults* faults = nullptr;  // injected ones; outlives the directory; null: none
  kv::ClusterVersion max_cluster_version = kv::kMaxClusterVersion;  // a newer directory is refused
};

/// The error of a member that was told to stay below the version of its cluster.
base::Status above_max_cluster_version(kv::ClusterVersion version, kv::ClusterVersion max);

/// Invariant: a directory is open only once at a time, across all processes. The lock on LOCK
/// ensures it.
class DataDirectory {
 public:
  /// Opens the directory, or makes a new one: locks it, checks format and identity, counts EPOCH
  /// up, and opens the log, which checks itself for lost data.
  /// Errors: kLocked, kNewerFormat, kUnsupported, kWrongCluster, kWrongMember, kRolledBack, kIo,
  /// kCorrupt, kDiskFull. Each names the path; most say what to do.
  static base::Result<std::unique_ptr<DataDirectory>> open(const DataDirectoryOptions& options);
  virtual ~DataDirectory() = default;

  virtual LogStore& log() = 0;
  /// The pinned path of DIR/member (pinned_directory.h), by which all its files must be reached. It
  /// is valid while this object exists.
  virtual std::string member_directory() const = 0;
  /// Not empty if the file system only pretends to exchange directories (files.h).
  virtual const std::string& warning() const = 0;
  /// Looks for what other programs have done to the directory. True: the log's write-ahead file was
  /// deleted or truncated, and its entries are on the disk again. Disk thread. After an error the
  /// process must exit: kWrongMember and kLocked as EpochFence::check(); kIo, kDiskFull.
  virtual base::Result<bool> probe() = 0;
};

/// Whether open() would refuse the directory as that of another cluster or member. Changes nothing,
/// and takes no lock. Errors: kWrongCluster, kWrongMember; kIo and kCorrupt: it cannot be told.
base::Status check_directory_owner(const DataDirectoryOptions& options);

/// Locks a member's directory as open() does. The lock lasts until the returned file is closed.
/// Errors: kLocked, kIo.
base::Result<File> lock_member_directory(const std::string& member_directory);

/// Compares the log with the state, which stands at `position`. Returns what the Raft core begins
/// with, including the entries that must be applied again. If the log ends before the state's last
/// applied entry, or disagrees with it, the log is restarted right after that entry.
/// `initial`: the configuration to use if no applied entry has set one. Errors: kIo; kCorrupt: log
/// and state hold different entries where Raft allows only one.
base::Result<raft::Recovered> reconcile(LogStore& log, const kv::Position& position,
                                        const raft::Configuration& initial);

/// The configuration that is in force with what was recovered: that of the newest entry which sets
/// one, committed or not.
raft::Configuration newest_configuration(const raft::Recovered& recovered);

/// Lets the empty log of a new directory begin right after `position`, in the same term and cluster
/// version. Errors: as LogStore::append.
base::Status begin_log_after(LogStore& log, const kv::Position& position);

}  // namespace storage
