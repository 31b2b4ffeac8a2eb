// The loop thread. It runs the MemberLoop, with its timer and the links to the other members.
// It touches no disk and waits for no other thread, so that heartbeats leave in time.
#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <vector>

#include "base/mailbox.h"
#include "net/doorbell.h"
#include "net/loop.h"
#include "net/peer/links.h"
#include "server/loop/member_loop.h"
#include "server/status/shared.h"
#include "server/threads/apply_thread.h"
#include "server/threads/disk_thread.h"
#include "server/threads/events.h"
#include "server/threads/log_thread.h"

namespace server {

/// What the loop thread starts with.
struct LoopOptions {
  MemberOptions member;
  std::optional<FenceMark> fenced;  // by an earlier process
  net::peer::LinksOptions links;
};

/// The threads that the loop gives work to. They must outlive it.
struct LoopPorts {
  LogThread& log;
  DiskThread& disk;
  ApplyThread& apply;
  /// Takes the answers of one turn. Called on the loop thread, and must not block.
  std::function<void(std::vector<ClientAnswer>)> answer;
  decltype(net::peer::Links::Callbacks::forwarding) forwarding = nullptr;
};

class LoopThread {
 public:
  static constexpr std::size_t kRequestBytes = 32 << 20;
  static constexpr std::size_t kLeaseRequestBytes = 4 << 20;

  LoopThread(LoopOptions options, Shared& shared, LoopPorts ports);
  ~LoopThread();

  // Any thread.
  void post(std::vector<LoopEvent> events);
  /// Queues requests of clients. Returns false, and takes none of them, if too much is queued.
  bool try_request(std::vector<ClientRequest>&& requests, std::size_t size_bytes);
  /// The same for questions about leases. They have a queue of their own, so that other requests do
  /// not delay renewals.
  bool try_lease_request(std::vector<ClientRequest>&& requests, std::size_t size_bytes);
  void stop() { doorbell_.stop(); }
  /// Is ready once run() listens for the other members, or has failed to.
  std::future<base::Status> started() { return started_.get_future(); }
  /// Valid once started() is ready.
  std::uint16_t peer_port() const { return peer_port_; }

  /// Runs the thread until stop().
  void run();

 private:
  class Host;  // exists while run() runs
  void drain();

  LoopOptions options_;
  Shared& shared_;
  const LoopPorts ports_;
  std::promise<base::Status> started_;
  std::uint16_t peer_port_ = 0;
  Host* host_ = nullptr;  // loop thread
  net::Doorbell doorbell_;
  base::Mailbox<std::vector<LoopEvent>> events_;
  base::Mailbox<std::vector<ClientRequest>> requests_;
  base::Mailbox<std::vector<ClientRequest>> lease_requests_;
};

}  // namespace server
