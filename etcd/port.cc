#include "etcd/port.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "base/wire_names.h"
#include "etcd/admin/join.h"
#include "etcd/backend/backend.h"
#include "etcd/call_counts.h"
#include "etcd/transport/counted_socket.h"
#include "etcd/transport/grpc.h"
#include "etcd/transport/http1.h"
#include "etcd/transport/json.h"
#include "net/connection.h"
#include "net/socket.h"
#include "net/socket_faults.h"

namespace etcd {
namespace {

constexpr std::uint32_t kDrainMs = 1000;
/// How long a member that sends its clients on lets a new connection wait. gRPC uses its other
/// endpoints meanwhile, and a probe with a timeout of a second still gets its answer.
constexpr kj::Duration kLateGreeting = 500 * kj::MILLISECONDS;

PortState::Methods all_methods() {
  PortState::Methods all;
  for (auto* list :
       {&kv_methods, &range_stream_methods, &watch_methods, &lease_methods, &cluster_methods,
        &maintenance_methods, &snapshot_methods, &lock_methods, &auth_methods, &health_methods}) {
    for (Method& each : list()) all.push_back(std::move(each));
  }
  return all;
}

/// Whether a method changes members, users, roles or settings, or copies all keys.
bool is_audited(const std::string& path) {
  if (path.starts_with("/etcdserverpb.Auth/")) {
    for (const char* asks : {"Status", "Get", "List", "Authenticate"})
      if (path.ends_with(asks)) return false;
    return true;
  }
  return path == kSnapshotPath || path == "/etcdserverpb.KV/Compact" ||
         path == "/etcdserverpb.Maintenance/MoveLeader" ||
         (path.starts_with("/etcdserverpb.Cluster/") && !path.ends_with("List"));
}

bool is_operators(const std::string& path) {
  return path.starts_with("/etcdserverpb.Maintenance/") ||
         path.starts_with("/etcdserverpb.Cluster/") || path.starts_with("/etcdserverpb.Auth/") ||
         path.starts_with("/grpc.health.");
}

/// Whether the query of `url` has this part, such as "exclude=NOSPACE".
bool asks_for(const std::string& url, const std::string& part) {
  const std::size_t mark = url.find('?');
  if (mark == std::string::npos) return false;
  return ("&" + url.substr(mark + 1) + "&").find("&" + part + "&") != std::string::npos;
}

Page unhealthy(const std::string& why) {
  return {503, "{\"health\":\"false\",\"reason\":" + json_string(why) + "}"};
}

}  // namespace

/// The order of the fields lets the connections go first.
class Port::Impl final : private kj::TaskSet::ErrorHandler {
 public:
  Impl(net::Loop& loop, PortOptions options, Host& host)
      : loop_(loop),
        options_(std::move(options)),
        host_(host),
        state_{.timer = loop.timer(),
               .methods = all_methods(),
               .member = [&host] { return host.view(); },
               .changes_of = [&host](const Origin& its) { return host.changes_of(its.connection); },
               .has_tls = loop.credentials() != nullptr,
               .initial_cluster = options_.initial_cluster},
        port_{loop_, options_, host_, background_},
        pages_{.memory = state_.memory},
        background_(*this),
        connections_(*this) {
    state_.backend_for = [this](Origin& origin, const std::string& token, const std::string& user) {
      return backend_for(origin, token, user);
    };
    state_.page = [this](const std::string& url) { return page(url); };
    state_.begins = [this](const Method& method, Origin& origin) {
      if (options_.faults == nullptr || origin.unexposed == nullptr ||
          is_operators(method.grpc_path))
        return;
      origin.unexposed->meet(
          std::make_shared<net::SocketFaults>(*options_.faults, net::kClients, ++exposed_));
      origin.unexposed = nullptr;
    };
    state_.wants_room = [this] {
      if (!std::exchange(makes_room_, true)) background_.add(make_room());
    };
    state_.refused = [this](const Method& method, const GrpcStatus& status) {
      counts_.add(method, status.code);
    };
    state_.ended = [this](const Method& method, const std::string& address,
                          const GrpcStatus& status) {
      counts_.add(method, status.code);
      if (is_audited(method.grpc_path)) host_.audit(address, method.grpc_path, status.code);
    };
  }

