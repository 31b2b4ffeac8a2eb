#include "server/door/etcd_store.h"

#include <utility>

#include "base/clock.h"
#include "client/member_api.h"
#include "server/door/snapshot_expiry.h"

namespace server {
namespace {

constexpr kj::Duration kRenewEvery = 10 * kj::SECONDS;

/// A call as a promise. Dropping the promise cancels the call.
class PendingCall {
 public:
  PendingCall(kj::PromiseFulfiller<Answer>& fulfiller, Pipeline& pipeline, Call call)
      : pipeline_(pipeline), call_(std::make_shared<Call>(std::move(call))) {
    call_->done = [&fulfiller](Answer&& answer) { fulfiller.fulfill(std::move(answer)); };
    pipeline_.begin(call_);
  }
  ~PendingCall() { pipeline_.cancel(call_); }
  PendingCall(const PendingCall&) = delete;
  PendingCall& operator=(const PendingCall&) = delete;

 private:
  Pipeline& pipeline_;
  const CallPtr call_;
};

class FrozenState final : public etcd::Snapshot {
 public:
  FrozenState(kj::Timer& timer, const ClientDoor::Parts& parts, CallerPtr caller,
              std::shared_ptr<kv::StateSnapshot> state)
      : reader_(parts.pipeline.reader()),
        caller_(std::move(caller)),
        state_(std::move(state)),
        expiry_(expire(timer, parts.shared).eagerlyEvaluate(nullptr)) {}

  bool is_held() const override { return state_ != nullptr; }
  kj::Promise<Results> read(std::vector<kv::RangeOperation> ranges, Sizes sizes) override {
    used_ms_ = base::boot_ms();
    auto pair = kj::newPromiseAndFulfiller<Results>();
    const auto told = std::make_shared<decltype(pair.fulfiller)>(kj::mv(pair.fulfiller));
    reader_.read(state_, std::move(ranges), std::move(sizes),
                 {caller_->connection.get(), [told] { return (*told)->isWaiting(); },
                  [told](Results results) { (*told)->fulfill(std::move(results)); }});
    return kj::mv(pair.promise);
  }

 private:
  kj::Promise<void> expire(kj::Timer& timer, const Shared& shared) {
    return timer.afterDelay(500 * kj::MILLISECONDS)
        .then([this, &timer, &shared]() -> kj::Promise<void> {
          if (!has_expired(shared, state_->position, base::boot_ms() - used_ms_, kRangeGraceMs))
            return expire(timer, shared);
          state_ = nullptr;
          return kj::READY_NOW;
        });
  }

  Reader& reader_;
  const CallerPtr caller_;
  std::shared_ptr<kv::StateSnapshot> state_;
  std::uint64_t used_ms_ = base::boot_ms();
  kj::Promise<void> expiry_;
};

class PipelineStore final : public etcd::Store {
 public:
  PipelineStore(kj::Timer& timer, ClientDoor& clients, Caller caller, std::string token)
      : timer_(timer),
        clients_(clients),
        pipeline_(clients.parts().pipeline),
        caller_(std::make_shared<const Caller>(std::move(caller))),
        token_(std::move(token)) {}

