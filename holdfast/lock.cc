// Locks and elections: Client::lock() and the class Lock.
#include <string>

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
  return error;
}

void tell_of_loss(Locked& locked, const Error& why) {
  if (!locked.lost) locked.lost = why;
  for (const AnswerPtr<Result<Loss>>& waiting : std::exchange(locked.waiting, {}))
    waiting->give(Loss{locked.lost});
}

void acquire(Inside& inside, std::uint64_t id, client::LockOptions options,
             const AnswerPtr<Token>& answer) {
  auto made = client::Lock::make(
      inside.loop, inside.options, std::move(options), [&inside, id](const base::Status& why) {
        if (const auto at = inside.locks.find(id); at != inside.locks.end())
          tell_of_loss(at->second, loss_of(why));
      });
  if (!made.is_ok()) return answer->give(error_of(made.status()));
  client::Lock& lock = *made.value();
  inside.locks[id].lock = std::move(made).value();
  inside.give(answer, lock.acquire().then([](base::Result<base::Revision>&& token) -> Token {
    if (!token.is_ok()) return loss_of(token.status());
    return token.value().value;
  }));
}

/// Gives up the lock, or the place in the line.
void release_lock(Inside& inside, std::uint64_t id, const AnswerPtr<Result<bool>>& answer) {
  auto found = inside.locks.extract(id);
  if (found.empty()) return answer->give(true);
  tell_of_loss(found.mapped(), {Reason::kClosed, "the lock was released"});
  const std::shared_ptr<client::Lock> lock = std::move(found.mapped().lock);
  // The lock must live until it has heard that it is released.
  inside.give(answer, lock->release().then([lock](base::Status&& status) -> Result<bool> {
    return status.is_ok();
  }));
}

void wait_for_loss(Inside& inside, std::uint64_t id, const AnswerPtr<Result<Loss>>& answer) {
  const auto at = inside.locks.find(id);
  if (at == inside.locks.end())
    return answer->give(Loss{Error{Reason::kClosed, "the lock was released"}});
  Locked& locked = at->second;
  if (locked.lost) return answer->give(Loss{locked.lost});
  std::erase_if(locked.waiting, [](const auto& waiting) { return waiting->given(); });
  locked.waiting.push_back(answer);
}

}  // namespace

struct Lock::State {
  State(std::shared_ptr<Worker> its_worker, std::string its_name)
      : worker(std::move(its_worker)), id(worker->next_id()), name(std::move(its_name)) {}
  ~State() { release(); }
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  bool release() {
    const auto released = worker->wait(
        worker->ask<Result<bool>>([id = id](Inside& inside, const AnswerPtr<Result<bool>>& answer) {
          release_lock(inside, id, answer);
        }));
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
  const Error late{Reason::kTimedOut, "the lock '" + name + "' was not acquired in time"};
  // If there is no lock to return, the end of `state` gives up the place in the line.
  auto state = std::make_shared<Lock::State>(worker_, std::move(name));
  const auto answer = worker_->ask<Token>(
      [id = state->id, wanted = std::move(wanted)](Inside& inside, const AnswerPtr<Token>& token) {
        acquire(inside, id, wanted, token);
      });
  const Token token = worker_->wait(answer, options.patience, Token(late));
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
  const auto answer = state_->worker->ask<Result<Loss>>(
      [id = state_->id](Inside& inside, const AnswerPtr<Result<Loss>>& loss) {
        wait_for_loss(inside, id, loss);
      });
  const Result<Loss> loss = state_->worker->wait(answer, timeout, Result<Loss>(Loss()));
  return loss.ok() ? loss.value().why : loss.error();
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
