#include "etcd/port.h"

#include <set>
#include <string_view>
#include <utility>

#include <kj/compat/http.h>

#include "client/endpoint_metrics.h"
#include "etcd/backend.h"
#include "etcd/call_counts.h"
#include "etcd/callers.h"
#include "etcd/grpc.h"
#include "etcd/http1.h"
#include "etcd/join.h"
#include "etcd/json.h"
#include "net/connection.h"
#include "net/socket.h"

namespace etcd {
namespace {

constexpr std::uint32_t kCallMs = 7000;  // etcd's own limit: 5 s, and twice its election timeout
constexpr std::uint32_t kDrainMs = 1000;
/// Each takes a connection at the HTTP port, and one HTTP/2 client may ask for thousands at once.
constexpr std::size_t kMaxOwnPages = 64;

client::Options client_options(const PortOptions& options) {
  client::Options made;
  made.endpoints = {options.endpoint};
  made.timeout_ms = kCallMs;
  made.session_extends_timeout = true;
  return made;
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

/// Whether the query of `url` has this part, such as "exclude=NOSPACE".
bool asks_for(const std::string& url, const std::string& part) {
  const std::size_t mark = url.find('?');
  if (mark == std::string::npos) return false;
  return ("&" + url.substr(mark + 1) + "&").find("&" + part + "&") != std::string::npos;
}

/// Everything that lives as long as the thread. The order of the fields lets the connections go
/// first.
class Running final : private kj::TaskSet::ErrorHandler {
 public:
  Running(net::Loop& loop, const PortOptions& options)
      : loop_(loop),
        state_{.timer = loop.timer(),
               .member = options.view,
               .has_tls = loop.credentials() != nullptr,
               .initial_cluster = options.initial_cluster},
        callers_(loop, client_options(options), options.checks_rights, options.knows_token,
                 [this, options](Caller& caller) { return backend_of(caller, options); }),
        backend_(callers_.everybody().backend),
        http_address_(options.http_address),
        connections_(*this) {
    state_.methods_for = [this](const std::string& token, const std::string& user,
                                const std::string& address) {
      return callers_.methods_for(token, user, address);
    };
    state_.page = [this](const std::string& url) { return page(url); };
    state_.ended = [this, audit = options.audit](const Method& method, const std::string& address,
                                                 const GrpcStatus& status) {
      counts_.add(method, status.code);
      if (is_audited(method.grpc_path)) audit(address, method.grpc_path, status.code);
    };
    if (options.joins)
      joining_ = replace_placeholder(loop, options.member, options.initial_cluster)
                     .eagerlyEvaluate(nullptr);
  }

  base::Status listen(const PortOptions& options) {
    auto listener = net::Listener::listen(
        loop_, options.listen, options.max_connections,
        [this](std::shared_ptr<net::Socket> socket) { connections_.add(serve(socket)); });
    if (!listener) return listener.status();
    listener_ = std::move(listener).value();
    return base::Status::ok();
  }

  /// Takes no more connections, and lets calls end that are under way.
  kj::Promise<void> drain() {
    listener_ = nullptr;
    for (GrpcConnection* each : grpc_) each->drain();
    return connections_.onEmpty().exclusiveJoin(
        loop_.timer().afterDelay(kDrainMs * kj::MILLISECONDS));
  }

 private:
  Backend backend_of(Caller& caller, const PortOptions& options) {
    return {.loop = loop_,
            .state = state_,
            .client = *caller.client,
            .watcher = caller.watcher,
            .leases = caller.leases,
            .background = caller.background,
            .endpoint = options.endpoint,
            .address = options.address,
            .cluster = options.cluster,
            .member = options.member,
            .checks_rights = options.checks_rights};
  }

  /// The first bytes tell whether the client speaks HTTP/2.
  kj::Promise<void> serve(std::shared_ptr<net::Socket> socket) {
    static constexpr std::string_view kPreface = "PRI * HTTP/2.0";
    return socket->fill(kPreface.size()).then([this, socket](bool) -> kj::Promise<void> {
      const std::string_view all(socket->data(), socket->available());
      return all.starts_with(kPreface) ? serve_grpc(socket) : serve_http1(state_, socket);
    });
  }

  kj::Promise<void> serve_grpc(std::shared_ptr<net::Socket> socket) {
    auto connection = kj::heap<GrpcConnection>(state_, std::move(socket));
    GrpcConnection* made = connection.get();
    grpc_.insert(made);
    return made->run().attach(kj::mv(connection), kj::defer([this, made] { grpc_.erase(made); }));
  }

  kj::Promise<Page> page(const std::string& url) {
    const std::string path = url.substr(0, url.find('?'));
    if (path == "/version") {
      return Page{200, std::string("{\"etcdserver\":\"") + kEtcdVersion + "\",\"etcdcluster\":\"" +
                           kEtcdVersion + "\"}"};
    }
    if (path == "/health") return health(url);
    if (path == "/livez") return own_page("/livez");
    if (path == "/readyz") {
      return own_page(asks_for(url, "exclude=linearizable_read") ? "/readyz?for=stale"
                                                                 : "/readyz?for=read");
    }
    for (const char* check :
         {"/livez/serializable_read", "/readyz/serializable_read", "/readyz/linearizable_read",
          "/readyz/data_corruption", "/readyz/non_learner"}) {
      if (path == check) return own_page(path);
    }
    if (path == "/metrics") return metrics();
    return Page{404,
                "{\"error\":\"no such page; there are /version, /health, /livez, /readyz and "
                "/metrics\"}"};
  }

  /// As in etcd, a cluster without room for writes is not healthy, unless the client excludes that.
  kj::Promise<Page> health(const std::string& url) {
    const bool needs_room = !asks_for(url, "exclude=NOSPACE");
    // Probes ask like this whether to restart the member. No restart brings a lost leader back.
    if (asks_for(url, "serializable=true")) {
      return own_page("/livez").then([this, needs_room](Page&& alive) -> kj::Promise<Page> {
        return alive.status == 503 ? unhealthy(alive.body) : health_of_disks(needs_room);
      });
    }
    return backend_.newest(client::Consistency::kLinearizable)
        .then([this, needs_room](client::Outcome&& outcome) -> kj::Promise<Page> {
          // Even a refusal shows that there is a leader with a majority.
          const bool unknown = outcome.status.code() == base::Code::kUnauthenticated;
          const GrpcStatus status = unknown ? GrpcStatus() : backend_.judge(outcome);
          return status.is_ok() ? health_of_disks(needs_room) : unhealthy(status.text);
        });
  }
  kj::Promise<Page> health_of_disks(bool needs_room) {
    return client::status(loop_, backend_.endpoint, Backend::kStatusMs)
        .then([needs_room](base::Result<client::MemberStatus>&& told) {
          if (!told) return unhealthy(told.status().to_string());
          for (const client::Condition& each : told->conditions) {
            if (needs_room && each.kind == "full") return unhealthy("ALARM NOSPACE");
          }
          return Page{200, "{\"health\":\"true\",\"reason\":\"\"}"};
        });
  }
  static Page unhealthy(const std::string& why) {
    return {503, "{\"health\":\"false\",\"reason\":" + json_string(why) + "}"};
  }

  /// The metrics of the member, and those of this port's client.
  kj::Promise<Page> metrics() {
    return own_page("/metrics").then([this](Page&& page) {
      if (page.status == 200)
        page.body += client::metrics_of(callers_.everybody().client->report()) + counts_.metrics();
      page.type = "text/plain; version=0.0.4; charset=utf-8";
      return kj::mv(page);
    });
  }

  /// A page that the member itself serves, on its port for them.
  kj::Promise<Page> own_page(const std::string& url) {
    const auto address = net::parse_address(http_address_);
    if (!address) return Page{404, "{\"error\":\"this member serves no pages\"}"};
    if (own_pages_ >= kMaxOwnPages)
      return failure_page(grpc_status_of({base::Code::kOverloaded, ""}));
    ++own_pages_;
    return fetch(address.value(), url).attach(kj::defer([this] { --own_pages_; }));
  }
  kj::Promise<Page> fetch(const net::Address& address, const std::string& url) {
    return net::dial(loop_, address, Backend::kStatusMs).then([this, url](auto socket) {
      auto stream = net::byte_stream(std::move(socket));
      auto http = kj::newHttpClient(headers_, *stream);
      auto answer = http->request(kj::HttpMethod::GET, url, kj::HttpHeaders(headers_));
      return answer.response
          .then([](kj::HttpClient::Response&& response) {
            auto text = response.body->readAllText();
            return text
                .then([status = response.statusCode](kj::String&& all) {
                  return Page{status, all.cStr(), "text/plain; charset=utf-8"};
                })
                .attach(kj::mv(response.body));
          })
          // What is attached last ends last: the client needs its stream until then.
          .attach(kj::mv(answer.body))
          .attach(kj::mv(http))
          .attach(kj::mv(stream));
    });
  }

  /// A broken connection needs no reaction: its client connects again.
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  PortState state_;
  CallCounts counts_;
  kj::Promise<void> joining_ = nullptr;
  Callers callers_;
  Backend& backend_;  // for the pages
  const std::string http_address_;
  const kj::HttpHeaderTable headers_;
  std::size_t own_pages_ = 0;  // that are being fetched
  std::set<GrpcConnection*> grpc_;
  kj::TaskSet connections_;
  std::unique_ptr<net::Listener> listener_;
};

}  // namespace

Port::Port(PortOptions options) : options_(std::move(options)), doorbell_([] {}) {}

void Port::run() {
  net::Loop loop;
  Running running(loop, options_);
  const base::Status status = running.listen(options_);
  if (!status.is_ok()) return started_.set_value(status);
  const bool stopped = !doorbell_.attach(loop);
  started_.set_value(base::Status::ok());
  if (!stopped) loop.run();
  doorbell_.detach();
  (void)loop.wait(running.drain(), 2 * kDrainMs);
}

}  // namespace etcd
