#include "sim/clients/workload.h"

#include <utility>

#include "base/check.h"

namespace sim {
namespace {

constexpr Range kClientDelay{100, 2 * kMillisecond};
constexpr std::uint64_t kMaxAttempts = 60;
/// A client gives up after one in so many tries with an unknown outcome.
constexpr std::uint64_t kGiveUpOneIn = 25;
constexpr std::size_t kInUse = 12;
constexpr Time kRestEvery = 2 * kSecond;

}  // namespace

std::string Workload::key_prefix() const {
  // Each generation has other keys, so that no client reads what an earlier one wrote.
  return "k" + std::string(options.generation, 'a') +
         std::to_string(next_operation() / options.key_life) + "-";
}
std::string Workload::key(std::uint64_t number) const {
  return key_prefix() + std::to_string(number);
}
void Workload::use(base::SessionId session, std::uint64_t sequence) {
  in_use.emplace_back(session, sequence);
  if (in_use.size() > kInUse) in_use.pop_front();
}
void Workload::later(Time pause, std::function<void()> work) {
  const Time rest = options.rest;
  const Time into = (queue.now() + pause) % kRestEvery;
  queue.after(pause + (into < rest ? rest - into : 0), std::move(work));
}
std::string Workload::new_value() {
  std::string value = "v" + std::to_string(next_value++);
  if (random.chance(20)) value.append(random.below(options.max_value_bytes), '.');
  value_bytes += value.size();
  return value;
}

Client::Client(Workload& workload, std::uint64_t id)
    : workload_(workload), id_(id), random_(workload.random.next()) {
  target_ = random_.below(workload_.nodes.size());
}

// ---- Choosing an operation ----

void Client::begin() {
  workload_.later(workload_.options.think.draw(random_), [this] { next(); });
}

void Client::next() {
  if (workload_.stopping && !done_) return;
  if (id_ > workload_.clients_at_work) return workload_.later(kRestEvery, [this] { next(); });
  CHECK(!busy_, "one operation at a time");
  busy_ = true;
  first_attempt_ = attempt_ + 1;
  if (!session_) {
    opening_ = true;
    return attempt();
  }
  choose();
  attempt();
}

void Client::choose() {
  operations_.choose();
  if (operation().writes()) {
    workload_.use(session_, ++sequence_);
  } else if (random_.chance(3)) {
    // Some reads go to any member, so that a deposed leader is asked, too.
    target_ = random_.below(workload_.nodes.size());
  }
  workload_.writes.back() = {session_, sequence_, sequence_, operations_.transaction(), false};
}

void Client::read_everything(const std::vector<std::string>& keys, std::function<void()> done) {
  done_ = std::move(done);
  busy_ = true;
  first_attempt_ = attempt_ + 1;
  operations_.read_everything(keys);
  attempt();
}

// ---- Tries ----

void Client::attempt() {
  const Attempt attempt = ++attempt_;
  workload_.queue.after(kClientDelay.draw(random_), [this, attempt] { send(attempt); });
  workload_.queue.after(workload_.options.client_timeout.draw(random_),
                        [this, attempt] { on_timeout(attempt); });
}

void Client::send(Attempt attempt) {
  if (!busy_ || attempt != attempt_) return;
  Node& node = *workload_.nodes[target_];
  const Node::Answer answer = [this, attempt](const server::RequestOutcome& outcome) {
    workload_.queue.after(kClientDelay.draw(random_),
                          [this, attempt, outcome] { on_answer(attempt, outcome); });
  };
  if (!node.running()) {
    target_ = random_.below(workload_.nodes.size());
    return try_again(workload_.options.back_off.draw(random_));
  }
  Judge& judge = workload_.judge;
  if (opening_) return node.call(kv::OpenSession{}, answer);
  if (resolving_) return judge.write(node, {session_, sequence_, 0, {}, true}, answer, seen_);
  const Verb verb = operation().verb;
  if (verb == Verb::kStaleGet)
    return judge.read_here(node, operations_.transaction(), 0, answer, seen_);
  if (!operation().writes()) return judge.read(node, operations_.transaction(), answer, seen_);
  judge.write(node, {session_, sequence_, sequence_, operations_.transaction(), false}, answer,
              seen_);
}

void Client::try_again(Time delay) {
  const Attempt attempt_that_ended = attempt_++;
  workload_.queue.after(delay, [this, attempt_that_ended] {
    if (!busy_ || attempt_ != attempt_that_ended + 1) return;
    if (attempt_ - first_attempt_ > kMaxAttempts && !done_) return give_up();
    attempt();
  });
}

void Client::on_timeout(Attempt attempt) {
  if (!busy_ || attempt != attempt_) return;
  workload_.journal.count("client time-out");
  target_ = random_.below(workload_.nodes.size());
  if (!done_ && random_.chance(kGiveUpOneIn)) return give_up();
  if (workload_.options.mistakes.retry_as_new) ++sequence_;
  try_again(workload_.options.back_off.draw(random_));
}

/// The operation stays open in the history, and the client never uses its session again. For half
/// of the writes the client first asks for the outcome, until it is answered.
void Client::give_up() {
  if (!opening_ && !resolving_ && operation().writes() && random_.chance(2)) {
    resolving_ = true;
    first_attempt_ = attempt_ + 1;
    return attempt();
  }
  workload_.journal.count("client gave up");
  leave_session();
}

/// The answer says whether the write was applied or never will be. That is final, unless the
/// session is gone.
void Client::resolved(const kv::Reply& reply) {
  const bool sealed = reply.code == base::Code::kSealed;
  workload_.journal.count(ends_session(reply.code) ? "not resolved"
                          : sealed                 ? "resolved as never"
                                                   : "resolved as applied");
  workload_.journal.count("client gave up");
  leave_session();
}

void Client::leave_session() {
  resolving_ = false;
  busy_ = false;
  opening_ = false;
  session_ = base::SessionId();
  sequence_ = 0;
  begin();
}

void Client::on_answer(Attempt attempt, const server::RequestOutcome& outcome) {
  const server::Header& header = outcome.header;
  if (outcome.status.is_ok() && header.applied > seen_.applied) {
    seen_ = {header.generation, header.applied, header.hash, header.time};
  }
  if (!busy_ || attempt < first_attempt_) return;
  if (resolving_ && outcome.status.is_ok()) return resolved(outcome.reply);
  if (outcome.status.is_ok()) {
    if (outcome.is_read || outcome.reply.code == base::Code::kOk) return complete(outcome);
    if (!opening_ && operations_.is_compacted(outcome.reply.code)) return complete(outcome);
    if (ends_session(outcome.reply.code)) {
      workload_.journal.count("answer " + std::string(base::traits(outcome.reply.code).name));
      return leave_session();
    }
    return workload_.journal.violation("client " + std::to_string(id_) + " is answered " +
                                       std::string(base::traits(outcome.reply.code).name) + ": " +
                                       outcome.reply.detail);
  }
  if (!opening_ && operations_.is_compacted(outcome.status.code())) return complete(outcome);
  if (attempt != attempt_) return;
  workload_.journal.count("answer " + std::string(base::traits(outcome.status.code()).name));
  if (!outcome.status.retryable() && outcome.status.applied() != base::Applied::kUnknown &&
      outcome.status.code() != base::Code::kQuarantined) {
    return workload_.journal.violation("client " + std::to_string(id_) +
                                       " is refused for good: " + outcome.status.to_string());
  }
  const bool unknown = outcome.status.applied() == base::Applied::kUnknown;
  if (unknown && !done_ && random_.chance(kGiveUpOneIn)) return give_up();
  if (unknown && workload_.options.mistakes.retry_as_new) ++sequence_;
  const bool hint = outcome.leader && number_of(outcome.leader) != target_;
  target_ = hint ? number_of(outcome.leader) : random_.below(workload_.nodes.size());
  try_again(hint ? 0 : workload_.options.back_off.draw(random_));
}

// ---- Ends ----

void Client::complete(const server::RequestOutcome& outcome) {
  busy_ = false;
  if (std::exchange(opening_, false)) {
    session_ = outcome.reply.session;
    sequence_ = 0;
    return begin();
  }
  operations_.complete(outcome.header, outcome.is_read ? outcome.result : outcome.reply.result,
                       outcome.reply.repeated);
  if (done_) return done_();
  begin();
}

}  // namespace sim
