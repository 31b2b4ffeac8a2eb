// The door thread: serves clients, over Cap'n Proto RPC, gRPC and HTTP, on an event loop of its
// own. A flood of clients slows down this thread and not the loop thread, which sends the
// heartbeats.
#pragma once

#include <atomic>
#include <cstdint>
#include <future>
#include <vector>

#include "base/mailbox.h"
#include "net/connection.h"
#include "net/doorbell.h"
#include "server/door/pipeline_host.h"
#include "server/door/state_threads.h"
#include "server/status/shared.h"
#include "server/threads/background_thread.h"
#include "server/threads/events.h"

namespace server {

struct DoorOptions {
  PipelineOptions pipeline;
  net::ConnectionLimits connection;
  std::uint32_t max_clients = 4096;
  /// Beside the clients: connections that only ask for status or health, or switch faults.
  std::uint32_t max_operators = 64;
  std::uint32_t max_http_connections = 64;
  /// What the buffers of all client connections may hold together. Above it, the connections that
  /// hold most are closed. They belong to clients that do not take their answers, or that never
  /// finish their requests.
  std::size_t buffer_bytes = 256 << 20;
};

/// The threads that the door gives work to. They outlive it.
struct DoorPorts {
  StateThreads state;
  PipelineHost::Send send, send_leases;
  BackgroundThread& passwords;
  BackgroundThread& reader;
  BackgroundThread& ack_flag;  // has no other work, since it hangs with the disk
};

/// Requests to the loop thread and its answers travel through mailboxes only.
class DoorThread {
 public:
  DoorThread(DoorOptions options, Shared& shared, DoorPorts ports);

  // Any thread.
  void answer(std::vector<ClientAnswer> answers) { answers_.push(std::move(answers)); }
  /// Serves the calls that the member `from` forwards on this connection.
  void take(base::MemberId from, std::shared_ptr<net::DetachedSocket> socket);
  /// The etcd port takes no more connections, and lets its calls end. That takes about a second at
  /// most.
  void drain_etcd();
  bool is_etcd_drained() const { return etcd_drained_; }
  void stop() { doorbell_.stop(); }
  /// Resolves once run() listens on its ports, or with the error if it cannot.
  std::future<base::Status> started() { return started_.get_future(); }
  // Once started() has resolved.
  std::uint16_t client_port() const { return client_port_; }
  std::uint16_t http_port() const { return http_port_; }

  /// The whole life of the thread. Returns after stop(), or at once if it cannot listen.
  void run();

 private:
  class Listeners;  // exists while run() runs
  void drain();
  Background on(BackgroundThread& thread);

  const DoorOptions options_;
  Shared& shared_;
  const DoorPorts ports_;
  std::promise<base::Status> started_;
  std::uint16_t client_port_ = 0;
  std::uint16_t http_port_ = 0;
  Listeners* listeners_ = nullptr;  // null unless run() runs; door thread
  net::Doorbell doorbell_;
  base::Mailbox<std::vector<ClientAnswer>> answers_;
  base::Mailbox<std::function<void()>> tasks_;  // for this thread
  std::atomic<bool> etcd_drained_{false};
};

}  // namespace server
