// What stands behind the port for clients of etcd (etcd/host.h): this member, and its pipeline.
// Door thread.
#pragma once

#include "etcd/port.h"
#include "server/door/client_door.h"
#include "server/door/http_door.h"

namespace server {

class EtcdDoor final : private etcd::Host {
 public:
  /// `client_port`: the number of it. Requires: the configuration has `listen_etcd`.
  EtcdDoor(net::Loop& loop, ClientDoor& clients, const HttpDoor& http, std::uint16_t client_port,
           std::weak_ptr<void> client_mark);

  etcd::Port& port() { return port_; }

 private:
  etcd::MemberView view() const override;
  client::MemberStatus status() const override;
  std::vector<client::Member> members() const override;
  std::optional<std::string> etcd_address_of(base::MemberId member) const override;
  bool was_removed(base::MemberId member) const override;
  std::string removed_member_at(const client::Member& member) const override;
  bool may_check_rights() const override {
    return checks_rights() || parts_.pipeline.rights_may_be_lost({});
  }
  bool checks_rights() const override { return parts_.shared.rights.read()->enabled; }
  std::string forwarding_error() const override {
    const std::string error = parts_.host.forwarder().error();
    return error.empty() ? parts_.host.pipeline().why_writes_hang() : error;
  }
  void defragment() override { parts_.shared.space.defragment(); }
  etcd::Page page(const std::string& url) const override;
  std::shared_ptr<void> connect() override { return std::make_shared<Connection>(); }
  std::unique_ptr<etcd::Store> open(const etcd::Login& login,
                                    const std::shared_ptr<void>& connection) override;
  std::uint64_t changes_of(const std::shared_ptr<void>& connection) const override;
  void audit(const std::string& from, const std::string& call, int outcome) override;

  net::Loop& loop_;
  ClientDoor& clients_;
  const ClientDoor::Parts& parts_;
  const HttpDoor& http_;
  etcd::Port port_;
};

}  // namespace server
