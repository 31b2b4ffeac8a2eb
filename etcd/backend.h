// What the services of etcd's API work with: the clients of the cluster, and who this member is.
// Runs on the thread of the port.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/client.h"
#include "client/identity.h"
#include "client/leases.h"
#include "client/watch.h"
#include "etcd/method.h"
#include "etcd/port_state.h"
#include "etcd/rpc.pb.h"
#include "net/loop.h"

namespace etcd {

/// Holdfast speaks the API of this version of etcd. Kubernetes asks for it before it uses newer
/// features.
inline constexpr char kEtcdVersion[] = "3.6.0";

struct Backend {
  /// For a question to this member, on a machine that may be busy. Nobody else could answer it.
  static constexpr std::uint32_t kStatusMs = 5000;
  /// For a question to another member, which may be dead. client::status() adds the distance.
  static constexpr std::uint32_t kPeerStatusMs = 500;
  /// Of all clients of this port. A member serves 20,000, and the ports of three members may all
  /// watch at the same one.
  static constexpr std::size_t kMostWatches = 6'000;

  net::Loop& loop;
  PortState& state;
  client::Client& client;
  client::Watcher& watcher;
  client::LeaseCaller& leases;
  kj::TaskSet& background;  // for work whose result nobody waits for
  std::string endpoint;     // the client port of this member
  std::string address;      // where clients of etcd reach this member
  base::ClusterId cluster;
  base::MemberId member;
  std::function<bool()> checks_rights;     // whether the cluster does
  client::IdentityPtr identity = nullptr;  // of the user whose calls these are; null: unknown
  base::Revision revision{};               // the newest one that any answer has named
  base::Term term{};                       // the highest one
  /// Where each member serves this API, as it has last said.
  std::map<base::MemberId, std::string> addresses{};

  /// Asks for the newest revision: it is in the outcome's result. That of a serializable read is
  /// the newest one that some member has seen.
  kj::Promise<client::Outcome> newest(client::Consistency consistency) {
    return client.read({}, consistency);
  }
  /// What became of a call. Remembers how far the cluster is, for answers that do not say it
  /// themselves.
  GrpcStatus judge(const client::Outcome& outcome) {
    if (outcome.status.code() == base::Code::kOtherHistory) {
      // The cluster was restored from a backup. Clients of etcd cannot say what they have seen, so
      // they get the new history from now on.
      client.accept_history();
      return {kUnavailable, "etcdserver: leader changed"};
    }
    if (outcome.status.is_ok()) {
      saw(std::max(outcome.result.revision, outcome.header.revision));
      term = std::max(term, outcome.header.term);
    }
    return say(outcome.status);
  }
  /// What etcd says then. It has a text of its own for clients that do not say who they are.
  GrpcStatus say(const base::Status& status) const {
    if (status.code() == base::Code::kUnauthenticated && identity == nullptr)
      return {kInvalidArgument, "etcdserver: user name is empty"};
    return grpc_status_of(status);
  }
  /// For what members tell everybody, and etcd only its users. It asks nobody, so that a member
  /// without a leader still answers.
  GrpcStatus require_name() const {
    return checks_rights() && identity == nullptr ? say({base::Code::kUnauthenticated, ""})
                                                  : GrpcStatus();
  }
  void saw(base::Revision at) {
    revision = std::max(revision, at);
    state.revision = std::max(state.revision, at);
  }
  /// For the header of an answer that reads no keys: the newest revision that this member knows.
  base::Revision now() const { return std::max(state.revision, state.member().revision); }
  void write_header(base::Revision at, rpc::ResponseHeader* to) const {
    to->set_cluster_id(cluster.value);
    to->set_member_id(member.value);
    to->set_revision(static_cast<std::int64_t>(at.value));
    to->set_raft_term(std::max(term, state.member().term).value);
  }
};

/// The methods of each of etcd's services. `backend` must outlive them.
std::vector<Method> kv_methods(Backend& backend);
std::vector<Method> range_stream_methods(Backend& backend);
std::vector<Method> lease_methods(Backend& backend);
std::vector<Method> watch_methods(Backend& backend);
std::vector<Method> cluster_methods(Backend& backend);
std::vector<Method> maintenance_methods(Backend& backend);
std::vector<Method> snapshot_methods(Backend& backend);
std::vector<Method> lock_methods(Backend& backend);
std::vector<Method> auth_methods(Backend& backend);
std::vector<Method> health_methods(Backend& backend);

/// A method that `work` answers with the help of the backend. `name` is such as "KV/Range".
template <class Request>
Method method_of(Backend& backend, const char* name, const char* json_path,
                 kj::Promise<Answer> (*work)(Backend&, std::unique_ptr<Request>)) {
  return method<Request>(std::string("/etcdserverpb.") + name, json_path,
                         [&backend, work](std::unique_ptr<Request> request) {
                           return work(backend, std::move(request));
                         });
}

/// An answer with a header at revision `at`, and the response to fill in.
template <class Response>
std::pair<Answer, Response*> answer_at(const Backend& backend, base::Revision at) {
  auto response = std::make_unique<Response>();
  backend.write_header(at, response->mutable_header());
  Response* filled = response.get();
  return {Answer{{}, std::move(response)}, filled};
}

}  // namespace etcd
