// One member of a cluster as an object. Node makes the data directory, the state machine, the
// replica, the ports for clients and the objects behind the threads, and connects them. It makes no
// thread: main.cc, or a test, runs each of roles() on one.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "server/process/config.h"
#include "server/process/fault_plane.h"
#include "server/process/log_sink.h"

namespace server {

struct Shared;

/// Invariants:
/// - each role has a thread of its own, until it returns after stop();
/// - in an orderly end, drain() hands leadership over and lets pending requests finish; stop() then
///   leaves log and state synced.
class Node {
 public:
  struct Role {
    std::string name;  // the name of its thread; Linux allows 15 bytes
    std::function<void()> run;
  };
  /// The watchdog calls this to end the process. Tests pass a function that returns.
  using End = std::function<void(const std::string& text)>;

  /// Opens the data directory, and brings log and state together: after a crash one may be ahead of
  /// the other. Blocks, so call it before any thread runs. `config`, `lines` and `faults` must
  /// outlive the node. Errors: as DataDirectory::open, storage::open_state and storage::reconcile.
  /// Each message says what to do.
  static base::Result<std::unique_ptr<Node>> open(const Config& config, LogSink& lines,
                                                  FaultPlane& faults, End end);
  ~Node();

  std::vector<Role> roles();
  /// Waits until this member listens on all its ports. Call it after the roles were started.
  /// Errors: kInvalidArgument, kIo, naming the address.
  base::Status wait_until_listening();
  std::uint16_t client_port() const;
  std::uint16_t http_port() const;
  /// What any thread may read of this member.
  const Shared& shared() const;

  /// Refuses new requests, waits for the pending ones, and hands leadership over. Returns false if
  /// that took longer than `timeout_ms`. Calls at the etcd port then get another second.
  bool drain(std::uint32_t timeout_ms);
  /// Tells all threads to end. The workers first finish what is queued. Each role's run() returns
  /// soon after, unless its thread hangs in a call to the disk.
  void stop();
  /// Waits at most `timeout_ms` until every role's run() has returned. Returns whether they all
  /// have.
  bool wait_until_stopped(std::uint32_t timeout_ms);

 private:
  class Impl;
  explicit Node(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace server
