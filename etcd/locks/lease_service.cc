// etcd's service Lease: LeaseGrant, LeaseRevoke, LeaseKeepAlive, LeaseTimeToLive and LeaseLeases.
// Times are in seconds here, and in milliseconds everywhere else.
#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "base/system_random.h"
#include "etcd/backend/backend.h"
#include "etcd/backend/read_pages.h"

namespace etcd {
namespace {

using client::Outcome;

constexpr std::int64_t kMaxSeconds = 9'000'000'000;  // etcd refuses more

base::LeaseId lease_of(std::int64_t id) {
  return base::LeaseId(static_cast<std::uint64_t>(id));
}

kv::Transaction single(kv::Operation operation) {
  kv::Transaction transaction;
  transaction.then.push_back(std::move(operation));
  return transaction;
}

kj::Promise<Answer> grant(Backend& backend, std::unique_ptr<rpc::LeaseGrantRequest> request) {
  if (request->ttl() > kMaxSeconds) {
    return Answer{{kOutOfRange, "etcdserver: too large lease TTL"}, nullptr};
  }
  // Like etcd, we give more time than was asked for if it was too little.
  const std::int64_t seconds = std::max<std::int64_t>(request->ttl(), 1);
  const std::uint64_t ttl_ms =
      std::min(static_cast<std::uint64_t>(seconds) * 1000, kv::Limits().lease_ttl_max_ms);
  const base::LeaseId id = request->id() != 0 ? lease_of(request->id()) : base::random_lease_id();
  return backend.store->write(single(kv::GrantOperation{id, ttl_ms}))
      .then([&backend, ttl_ms](Outcome&& outcome) {
        GrpcStatus status = backend.judge(outcome);
        // etcd has no such limit, and "request is too large" would point elsewhere.
        if (outcome.status.code() == base::Code::kTooLarge)
          status = {kResourceExhausted, "holdfast: too many leases: " + outcome.status.detail()};
        if (!status.is_ok()) return Answer{std::move(status), nullptr};
        auto [answer, response] =
            answer_at<rpc::LeaseGrantResponse>(backend, outcome.result.revision);
        const auto& granted = std::get<kv::GrantResult>(outcome.result.results.at(0));
        response->set_id(static_cast<std::int64_t>(granted.lease.value));
        response->set_ttl(static_cast<std::int64_t>(ttl_ms / 1000));
        return std::move(answer);
      });
}

kj::Promise<Answer> revoke(Backend& backend, std::unique_ptr<rpc::LeaseRevokeRequest> request) {
  if (request->id() == 0) {
    return Answer{grpc_status_of({base::Code::kLeaseNotFound, ""}), nullptr};
  }
  return backend.store->write(single(kv::RevokeOperation{lease_of(request->id())}))
      .then([&backend](Outcome&& outcome) {
        GrpcStatus status = backend.judge(outcome);
        if (!status.is_ok()) return Answer{std::move(status), nullptr};
        return answer_at<rpc::LeaseRevokeResponse>(backend, outcome.result.revision).first;
      });
}

/// Adds the keys of the lease to the answer.
kj::Promise<Answer> with_keys(Backend& backend, base::LeaseId lease, Answer answer) {
  return read_pages(backend, kv::LeaseKeyPages(lease))
      .then([&backend, answer = std::move(answer)](Outcome&& outcome) mutable {
        GrpcStatus status = backend.judge(outcome);
        if (!status.is_ok()) return Answer{std::move(status), nullptr};
        auto& response = static_cast<rpc::LeaseTimeToLiveResponse&>(*answer.message);
        for (kv::Lease& found : std::get<kv::LeasesResult>(outcome.result.results.at(0)).leases) {
          for (std::string& key : found.keys) response.add_keys(std::move(key));
        }
        return std::move(answer);
      });
}

kj::Promise<Answer> time_to_live(Backend& backend,
                                 std::unique_ptr<rpc::LeaseTimeToLiveRequest> request) {
  const base::LeaseId lease = lease_of(request->id());
  // The read is only for the header: the reply about a lease names no revision.
  return backend.newest(Source::kSerializable)
      .then([&backend, lease](Outcome&& outcome) {
        (void)backend.judge(outcome);
        return backend.store->leases({lease}, false);
      })
      .then([&backend, lease, keys = request->keys()](
                base::Result<std::vector<client::LeaseTime>>&& told) -> kj::Promise<Answer> {
        if (!told) return Answer{backend.say(told.status()), nullptr};
        const client::LeaseTime& time = told->at(0);
        auto [answer, response] = answer_at<rpc::LeaseTimeToLiveResponse>(backend, backend.now());
        response->set_id(static_cast<std::int64_t>(lease.value));
        response->set_ttl(time.ttl_ms == 0 ? -1 : static_cast<std::int64_t>(time.left_ms / 1000));
        response->set_grantedttl(static_cast<std::int64_t>((time.ttl_ms + 999) / 1000));
        if (!keys || time.ttl_ms == 0) return std::move(answer);
        return with_keys(backend, lease, std::move(answer));
      });
}

// ---- The list of all leases ----

/// As in etcd, only a user who may read all keys of all leases gets the list.
struct LeaseList {
  Backend& backend;
  bool by_lease = false;  // the user may not read every key, so each lease is looked at
  base::LeaseId last{};   // of those that were listed
  rpc::LeaseLeasesResponse leases{};
};

/// Refuses a user who may not read the keys of one of these leases.
kj::Promise<GrpcStatus> check_keys(Backend& backend, std::vector<base::LeaseId> leases) {
  constexpr std::size_t kAtOnce = 32;
  if (leases.empty()) return GrpcStatus();
  kv::Transaction asked;
  for (; !leases.empty() && asked.then.size() < kAtOnce; leases.pop_back())
    asked.then.emplace_back(kv::LeasesOperation{.lease = leases.back(), .keys = true});
  return backend.store->read(std::move(asked))
      .then([&backend, rest = std::move(leases)](Outcome&& outcome) -> kj::Promise<GrpcStatus> {
        GrpcStatus status = backend.judge(outcome);
        return status.is_ok() ? check_keys(backend, rest) : std::move(status);
      });
}

/// Lists the leases after `list->last`, a page at a time.
kj::Promise<Answer> go_on(std::shared_ptr<LeaseList> list) {
  kv::Transaction asked = single(kv::LeasesOperation{.after = list->last});
  // No lease comes after this one. But the cluster refuses to list keys that a user may not read.
  if (!list->by_lease)
    asked.then.emplace_back(kv::LeasesOperation{.after = base::LeaseId(UINT64_MAX), .keys = true});
  return list->backend.store->read(std::move(asked))
      .then([list](Outcome&& outcome) -> kj::Promise<Answer> {
        if (outcome.status.code() == base::Code::kPermissionDenied && !list->by_lease) {
          list->by_lease = true;
          return go_on(list);
        }
        GrpcStatus status = list->backend.judge(outcome);
        if (!status.is_ok()) return refuse(std::move(status));
        const auto& page = std::get<kv::LeasesResult>(outcome.result.results.at(0));
        std::vector<base::LeaseId> with_keys;
        for (const kv::Lease& each : page.leases) {
          list->last = each.id;
          list->leases.add_leases()->set_id(static_cast<std::int64_t>(each.id.value));
          if (list->by_lease && each.attached > 0) with_keys.push_back(each.id);
        }
        return check_keys(list->backend, std::move(with_keys))
            .then([list, more = page.more && !page.leases.empty(),
                   at = outcome.result.revision](GrpcStatus&& checked) -> kj::Promise<Answer> {
              if (!checked.is_ok()) return refuse(std::move(checked));
              if (more) return go_on(list);
              auto [answer, response] = answer_at<rpc::LeaseLeasesResponse>(list->backend, at);
              response->mutable_leases()->Swap(list->leases.mutable_leases());
              return std::move(answer);
            });
      });
}

kj::Promise<Answer> leases(Backend& backend, std::unique_ptr<rpc::LeaseLeasesRequest>) {
  return go_on(std::make_shared<LeaseList>(LeaseList{backend}));
}

// ---- Renewals ----

/// Renews a lease for each message of the client. All that come while others are being renewed are
/// renewed together. So a client that sends many does not hold up the renewals of others.
///
/// The renewal of a lease that is ending waits for the outcome, which takes seconds if the lease
/// has many keys. The others are then asked for apart from it, and their answers overtake its own.
class KeepAlive final : public Call, private kj::TaskSet::ErrorHandler {
 public:
  KeepAlive(Backend& backend, Reply& reply) : backend_(backend), reply_(reply), tasks_(*this) {}

