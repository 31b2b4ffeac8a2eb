#include "server/door/door_thread.h"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/open_files.h"
#include "net/connection.h"
#include "net/detached_socket.h"
#include "net/loop.h"
#include "net/socket.h"
#include "net/ticker.h"
#include "server/door/auto_join.h"
#include "server/door/etcd_door.h"
#include "server/door/http_door.h"
#include "server/door/probe.h"

namespace server {
namespace {
constexpr std::uint32_t kTickMs = 10;
/// The time for the log to get the last acknowledged writes, and for the status to show that.
constexpr std::uint32_t kDrainMs = 300;
constexpr std::uint32_t kLookMs = 1000;  // how often open and refused connections are counted
/// A connection that holds less is never closed for its memory. One that is in use holds about half
/// of this: 64 KiB to read into, and its answers.
constexpr std::size_t kSmallBytes = 128 << 10;
constexpr std::uint64_t kStuckUs = 2'000'000;  // a connection that has moved no byte for so long
/// How often the bytes in buffers are added up, while they grow.
constexpr std::uint32_t kBuffersMs = 50;
/// How often an idle door ticks. A LeaderConnection takes a longer pause for a standstill.
constexpr std::uint32_t kIdleTickMs = 150;
/// How many clients may be connected, with half of the file descriptors that clients may get. The
/// databases have some of these, too.
std::uint32_t most_clients(const DoorOptions& options) {
  const std::uint64_t places = base::open_files().below_for_clients / 2;
  const std::uint64_t fitting = places - std::min<std::uint64_t>(places, options.max_operators);
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(fitting, options.max_clients));
}

}  // namespace

/// The listening ports, their connections, the doors that serve them, and the pipeline. The order
/// of the fields makes each outlive those that use it.
class DoorThread::Listeners : private kj::TaskSet::ErrorHandler {
 public:
  Listeners(net::Loop& loop, DoorThread& thread)
      : loop_(loop),
        options_(thread.options_),
        shared_(thread.shared_),
        max_clients_(most_clients(options_)),
        client_mark_(thread.ports_.state.apply.client_mark()),
        ticker_(loop, [this] { turn(); }),
        host_(loop, options_.pipeline, shared_,
              {.send = thread.ports_.send,
               .send_leases = thread.ports_.send_leases,
               .apply = thread.ports_.state.apply,
               .passwords = thread.on(thread.ports_.passwords),
               .reader = thread.on(thread.ports_.reader),
               .ack_flag = thread.on(thread.ports_.ack_flag),
               .idleness_changed = [this] { plan_turn(); }},
              counters_),
        exports_(shared_, thread.ports_.state,
                 [this, &thread](SnapshotExportDone done) {
                   thread.tasks_.push([this, done = std::move(done)]() mutable {
                     exports_.done(std::move(done));
                   });
                 }),
        watches_(
            shared_,
            [this, &thread](ChangesPull pull) {
              thread.ports_.state.apply.pull(std::move(pull), [this, &thread](PulledChanges got) {
                thread.tasks_.push(
                    [this, got = std::move(got)]() mutable { watches_.pulled(std::move(got)); });
              });
            },
            [this](auto then) { pipeline_.with_fresh_rights(std::move(then)); },
            [this](const kv::Author& author, bool from_now) {
              return pipeline_.rights_may_be_lost(author) ||
                     (from_now && !pipeline_.has_caught_up());
            },
            [this] { stir(); }),
        http_(loop.timer(), shared_, counters_, pipeline_),
        connections_(*this) {}

  /// The HTTP port opens first, since the ClientDoor tells clients which one it is.
  base::Status start() {
    auto http = net::Listener::listen(
        loop_, shared_.config.listen_http, options_.max_http_connections,
        [this](std::shared_ptr<net::Socket> socket) {
          http_sockets_.push_back(socket);
          connections_.add(http_.serve(net::byte_stream(std::move(socket))));
        },
        net::Admits::kAnybody);
    if (!http) return http.status();
    http_listener_ = std::move(http).value();
    const net::Address http_address{shared_.config.listen_http.host, http_listener_->port()};
    client_ = std::make_unique<ClientDoor>(ClientDoor::Parts{
        shared_, host_, pipeline_, watches_, exports_, counters_, http_address.to_string()});
    auto clients = net::Listener::listen(loop_, shared_.config.listen_client,
                                         max_clients_ + options_.max_operators,
                                         [this](std::shared_ptr<net::Socket> socket) {
                                           serve_client(socket, become_client(socket));
                                         });
    if (!clients) return clients.status();
    client_listener_ = std::move(clients).value();
    if (!shared_.config.listen_etcd.empty()) {
      etcd_ = std::make_unique<EtcdDoor>(loop_, *client_, http_, client_listener_->port(),
                                         client_mark_);
      if (base::Status status = etcd_->port().listen(); !status.is_ok()) return status;
    }
    if (shared_.config.auto_join) connections_.add(claim_place(loop_, shared_));
    probe_ = std::make_unique<Probe>(
        loop_, own_address(), shared_.probe, shared_.config.self.value, shared_.own_token,
        [this] { return shared_.board.read()->replica.core.role == raft::Role::kLeader; },
        shared_.probes);
    turn();
    return base::Status::ok();
  }

