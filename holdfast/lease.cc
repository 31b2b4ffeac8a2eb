// Leases that renew themselves: Client::grant() and the class Lease.
#include <atomic>

#include "holdfast/client.h"
#include "holdfast/conversion.h"
#include "holdfast/worker.h"

namespace holdfast {
namespace {

/// Grants a lease and begins to renew it.
kj::Promise<Result<LeaseId>> grant_and_keep(Inside& inside, std::uint64_t ttl_ms) {
  return client::grant_to_keep(*inside.client, ttl_ms)
      .then([&inside, ttl_ms](base::Result<client::Granted>&& granted) -> Result<LeaseId> {
        if (!granted.is_ok()) return error_of(granted.status());
        inside.leases.try_emplace(granted->lease.value);
        inside.keeper().keep(granted->lease, ttl_ms, granted->asked_ms);
        return granted->lease.value;
      });
}

Error lease_given_up() {
  return {Reason::kClosed, "the lease was given up"};
}

}  // namespace

struct Lease::State {
  State(std::shared_ptr<Worker> its_worker, LeaseId its_id)
      : worker(std::move(its_worker)), id(its_id) {}
  ~State() {
    if (!given_up) revoke(std::chrono::milliseconds(client::kGiveBackMs));
  }
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  void stop_renewing() {
    given_up = true;
    worker->post([id = id](Inside& inside) {
      inside.keeper().release(base::LeaseId(id));
      if (auto found = inside.leases.extract(id)) found.mapped().tell(lease_given_up());
    });
  }
  bool revoke(std::optional<std::chrono::milliseconds> timeout = {}) {
    stop_renewing();
    const auto revoked = worker->wait(
        worker->ask<Result<bool>>([id = id](Inside& inside, const AnswerPtr<Result<bool>>& answer) {
          inside.give(answer, inside.client->revoke(base::LeaseId(id))
                                  .then([](client::Outcome&& outcome) -> Result<bool> {
                                    return outcome.status.is_ok() ||
                                           outcome.status.code() == base::Code::kLeaseNotFound;
                                  }));
        }),
        timeout, Result<bool>(false));
    return revoked.ok() && revoked.value();
  }

  const std::shared_ptr<Worker> worker;
  const LeaseId id;
  std::atomic<bool> given_up = false;
};

Result<Lease> Client::grant(std::chrono::milliseconds ttl) {
  const Result<LeaseId> id = worker_->wait(worker_->ask<Result<LeaseId>>(
      [ttl_ms = to_ms(ttl)](Inside& inside, const AnswerPtr<Result<LeaseId>>& answer) {
        inside.give(answer, grant_and_keep(inside, ttl_ms));
      }));
  if (!id.ok()) return id.error();
  return Lease(std::make_shared<Lease::State>(worker_, id.value()));
}

LeaseId Lease::id() const {
  return state_->id;
}

bool Lease::held() const {
  const auto held = state_->worker->wait(state_->worker->ask<Result<bool>>(
      [id = state_->id](Inside& inside, const AnswerPtr<Result<bool>>& answer) {
        answer->give(inside.keeper().holds(base::LeaseId(id)));
      }));
  return held.ok() && held.value();
}

std::optional<Error> Lease::wait_until_lost(
    std::optional<std::chrono::milliseconds> timeout) const {
  return state_->worker->wait_for_loss(timeout, lease_given_up(),
                                       [id = state_->id](Inside& inside) {
                                         const auto at = inside.leases.find(id);
                                         return at == inside.leases.end() ? nullptr : &at->second;
                                       });
}

bool Lease::revoke() {
  return state_->revoke();
}

void Lease::stop_renewing() {
  state_->stop_renewing();
}

}  // namespace holdfast
