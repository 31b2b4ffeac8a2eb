// The client port: ClientDoor implements the Holdfast interface of schema/client.capnp. It decodes
// calls for the pipeline (server/pipeline/pipeline.h), and encodes their answers. Watches and
// snapshots have classes of their own in this folder. Door thread.
//
// Before the limits of the pipeline, a call meets DoorOptions, net::ConnectionLimits and kMaxCalls.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "schema/client.capnp.h"
#include "server/door/answer_backlog.h"
#include "server/door/pipeline_host.h"
#include "server/door/snapshot_exports.h"
#include "server/watch/watch_hub.h"

namespace server {

/// A connection on which a follower forwards calls.
struct Forwarding {
  std::function<std::uint64_t()> sent_bytes;  // of its socket
  AnswerBacklog backlog{};
};

class ClientDoor {
 public:
  /// What the methods work with. All of it outlives the door.
  struct Parts {
    Shared& shared;
    PipelineHost& host;
    Pipeline& pipeline;  // that of the host
    WatchHub& watches;
    SnapshotExports& exports;
    DoorCounters& counters;
    std::string http_address;  // status() reports it
  };

  explicit ClientDoor(Parts parts) : parts_(std::move(parts)) {}
  ~ClientDoor() { *self_ = nullptr; }
  ClientDoor(const ClientDoor&) = delete;
  ClientDoor& operator=(const ClientDoor&) = delete;

  /// Makes the bootstrap capability of a new connection. If it outlives the door, its methods fail.
  /// `become_client` runs at the first call of submit, snapshot, leases, watch or events. It does
  /// not run for an operator who only asks for status or health, or switches faults. If it returns
  /// an error, that call is refused with it, and the next call asks again.
  /// `caller`: who it is, as far as its certificate says.
  /// `calls` holds the unanswered calls of the connection. The caller cancels them when the
  /// connection ends.
  /// `forwarding`: null, unless the connection has come to the peer port.
  schema::Holdfast::Client connect(std::function<base::Status()> become_client,
                                   std::shared_ptr<kj::Canceler> calls, Caller caller,
                                   std::shared_ptr<Forwarding> forwarding = nullptr);
  const Parts& parts() const { return parts_; }

 private:
  class Capability;

  const Parts parts_;
  /// Capabilities reach the parts through this. After the door is destroyed, `*self_` is null.
  const std::shared_ptr<const Parts*> self_ = std::make_shared<const Parts*>(&parts_);
};

}  // namespace server