  std::uint16_t client_port() const { return client_listener_->port(); }
  std::uint16_t http_port() const { return http_listener_->port(); }

  Pipeline& pipeline() { return pipeline_; }
  /// Something has happened that needs a tick.
  void stir() {
    is_stirred_ = true;
    ticker_.wake_within(kTickMs);
  }
  void turn_if_due() {
    if (base::boot_ms() >= turned_ms_ + kTickMs) turn();
  }
  /// A call that ends within a tick causes none.
  void plan_turn() {
    if (is_stirred_ || !host_.is_idle() || !watches_.is_idle())
      return void(ticker_.wake_within(kTickMs));
    const std::uint64_t slept_ms =
        std::min<std::uint64_t>(base::boot_ms() - turned_ms_, kIdleTickMs);
    ticker_.wake_after(kIdleTickMs - static_cast<std::uint32_t>(slept_ms));
  }
  void drain_etcd(std::function<void()> then) {
    connections_.add((etcd_ == nullptr ? kj::READY_NOW : etcd_->port().drain())
                         .then([this] {
                           return drain_pipeline(base::boot_ms() +
                                                 kDrainMs * shared_.config.time_scale);
                         })
                         .then(kj::mv(then)));
  }
  /// Members need no place among the clients. They have as many of their own.
  void serve_member(base::MemberId from, net::DetachedSocket& detached) {
    const auto socket = detached.attach(loop_);
    if (socket == nullptr || members_.use_count() > static_cast<long>(max_clients_)) return;
    socket->attach(members_);
    if (shared_.config.allow_faults) {
      socket->meet(
          std::make_shared<net::SocketFaults>(shared_.faults.links(), from, ++connections_met_));
    }
    serve_client(socket, nullptr);
  }