  void take(std::unique_ptr<Message> message) override {
    wanted_.push_back(lease_of(static_cast<rpc::LeaseKeepAliveRequest&>(*message).id()));
    ask();
  }
  void ended() override {
    ended_ = true;
    if (!asking_ && parts_ == 0) reply_.finish({});
  }
  bool is_busy() const override { return wanted_.size() >= 4 * Store::kMaxLeases; }

 private:
  using Told = base::Result<std::vector<client::LeaseTime>>;
  static constexpr std::uint64_t kHeldUpMs = 50;
  static constexpr std::size_t kPartsOfAQuestion = 8;
  static constexpr std::size_t kMaxParts = 64;  // with so many under way, no question is split

  void ask() {
    if (asking_ || wanted_.empty()) return;
    asking_ = true;
    const std::size_t count = std::min(wanted_.size(), Store::kMaxLeases);
    const auto end = wanted_.begin() + static_cast<long>(count);
    std::vector<base::LeaseId> leases(wanted_.begin(), end);
    const bool was_busy = is_busy();
    wanted_.erase(wanted_.begin(), end);
    if (was_busy && !is_busy()) reply_.ready();
    send(std::move(leases), false);
  }
  void send(std::vector<base::LeaseId> leases, bool is_part) {
    // The answer names the revision from before the renewal. A lease may end right after it, and a
    // client that was told a later revision would believe that its keys were still there then.
    const base::Revision before = backend_.now();
    auto told = backend_.store->leases(leases, true).then([](Told&& times) {
      return std::optional(std::move(times));
    });
    if (parts_ < kMaxParts && (!is_part || leases.size() > 1)) told = told.exclusiveJoin(held_up());
    parts_ += is_part ? 1 : 0;
    tasks_.add(told.then([=, this, leases = std::move(leases)](std::optional<Told>&& times) {
      parts_ -= is_part ? 1 : 0;
      asking_ = asking_ && is_part;
      if (failed_) return;
      failed_ = times && !*times;
      if (failed_) return reply_.finish(backend_.say(times->status()));
      times ? answer(leases, *times, before) : split(leases);
      ask();
      if (ended_ && !asking_ && parts_ == 0) reply_.finish({});
    }));
  }
  /// Resolves once the leader has answered a later question about no lease. So a leader that is
  /// slow or gone does not count.
  kj::Promise<std::optional<Told>> held_up() {
    const auto pause = [this] {
      return backend_.port.loop.timer().afterDelay(kHeldUpMs * kj::MILLISECONDS);
    };
    return pause()
        .then([this] { return backend_.store->leases({}, true); })
        .then([pause](Told&& none) { return none ? pause() : kj::Promise<void>(kj::NEVER_DONE); })
        .then([] { return std::optional<Told>(); });
  }
  void split(const std::vector<base::LeaseId>& leases) {
    std::vector<std::vector<base::LeaseId>> parts(std::min(leases.size(), kPartsOfAQuestion));
    for (std::size_t i = 0; i < leases.size(); ++i)
      parts[i * parts.size() / leases.size()].push_back(leases[i]);
    for (auto& part : parts) send(std::move(part), true);
  }
  void answer(const std::vector<base::LeaseId>& leases, const Told& times, base::Revision at) {
    for (std::size_t i = 0; i < leases.size(); ++i) {
      rpc::LeaseKeepAliveResponse response;
      backend_.write_header(at, response.mutable_header());
      response.set_id(static_cast<std::int64_t>(leases[i].value));
      response.set_ttl(static_cast<std::int64_t>((times->at(i).ttl_ms + 999) / 1000));
      reply_.send(response);
    }
  }
  void taskFailed(kj::Exception&& exception) override {
    reply_.finish({kInternal, exception.getDescription().cStr()});
  }

