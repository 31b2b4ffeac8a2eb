// etcd's services Lock and Election. A leader is whoever has the lock of that name; the value of
// its key says who that is.
#include <optional>
#include <utility>

#include "base/system_random.h"
#include "etcd/backend/backend.h"
#include "etcd/backend/translate.h"
#include "etcd/locks/place.h"
#include "etcd/watch/watches.h"

namespace etcd {
namespace {

using client::Outcome;

constexpr std::uint64_t kOwnLeaseMs = 60'000;  // as in etcd, if the caller names no lease

const GrpcStatus kNotLeader{kUnknown, "election: not leader"};
const GrpcStatus kNoLeaderKey{kUnknown, "\"leader\" field must be provided"};

/// The place of a caller. A caller without a lease gets one that nobody renews.
kj::Promise<std::pair<GrpcStatus, std::shared_ptr<Place>>> place_for(Backend& backend,
                                                                     std::string name,
                                                                     std::int64_t lease,
                                                                     std::string value) {
  using Made = std::pair<GrpcStatus, std::shared_ptr<Place>>;
  if (lease != 0) {
    const base::LeaseId owner(static_cast<std::uint64_t>(lease));
    return Made({}, std::make_shared<Place>(backend, std::move(name), owner, std::move(value)));
  }
  return backend.store->write({.then = {kv::GrantOperation{base::random_lease_id(), kOwnLeaseMs}}})
      .then([&backend, name = std::move(name), value = std::move(value)](Outcome&& outcome) {
        GrpcStatus status = backend.judge(outcome);
        if (!status.is_ok()) return Made(std::move(status), nullptr);
        const auto& granted = std::get<kv::GrantResult>(outcome.result.results.at(0));
        return Made({}, std::make_shared<Place>(backend, name, granted.lease, value));
      });
}

/// Answers once the caller has its turn. `describe` fills in the response.
template <class Response, class Describe>
kj::Promise<Answer> answer_at_turn(Backend& backend, std::string name, std::int64_t lease,
                                   std::string value, Describe describe) {
  return place_for(backend, std::move(name), lease, std::move(value))
      .then([&backend, describe](auto&& made) -> kj::Promise<Answer> {
        if (!made.first.is_ok()) return refuse(std::move(made.first));
        std::shared_ptr<Place> place = std::move(made.second);
        return wait_for_turn(place).then([&backend, place, describe](GrpcStatus&& status) {
          if (!status.is_ok()) return Answer{std::move(status), nullptr};
          auto [answer, response] = answer_at<Response>(backend, place->revision);
          describe(*place, *response);
          return std::move(answer);
        });
      });
}

kj::Promise<Answer> lock(Backend& backend, std::unique_ptr<rpc::LockRequest> request) {
  return answer_at_turn<rpc::LockResponse>(
      backend, request->name(), request->lease(), "",
      [](const Place& place, rpc::LockResponse& response) { response.set_key(place.key); });
}

/// Runs `operation` if the key still has the create revision `created`, or else answers with
/// `otherwise`. Without `created`, runs it in any case.
template <class Response>
kj::Promise<Answer> change_place(Backend& backend, const std::string& key,
                                 std::optional<std::int64_t> created, kv::Operation operation,
                                 GrpcStatus otherwise) {
  kv::Transaction transaction;
  if (created) {
    transaction.compares.push_back({.key = key,
                                    .target = kv::CompareTarget::kCreateRevision,
                                    .number = unsigned_of(*created)});
  }
  transaction.then.push_back(std::move(operation));
  return backend.store->write(std::move(transaction))
      .then([&backend, otherwise = std::move(otherwise)](Outcome&& outcome) {
        GrpcStatus status = backend.judge(outcome);
        if (status.is_ok() && !outcome.result.succeeded) status = otherwise;
        if (!status.is_ok()) return Answer{std::move(status), nullptr};
        return answer_at<Response>(backend, outcome.result.revision).first;
      });
}

kj::Promise<Answer> unlock(Backend& backend, std::unique_ptr<rpc::UnlockRequest> request) {
  return change_place<rpc::UnlockResponse>(backend, request->key(), std::nullopt,
                                           kv::DeleteOperation{{request->key(), ""}}, {});
}

kj::Promise<Answer> proclaim(Backend& backend, std::unique_ptr<rpc::ProclaimRequest> request) {
  if (!request->has_leader()) return refuse(kNoLeaderKey);
  const rpc::LeaderKey& leader = request->leader();
  return change_place<rpc::ProclaimResponse>(
      backend, leader.key(), leader.rev(),
      kv::PutOperation{.key = leader.key(),
                       .value = request->value(),
                       .lease = base::LeaseId(static_cast<std::uint64_t>(leader.lease())),
                       .keep_lease = leader.lease() == 0},
      kNotLeader);
}

kj::Promise<Answer> resign(Backend& backend, std::unique_ptr<rpc::ResignRequest> request) {
  if (!request->has_leader()) return refuse(kNoLeaderKey);
  const rpc::LeaderKey& leader = request->leader();
  return change_place<rpc::ResignResponse>(backend, leader.key(), leader.rev(),
                                           kv::DeleteOperation{{leader.key(), ""}}, {});
}

kj::Promise<Answer> campaign(Backend& backend, std::unique_ptr<rpc::CampaignRequest> request) {
  return answer_at_turn<rpc::CampaignResponse>(
      backend, request->name(), request->lease(), request->value(),
      [](const Place& place, rpc::CampaignResponse& response) {
        rpc::LeaderKey& leader = *response.mutable_leader();
        leader.set_name(place.name);
        leader.set_key(place.key);
        leader.set_rev(static_cast<std::int64_t>(place.created.value));
        leader.set_lease(static_cast<std::int64_t>(place.lease.value));
      });
}

kj::Promise<Answer> leader(Backend& backend, std::unique_ptr<rpc::LeaderRequest> request) {
  auto queue = queue_of(backend, request->name(), true);
  return read_all(backend, queue).then([&backend, queue](GrpcStatus&& status) {
    const kv::KeyValue* first = first_of(*queue);
    if (status.is_ok() && first == nullptr) status = {kUnknown, "election: no leader"};
    if (!status.is_ok()) return Answer{std::move(status), nullptr};
    auto [answer, response] = answer_at<rpc::LeaderResponse>(backend, queue->newest);
    to_response(*first, *response->mutable_kv());
    return std::move(answer);
  });
}

/// Tells the client of each leader, and of each value that a leader proclaims.
class Observation final : public Call, private WatchSink, private kj::TaskSet::ErrorHandler {
 public:
  Observation(Backend& backend, Reply& reply) : backend_(backend), reply_(reply), tasks_(*this) {}