 private:
  kj::Promise<void> drain_pipeline(std::uint64_t until_ms) {
    if (pipeline_.drain() || base::boot_ms() >= until_ms) return kj::READY_NOW;
    return loop_.timer().afterDelay(2 * kj::MILLISECONDS).then([this, until_ms] {
      return drain_pipeline(until_ms);
    });
  }
  /// Where the probe reaches this member. If it listens on all addresses, that includes loopback.
  net::Address own_address() const {
    return {shared_.config.listen_client.local_host(), client_listener_->port()};
  }
  /// Returns the `become_client` of ClientDoor::connect() for this connection. It counts the
  /// clients, and exposes the connection to the injected link faults. Operators meet neither, so
  /// that nothing can lock them out.
  std::function<base::Status()> become_client(const std::shared_ptr<net::Socket>& socket) {
    return [this, weak = std::weak_ptr(socket), seed = ++connections_met_]() -> base::Status {
      const auto met = weak.lock();
      if (met == nullptr) return base::Status::ok();
      if (clients_.use_count() > static_cast<long>(max_clients_)) {
        return {base::Code::kOverloaded, "this member has too many clients: use another one"};
      }
      met->attach(clients_);
      met->attach(client_mark_.lock());
      if (shared_.config.allow_faults) {
        met->meet(std::make_shared<net::SocketFaults>(shared_.faults.links(), net::kClients, seed));
      }
      return base::Status::ok();
    };
  }
  /// A certificate of a member names no user.
  static Caller caller_of(net::Socket& socket) {
    Caller caller{.address = socket.remote_address(),
                  .uncertified = socket.is_uncertified(),
                  .certificate = socket.shown_certificate()};
    const net::Identity* other = socket.other();
    caller.is_member = other != nullptr && other->is_member;
    if (other != nullptr && !other->is_member) caller.author.user = other->name;
    return caller;
  }
  void turn() {
    const std::uint64_t now = turned_ms_ = base::boot_ms();
    is_stirred_ = false;
    shared_.activities.door.at_ms.store(now, std::memory_order_relaxed);
    if (!shared_.config.client_cert_auth && loop_.credentials() != nullptr)
      loop_.credentials()->require_client_certificates(!shared_.rights.read()->enabled);
    host_.tick(now);
    exports_.expire(now);
    watches_.tick(now);
    counters_.polls = watches_.polls();
    counters_.snapshots = exports_.size();
    counters_.watches = watches_.watches();
    counters_.watch_events = watches_.sent_events();
    if (now >= next_bounding_ms_) {
      next_bounding_ms_ = now + kBuffersMs;
      bound_buffers();
    }
    if (now >= next_look_ms_) {
      next_look_ms_ = now + kLookMs;
      look_at_connections();
      // gRPC would go on sending a share of each client's calls here. Those that wait are
      // turned away first.
      if (etcd_ != nullptr && pipeline_.is_left_out() &&
          !shared_.board.read()->replica.fenced.empty())
        etcd_->port().close();
      watches_.publish_use(shared_.limit_uses);
    }
    plan_turn();
  }
  /// Refuses the client if file descriptors are scarce. The databases and the links between members
  /// need them more: without them the member would end.
  void serve_client(std::shared_ptr<net::Socket> socket, std::function<base::Status()> become) {
    if (socket->descriptor() >= static_cast<int>(base::open_files().below_for_clients)) {
      ++scarce_;
      return;
    }
    sockets_.push_back(socket);
    socket->on_growth([this] { stir(); });
    const auto calls = std::make_shared<kj::Canceler>();
    Caller caller = caller_of(*socket);
    caller.is_follower = become == nullptr;
    net::ConnectionLimits limits = options_.connection;
    std::shared_ptr<Forwarding> forwarding;
    if (caller.is_follower) {
      forwarding = followers_[socket.get()] = std::make_shared<Forwarding>();
      forwarding->sent_bytes = [weak = std::weak_ptr(socket)] {
        const auto its = weak.lock();
        return its == nullptr ? 0 : its->sent_bytes();
      };
      limits.write_buffer_hard_bytes = AnswerBacklog::kMostBytes;
    }
    auto client = client_->connect(std::move(become), calls, std::move(caller), forwarding);
    connections_.add(net::serve_rpc(loop_, socket, kj::mv(client), limits)
                         .attach(kj::defer([this, calls, socket] {
                           calls->cancel("the connection has ended");
                           followers_.erase(socket.get());
                         })));
  }
  /// Closes the connections that have held most memory for longest, until all together hold little
  /// enough. So a client that reads outlasts those that do not. A follower that reads keeps its
  /// connection, since that serves all of its clients.
  void bound_buffers() {
    std::vector<std::pair<std::uint64_t, std::shared_ptr<net::Socket>>> weights;
    const std::uint64_t now_us = base::boot_us();
    std::size_t all = 0;
    for (const auto& each : sockets_) {
      auto socket = each.lock();
      if (socket == nullptr || !socket->open()) continue;
      const std::size_t bytes = socket->buffer_bytes();
      all += bytes;
      const std::uint64_t held_ms = (now_us - socket->last_active_us()) / 1000 + kBuffersMs;
      if (bytes > kSmallBytes) weights.emplace_back(bytes * held_ms, std::move(socket));
    }
    if (all <= options_.buffer_bytes) return;
    std::sort(weights.begin(), weights.end(), std::greater<>());
    const std::uint64_t before = all;
    std::uint64_t closed = 0;
    for (const auto& [weight, socket] : weights) {
      if (all <= options_.buffer_bytes) break;
      all -= socket->buffer_bytes();
      const auto follower = followers_.find(socket.get());
      if (follower != followers_.end() && now_us < socket->last_active_us() + kStuckUs) {
        follower->second->backlog.squeeze();
      } else {
        socket->close("clients take too much memory, and this connection most of it");
        ++closed;
      }
    }
    if (closed == 0) return;
    shared_.lines.write(
        LogLevel::kWarn, "connections closed because clients take too much memory",
        {{"closed", closed}, {"bytes", before}, {"limit_bytes", options_.buffer_bytes}});
  }
  void look_at_connections() {
    const auto gone = [](const auto& socket) { return socket.expired(); };
    std::erase_if(sockets_, gone);
    std::erase_if(http_sockets_, gone);
    counters_.http_connections = http_sockets_.size();
    counters_.queued_bytes = 0;
    for (const auto& each : sockets_) {
      if (const auto socket = each.lock()) counters_.queued_bytes += socket->queued_bytes();
    }
    counters_.displaced_connections = client_listener_->counters().displaced;
    const auto refused = [](const net::Listener& listener) {
      const net::ListenerCounters counters = listener.counters();
      return counters.refused + counters.failed;
    };
    tell_refused("client", refused(*client_listener_) + scarce_, sockets_.size(),
                 counters_.refused_connections);
    tell_refused("http", refused(*http_listener_), http_sockets_.size(),
                 counters_.refused_http_connections);
    tell_handshakes("client", client_listener_->counters(), told_of_client_port_);
    if (etcd_ != nullptr) tell_handshakes("etcd", etcd_->port().counters(), told_of_etcd_port_);
  }
  void tell_refused(const char* port, std::uint64_t refused, std::uint64_t open,
                    std::uint64_t& told) {
    if (refused == told) return;
    shared_.lines.write(LogLevel::kWarn, "connections refused",
                        {{"port", std::string(port)},
                         {"refused", refused - told},
                         {"open", open},
                         {"open_files_limit", base::open_files().limit}});
    told = refused;
  }
  void tell_handshakes(const std::string& port, const net::ListenerCounters& counters,
                       net::ListenerCounters& told) {
    if (counters.strangers > told.strangers) {
      std::string reason = counters.stranger;
      if (!shared_.config.client_cert_auth && !shared_.rights.read()->enabled)
        reason += "; while authentication is off, each client needs a certificate";
      shared_.lines.write(LogLevel::kWarn, "TLS handshakes of clients have failed",
                          {{"refused", counters.strangers - told.strangers},
                           {"last_reason", reason},
                           {"port", port}});
    }
    told = counters;
  }
  /// A broken connection needs no reaction: its client connects again.
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  const DoorOptions& options_;
  Shared& shared_;
  DoorCounters counters_;
  const std::uint32_t max_clients_;
  const std::weak_ptr<void> client_mark_;
  net::Ticker ticker_;
  bool is_stirred_ = false;
  std::uint64_t turned_ms_ = 0, next_bounding_ms_ = 0, next_look_ms_ = 0;
  std::uint64_t connections_met_ = 0;
  /// Each connection of a client holds one reference, so the use count tells how many there are.
  const std::shared_ptr<int> clients_ = std::make_shared<int>(0);
  const std::shared_ptr<int> members_ = std::make_shared<int>(0);
  std::vector<std::weak_ptr<net::Socket>> sockets_, http_sockets_;
  std::map<const net::Socket*, std::shared_ptr<Forwarding>> followers_;
  net::ListenerCounters told_of_client_port_, told_of_etcd_port_;
  std::uint64_t scarce_ = 0;  // clients refused because file descriptors were scarce
  PipelineHost host_;
  Pipeline& pipeline_ = host_.pipeline();
  SnapshotExports exports_;
  WatchHub watches_;
  std::unique_ptr<ClientDoor> client_;
  HttpDoor http_;
  std::unique_ptr<EtcdDoor> etcd_;
  kj::TaskSet connections_;
  std::unique_ptr<net::Listener> http_listener_;
  std::unique_ptr<net::Listener> client_listener_;
  std::unique_ptr<Probe> probe_;
};

