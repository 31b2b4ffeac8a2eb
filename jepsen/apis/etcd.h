// etcd's API over gRPC. As in Jepsen, each client stays with one member, and sends each call once.
// Loop thread. The gRPC client blocks, so each call and each watch has a thread of its own.
#pragma once

#include <string>
#include <vector>

#include "etcd/source/channel.h"
#include "jepsen/api.h"
#include "jepsen/apis/threads.h"
#include "net/loop.h"

namespace jepsen {

struct EtcdMembers {
  std::vector<etcd::source::Endpoint> endpoints;
  std::vector<std::string> names;  // one for each endpoint
  std::string prefix;              // of all keys; empty, or it ends with a slash
  std::uint32_t timeout_ms = Api::kCallMs;
};

/// ETCDCTL_ENDPOINTS=URL,… and, with TLS, the files of the first endpoint.
std::vector<std::string> etcdctl_variables(const std::vector<etcd::source::Endpoint>& endpoints);

/// It outlives its clients and watches.
class EtcdApi final : public Api {
 public:
  EtcdApi(net::Loop& loop, EtcdMembers members) : loop_(loop), members_(std::move(members)) {}

  std::unique_ptr<Store> connect(std::size_t number, bool sticks) override;
  std::unique_ptr<WatchStream> open_stream(StreamOptions options) override;
  std::vector<std::string> member_names() const override { return members_.names; }
  std::string name_of(base::MemberId member) const override;

  const EtcdMembers& members() const { return members_; }

  enum class Standing : std::uint8_t { kLeads, kFollows, kSilent, kRefusesConnections };
  // These two run the loop until one member has answered.
  client::Outcome call(std::size_t member, kv::Operation operation);
  Standing standing_of(std::size_t member, std::uint32_t timeout_ms);

 private:
  net::Loop& loop_;
  const EtcdMembers members_;
  Threads threads_;  // of the streams
};

}  // namespace jepsen
