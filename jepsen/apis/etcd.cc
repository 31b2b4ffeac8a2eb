#include "jepsen/apis/etcd.h"

#include <cerrno>
#include <cstring>
#include <thread>
#include <utility>

#include "jepsen/apis/etcd_messages.h"
#include "jepsen/apis/etcd_watch.h"

namespace jepsen {
namespace {

using etcd::source::GrpcClient;
using etcd::source::GrpcReply;

/// Only a bound: each call ends by its own deadline.
constexpr std::uint64_t kUntilAnsweredMs = 3'600'000;

class EtcdStore final : public Store {
 public:
  EtcdStore(net::Loop& loop, const EtcdMembers& members, std::size_t member)
      : loop_(loop),
        prefix_(members.prefix),
        member_(member),
        grpc_(members.endpoints[member], members.timeout_ms) {}

  kj::Promise<client::Outcome> read(kv::Transaction transaction,
                                    client::Consistency consistency) override {
    return perform(etcd_call_of(transaction, consistency, prefix_))
        .then([](client::Outcome outcome) {
          if (outcome.status.applied() == base::Applied::kUnknown)
            outcome.status = {base::Code::kUnavailable, outcome.status.detail()};
          return outcome;
        });
  }
  kj::Promise<client::Outcome> write(kv::Transaction transaction) override {
    return perform(etcd_call_of(transaction, client::Consistency::kLinearizable, prefix_));
  }

  kj::Promise<base::Result<GrpcReply>> send(EtcdCall call) {
    if (thread_.joinable()) thread_.join();
    auto pair = kj::newPromiseAndFulfiller<base::Result<GrpcReply>>();
    answer_ = std::make_shared<Answer>(std::move(pair.fulfiller));
    thread_ = std::jthread([this, call = std::move(call), answer = std::weak_ptr(answer_)] {
      loop_.post([answer, reply = exchange(call)]() mutable {
        if (const auto waiting = answer.lock()) (*waiting)->fulfill(std::move(reply));
      });
    });
    return std::move(pair.promise);
  }

 private:
  using Answer = kj::Own<kj::PromiseFulfiller<base::Result<GrpcReply>>>;

  kj::Promise<client::Outcome> perform(const EtcdCall& call) {
    return send(call).then([this, path = call.path](const base::Result<GrpcReply>& reply) {
      client::Outcome outcome = reply ? etcd_outcome_of(path, reply.value(), prefix_)
                                      : client::failed_outcome(reply.status());
      outcome.header.member = base::MemberId(member_ + 1);
      return outcome;
    });
  }

  /// Once there is a connection, the request may have arrived, unless it was turned away.
  base::Result<GrpcReply> exchange(const EtcdCall& call) {
    if (base::Status connected = grpc_.connect(); !connected.is_ok()) return connected;
    auto reply = grpc_.call(call.path, call.request, "");
    if (reply || reply.status().code() == base::Code::kNoLeader) return reply;
    return base::Status(base::Code::kDisconnected, reply.status().detail());
  }

  net::Loop& loop_;
  const std::string prefix_;
  const std::size_t member_;
  GrpcClient grpc_;
  std::shared_ptr<Answer> answer_;
  std::jthread thread_;
};

}  // namespace

std::vector<std::string> etcdctl_variables(const std::vector<etcd::source::Endpoint>& endpoints) {
  std::string list;
  for (const auto& each : endpoints) list += (each.tls ? ",https://" : ",http://") + each.address();
  std::vector<std::string> all = {"ETCDCTL_ENDPOINTS=" + list.substr(1)};
  const auto& first = endpoints.front();
  if (!first.ca_file.empty()) all.push_back("ETCDCTL_CACERT=" + first.ca_file);
  if (!first.cert_file.empty())
    all.insert(all.end(), {"ETCDCTL_CERT=" + first.cert_file, "ETCDCTL_KEY=" + first.key_file});
  return all;
}

std::unique_ptr<Store> EtcdApi::connect(std::size_t number, bool /*sticks*/) {
  // The roles of clients repeat after four, and each member should get all of them.
  const std::size_t size = members_.endpoints.size();
  return std::make_unique<EtcdStore>(loop_, members_, (size % 2 == 0 ? number / 4 : number) % size);
}

std::unique_ptr<WatchStream> EtcdApi::open_stream(StreamOptions options) {
  return open_etcd_stream(loop_, members_, options, threads_);
}

std::string EtcdApi::name_of(base::MemberId member) const {
  return members_.names[member.value - 1];
}

client::Outcome EtcdApi::call(std::size_t member, kv::Operation operation) {
  EtcdStore store(loop_, members_, member);
  return loop_.wait_for(store.write({.then = {std::move(operation)}}), kUntilAnsweredMs,
                        client::failed_outcome({base::Code::kTimeout, "no answer"}));
}

EtcdApi::Standing EtcdApi::standing_of(std::size_t member, std::uint32_t timeout_ms) {
  EtcdMembers hurried = members_;
  hurried.timeout_ms = timeout_ms;
  EtcdStore store(loop_, hurried, member);
  Standing standing = Standing::kSilent;
  auto take = [&](const base::Result<GrpcReply>& reply) {
    if (reply) {
      standing = etcd_member_leads(reply.value()) ? Standing::kLeads : Standing::kFollows;
    } else if (reply.status().detail().ends_with(std::strerror(ECONNREFUSED))) {
      standing = Standing::kRefusesConnections;
    }
  };
  (void)loop_.wait(store.send(etcd_status_call()).then(std::move(take)), kUntilAnsweredMs);
  return standing;
}

}  // namespace jepsen