DoorThread::DoorThread(DoorOptions options, Shared& shared, DoorPorts ports)
    : options_(options),
      shared_(shared),
      ports_(std::move(ports)),
      doorbell_([this] { drain(); }),
      answers_(SIZE_MAX, [this] { doorbell_.ring(); }),
      tasks_(SIZE_MAX, [this] { doorbell_.ring(); }) {}

void DoorThread::take(base::MemberId from, std::shared_ptr<net::DetachedSocket> socket) {
  tasks_.push([this, from, socket] { listeners_->serve_member(from, *socket); });
}

void DoorThread::drain_etcd() {
  tasks_.push([this] { listeners_->drain_etcd([this] { etcd_drained_ = true; }); });
}

Background DoorThread::on(BackgroundThread& thread) {
  return [this, &thread](std::function<void()> work, std::function<void()> then) {
    thread.push([this, work = std::move(work), then = std::move(then)] {
      work();
      tasks_.push(std::function(then));
    });
  };
}

void DoorThread::drain() {
  if (listeners_ == nullptr) return;
  for (auto& batch : answers_.drain()) {
    if (batch.empty()) listeners_->stir();  // the status has changed
    listeners_->pipeline().answer(std::move(batch));
  }
  const auto tasks = tasks_.drain();
  if (tasks.empty()) return;
  listeners_->turn_if_due();  // watches get their share of time for each tick
  for (const std::function<void()>& task : tasks) task();
  listeners_->plan_turn();
}

void DoorThread::run() {
  net::Loop loop;
  Listeners listeners(loop, *this);
  const base::Status status = listeners.start();
  if (!status.is_ok()) return started_.set_value(status);
  client_port_ = listeners.client_port();
  http_port_ = listeners.http_port();
  listeners_ = &listeners;
  const bool stopped = !doorbell_.attach(loop);
  started_.set_value(base::Status::ok());
  if (!stopped) loop.run();
  doorbell_.detach();
  listeners_ = nullptr;
  shared_.activities.door.at_ms.store(0, std::memory_order_relaxed);
}

}  // namespace server