  void take(std::unique_ptr<Message> message) override {
    if (std::exchange(taken_, true)) return;  // gRPC allows one request message here
    name_ = static_cast<rpc::LeaderRequest&>(*message).name();
    look({});
  }
  /// Goes on until the client cancels the call.
  void ended() override {}

 private:
  /// Looks who leads at the revision `at`; 0: now. So nobody is left out who led for a moment only.
  void look(base::Revision at) {
    auto queue = queue_of(backend_, name_, true);
    queue->wanted.revision = at;
    tasks_.add(read_all(backend_, queue).then([this, queue, at](GrpcStatus&& status) {
      if (at && status.code == kOutOfRange) return look({});  // compacted
      if (!status.is_ok()) return reply_.finish(status);
      const base::Revision seen = at ? at : queue->newest;
      const kv::KeyValue* first = first_of(*queue);
      if (first == nullptr) return follow(queue->wanted.range, seen);
      tell(*first, seen);
      follow({first->key, ""}, seen);
    }));
  }

  /// Watches the key of the leader. If nobody leads, watches the whole queue: the first key that is
  /// put there leads.
  void follow(kv::KeyRange range, base::Revision seen) {
    leads_ = range.end.empty();
    watches_.add(++watch_, {.range = std::move(range), .from = seen.next()});
  }

  kj::Promise<void> tell(const std::vector<Changed>& batches) override {
    const Changed& batch = batches.front();
    for (const kv::Change* each : batch.changes) {
      const base::Revision at = each->event.item.modify_revision;
      if (!leads_ || each->event.deleted) {
        watches_.cancel(watch_);
        look(at);
        return reply_.drained();
      }
      tell(each->event.item, at);
    }
    if (batch.end.code() == base::Code::kCompacted) {
      look({});
    } else if (!batch.end.is_ok()) {
      reply_.finish(backend_.say(batch.end));
    }
    return reply_.drained();
  }

  void tell(const kv::KeyValue& leader, base::Revision at) {
    rpc::LeaderResponse response;
    backend_.write_header(at, response.mutable_header());
    to_response(leader, *response.mutable_kv());
    reply_.send(response);
  }
  void taskFailed(kj::Exception&& exception) override {
    reply_.finish({kInternal, exception.getDescription().cStr()});
  }

  Backend& backend_;
  Reply& reply_;
  bool taken_ = false;
  std::string name_;
  bool leads_ = false;  // the watch is that of the leader's key
  std::uint64_t watch_ = 0;
  Watches watches_{backend_, *this};
  kj::TaskSet tasks_;
};

}  // namespace

std::vector<Method> lock_methods() {
  const auto named = [](const char* grpc_path, const char* json_path, auto* work) {
    Method made = method_of("", json_path, work);
    made.grpc_path = grpc_path;
    return made;
  };
  std::vector<Method> methods = {
      named("/v3lockpb.Lock/Lock", "/v3/lock/lock", lock),
      named("/v3electionpb.Election/Campaign", "/v3/election/campaign", campaign),
      named("/v3lockpb.Lock/Unlock", "/v3/lock/unlock", unlock),
      named("/v3electionpb.Election/Proclaim", "/v3/election/proclaim", proclaim),
      named("/v3electionpb.Election/Leader", "/v3/election/leader", leader),
      named("/v3electionpb.Election/Resign", "/v3/election/resign", resign)};
  methods[0].waits = methods[1].waits = true;
  Method observe{.grpc_path = "/v3electionpb.Election/Observe",
                 .json_path = "/v3/election/observe",
                 .streams = true};
  observe.request = [] { return std::make_unique<rpc::LeaderRequest>(); };
  observe.begin = [](Backend& backend, Reply& reply) {
    return std::make_unique<Observation>(backend, reply);
  };
  methods.push_back(std::move(observe));
  return methods;
}

}  // namespace etcd