  kj::Promise<client::Outcome> write(kv::Transaction transaction,
                                     std::uint64_t deadline_ms) override {
    return outcome_of(kv::Write{.transaction = std::move(transaction)}, deadline_ms);
  }
  kj::Promise<etcd::Read> read(kv::Transaction transaction, etcd::Source source) override {
    ReadRequest request{std::move(transaction), source != etcd::Source::kLinearizable};
    return call(std::move(request), source == etcd::Source::kThisMember)
        .then([this](Answer&& answer) {
          etcd::Read read;
          if (answer.state != nullptr)
            read.snapshot =
                std::make_shared<FrozenState>(timer_, clients_.parts(), caller_, answer.state);
          static_cast<client::Outcome&>(read) = std::move(answer);
          return read;
        });
  }
  kj::Promise<client::Outcome> members(client::MemberChange change) override {
    return outcome_of(std::move(change));
  }
  kj::Promise<client::Outcome> move_leader(std::string to) override {
    return outcome_of(MoveLeaderRequest{std::move(to)});
  }
  kj::Promise<client::Outcome> log_in(std::string user, std::string password) override {
    return outcome_of(LogInRequest{std::move(user), std::move(password)});
  }
  kj::Promise<client::Outcome> hash_password(std::string password) override {
    return outcome_of(HashRequest{std::move(password)});
  }
  kj::Promise<LeaseTimes> leases(std::vector<base::LeaseId> leases, bool renew) override {
    return call(LeasesRequest{{std::move(leases), renew}}).then([](Answer&& answer) {
      return answer.status.is_ok() ? LeaseTimes(std::move(answer.leases)) : answer.status;
    });
  }
  std::unique_ptr<etcd::WatchFeed> watch(etcd::WatchSink& sink) override {
    return clients_.parts().watches.open(sink, caller_);
  }
  kj::Promise<client::MemberApi> client_api() override {
    return identify().then([this](base::Status&&) {
      return client::MemberApi{
          clients_.connect(nullptr, std::make_shared<kj::Canceler>(), *caller_)};
    });
  }

 private:
  kj::Promise<client::Outcome> outcome_of(Call::Body body, std::uint64_t deadline_ms = 0) {
    return call(std::move(body), false, deadline_ms).then([](Answer&& answer) -> client::Outcome {
      return std::move(answer);
    });
  }
  kj::Promise<Answer> call(Call::Body body, bool local = false, std::uint64_t deadline_ms = 0) {
    if (is_identified()) return begin(std::move(body), local, deadline_ms);
    return identify().then([this, body = std::move(body), local,
                            deadline_ms](base::Status&& known) mutable -> kj::Promise<Answer> {
      if (known.is_ok()) return begin(std::move(body), local, deadline_ms);
      return answer_of(std::move(known), clients_.parts().shared);
    });
  }
  kj::Promise<Answer> begin(Call::Body body, bool local, std::uint64_t deadline_ms) {
    return kj::newAdaptedPromise<Answer, PendingCall>(
        pipeline_, Call{.body = std::move(body),
                        .caller = caller_,
                        .timeout_ms = pipeline_.managed_timeout_ms(),
                        .managed = true,
                        .local = local,
                        .client_deadline_ms = deadline_ms});
  }

  bool is_identified() const { return caller_->token == token_; }
  /// With a token that is not valid the caller stays nobody, and the next call looks again. Errors:
  /// kUnavailable.
  kj::Promise<base::Status> identify() {
    if (const kv::Author* author = clients_.parts().host.identities().find_in_use(token_))
      become(*author);
    if (is_identified()) return base::Status::ok();
    if (pipeline_.sends_clients_on() && !pipeline_.find_login(token_))
      return base::Status(base::Code::kUnavailable, "this member cannot check the token now");
    return clients_.parts().host.identities().find(token_).then(
        [this](base::Result<kv::Author>&& found) {
          if (found) become(found.value());
          return found.status().code() == base::Code::kUnavailable ? found.status()
                                                                   : base::Status::ok();
        });
  }
  void become(const kv::Author& author) {
    if (is_identified()) return;
    Caller known = *caller_;
    known.author = author;
    known.token = token_;
    caller_ = std::make_shared<const Caller>(std::move(known));
    renewals_ = renew().eagerlyEvaluate(nullptr);
  }
  kj::Promise<void> renew() {
    clients_.parts().host.identities().note_use(*caller_);
    pipeline_.renew_token(caller_);
    return timer_.afterDelay(kRenewEvery).then([this] { return renew(); });
  }

  kj::Timer& timer_;
  ClientDoor& clients_;
  Pipeline& pipeline_;
  CallerPtr caller_;
  const std::string token_;
  kj::Promise<void> renewals_ = nullptr;
};

}  // namespace

std::unique_ptr<etcd::Store> make_etcd_store(kj::Timer& timer, ClientDoor& clients, Caller caller,
                                             std::string token) {
  return std::make_unique<PipelineStore>(timer, clients, std::move(caller), std::move(token));
}

}  // namespace server
