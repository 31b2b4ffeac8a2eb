#include "sim/clients/holders.h"

#include <algorithm>
#include <utility>

#include "sim/member/pipeline_host.h"

namespace sim {
namespace {

constexpr Range kThink{5 * kMillisecond, 60 * kMillisecond};
constexpr std::uint64_t kFirstChosen = 100;  // below all ids that entries give
const std::string kLock = "the-lock";
const std::string kGuarded = "what-it-guards";

/// Calls as a client of the etcd port does: at any member, and without a session.
void call_managed(Node& node, server::Call::Body body, const Node::Answer& answer) {
  if (node.pipeline() == nullptr) return;
  const auto done = [answer](server::Answer&& told) {
    const base::Status& status = told.status;
    server::RequestOutcome outcome;
    const bool is_final = status.applied() == base::Applied::kNo && !status.retryable();
    if (!is_final) outcome.status = status;
    outcome.reply = {status.code(), status.detail(), {}, std::move(told.result), told.repeated};
    outcome.leases = std::move(told.leases);
    answer(outcome);
  };
  node.pipeline()->call(std::make_shared<server::Caller>(), std::move(body), done);
}

}  // namespace

Holders::Holders(Workload& workload, std::size_t count) : workload_(workload) {
  for (std::size_t i = 0; i < count; ++i) {
    holders_.push_back(std::make_unique<Holder>(workload, *this, i + 1));
  }
}
Holders::~Holders() = default;

void Holders::begin() {
  for (auto& holder : holders_) holder->begin();
}

void Holders::holds(const Holder& one) {
  workload_.journal.count("lock taken");
  for (const auto& other : holders_) {
    if (other.get() != &one && other->believes()) {
      workload_.journal.violation("two hold the lock: one by lease " +
                                  std::to_string(other->lease().value) + ", the other by " +
                                  std::to_string(one.lease().value));
    }
  }
}

void Holders::lease_ended(base::LeaseId lease) {
  workload_.journal.count("lease ended by time");
  for (const auto& holder : holders_) {
    if (holder->lease() == lease && holder->counts_on_lease()) {
      workload_.journal.violation("lease " + std::to_string(lease.value) +
                                  " ended although it was renewed in time");
    }
  }
}

Holder::Holder(Workload& workload, Holders& all, std::size_t number)
    : workload_(workload),
      all_(all),
      number_(number),
      is_managed_(number <= workload.options.managed_holders),
      random_(workload.random.next()),
      caller_(workload) {}

bool Holder::counts_on_lease() const {
  const bool drifts = workload_.options.is_live(Fault::kClockDrift) ||
                      std::any_of(workload_.nodes.begin(), workload_.nodes.end(),
                                  [](const auto& node) { return !node->kept_time(); });
  // With Fault::kClockDrift, clocks of members may run up to a fifth too fast.
  const Time ttl = ttl_ms_ * kMillisecond;
  return workload_.queue.now() < renewed_at_ + ttl - (drifts ? ttl / 4 : 0);
}

void Holder::write(kv::Transaction transaction, std::function<void(const kv::Reply& reply)> done) {
  if (is_managed_) return write_managed(std::move(transaction), std::move(done));
  ++sequence_;
  const kv::Write write{session_, sequence_, sequence_, std::move(transaction), false};
  caller_.call(
      [this, write](Node& node, const Node::Answer& answer) {
        workload_.judge.write(node, write, answer);
      },
      [this, asked = workload_.queue.now(),
       done = std::move(done)](const server::RequestOutcome& outcome) {
        // The answer does not say whether the lease had ended before the write.
        if (of_session_ && counts_on_lease()) renewed_at_ = asked;
        if (!ends_session(outcome.reply.code)) return done(outcome.reply);
        workload_.journal.count("holder's session evicted");
        session_ = base::SessionId();
        start_over();
      });
}

void Holder::write_managed(kv::Transaction transaction,
                           std::function<void(const kv::Reply& reply)> done) {
  caller_.go_elsewhere();
  caller_.call(
      [this, write = kv::Write{.transaction = std::move(transaction)}](
          Node& node, const Node::Answer& answer) mutable {
        // The ledger takes a value that is written twice for a write that was applied twice.
        if (auto* put = std::get_if<kv::PutOperation>(&write.transaction.then.at(0)))
          put->value = workload_.new_value();
        call_managed(node, write, answer);
      },
      [done = std::move(done)](const server::RequestOutcome& outcome) { done(outcome.reply); });
}

// ---- The life of a holder ----

void Holder::begin() {
  workload_.later(kThink.draw(random_), [this] {
    if (workload_.stopping) return;
    if (session_ || is_managed_) return grant();
    caller_.call(
        [this](Node& node, const Node::Answer& answer) { node.call(kv::OpenSession{}, answer); },
        [this](const server::RequestOutcome& outcome) {
          session_ = outcome.reply.session;
          sequence_ = 0;
          grant();
        });
  });
}

void Holder::start_over() {
  token_ = base::Revision();
  lease_ = base::LeaseId();
  frozen_ = false;
  begin();
}

void Holder::grant() {
  ttl_ms_ = random_.between(500, 1500);
  renewed_at_ = workload_.queue.now();
  // Half of the time the holder chooses the id of the lease. It may have used that id before. A
  // managed holder does not, because a late try of its revoke would end the next lease.
  const base::LeaseId chosen(random_.chance(2) && !is_managed_ ? kFirstChosen + number_ : 0);
  of_session_ = random_.chance(3) && !is_managed_;
  kv::Transaction transaction;
  transaction.then = {kv::GrantOperation{chosen, ttl_ms_, of_session_}};
  write(std::move(transaction), [this, chosen](const kv::Reply& reply) {
    if (reply.code == base::Code::kLeaseExists && chosen) return start_over();
    if (reply.code != base::Code::kOk) {
      return workload_.journal.violation("a lease is refused: " + reply.detail);
    }
    lease_ = std::get<kv::GrantResult>(reply.result.results.at(0)).lease;
    acquire();
  });
}

void Holder::acquire() {
  if (workload_.stopping) return;
  kv::Transaction transaction;
  transaction.compares = {{kLock, kv::CompareTarget::kExistence}};
  transaction.then = {kv::PutOperation{kLock, workload_.new_value(), false, lease_}};
  write(std::move(transaction), [this](const kv::Reply& reply) {
    if (reply.code == base::Code::kLeaseNotFound) return start_over();
    if (!reply.result.succeeded) {
      // An earlier try may have taken the lock, which then stays until this lease ends.
      if (is_managed_ && random_.chance(8)) return start_over();
      workload_.later(kThink.draw(random_), [this] { renew(); });
      return;
    }
    token_ = reply.result.revision;
    if (is_managed_) workload_.journal.count("lock taken by a managed holder");
    if (believes()) all_.holds(*this);
    go_on();
  });
}

/// Now and then it is silent for so long that its lease gets a checkpoint.
Time Holder::pause() {
  if (!random_.chance(6)) return kThink.draw(random_);
  return ttl_ms_ * kMillisecond * random_.between(60, 95) / 100;
}

void Holder::go_on() {
  workload_.later(pause(), [this] {
    if (workload_.stopping) return;
    if (!token_) return acquire();
    if (!frozen_ && random_.chance(12)) {
      workload_.journal.count("holder freezes");
      frozen_ = true;
    }
    if (!frozen_ && random_.chance(12)) {
      token_ = base::Revision();
      kv::Transaction transaction;
      transaction.then = {kv::RevokeOperation{lease_}};
      return write(std::move(transaction), [this](const kv::Reply&) { start_over(); });
    }
    if (!frozen_ && random_.chance(2)) return renew();
    write_fenced();
  });
}

void Holder::renew() {
  const Time asked = workload_.queue.now();
  if (is_managed_) caller_.go_elsewhere();
  caller_.call(
      [this, lease = lease_](Node& node, const Node::Answer& answer) {
        if (is_managed_) return call_managed(node, server::LeasesRequest{{{lease}, true}}, answer);
        node.leases({{lease}, true}, answer);
      },
      [this, asked](const server::RequestOutcome& outcome) {
        workload_.journal.count("lease renewed");
        if (outcome.leases.at(0).ttl_ms != 0) {
          renewed_at_ = asked;
          return go_on();
        }
        if (believes()) workload_.journal.violation("a lease that was renewed in time is gone");
        start_over();
      });
}

void Holder::write_fenced() {
  kv::Transaction transaction;
  transaction.then = {kv::PutOperation{kGuarded, workload_.new_value(), false}};
  transaction.fences = {{kLock, token_}};
  write(std::move(transaction), [this](const kv::Reply& reply) {
    if (reply.code == base::Code::kOk) return go_on();
    workload_.journal.count("fenced");
    if (believes())
      workload_.journal.violation("a write of the lock's present holder is refused: " +
                                  reply.detail);
    start_over();
  });
}

}  // namespace sim
