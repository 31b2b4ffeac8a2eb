// Snapshots as they are sent between members (InstallSnapshot in the Raft paper). SnapshotReader
// divides a state into chunks. SnapshotWriter checks the chunks and builds a new state from them.
// The format is the same for every engine. The rows in it keep the layout of the state's cluster
// version (kv/row.h), so an older program refuses the first chunk. One thread at a time.
//
// A chunk holds rows, in the order of the state. Numbers are little-endian:
//   u8 cluster version, u64 number of the chunk, u64 checksum of the one before (0 for the first);
//   u32 count of rows; each row: u8 space, u32 size and bytes of the key, the same for the value;
//   u64 XXH3-64 checksum of everything before it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "kv/engine.h"
#include "kv/state_machine.h"
#include "raft/message.h"

namespace storage {

/// So many bytes of rows go into one chunk. A single row may be larger.
inline constexpr std::size_t kChunkBytes = 1 << 20;

/// How messages describe a snapshot of the state at this position.
raft::SnapshotMeta meta_of(const kv::Position& position);

/// Divides a frozen state into chunks.
/// Invariant: a chunk that is read again has the same bytes.
class SnapshotReader {
 public:
  explicit SnapshotReader(kv::StateSnapshot snapshot, std::size_t chunk_bytes = kChunkBytes);

  const kv::Position& position() const { return snapshot_.position; }
  struct Chunk {
    std::shared_ptr<const std::string> data;
    bool done = false;  // this is the last chunk
  };
  /// Requires: `number` is at most one above the highest that was read. Errors: as
  /// EngineSnapshot::read; kInvalidArgument: there is no such chunk.
  base::Result<Chunk> read(std::uint64_t number);

 private:
  struct Place {
    kv::EngineCursor cursor;
    std::uint64_t checksum_before = 0;
  };
  kv::StateSnapshot snapshot_;
  const std::size_t chunk_bytes_;
  std::vector<Place> places_;  // where each chunk begins, up to the next one to be read
};

/// Builds a state from chunks.
/// Invariant: it accepts only undamaged chunks, each directly after the one before it.
class SnapshotWriter {
 public:
  explicit SnapshotWriter(std::unique_ptr<kv::IncomingEngine> incoming)
      : incoming_(std::move(incoming)) {}

  /// Errors: kCorrupt: the chunk is damaged, not the next one, or not sorted; kNewerFormat; as
  /// IncomingEngine::add.
  base::Status add(const std::string& chunk);
  /// Call this after the last chunk. Removes what the rows say about the sender's log, makes
  /// everything durable, and returns the store for StateMachine::install. `meta`: how the sender
  /// has described the snapshot. Errors: kCorrupt: the rows do not fit this description; as
  /// IncomingEngine::finish.
  base::Result<std::unique_ptr<kv::IncomingEngine>> finish(const raft::SnapshotMeta& meta);

 private:
  std::unique_ptr<kv::IncomingEngine> incoming_;
  std::uint64_t next_ = 0;                // the number of the next chunk
  std::uint64_t checksum_before_ = 0;     // of the last chunk
  std::optional<kv::EngineCursor> last_;  // the last row
};

}  // namespace storage
