// The port for clients of etcd: it serves gRPC and JSON on the same address. It only decodes calls
// and encodes answers; its host does the rest. Runs on the thread of its net::Loop.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "etcd/host.h"
#include "net/address.h"
#include "net/connection.h"
#include "net/loop.h"

namespace net {
class LinkFaults;
}

namespace etcd {

struct PortOptions {
  std::vector<net::Address> listen;
  std::string address;   // HOST:PORT where clients reach this port
  std::string endpoint;  // the client port of the own member
  base::MemberId member;
  std::string cluster_token{};
  std::uint32_t time_scale = 1;
  bool joins = false;  // the member does not found a cluster by itself
  std::vector<InitialMember> initial_cluster{};
  std::uint32_t max_connections = 4096;  // at each address
  std::uint32_t max_txn_ops = 128;       // in each branch of a transaction
  std::weak_ptr<void> client_mark{};     // each connection holds it
  /// A connection meets these from its first call that is no operator's. Null: there are none.
  net::LinkFaults* faults = nullptr;
};

class Port {
 public:
  /// `host` outlives the port. It is not called before listen().
  Port(net::Loop& loop, PortOptions options, Host& host);
  ~Port();

  /// Errors: as net::Listener::listen.
  base::Status listen();
  /// Takes no more connections, and tells the clients of gRPC to go elsewhere.
  void close();
  /// Closes, and resolves once the calls under way have ended, or after a second.
  kj::Promise<void> drain();
  /// Empty while it does not listen.
  net::ListenerCounters counters() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace etcd
