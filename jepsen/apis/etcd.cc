#include "jepsen/apis/etcd.h"

#include <chrono>
#include <thread>
#include <utility>

#include "jepsen/apis/etcd_messages.h"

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
      client::Outcome outcome =
          reply ? etcd_outcome_of(path, reply.value(), prefix_) : outcome_of(reply.status());
      outcome.header.member = base::MemberId(member_ + 1);
      return outcome;
    });
  }

  /// Once there is a connection, the request may have arrived.
  base::Result<GrpcReply> exchange(const EtcdCall& call) {
    if (base::Status connected = grpc_.connect(); !connected.is_ok()) return connected;
    auto reply = grpc_.call(call.path, call.request, "");
    if (!reply) return base::Status(base::Code::kDisconnected, reply.status().detail());
    return reply;
  }

  net::Loop& loop_;
  const std::string prefix_;
  const std::size_t member_;
  GrpcClient grpc_;
  std::shared_ptr<Answer> answer_;
  std::jthread thread_;
};

class EtcdWatch final : public Subscription {
 public:
  EtcdWatch(net::Loop& loop, const EtcdMembers& members, WatchOrder order)
      : loop_(loop),
        members_(members),
        order_(std::make_shared<const WatchOrder>(std::move(order))),
        told_(order_->from - 1),
        thread_([this](const std::stop_token& stop) { follow(stop); }) {}

 private:
  /// Resumes after the last event whenever the stream breaks or falls silent.
  void follow(const std::stop_token& stop) {
    constexpr std::chrono::milliseconds kPause(50);
    for (std::size_t turn = 0; !stop.stop_requested() && !is_compacted_; ++turn) {
      if (turn > 0) std::this_thread::sleep_for(kPause);
      GrpcClient grpc(members_.endpoints[order_->member.value_or(turn % members_.endpoints.size())],
                      members_.timeout_ms);
      const EtcdCall call = etcd_watch_call(told_.value + 1, order_->previous, members_.prefix);
      (void)grpc.stream(call.path, call.request, stop,
                        [this](const std::string& message) { return take(message); });
    }
  }

  bool take(const std::string& message) {
    EtcdWatchReply reply = etcd_watch_reply_of(message, members_.prefix);
    if (!reply.events.empty()) {
      const base::Revision last = reply.events.back().event.item.modify_revision;
      client::WatchBatch batch{std::exchange(told_, last), last, std::move(reply.events), {}};
      tell([batch = std::move(batch)](const WatchOrder& order) { order.on_batch(batch); });
    }
    is_compacted_ = reply.compacted != 0;
    if (is_compacted_) {
      tell([resume = base::Revision(reply.compacted + 1)](const WatchOrder& order) {
        order.on_end({base::Code::kCompacted, "the store was compacted"}, resume);
      });
    }
    return !reply.has_ended && !is_compacted_;
  }

  void tell(std::function<void(const WatchOrder&)> task) {
    loop_.post([order = std::weak_ptr(order_), task = std::move(task)] {
      if (const auto wanted = order.lock()) task(*wanted);
    });
  }

  net::Loop& loop_;
  const EtcdMembers& members_;
  const std::shared_ptr<const WatchOrder> order_;
  base::Revision told_;  // this and the next belong to thread_
  bool is_compacted_ = false;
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

std::unique_ptr<Subscription> EtcdApi::watch(WatchOrder order) {
  return std::make_unique<EtcdWatch>(loop_, members_, std::move(order));
}

std::string EtcdApi::name_of(base::MemberId member) const {
  return members_.names[member.value - 1];
}

client::Outcome EtcdApi::call(std::size_t member, kv::Operation operation) {
  EtcdStore store(loop_, members_, member);
  client::Outcome outcome = Store::outcome_of({base::Code::kTimeout, "no answer"});
  (void)loop_.wait(store.write({.then = {std::move(operation)}}).then([&](client::Outcome told) {
    outcome = std::move(told);
  }),
                   kUntilAnsweredMs);
  return outcome;
}

bool EtcdApi::leads(std::size_t member) {
  EtcdStore store(loop_, members_, member);
  bool is_leader = false;
  (void)loop_.wait(store.send(etcd_status_call()).then([&](const base::Result<GrpcReply>& reply) {
    is_leader = reply && etcd_member_leads(reply.value());
  }),
                   kUntilAnsweredMs);
  return is_leader;
}

}  // namespace jepsen