  base::Status listen() {
    for (const net::Address& address : options_.listen) {
      auto listener = net::Listener::listen(
          loop_, address, options_.max_connections,
          [this](std::shared_ptr<net::Socket> socket) { connections_.add(serve(socket)); },
          net::Admits::kCertified, net::OtherAccounts::kMarked);
      if (!listener) return listener.status();
      listeners_.push_back(std::move(listener).value());
    }
    if (state_.has_tls) background_.add(readmit_removed(state_.timer, host_));
    if (options_.joins)
      background_.add(replace_placeholder(loop_, host_, options_.member, options_.cluster_token,
                                          options_.initial_cluster));
    return base::Status::ok();
  }

  void close() {
    if (std::exchange(is_closed_, true)) return;
    listeners_.clear();
    for (GrpcConnection* each : grpc_) each->drain();
  }

  kj::Promise<void> drain() {
    close();
    return connections_.onEmpty().exclusiveJoin(
        loop_.timer().afterDelay(kDrainMs * kj::MILLISECONDS));
  }

  net::ListenerCounters counters() const {
    net::ListenerCounters all;
    for (const auto& listener : listeners_) all += listener->counters();
    return all;
  }

 private:
  /// A client may write "Bearer" before its token, as in etcd since 3.7.
  std::shared_ptr<Backend> backend_for(Origin& origin, std::string_view token,
                                       const std::string& user) {
    constexpr std::string_view kBearer = "Bearer ";
    constexpr std::size_t kMaxTokenBytes = 200;  // longer than any that is valid
    if (token.starts_with(kBearer)) token.remove_prefix(kBearer.size());
    Login login{.address = origin.address};
    // A token shows that the cluster checks rights, even if this member has not heard of it yet.
    if (!token.empty() || host_.may_check_rights())
      login = {std::string(token.substr(0, kMaxTokenBytes)), user, origin.address};
    login.uncertified = origin.uncertified;
    login.certificate = origin.certificate;
    const Backend* last = origin.backend.get();
    if (last != nullptr && last->login.token == login.token && last->login.user == login.user)
      return origin.backend;
    if (origin.connection == nullptr) origin.connection = host_.connect();
    auto store = host_.open(login, origin.connection);
    origin.backend =
        std::make_shared<Backend>(port_, state_, origin, std::move(login), std::move(store));
    return origin.backend;
  }

  /// The first bytes tell whether the client speaks HTTP/2.
  kj::Promise<void> serve(std::shared_ptr<net::Socket> socket) {
    static constexpr std::string_view kPreface = "PRI * HTTP/2.0";
    socket->attach(options_.client_mark.lock());
    auto counted = kj::heap<CountedSocket>(state_.memory, socket);
    auto forget =
        kj::defer([this, at = sockets_.insert(counted.get()).first] { sockets_.erase(at); });
    auto served = socket->fill(kPreface.size()).then([this, socket](bool) -> kj::Promise<void> {
      const std::string_view all(socket->data(), socket->available());
      if (!all.starts_with(kPreface)) return serve_http1(state_, socket);
      return await_greeting(state_.timer.now() + kLateGreeting).then([this, socket] {
        return serve_grpc(socket);
      });
    });
    return served.attach(kj::mv(counted), kj::mv(forget));
  }

  kj::Promise<void> await_greeting(kj::TimePoint latest) {
    const kj::TimePoint now = state_.timer.now();
    if (now >= latest || !host_.view().sends_clients_on) return kj::READY_NOW;
    return state_.timer.atTime(std::min(latest, now + kLateGreeting / 10)).then([this, latest] {
      return await_greeting(latest);
    });
  }

  /// Drops the clients that take nothing, for as long as the memory is nearly full.
  kj::Promise<void> make_room() {
    makes_room_ = state_.memory.is_nearly_full();
    if (!makes_room_) return kj::READY_NOW;
    for (CountedSocket* each : sockets_) each->close_if_stalled();
    for (GrpcConnection* each : grpc_) each->reset_stalled();
    return state_.timer.afterDelay(1 * kj::SECONDS).then([this] { return make_room(); });
  }

  kj::Promise<void> serve_grpc(std::shared_ptr<net::Socket> socket) {
    auto connection =
        kj::heap<GrpcConnection>(state_, std::move(socket), host_.view().sends_clients_on);
    GrpcConnection* made = connection.get();
    grpc_.insert(made);
    if (is_closed_) made->drain();
    return made->run().attach(kj::mv(connection), kj::defer([this, made] { grpc_.erase(made); }));
  }

