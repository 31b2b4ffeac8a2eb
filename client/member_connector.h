// A connection to any one member, for lease renewals and watches. When its user gives up a member,
// the next connection goes to another one. Runs on the thread of its net::Loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <kj/async.h>

#include "client/known_cluster.h"
#include "client/options.h"
#include "client/outcome.h"
#include "net/connection.h"
#include "net/loop.h"
#include "schema/client.capnp.h"

namespace client {

/// An open connection to a member. Everybody who waits for an answer on it shares it.
class MemberConnection {
 public:
  MemberConnection(net::Loop& loop, std::shared_ptr<net::Socket> socket, std::string address);
  const std::string& address() const { return address_; }
  schema::Holdfast::Client& member() { return member_; }
  /// The generation of the member's history. It stays the same while the member runs.
  std::uint64_t generation() const { return generation_; }
  void set_generation(std::uint64_t generation) { generation_ = generation; }
  base::ClusterId cluster() const { return cluster_; }
  void set_cluster(base::ClusterId cluster) { cluster_ = cluster; }
  /// How long the member took to say who it is.
  std::uint64_t round_trip_ms() const { return round_trip_ms_; }
  void set_round_trip_ms(std::uint64_t ms) { round_trip_ms_ = ms; }
  bool moved() { return rpc_->moved(); }
  /// Resolves when the connection is gone.
  kj::Promise<void> on_disconnect() { return rpc_->on_disconnect(); }
  /// Why the member will never talk to this client: Socket::refusal().
  const std::string& refusal() const { return rpc_->refusal(); }

 private:
  const std::string address_;
  std::unique_ptr<net::RpcClient> rpc_;
  schema::Holdfast::Client member_;
  base::ClusterId cluster_;
  std::uint64_t generation_ = 0;
  std::uint64_t round_trip_ms_ = 0;
};
using MemberConnectionPtr = std::shared_ptr<MemberConnection>;

/// Invariants:
/// - A connection is never destroyed inside its own callbacks, but in a later turn of the loop.
/// - Nobody gets a connection to a member of another cluster. KnownCluster says which one is meant.
/// - It knows the configured endpoints, and the members that the program has learnt. So a user who
///   configured one endpoint does not depend on it.
class MemberConnector final : private kj::TaskSet::ErrorHandler {
 public:
  /// Requires: `options` has at least one endpoint.
  /// `begins_at_leader`: if the program knows it. A short lease has no time to find out again that
  /// the given endpoint is silent.
  MemberConnector(net::Loop& loop, const Options& options, bool begins_at_leader = false);
  ~MemberConnector();

  /// The open connection, or a new one if there is none. All who ask while a connection is being
  /// made share that attempt. If it fails, the promise is rejected, and the next call tries the
  /// next endpoint.
  kj::Promise<MemberConnectionPtr> connection();
  /// Gives up `connection`, because its member does not answer. The next one goes to the next
  /// endpoint.
  void leave(const MemberConnectionPtr& connection);
  /// Gives up `connection`, because its member says that `leader` leads. The next one goes there,
  /// or to the next endpoint if `leader` is empty or was the last one that did not answer.
  /// (Followers go on naming a dead leader for a while.)
  void follow(const MemberConnectionPtr& connection, const std::string& leader);
  /// Why it is of no use to go on: since a member answered last, most of the endpoints have refused
  /// the certificate of this client, or its lack of one. Empty: it may work the next time.
  std::string refusal() const;
  /// As in KnownCluster.
  base::Status check_not_replaced() const;
  bool served_by(const MemberConnection& member) { return known_->served_by(member.cluster()); }
  bool may_forward() const { return options_.may_forward(); }

 private:
  kj::Promise<MemberConnectionPtr> connect();
  kj::Promise<MemberConnectionPtr> greet(MemberConnectionPtr connection, std::uint64_t dial_ms);
  kj::Promise<MemberConnectionPtr> admit(MemberConnectionPtr connection, MemberStatus status,
                                         std::uint64_t waited_ms);
  void ask_endpoints_but(const std::string& address);
  std::uint32_t patience() const;
  void learn(const MemberStatus& status, const std::string& address);
  std::size_t add(const std::string& address);
  bool give_up(const MemberConnectionPtr& connection);
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  const Options options_;
  bool begins_at_leader_;  // until the first connection
  const std::shared_ptr<KnownCluster> known_;
  std::vector<std::string> endpoints_;           // each once
  std::size_t next_ = 0;                         // whom to ask next, modulo the number of endpoints
  std::string silent_;                           // the last one that did not answer
  std::map<std::string, std::string> refusals_;  // by endpoint, since a member answered last
  std::size_t timeouts_ = 0;  // attempts that took their whole time, since a member answered last
  MemberConnectionPtr connection_;
  kj::Maybe<kj::ForkedPromise<MemberConnectionPtr>> connecting_;
  kj::TaskSet tasks_;
};

}  // namespace client
