#include "server/pipeline/sessions.h"

#include <algorithm>

namespace server {

Sessions::Key Sessions::key_of(const Call& call) {
  return {call.caller->author.user, call.caller->author.password_set};
}

bool Sessions::take_number(Session& session, Call& call) {
  const auto sequence = session.id ? session.sequences.next() : std::nullopt;
  if (!sequence) return false;
  auto& write = std::get<kv::Write>(call.body);
  write.session = session.id;
  write.sequence = *sequence;
  write.acknowledged_below = session.sequences.acknowledged_below();
  return true;
}

bool Sessions::number(const CallPtr& call) {
  if (std::get<kv::Write>(call->body).session) return true;
  Session& session = sessions_[key_of(*call)];
  session.user = call->caller;
  session.used_ms = call->began_us / 1000;
  if (session.waiting.empty() && take_number(session, *call)) return true;
  session.waiting.push_back(call);
  any_waits_ = true;
  return false;
}

void Sessions::release(Call& call, bool is_lost) {
  auto& write = std::get<kv::Write>(call.body);
  const base::SessionId id = std::exchange(write.session, {});
  const auto found = id ? sessions_.find(key_of(call)) : sessions_.end();
  if (found == sessions_.end() || found->second.id != id) return;
  found->second.sequences.finished(write.sequence);
  if (is_lost) found->second.id = {};
}

void Sessions::wake() {
  if (!std::exchange(any_waits_, false)) return;
  for (auto& [key, session] : sessions_) {
    while (!session.waiting.empty()) {
      const CallPtr call = session.waiting.front();
      if (!call->has_ended() && !take_number(session, *call)) break;
      session.waiting.pop_front();
      if (!call->has_ended()) callbacks_.numbered(call, base::Status::ok());
    }
    if (session.waiting.empty()) continue;
    any_waits_ = true;
    if (session.id || std::exchange(session.opens, true)) continue;
    const CallerPtr opener = session.waiting.front()->caller;
    callbacks_.call(kv::OpenSession{}, opener, [this, &its = session, opener](Answer&& answer) {
      opened(its, *opener, answer);
    });
  }
}

void Sessions::opened(Session& session, const Caller& opener, const Answer& answer) {
  session.opens = false;
  if (answer.status.is_ok()) {
    session.id = answer.session;
    session.sequences = client::Sequences(window_);
    // The first write waits for two commits. On slow disks one deadline is not enough for both.
    for (const CallPtr& call : session.waiting)
      call->deadline_ms = scheduler_.now_ms() + call->timeout_ms;
    return;
  }
  const bool is_unknown = answer.status.applied() == base::Applied::kUnknown;
  const base::Status why(is_unknown ? base::Code::kUnavailable : answer.status.code(),
                         "opening a session: " + answer.status.detail());
  for (const CallPtr& call : std::exchange(session.waiting, {})) {
    if (why.code() == base::Code::kUnauthenticated && call->caller->token != opener.token) {
      session.waiting.push_back(call);  // its own token may be valid
    } else if (!call->has_ended()) {
      callbacks_.numbered(call, why);
    }
  }
}

void Sessions::tick(std::uint64_t now_ms) {
  if (now_ms < next_look_ms_) return;
  next_look_ms_ = now_ms + kIdleMs / 6;
  std::erase_if(sessions_, [&](const auto& each) {
    const Session& session = each.second;
    // The session for calls without a user is never closed: there is only one, and an idle member
    // should not write.
    if (each.first.first.empty() || now_ms < session.used_ms + kIdleMs || session.opens ||
        !session.waiting.empty() || session.sequences.any_open()) {
      return false;
    }
    if (session.id) callbacks_.call(kv::CloseSession{session.id}, session.user, [](Answer&&) {});
    return true;
  });
}

}  // namespace server
