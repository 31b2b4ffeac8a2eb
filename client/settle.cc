// What an answer, or the lack of one, means for a call. Most failures lead to another attempt. A
// write keeps its session and sequence for that, unless none of its attempts was applied.
#include <algorithm>

#include "base/cause.h"
#include "base/clock.h"
#include "client/dispatcher.h"
#include "client/identity.h"
#include "client/wire.h"
#include "schema/members_codec.h"

namespace client {
namespace {

constexpr std::uint64_t kNextHopMs = 0;
// So many hints to a leader are followed at once, later ones after a pause.
constexpr std::uint32_t kFreeHops = 2;

/// Errors after which another member is asked: this one does not lead, or cannot serve now.
bool asks_for_another_member(base::Code code) {
  switch (code) {
    case base::Code::kNotLeader:
    case base::Code::kNoLeader:
    case base::Code::kUnavailable:
    case base::Code::kQuarantined:
    case base::Code::kStalled:
    case base::Code::kLeadershipLost:
      return true;
    default:
      return false;
  }
}

/// Whether a member applied a write and had no room for its results.
bool lacks_results(const Call& call, const Outcome& outcome) {
  const bool held = outcome.result.succeeded;
  return call.kind == Call::Kind::kWrite && outcome.result.results.empty() &&
         !(held ? call.transaction.then : call.transaction.otherwise).empty();
}

}  // namespace

void Dispatcher::answered(const AttemptPtr& attempt,
                          schema::Holdfast::SubmitResults::Reader reply) {
  std::vector<Answer> answers;
  std::size_t let_in = 0;
  const base::Status read = read_message([&] {
    let_in = reply.getCallsLetIn();
    for (auto from : reply.getOutcomes())
      answers.push_back({read_outcome(from), base::SessionId(from.getSession()),
                         schema::text(from.getLeaderAddress())});
  });
  // All calls that are under way on this connection are repeated on another one.
  if (!read.is_ok()) return eject(attempt->address, read.detail());
  const auto is_ok = [](const Answer& each) { return each.outcome.status.is_ok(); };
  if (!is_served_ && std::ranges::any_of(answers, is_ok)) {
    // Only a read can have gone to a cluster that is no longer the chosen one.
    is_served_ = known_->served_by(attempt->cluster);
    if (!is_served_) return eject(attempt->address, "belongs to another cluster");
  }
  end(*attempt);
  endpoints_.heard(attempt->address, now_ms());
  slow_answer_ms_ = std::max(now_ms() - attempt->sent_ms, slow_answer_ms_ * 15 / 16);
  if (answers.size() != attempt->calls.size()) {
    give_up(attempt,
            base::Status(base::Code::kProtocol,
                         attempt->address + " answered " + std::to_string(answers.size()) +
                             " outcomes to " + std::to_string(attempt->calls.size()) + " calls"));
    return;
  }
  for (std::size_t i = 0; i < answers.size(); ++i)
    settle(*attempt, attempt->calls[i], std::move(answers[i]));
  const auto channel = channels_.find(attempt->address);
  if ((attempt->relayed || endpoints_.leader() == attempt->address) && channel != channels_.end()) {
    window_.told(let_in * channel->second->connections());  // the number is for one connection
  }
  schedule_flush();
}

void Dispatcher::settle(const Attempt& attempt, const CallPtr& call, Answer&& answer) {
  Outcome& outcome = answer.outcome;
  // Only a leader carries out these calls. That counts even if nobody waits for the answer any
  // more.
  if (outcome.status.is_ok() && !call->anywhere() && !attempt.relayed)
    endpoints_.claims(attempt.address, outcome.header.term, now_ms());
  if (call->done) return answered_late(*call, answer);
  if (outcome.status.is_ok()) {
    note(outcome.header);
    window_.answered(false, now_ms());
    endpoints_.answered(attempt.address);
    if (lacks_results(*call, outcome) && ask_alone(attempt, call)) {
      // Whatever becomes of the next attempt, this write must not be taken for one without effect.
      call->attempts.note(
          {base::Code::kTimeout, "it was applied, but its results found no room in the answer"});
      return;
    }
    if (call->kind == Call::Kind::kOpenSession) {
      call->session = answer.session;
      session_ms_ = now_ms() - attempt.sent_ms;
    }
    finish(call, std::move(outcome));
    return;
  }
  if (call->attempt != attempt.id) return;  // this attempt was given up; a newer one decides
  call->attempt = 0;
  const base::Status status(outcome.status.code(),
                            attempt.address + ": " + outcome.status.detail());
  refused(attempt, call, with_login_failure(options_.identity, status), answer);
}

/// If the opening of a session was repeated, both attempts may have opened one. The members need
/// not keep the one that this client does not use.
void Dispatcher::answered_late(const Call& call, const Answer& answer) {
  const bool opened = call.kind == Call::Kind::kOpenSession && answer.outcome.status.is_ok();
  if (opened && answer.session && answer.session != call.session) close_session(answer.session);
}

/// Keeps what the newest header says. An applied index from before a restore or a recovery is
/// always the lower one, because each of them raises the indexes by 10^12.
void Dispatcher::note(const Header& header) {
  const base::HybridTime time = std::max(seen_.time, header.time);
  if (header.applied > seen_.applied) seen_ = {header.generation, header.applied, header.hash, {}};
  seen_.time = time;
}

/// The answers to one submit share a limit of size. A call that found no room there is sent again
/// by itself. A write keeps its sequence, so the member repeats the recorded outcome.
bool Dispatcher::ask_alone(const Attempt& attempt, const CallPtr& call) {
  if (call->alone || attempt.calls.size() == 1) return false;
  call->alone = true;
  call->attempt = 0;
  ++call->retries;
  enqueue(call);
  return true;
}

void Dispatcher::refused(const Attempt& attempt, const CallPtr& call, const base::Status& status,
                         const Answer& answer) {
  const std::string& leader = answer.leader;
  const bool overloaded = status.code() == base::Code::kOverloaded;
  if (overloaded) window_.answered(true, now_ms());
  const bool within_budget = !overloaded || endpoints_.refused(attempt.address);
  if (status.code() == base::Code::kTooLarge && call->kind == Call::Kind::kRead &&
      ask_alone(attempt, call)) {
    return;
  }
  if (status.code() == base::Code::kUnknownSession && call->kind == Call::Kind::kWrite) {
    session_unknown(call, status);
    return;
  }
  if (status.code() == base::Code::kSequenceReused && call->kind == Call::Kind::kWrite) {
    session_shared(call, status);
    return;
  }
  // The login of this connection has ended, and perhaps that of each other. A new one logs in
  // again.
  if (call->kind != Call::Kind::kLogIn && call->kind != Call::Kind::kCloseSession &&
      may_log_in_again(options_.identity, status) &&
      call->login_refusals++ < endpoints_.addresses().size()) {
    call->attempts.note(status);
    eject(attempt.address, base::cause_of(status));
    return retry(call, 0);
  }
  // Perhaps only this member was left behind. So as many are asked as there are, before the call
  // fails. This one is set aside meanwhile, since it may still believe that it leads.
  if (status.code() == base::Code::kOtherHistory &&
      ++call->other_history_refusals < endpoints_.addresses().size()) {
    call->attempts.note(status);
    endpoints_.failed(attempt.address, base::cause_of(status), now_ms());
    return retry(call, backoff_ms(*call, 10, 50));
  }
  call->attempts.note(status);
  if (!status.retryable() || status.code() == base::Code::kDiskFull) {
    finish(call, conclusion(*call, status, answer.outcome.recorded));
    return;
  }
  if (!asks_for_another_member(status.code())) {
    retry(call, within_budget ? backoff_ms(*call, 10, 200) : backoff_ms(*call, 500, 1000),
          /*may_pass=*/true);
    return;
  }
  if (call->anywhere()) {
    // The member works, but it cannot answer this read. It is set aside, so that another one is
    // tried.
    endpoints_.failed(attempt.address, base::cause_of(status), now_ms());
  } else {
    endpoints_.denies(attempt.address, base::cause_of(status), now_ms(),
                      status.code() == base::Code::kNoLeader ? Lack::kLeader : Lack::kNothing);
    const bool elsewhere = leader != attempt.address && !options_.pinned;
    if (elsewhere && endpoints_.hint(leader) && call->retries < kFreeHops) {
      retry(call, kNextHopMs);
      return;
    }
  }
  retry(call, backoff_ms(*call, 10, 50));
}

/// The session has ended. If no attempt of the write can have been applied, the write goes on in a
/// new session. Otherwise its outcome stays unknown, because only the session had a record of it.
void Dispatcher::session_unknown(const CallPtr& call, const base::Status& status) {
  const bool never_applied = !call->attempts.is_in_doubt();
  if (never_applied && call->session == session_) sequences_->finished(call->sequence);
  drop_session(call->session);
  if (!never_applied) {
    finish(call, status);
    return;
  }
  call->session = base::SessionId();
  call->sequence = 0;
  retry(call, backoff_ms(*call, 0, 200));
}

/// The sequence already belongs to another write, so somebody else uses this session. That happens
/// when a copy of this process was made while it ran, for example with its virtual machine. The
/// refusal proves that no attempt of this write was applied. So the write goes on in a new session.
void Dispatcher::session_shared(const CallPtr& call, const base::Status& status) {
  drop_session(call->session);
  call->session = base::SessionId();
  call->sequence = 0;
  call->attempts.rule_out();
  call->attempts.note(status);
  retry(call, backoff_ms(*call, 0, 200));
}

/// The pause before the next attempt. It doubles with each attempt, up to `most_ms`, and up to half
/// of it is taken off at random. With `first_ms` 0, the first repetition comes at once.
std::uint64_t Dispatcher::backoff_ms(const Call& call, std::uint64_t first_ms,
                                     std::uint64_t most_ms) {
  if (first_ms == 0 && call.retries == 0) return 0;
  const std::uint64_t base_ms = std::max<std::uint64_t>(first_ms, 10);
  const std::uint64_t delay_ms =
      std::min(base_ms << std::min<std::uint32_t>(call.retries, 8), most_ms);
  return random_.between(delay_ms / 2, delay_ms);
}

void Dispatcher::retry(const CallPtr& call, std::uint64_t delay_ms, bool may_pass) {
  // Without Options::retries, a call that was sent is not repeated. Two kinds still are: calls that
  // were never sent, and the opening of a session, which other calls wait for.
  const base::Status& ended = call->attempts.gravest();
  if (!options_.retries && !ended.is_ok() && call->kind != Call::Kind::kOpenSession)
    return finish(call, conclusion(*call, ended));
  ++retries_;
  ++call->retries;
  if (delay_ms == 0 || (call->kind == Call::Kind::kWrite && !may_pass)) {
    call->not_before_ms = now_ms() + delay_ms;
    enqueue(call);
    return;
  }
  pauses_.emplace(now_ms() + delay_ms, call);
  arm();
}

void Dispatcher::attempt_failed(const AttemptPtr& attempt, const kj::Exception& exception) {
  if (!end(*attempt)) return;  // it was given up before
  const std::string what = attempt->address + ": " + describe(exception);
  switch (exception.getType()) {
    case kj::Exception::Type::DISCONNECTED:
      give_up(attempt, base::Status(base::Code::kDisconnected, what));
      eject(attempt->address, describe(exception));
      return;
    case kj::Exception::Type::OVERLOADED:  // KJ's word for "too late" and "too much"
      give_up(attempt, base::Status(base::Code::kTimeout, what));
      return;
    case kj::Exception::Type::UNIMPLEMENTED:
      give_up(attempt, base::Status(base::Code::kUnsupported, what));
      return;
    case kj::Exception::Type::FAILED:
      break;
  }
  // Perhaps the replies were too large for one message only because there were several. So each
  // call is sent once more, in a submit of its own.
  const bool together = attempt->calls.size() > 1;
  for (const auto& call : attempt->calls) call->alone = true;
  give_up(attempt,
          base::Status(together ? base::Code::kDisconnected : base::Code::kInternal, what));
}

/// Returns false if the attempt had ended before.
bool Dispatcher::end(const Attempt& attempt) {
  if (attempts_.erase(attempt.id) == 0) return false;
  window_.ended(attempt.calls.size());
  return true;
}

/// Ends an attempt that nobody waits for any more. Its calls are repeated, or end with `why`.
void Dispatcher::give_up(const AttemptPtr& attempt, const base::Status& why) {
  end(*attempt);
  for (const auto& call : attempt->calls) {
    if (call->done || call->attempt != attempt->id) continue;
    call->attempt = 0;
    call->attempts.note(why);
    if (why.retryable())
      retry(call, backoff_ms(*call, 0, 200));
    else
      finish(call, conclusion(*call, why));
  }
}

void Dispatcher::eject(const std::string& address, const std::string& why) {
  auto found = channels_.find(address);
  if (found == channels_.end()) return;
  const std::string refusal = found->second->refusal();
  const std::string& reason = refusal.empty() ? why : refusal;
  found->second->close(reason);
  // This may run inside a callback of the channel, so the channel is destroyed in a later turn.
  retired_.push_back(std::move(found->second));
  channels_.erase(found);
  tasks_.add(kj::evalLater([this] { retired_.clear(); }));
  leave(address, reason, !refusal.empty());
}

void Dispatcher::leave(const std::string& address, const std::string& reason, bool refuses) {
  known_->unreachable(address, base::boot_ms());
  endpoints_.failed(address, reason, now_ms(), refuses);
  give_up_at(address, reason, true);
}

void Dispatcher::pass_over(const std::string& address, const std::string& reason) {
  known_->unreachable(address, base::boot_ms());
  endpoints_.failed(address, reason, now_ms());
  give_up_at(address, reason, false);
}

void Dispatcher::give_up_at(const std::string& address, const std::string& reason,
                            bool also_for_leader) {
  std::vector<AttemptPtr> lost;
  for (const auto& [id, attempt] : attempts_) {
    if (attempt->address == address && (also_for_leader || attempt->calls.front()->anywhere()))
      lost.push_back(attempt);
  }
  for (const auto& attempt : lost)
    give_up(attempt, base::Status(base::Code::kDisconnected, address + ": " + reason));
  schedule_flush();
}

void Dispatcher::finish(const CallPtr& call, const base::Status& status) {
  Outcome outcome;
  outcome.status = status;
  finish(call, std::move(outcome));
}

/// Tells the session's window that a write has ended. If its outcome is unknown or lacks results,
/// the servers keep it for a while, so that Client::resolve() can find it out.
void Dispatcher::close_sequence(const Call& call, const Outcome& outcome) {
  if (outcome.status.applied() == base::Applied::kUnknown || outcome.lacks_results) {
    sequences_->unresolved(call.sequence);
  } else {
    sequences_->finished(call.sequence);
  }
}

void Dispatcher::finish(const CallPtr& call, Outcome outcome) {
  CHECK(!call->done, "a call ends once");
  call->done = true;
  calls_.erase(call->id);
  if (call->kind == Call::Kind::kWrite && call->session && call->session == session_)
    close_sequence(*call, outcome);
  if (call->kind == Call::Kind::kWrite) {
    outcome.session = call->session;
    outcome.sequence = call->sequence;
  }
  outcome.trace = call->trace;
  call->fulfiller->fulfill(kj::mv(outcome));
}

}  // namespace client