  Backend& backend_;
  Reply& reply_;
  std::deque<base::LeaseId> wanted_;  // to be renewed next
  bool asking_ = false;
  std::size_t parts_ = 0;  // of questions that were held up; under way
  bool ended_ = false;
  bool failed_ = false;
  kj::TaskSet tasks_;
};

}  // namespace

std::vector<Method> lease_methods() {
  Method keep_alive{.grpc_path = "/etcdserverpb.Lease/LeaseKeepAlive",
                    .json_path = "/v3/lease/keepalive",
                    .streams = true};
  keep_alive.request = [] { return std::make_unique<rpc::LeaseKeepAliveRequest>(); };
  keep_alive.begin = [](Backend& backend, Reply& reply) {
    return std::make_unique<KeepAlive>(backend, reply);
  };
  std::vector<Method> methods = {
      method_of("Lease/LeaseGrant", "/v3/lease/grant", grant),
      method_of("Lease/LeaseRevoke", "/v3/lease/revoke", revoke),
      method_of("Lease/LeaseTimeToLive", "/v3/lease/timetolive", time_to_live),
      method_of("Lease/LeaseLeases", "/v3/lease/leases", leases), std::move(keep_alive)};
  // Older clients know three of them under another path.
  for (const std::size_t i : {1, 2, 3}) {
    methods.push_back(methods[i]);
    methods.back().json_path.replace(0, 3, "/v3/kv");
  }
  return methods;
}

}  // namespace etcd
