// Locks and elections: Client::lock() and the class Lock.
#include <string>

#include "base/cause.h"
#include "base/clock.h"
#include "holdfast/client.h"
#include "holdfast/conversion.h"
#include "holdfast/worker.h"

namespace holdfast {
namespace {

using Token = Result<Revision>;

/// An exception would end the renewals of all leases, so it counts as "not healthy".
client::LeaseKeeper::Healthy guarded(const std::function<bool()>& healthy) {
  if (!healthy) return nullptr;
  return [healthy] {
    try {
      return healthy();
    } catch (...) {
      return false;
    }
  };
}

/// Why a lock is lost. A lease that was not renewed in time has ended, or will have soon. Nothing
/// is left to find out, as it would be after a write whose outcome is unknown.
Error loss_of(const base::Status& why) {
  Error error = error_of(why);
  if (error.reason == Reason::kUnknownOutcome) {
    error = {Reason::kLeaseNotFound, "the lease of the lock has ended: " + why.detail()};
  }
  // A watch cannot tell a revoked lease from a deleted key, and programs know this reason.
  if (error.reason == Reason::kFenced) error = {Reason::kLeaseNotFound, why.detail()};
  if (why.code() == base::Code::kStalled) error.message = base::cause_of(why);
  return error;
}

Error lock_released() {
  return {Reason::kClosed, "the lock was released"};
}

void acquire(Inside& inside, std::uint64_t id, const client::LockOptions& options,
             const AnswerPtr<Token>& answer) {
  client::Options calls = inside.options;
  calls.seen = inside.client->seen();  // a program that cannot write must not lead
  auto made =
      client::Lock::make(inside.loop, calls, options, [&inside, id](const base::Status& why) {
        if (const auto at = inside.locks.find(id); at != inside.locks.end())
          at->second.loss.tell(loss_of(why));
      });
  if (!made.is_ok()) return answer->give(error_of(made.status()));
  client::Lock& lock = *made.value();
  inside.locks[id].lock = std::move(made).value();
  auto convert = [wait_ms = options.wait_ms,
                  began_ms = base::boot_ms()](base::Result<base::Revision>&& token) -> Token {
    if (token.is_ok()) return token.value().value;
    const base::Status why = token.status();
    if (why.code() == base::Code::kLocked ||
        (why.retryable() && base::boot_ms() - began_ms >= wait_ms))
      return Error{Reason::kTimedOut, "the wait for the lock is over: " + base::cause_of(why)};
    return loss_of(why);
  };
  inside.give(answer, lock.acquire().then(kj::mv(convert)));
}

/// Gives up the lock, or the place in the line.
void release_lock(Inside& inside, std::uint64_t id, const AnswerPtr<Result<bool>>& answer) {
  auto found = inside.locks.extract(id);
  if (found.empty()) return answer->give(true);
  found.mapped().loss.tell(lock_released());
  const std::shared_ptr<client::Lock> lock = std::move(found.mapped().lock);
  // The lock must live until it has heard that it is released.
  inside.give(answer, lock->release().then([lock](base::Status&& status) -> Result<bool> {
    return status.is_ok();
  }));
}

}  // namespace

struct Lock::State {
  State(std::shared_ptr<Worker> its_worker, std::string its_name)
      : worker(std::move(its_worker)), id(worker->next_id()), name(std::move(its_name)) {}
  ~State() { release(std::chrono::milliseconds(client::kGiveBackMs)); }
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  bool release(std::optional<std::chrono::milliseconds> timeout = {}) {
    const auto released = worker->wait(
        worker->ask<Result<bool>>([id = id](Inside& inside, const AnswerPtr<Result<bool>>& answer) {
          release_lock(inside, id, answer);
        }),
        timeout, Result<bool>(false));
    return released.ok() && released.value();
  }

  const std::shared_ptr<Worker> worker;
  const std::uint64_t id;
  const std::string name;
  Revision token = 0;
};

Result<Lock> Client::lock(std::string name, const LockOptions& options) {
  client::LockOptions wanted;
  wanted.name = name;
  wanted.value = options.value;
  wanted.ttl_ms = to_ms(options.ttl);
  wanted.healthy = guarded(options.healthy);
  if (options.patience) wanted.wait_ms = to_ms(*options.patience);
  Error stopped{Reason::kClosed, "the wait for the lock '" + name + "' was stopped"};
  if (options.stop.stop_requested()) return stopped;
  // If there is no lock to return, the end of `state` gives up the place in the line.
  auto state = std::make_shared<Lock::State>(worker_, std::move(name));
  const auto answer = worker_->ask<Token>(
      [id = state->id, wanted = std::move(wanted)](Inside& inside, const AnswerPtr<Token>& token) {
        acquire(inside, id, wanted, token);
      });
  const std::stop_callback on_stop(
      options.stop, [&] { worker_->post([answer, stopped](Inside&) { answer->give(stopped); }); });
  const Token token = worker_->wait(answer);
  if (!token.ok()) return token.error();
  state->token = token.value();
  return Lock(std::move(state));
}

bool Lock::held() const {
  const auto held = state_->worker->wait(state_->worker->ask<Result<bool>>(
      [id = state_->id](Inside& inside, const AnswerPtr<Result<bool>>& answer) {
        const auto at = inside.locks.find(id);
        answer->give(at != inside.locks.end() && at->second.lock->held());
      }));
  return held.ok() && held.value();
}

std::optional<Error> Lock::wait_until_lost(std::optional<std::chrono::milliseconds> timeout) const {
  return state_->worker->wait_for_loss(timeout, lock_released(), [id = state_->id](Inside& inside) {
    const auto at = inside.locks.find(id);
    return at == inside.locks.end() ? nullptr : &at->second.loss;
  });
}

Fence Lock::fence() const {
  return {state_->name, state_->token};
}

Written<Revision> Lock::proclaim(std::string value) {
  using Write = Written<TransactionResult>;
  return revision_of(state_->worker->wait(state_->worker->ask<Write>(
      [id = state_->id, value = std::move(value)](Inside& inside, const AnswerPtr<Write>& answer) {
        const auto at = inside.locks.find(id);
        if (at == inside.locks.end())
          return answer->give(Error{Reason::kFenced, "the lock was released"});
        inside.give(answer, at->second.lock->proclaim(value).then([](client::Outcome&& outcome) {
          return written_result(std::move(outcome));
        }));
      })));
}

bool Lock::release() {
  return state_->release();
}

}  // namespace holdfast
