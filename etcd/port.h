// The port for clients of etcd: one thread that serves gRPC and JSON on the same address, and is
// itself a client of the cluster. The client library finds the leader, and repeats a write without
// applying it twice. So every member can serve every call.
#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "etcd/member_view.h"
#include "net/address.h"
#include "net/doorbell.h"

namespace etcd {

struct PortOptions {
  net::Address listen;
  std::string address;       // HOST:PORT where clients reach this port
  std::string endpoint;      // the client port of the own member
  std::string http_address;  // where the own member serves /metrics
  base::ClusterId cluster;
  base::MemberId member;
  std::vector<InitialMember> initial_cluster;
  bool joins = false;                   // the member was started with --join
  std::function<MemberView()> view;     // Any thread.
  std::function<bool()> checks_rights;  // whether the cluster does. Any thread.
  /// Whether a token is that of a login. nullopt: the member may learn of it soon. Any thread.
  std::function<std::optional<bool>(const std::string& token)> knows_token;
  /// Called after each call that would change members, users, roles or settings. The members know
  /// who has made it, but only this port knows from where. `outcome`: of gRPC. The port's thread.
  std::function<void(const std::string& from, const std::string& call, int outcome)> audit;
  std::uint32_t max_connections = 4096;
};

class Port {
 public:
  explicit Port(PortOptions options);

  // Any thread.
  void stop() { doorbell_.stop(); }
  /// Resolves once run() listens, or with the error if it cannot.
  std::future<base::Status> started() { return started_.get_future(); }

  /// The whole life of the thread. Returns soon after stop(), once the calls have ended that were
  /// under way, or at once if it cannot listen.
  void run();

 private:
  const PortOptions options_;
  std::promise<base::Status> started_;
  net::Doorbell doorbell_;
};

}  // namespace etcd