  kj::Promise<Page> page(const std::string& url) {
    const std::string path = url.substr(0, url.find('?'));
    if (path == "/version") {
      return Page{200, std::string("{\"etcdserver\":\"") + kEtcdVersion + "\",\"etcdcluster\":\"" +
                           kEtcdVersion + "\"}"};
    }
    if (path == "/health") return health(url);
    if (path == "/livez") return host_.page("/livez");
    if (path == "/readyz") return readyz(url);
    for (const char* check :
         {"/livez/serializable_read", "/readyz/serializable_read", "/readyz/linearizable_read",
          "/readyz/data_corruption", "/readyz/non_learner"}) {
      if (path == check) return host_.page(path);
    }
    if (path == "/metrics") return metrics();
    if (path == "/v2" || path.starts_with("/v2/")) {
      // Clients of v2 show only `message`.
      const std::string advice = R"("etcd's v2 API is not served; set the client to use v3")";
      return Page{404, R"({"error":)" + advice + R"(,"message":)" + advice + "}"};
    }
    return Page{404,
                "{\"error\":\"no such page; there are /version, /health, /livez, /readyz and "
                "/metrics\"}"};
  }

  /// As in etcd, it runs each single check that is not excluded.
  Page readyz(const std::string& url) const {
    Page page{200, "ok\n", "text/plain; charset=utf-8"};
    for (const std::string check :
         {"linearizable_read", "serializable_read", "data_corruption", "non_learner"}) {
      if (page.status == 200 && !asks_for(url, "exclude=" + check))
        page = host_.page("/readyz/" + check);
    }
    if (page.status != 200 || asks_for(url, "exclude=linearizable_read")) return page;
    const std::string error = host_.forwarding_error();
    return error.empty() ? page : Page{503, error + "\n", page.type};
  }

  /// As in etcd, a cluster without room for writes is not healthy, unless the client excludes that.
  kj::Promise<Page> health(const std::string& url) {
    const bool needs_room = !asks_for(url, "exclude=NOSPACE");
    // Probes ask like this whether to restart the member. No restart brings a lost leader back.
    if (asks_for(url, "serializable=true")) {
      const Page alive = host_.page("/livez");
      return alive.status == 503 ? unhealthy(alive.body) : health_of_disks(needs_room);
    }
    const std::shared_ptr<Backend> backend = backend_for(pages_, "", "");
    return backend->newest(Source::kLinearizable).then([this, backend, needs_room](Read&& outcome) {
      // Even a refusal shows that there is a leader with a majority.
      const bool unknown = outcome.status.code() == base::Code::kUnauthenticated;
      const std::string error = unknown || outcome.status.is_ok() ? host_.forwarding_error()
                                                                  : backend->judge(outcome).text;
      if (!error.empty()) return unhealthy(error);
      // The leader may have served the read in this member's place.
      const Page own = host_.page("/readyz/linearizable_read");
      return own.status == 200 ? health_of_disks(needs_room) : unhealthy(own.body);
    });
  }
  Page health_of_disks(bool needs_room) const {
    for (const client::Condition& each : host_.status().conditions) {
      if (needs_room && each.kind == base::kind::kFull) return unhealthy("ALARM NOSPACE");
    }
    return {200, "{\"health\":\"true\",\"reason\":\"\"}"};
  }
  Page metrics() const {
    Page page = host_.page("/metrics");
    page.body += counts_.metrics();
    return page;
  }

  /// A broken connection needs no reaction: its client connects again.
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  const PortOptions options_;
  Host& host_;
  PortState state_;
  CallCounts counts_;
  std::uint64_t exposed_ = 0;  // connections; it seeds their faults
  bool is_closed_ = false;
  bool makes_room_ = false;  // make_room() runs
  PortParts port_;
  Origin pages_;  // of the reads that /health makes
  kj::TaskSet background_;
  std::set<CountedSocket*> sockets_;
  std::set<GrpcConnection*> grpc_;
  kj::TaskSet connections_;
  std::vector<std::unique_ptr<net::Listener>> listeners_;
};

Port::Port(net::Loop& loop, PortOptions options, Host& host)
    : impl_(std::make_unique<Impl>(loop, std::move(options), host)) {}
Port::~Port() = default;
base::Status Port::listen() {
  return impl_->listen();
}
void Port::close() {
  impl_->close();
}
kj::Promise<void> Port::drain() {
  return impl_->drain();
}
net::ListenerCounters Port::counters() const {
  return impl_->counters();
}

}  // namespace etcd
