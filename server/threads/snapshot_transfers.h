// Reads the snapshots that this member sends to others, and stores the one that it receives, chunk
// by chunk. Disk thread; the simulator runs the same class.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "base/ids.h"
#include "base/status.h"
#include "kv/engine.h"
#include "kv/state_machine.h"
#include "raft/core.h"
#include "storage/snapshot/snapshot.h"

namespace server {

/// Invariants:
/// - there is at most one frozen state for each peer. It is kept until drop(), or until another is
///   opened for that peer;
/// - at most one snapshot is being received. When another begins, the unfinished one is deleted.
class SnapshotTransfers {
 public:
  /// Makes an empty store beside the state, for a snapshot that is to be received. Any thread.
  using Begin = std::function<base::Result<std::unique_ptr<kv::IncomingEngine>>()>;
  explicit SnapshotTransfers(Begin begin, std::size_t chunk_bytes = storage::kChunkBytes)
      : begin_(std::move(begin)), chunk_bytes_(chunk_bytes) {}

  /// Keeps a frozen state for the peer that `request` names, and returns its first chunk. If it
  /// cannot be read, the result has no data, and failure() says why.
  raft::SnapshotRead open(const raft::SnapshotReadRequest& request, kv::StateSnapshot snapshot);
  /// Returns another chunk of the state that is open for that peer. Errors: likewise.
  raft::SnapshotRead read(const raft::SnapshotReadRequest& request);
  void drop(base::MemberId peer) { readers_.erase(peer); }

  /// Stores a chunk. A first chunk without data cancels the snapshot instead. Returns false if the
  /// chunk cannot be stored: all chunks so far are deleted then, and failure() says why.
  bool store(const raft::SnapshotStoreRequest& request);
  /// Deletes all chunks so far, as when one cannot be stored. failure() then returns `why`.
  void refuse(base::Status why);
  /// Returns the store with the complete snapshot, once. Null if there is none.
  std::unique_ptr<kv::IncomingEngine> take() { return std::move(complete_); }

  /// Why the last call has failed. Meaningless if it has not.
  const base::Status& failure() const { return failure_; }

 private:
  base::Status try_store(const raft::SnapshotStoreRequest& request);

  const Begin begin_;
  const std::size_t chunk_bytes_;
  std::map<base::MemberId, storage::SnapshotReader> readers_;
  std::optional<storage::SnapshotWriter> writer_;
  std::unique_ptr<kv::IncomingEngine> complete_;
  base::Status failure_;
};

}  // namespace server
