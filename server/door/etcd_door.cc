#include "server/door/etcd_door.h"

#include <algorithm>
#include <utility>

#include "client/endpoint_metrics.h"
#include "net/revocations.h"
#include "net/tls.h"
#include "server/door/etcd_store.h"
#include "server/door/wire.h"
#include "server/status/etcd_figures.h"

namespace server {
namespace {

/// The message of the line about a call that has ended with this code of gRPC. Anybody can be
/// refused, or cancel his calls, as often as he likes. So these lines are limited. After INTERNAL
/// and UNAVAILABLE the change may have taken effect.
std::string_view audit_of(int code) {
  switch (code) {
    case 0:   // OK
    case 13:  // INTERNAL
    case 14:  // UNAVAILABLE, also after a time-out
      return LogSink::kAudit;
    case 1:  // CANCELLED
      return "audit: cancelled";
    default:
      return "audit: refused";
  }
}

etcd::PortOptions port_options(const Config& config, net::LinkFaults& faults,
                               std::uint16_t client_port, std::weak_ptr<void> client_mark) {
  etcd::PortOptions options{
      .listen = config.listen_etcd,
      .address = config.etcd_address(),
      .endpoint = net::Address{config.listen_client.local_host(), client_port}.to_string(),
      .member = config.self,
      .cluster_token = config.cluster_token,
      .time_scale = config.time_scale,
      .joins = config.join,
      .max_txn_ops = config.max_txn_ops,
      .client_mark = std::move(client_mark)};
  if (config.allow_faults) options.faults = &faults;
  // IPv6 too, as in etcd, unless that has addresses of its own.
  const bool has_ipv6 = std::ranges::any_of(options.listen, [](const net::Address& each) {
    return each.host.find(':') != std::string::npos;
  });
  for (net::Address& each : options.listen)
    if (each.is_wildcard() && !has_ipv6) each.host = "::";
  for (const MemberConfig& each : config.members) {
    options.initial_cluster.push_back(
        {each.id, each.name, each.peer.to_string(), each.client_address});
  }
  return options;
}

}  // namespace

EtcdDoor::EtcdDoor(net::Loop& loop, ClientDoor& clients, const HttpDoor& http,
                   std::uint16_t client_port, std::weak_ptr<void> client_mark)
    : loop_(loop),
      clients_(clients),
      parts_(clients.parts()),
      http_(http),
      port_(loop,
            port_options(parts_.shared.config, parts_.shared.faults.links(), client_port,
                         std::move(client_mark)),
            *this) {}

etcd::MemberView EtcdDoor::view() const {
  const auto status = parts_.shared.board.read();
  return {.has_leader = static_cast<bool>(status->replica.core.leader),
          .leaderless = parts_.pipeline.is_leaderless(),
          .sends_clients_on = parts_.pipeline.sends_clients_on(),
          .is_left_out = parts_.pipeline.is_left_out(),
          .caught_up = parts_.pipeline.has_caught_up(),
          .awaits_data = status->replica.core.awaits_data,
          .is_copy = status->is_copy,
          .fenced = status->replica.fenced,
          .cluster = status->replica.cluster,
          .term = status->replica.core.term,
          .revision = status->replica.position.revision,
          .db_bytes = db_bytes(parts_.shared),
          .db_quota_bytes = db_quota_bytes(parts_.shared)};
}

client::MemberStatus EtcdDoor::status() const {
  return status_of(parts_.shared, parts_.http_address, true);
}

std::vector<client::Member> EtcdDoor::members() const {
  return members_of(parts_.shared.board.read()->replica.core.configuration, parts_.shared);
}

std::optional<std::string> EtcdDoor::etcd_address_of(base::MemberId member) const {
  const auto status = parts_.shared.board.read();
  const auto found = status->reach.find(member);
  return found == status->reach.end() ? std::nullopt : found->second.etcd_address;
}

bool EtcdDoor::was_removed(base::MemberId member) const {
  return net::Revocations(parts_.shared.board.read()->replica.core.configuration.revoked)
      .has_member(member);
}

std::string EtcdDoor::removed_member_at(const client::Member& member) const {
  const auto credentials = loop_.credentials();
  return credentials == nullptr ? "" : credentials->removed_member_at(member.peer_address);
}

etcd::Page EtcdDoor::page(const std::string& url) const {
  Page page = http_.page(url);
  if (url == "/metrics") page.body += client::metrics_of(parts_.host.report());
  return {page.status, std::move(page.body), page.type};
}

std::unique_ptr<etcd::Store> EtcdDoor::open(const etcd::Login& login,
                                            const std::shared_ptr<void>& connection) {
  Caller caller{.author = {.user = login.token.empty() ? login.user : ""},
                .address = login.address,
                .connection = std::static_pointer_cast<Connection>(connection),
                .uncertified = login.uncertified,
                .certificate = login.certificate};
  return make_etcd_store(loop_.timer(), clients_, std::move(caller), login.token);
}

std::uint64_t EtcdDoor::changes_of(const std::shared_ptr<void>& connection) const {
  return static_cast<const Connection*>(connection.get())->changes;
}

void EtcdDoor::audit(const std::string& from, const std::string& call, int outcome) {
  parts_.shared.lines.write(LogLevel::kInfo, audit_of(outcome),
                            {{"from", from},
                             {"what", "etcd " + call},
                             {"outcome", outcome == 0 ? "ok" : "gRPC " + std::to_string(outcome)}});
}

}  // namespace server
