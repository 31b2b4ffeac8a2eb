// The interfaces through which Replica reaches log, state machine, snapshots, network and clients.
// In holdfastd there are threads behind them, in the simulator a queue of simulated events. Each
// call returns at once. Its result comes back later as a Completion, which the owner passes to
// Replica::complete() on the loop thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "kv/state_machine.h"
#include "kv/types.h"
#include "raft/core.h"
#include "schema/members.h"

namespace server {

/// A write of the log has failed, so this member is of no use until it starts again.
struct LogFailed {
  base::Status status;
};
struct EntriesApplied {
  std::vector<raft::EntryPtr> entries;
  std::vector<kv::Reply> replies;  // one for each entry
  kv::Position position;           // after the last entry
  bool changed_rights = false;     // users, roles or logins
};
/// A read that was too long for the apply thread. Any one thread may go on with it.
struct UnfinishedRead {
  std::unique_ptr<kv::Reading> reading;
  std::shared_ptr<kv::StateSnapshot> state;  // the same state, for whoever wants to read more of it
};
struct ReadDone {
  std::uint64_t request = 0;
  base::Result<kv::TransactionResult> result;
  kv::Position position;                                 // of the state that was read
  std::shared_ptr<void> counted = nullptr;               // as RequestOutcome::counted
  std::shared_ptr<UnfinishedRead> unfinished = nullptr;  // then `result` is empty
};
/// What entries or a snapshot have changed about leases. It comes before the EntriesApplied or
/// StateReplaced of the same entries or snapshot, because those answer questions about leases.
struct LeasesChanged {
  std::vector<kv::LeaseChange> changes;
};
/// A snapshot has replaced the state, durably.
struct StateReplaced {
  raft::SnapshotMeta snapshot;
  kv::Position position;
};
/// The result of work that a port was given. Those of raft/core.h go to the core as they are.
using Completion =
    std::variant<raft::Persisted, LogFailed, raft::Loaded, raft::LogCut, EntriesApplied,
                 LeasesChanged, ReadDone, raft::SnapshotRead, raft::SnapshotStored, StateReplaced>;

/// The Raft log. The log thread writes it; the disk thread does the rest.
class LogPort {
 public:
  virtual ~LogPort() = default;
  /// Writes to the log and syncs it, in the order of the calls. Completes with
  /// raft::Persisted or LogFailed.
  virtual void append(raft::PersistRequest request) = 0;
  /// Reads entries that are no longer in memory. Completes with raft::Loaded.
  virtual void load(raft::LoadRequest request) = 0;
  /// Removes all entries up to and including `through`. Completes with raft::LogCut.
  virtual void cut(const raft::EntryId& through) = 0;
  /// Records on the disk that this member is in quarantine, so that a restart does not end the
  /// quarantine.
  virtual void quarantine(std::string reason) = 0;
  /// Ends the process, because only the next start can repair the data directory.
  virtual void reopen(raft::Reopening reopening) = 0;
  /// Bytes of entries in the log. Cheap.
  virtual std::uint64_t size_bytes() const = 0;
};

/// The state machine, on the apply thread. Calls are served in the order in which they were made.
class ApplyPort {
 public:
  virtual ~ApplyPort() = default;
  /// Applies committed entries. `log_ordinal` says how far the log is durable now. It is stored
  /// with the state, so that the next start notices if the log has lost synced data. Completes with
  /// EntriesApplied.
  virtual void apply(std::vector<raft::EntryPtr> entries, base::Ordinal log_ordinal) = 0;
  /// Completes with ReadDone.
  virtual void read(std::uint64_t request, kv::Transaction transaction) = 0;
  /// Makes the state durable, so that the log can be cut. Nothing reports the end, but
  /// durable_applied() rises.
  virtual void flush() = 0;
  /// Up to here the applied entries would survive a crash now. May be a second old, but is never
  /// too high. Does not wait for the disk. Any thread.
  virtual base::Index durable_applied() const = 0;
  /// Whether somebody waits here for changes as they come. Then entries should not come late.
  virtual bool watched() const = 0;
  /// Whether a client is connected here. It may read a key right after another member has
  /// acknowledged its put.
  virtual bool has_clients() const { return false; }
};

/// Snapshots of the state, which members send to each other. On the apply thread and the disk
/// thread.
class SnapshotPort {
 public:
  virtual ~SnapshotPort() = default;
  /// Reads a chunk that is to be sent. Completes with raft::SnapshotRead.
  virtual void read(raft::SnapshotReadRequest request) = 0;
  /// The snapshot for `peer` is no longer needed.
  virtual void drop(base::MemberId peer) = 0;
  /// Stores a chunk that was received, in the order of the calls. Completes with
  /// raft::SnapshotStored.
  virtual void store(raft::SnapshotStoreRequest request) = 0;
  /// Replaces the state by the snapshot whose chunks were all stored, after all work that apply was
  /// given before. Completes with StateReplaced.
  virtual void install(raft::SnapshotMeta snapshot) = 0;
};

/// The links to the other members. Loop thread.
class Transport {
 public:
  virtual ~Transport() = default;
  /// May lose the message: Raft sends again what matters.
  virtual void send(raft::Message message) = 0;
  /// Asked at each tick. A transport that knows nothing of its lanes leaves it to Raft's timers.
  virtual std::vector<raft::BulkLane> take_lanes() { return {}; }
  /// A new configuration is in force, so there may be other members to connect to.
  virtual void members_changed(const raft::Configuration& configuration) = 0;
};

using schema::Header;
using schema::LeaseTime;
using schema::Seen;

/// The answer to a client's request.
struct RequestOutcome {
  base::Status status;  // if it is not ok, ignore reply and result
  bool is_read = false;
  kv::Reply reply;               // of a command
  kv::TransactionResult result;  // of a read
  Header header;
  base::Index index;      // the command's entry in the log; zero: it has none, or this is a read
  base::MemberId leader;  // whom to ask instead after kNotLeader or kLeadershipLost; zero: unknown
  std::shared_ptr<const raft::Configuration> members;  // the answer to a membership request
  std::vector<LeaseTime> leases;  // the answer to a question about leases, in its order
  /// Whoever counts the memory of results learns from its end that this one is gone.
  std::shared_ptr<void> counted = nullptr;
  std::shared_ptr<UnfinishedRead> unfinished = nullptr;  // as in ReadDone
  std::string open_change = {};                          // as in client::Outcome
};

/// Takes answers back to the clients. `request` is the id that the request came with.
class ClientPort {
 public:
  virtual ~ClientPort() = default;
  virtual void finish(std::uint64_t request, RequestOutcome outcome) = 0;
};

/// Receives the core's trace events (raft/trace.h), in order. Must not block.
class TraceSink {
 public:
  virtual ~TraceSink() = default;
  virtual void trace(const raft::TraceEvent& event) = 0;
};

}  // namespace server
