// What the services of etcd's API work with: the cluster, as one user on one connection sees it.
// Runs on the thread of the port.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/client.h"
#include "client/watch.h"
#include "etcd/backend/encoded_events.h"
#include "etcd/backend/list_counts.h"
#include "etcd/method.h"
#include "etcd/port.h"
#include "etcd/port_state.h"
#include "etcd/rpc.pb.h"
#include "net/loop.h"

namespace etcd {

/// Holdfast speaks the API of this version of etcd. Kubernetes asks for it before it uses newer
/// features.
inline constexpr char kEtcdVersion[] = "3.6.0";

/// What all backends of a port share.
struct PortParts {
  net::Loop& loop;
  const PortOptions& options;
  Host& host;
  kj::TaskSet& background;
  /// Where each member serves this API, as it has last said.
  std::map<base::MemberId, std::string> addresses{};
  std::map<std::pair<std::string, std::string>, std::weak_ptr<client::Watcher>> watchers{};
  EncodedEvents events{};
};

class Backend : public std::enable_shared_from_this<Backend> {
 public:
  /// For a question to another member, which may be dead. client::status() adds the distance.
  static constexpr std::uint32_t kPeerStatusMs = 500;

  Backend(PortParts& its_port, PortState& its_state, Origin& origin, Login its_login,
          std::unique_ptr<Store> its_store)
      : port(its_port),
        state(its_state),
        memory(origin.memory),
        large_answers(origin.large_answers),
        login(std::move(its_login)),
        store(std::move(its_store)) {}

  PortParts& port;
  PortState& state;
  const Memory& memory;  // of the connection, which work in the background may outlive
  Slots large_answers;
  const Login login;
  const std::unique_ptr<Store> store;
  ListCounts lists;
  /// During Call::take(): when the client gives that call up, on the boot-time clock. Else 0.
  std::uint64_t deadline_ms = 0;

  /// The turn of a large answer. It comes once the connection has a free slot, and its client has
  /// taken enough of earlier answers. Null: not yet.
  Slots::Slot try_large_answer() { return memory.is_short() ? nullptr : large_answers.try_take(); }
  kj::Promise<Slots::Slot> await_large_answer();
  /// For the time in which this member serves no watches (watches.h).
  client::Watcher& watcher();
  bool checks_rights() const { return port.host.checks_rights(); }
  /// For work whose result nobody waits for.
  void detach(kj::Promise<void> work) { port.background.add(work.attach(shared_from_this())); }
  /// Asks for the newest revision: it is in the outcome's result.
  kj::Promise<Read> newest(Source source) { return store->read({}, source); }
  /// What became of a call. Remembers how far the cluster is, for answers that do not say it
  /// themselves.
  GrpcStatus judge(const client::Outcome& outcome) {
    if (outcome.status.is_ok()) {
      saw(std::max(outcome.result.revision, outcome.header.revision));
      state.term = std::max(state.term, outcome.header.term);
    }
    return say(outcome.status);
  }
  /// What etcd says then. It has a text of its own for clients that do not say who they are.
  GrpcStatus say(const base::Status& status) const {
    if (status.code() == base::Code::kUnauthenticated && login.is_nobody())
      return {kInvalidArgument, "etcdserver: user name is empty"};
    return grpc_status_of(status);
  }
  /// For what members tell everybody, and etcd only its users. It asks nobody, so that a member
  /// without a leader still answers.
  GrpcStatus require_name() const {
    return checks_rights() && login.is_nobody() ? say({base::Code::kUnauthenticated, ""})
                                                : GrpcStatus();
  }
  void saw(base::Revision at) { state.revision = std::max(state.revision, at); }
  /// For the header of an answer that reads no keys: the newest revision that this member knows.
  base::Revision now() const { return std::max(state.revision, state.member().revision); }
  void write_header(base::Revision at, rpc::ResponseHeader* to) const {
    const MemberView& member = state.member();
    to->set_cluster_id(member.cluster.value);
    to->set_member_id(port.options.member.value);
    to->set_revision(static_cast<std::int64_t>(at.value));
    to->set_raft_term(std::max(state.term, member.term).value);
  }

 private:
  std::shared_ptr<client::Watcher> watcher_;
};

/// The methods of each of etcd's services.
std::vector<Method> kv_methods();
std::vector<Method> range_stream_methods();
std::vector<Method> lease_methods();
std::vector<Method> watch_methods();
std::vector<Method> cluster_methods();
std::vector<Method> maintenance_methods();
std::vector<Method> snapshot_methods();
std::vector<Method> lock_methods();
std::vector<Method> auth_methods();
std::vector<Method> health_methods();

/// A method that `work` answers with the help of the backend. `name` is such as "KV/Range".
template <class Request>
Method method_of(const char* name, const char* json_path,
                 kj::Promise<Answer> (*work)(Backend&, std::unique_ptr<Request>)) {
  return method<Request>(std::string("/etcdserverpb.") + name, json_path, work);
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
