// Whether a call may go on.
//
// The state machine decides about keys, when it applies a write or begins a read. The pipeline
// decides about the rest, and keeps writes out of the log that would be refused in any case. It
// knows the rights as this member's state has them, which may be old. So it never refuses by them
// alone: it first makes a linearizable read. After that they are at least as new as the call. While
// a restart may have taken a change of them back (replay_point.h), it allows nothing by them
// alone either. Nor does a member that began empty, until it has caught up once: it replays the
// cluster's past, in which rights may not have been checked at all.
#include <utility>

#include "server/pipeline/pipeline.h"
#include "server/pipeline/requests.h"
#include "server/pipeline/tokens.h"
#include "storage/codec.h"

namespace server {

using base::Code;
using base::Status;

bool Pipeline::rights_may_be_lost(const kv::Author& author) const {
  return (is_new() && !author.own) || restart_has_lost_rights(author);
}

/// A new member does not leave this to its first client, who may come only in an outage.
void Pipeline::catch_up(std::uint64_t now_ms) {
  constexpr std::uint64_t kAgainMs = 100;
  if (now_ms < catch_up_ms_) return;
  catch_up_ms_ = UINT64_MAX;
  with_fresh_rights([this](const Status&) { catch_up_ms_ = clock_ms() + kAgainMs; });
}

/// A write is judged at the leader, whose log has each committed revocation. A read is judged again
/// when it has its result, because the member has caught up for it.
Status Pipeline::check_certificate(const Call& call) const {
  if (call.own || call.caller->author.own) return Status::ok();
  return ports_.status.check_certificate(*call.caller);
}

bool Pipeline::restart_has_lost_rights(const kv::Author& author) const {
  const ReplayPoint& recovered = options_.recovered_rights;
  // The first check needs no lock, and is false at most members. Only the others read their
  // position from the board.
  return !author.own && recovered.is_missing_at({}) &&
         recovered.is_missing_at(ports_.status.position());
}

/// Returns false if the call has been refused, or waits for fresh rights.
bool Pipeline::is_allowed(const CallPtr& call) {
  if (call->allowed) return true;
  const bool may_be_lost = rights_may_be_lost(call->caller->author);
  if (auto* read = std::get_if<ReadRequest>(&call->body)) {
    if (!read->serializable || !may_be_lost) return true;
    if (ports_.status.leader()) {
      read->serializable = false;
      return true;
    }
    fail(
        call,
        {Code::kNoLeader,
         is_new()
             ? "this member began empty, so it serves no reads until it has caught up with a leader"
             : "this member has restarted with a change of users or roles that it has not "
               "applied yet, so it serves no reads until it has a leader"});
    return false;
  }
  // The state machine could not refuse a change of the members, so old rights must not allow it. A
  // new leader may not even know yet that rights are checked.
  const Needs needs = needs_of(*call);
  const bool doubts = needs == Needs::kAdministration || (needs == Needs::kUser && may_be_lost);
  if (!doubts && check(*ports_.status.rights(), *call).is_ok()) return true;
  call->move_to(Stage::kRights);
  with_fresh_rights([this, call](const Status& told) {
    if (call->has_ended()) return;
    Status status = told.is_ok() ? check(*ports_.status.rights(), *call) : told;
    call->allowed = status.is_ok();
    call->allowed ? dispatch(call) : fail(call, std::move(status));
  });
  return false;
}

void Pipeline::with_fresh_rights(std::function<void(const Status&)> then) {
  awaiting_rights_.push_back(std::move(then));
  plan_flush();
}

/// One read serves all that have asked in this turn.
void Pipeline::ask_for_fresh_rights() {
  constexpr std::size_t kMaxWaiting = 32'768;
  if (awaiting_rights_.empty()) return;
  const std::size_t count = awaiting_rights_.size();
  auto tell = [this, waiting = std::exchange(awaiting_rights_, {})](Answer&& answer) {
    asked_for_rights_ -= waiting.size();
    for (const auto& then : waiting) then(answer.status);
  };
  asked_for_rights_ += count;
  if (asked_for_rights_ > kMaxWaiting)
    return tell(answer_of({Code::kOverloaded, "too much is queued at this member"}, ports_.status));
  begin_own(ReadRequest{}, std::make_shared<Caller>(kv::Author{.own = true}), false,
            std::move(tell));
}

// ---- Passwords and tokens ----

void Pipeline::use_password(const CallPtr& call, base::MemberId leader) {
  call->move_to(Stage::kPassword);
  if (const auto* login = std::get_if<LogInRequest>(&call->body)) {
    if (leader != options_.self)
      return fail(call, {leader ? Code::kNotLeader : Code::kNoLeader, ""});
    if (auto token = passwords_.known_token(*login)) {
      Answer answer = answer_of(Status::ok(), ports_.status);
      answer.secret = *std::move(token);
      return end(call, std::move(answer));
    }
  }
  passwords_.add(call);
}

/// A token leaves this member only after every later leader knows it.
void Pipeline::password_worked(const CallPtr& call, Passwords::Worked worked) {
  if (call->has_ended()) return;
  const auto* login = std::get_if<LogInRequest>(&call->body);
  if (login == nullptr || !worked.status.is_ok()) {
    Answer answer = answer_of(std::move(worked.status), ports_.status);
    answer.secret = std::move(worked.hash);
    return settle(call, std::move(answer));
  }
  call->token = ports_.secrets.draw_token();
  const kv::LogIn command{login->user, worked.password_set, ports_.secrets.hash_token(call->token)};
  send(call, {.body = WriteRequest{storage::encode(command), true}});
}

std::optional<base::Result<kv::Author>> Pipeline::find_login(const std::string& token) const {
  return server::find_login(ports_, token);
}

/// A follower shows the token to the leader, which then renews it.
void Pipeline::renew_token(const CallerPtr& caller) {
  if (caller->token.empty() || renewals_.contains(caller->token)) return;
  const auto renewal =
      login_renewal(ports_, caller->author, token_hash(ports_.secrets, caller->token));
  if (!renewal) return;
  renewals_.insert(caller->token);
  const bool leads = ports_.status.leader() == options_.self;
  begin_own(leads ? Call::Body(*renewal) : Call::Body(MemberChange()), caller, !leads,
            [this, caller](Answer&&) { renewals_.erase(caller->token); });
}

}  // namespace server
