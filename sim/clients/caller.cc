#include "sim/clients/caller.h"

#include <utility>

#include "base/check.h"

namespace sim {
namespace {

constexpr Range kTryDelay{100, 2 * kMillisecond};

}  // namespace

Caller::Caller(Workload& workload, Refusals refusals)
    : workload_(workload), refusals_(refusals), random_(workload.random.next()) {
  go_elsewhere();
}

void Caller::go_elsewhere() {
  target_ = random_.below(workload_.nodes.size());
}

void Caller::call(Send send, Done done) {
  CHECK(idle(), "one call at a time");
  send_ = std::move(send);
  done_ = std::move(done);
  attempt();
}

void Caller::attempt() {
  const std::uint64_t attempt = ++attempt_;
  workload_.queue.after(kTryDelay.draw(random_), [this, attempt] {
    if (attempt != attempt_) return;
    Node& node = *workload_.nodes[target_];
    if (!node.running()) return;  // the time-out leads to the next try
    send_(node, [this, attempt](const server::RequestOutcome& outcome) {
      workload_.queue.after(kTryDelay.draw(random_),
                            [this, attempt, outcome] { on_answer(attempt, outcome); });
    });
  });
  workload_.queue.after(workload_.options.client_timeout.draw(random_), [this, attempt] {
    if (attempt != attempt_) return;
    go_elsewhere();
    this->attempt();
  });
}

bool Caller::ends(const base::Status& status) const {
  if (status.is_ok()) return true;
  return refusals_ == Refusals::kEnd && !status.retryable() &&
         status.applied() == base::Applied::kNo;
}

void Caller::on_answer(std::uint64_t attempt, const server::RequestOutcome& outcome) {
  if (attempt != attempt_) return;
  ++attempt_;
  if (ends(outcome.status)) return std::exchange(done_, nullptr)(outcome);
  const bool hint = outcome.leader && number_of(outcome.leader) != target_;
  target_ = hint ? number_of(outcome.leader) : random_.below(workload_.nodes.size());
  const std::uint64_t ended = attempt_;
  workload_.queue.after(hint ? 0 : workload_.options.back_off.draw(random_), [this, ended] {
    if (ended == attempt_) this->attempt();
  });
}

}  // namespace sim
