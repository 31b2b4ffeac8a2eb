// Answers Holdfast.snapshot, by which `holdfast snapshot save` copies the state of this member into
// a file. The apply thread freezes the state. Then the disk thread reads one part of it each time
// that the client asks for one. Snapshots for followers that lag behind are not made here, but
// through SnapshotPort (server/replica/ports.h). Door thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <variant>

#include "base/status.h"
#include "kv/types.h"
#include "schema/client.capnp.h"
#include "schema/open_call.h"
#include "server/door/state_threads.h"
#include "server/pipeline/caller.h"
#include "server/status/shared.h"
#include "storage/snapshot/snapshot_file.h"

namespace server {

/// An answer for one export: the frozen state, from the apply thread, or one part of the file, from
/// the disk thread.
struct SnapshotExportDone {
  std::uint64_t id = 0;
  std::variant<std::shared_ptr<storage::SnapshotFileSource>,
               base::Result<storage::SnapshotFileSource::Part>>
      what;
};

/// Invariants:
/// - At most kMost states are frozen at once, because each keeps old data from being removed.
/// - At most one part of each file is in memory.
/// - The disk thread destroys the frozen states, because that may have to wait for a read.
/// - If a client cancels a read(), its export ends: the part of that read() would be missing in the
///   file.
class SnapshotExports {
 public:
  static constexpr std::size_t kMost = 4;
  /// Any thread may call it. It passes the value to done() on the door thread.
  using Post = std::function<void(SnapshotExportDone)>;
  using Opening =
      schema::OpenCall<schema::Holdfast::SnapshotParams, schema::Holdfast::SnapshotResults, true>;

  /// `shared` and the object behind `post` outlive this.
  SnapshotExports(const Shared& shared, StateThreads state, Post post);
  ~SnapshotExports();

  /// Answers Holdfast.snapshot, and writes the audit line. Errors: kQuarantined; kUnavailable: the
  /// state of this member is empty or incomplete; kOverloaded: there are kMost exports already;
  /// kUnauthenticated and kPermissionDenied: by the rights in the copied state, the caller may not
  /// have it.
  kj::Promise<void> open(Opening::Context context, Caller caller);
  void done(SnapshotExportDone done);
  /// Ends exports that nobody has read for too long (snapshot_expiry.h).
  void expire(std::uint64_t now_ms);
  std::size_t size() const { return exports_.size(); }

 private:
  class Capability;
  struct Export;
  using Reading = schema::OpenCall<schema::Snapshot::ReadParams, schema::Snapshot::ReadResults>;

  base::Status admit() const;
  void freeze(Opening call, Caller caller);
  void opened(std::uint64_t id, Export& each);
  kj::Promise<void> read(std::uint64_t id, Reading::Context context);
  void measure(std::uint64_t id);
  void drop(std::uint64_t id);

  const Shared& shared_;
  const StateThreads state_;
  const Post post_;
  std::uint64_t next_id_ = 1;
  std::map<std::uint64_t, std::unique_ptr<Export>> exports_;
  /// Capabilities reach this object through it. Clients may keep them after this object was
  /// destroyed; `*self_` is null then.
  std::shared_ptr<SnapshotExports*> self_;
};

}  // namespace server
