#include "kv/sessions.h"

#include <algorithm>
#include <string>

#include "base/check.h"
#include "kv/row.h"
#include "kv/transaction_hash.h"

namespace kv {
namespace {

using base::Code;
using base::Result;
using base::Status;

Reply refused(Code code, std::string detail) {
  Reply reply;
  reply.code = code;
  reply.detail = std::move(detail);
  return reply;
}

}  // namespace

Status Sessions::load_row(std::string_view row_key, std::string_view row) {
  const Result<SessionRowKey> key = decode_session_key(row_key);
  if (!key.is_ok()) return key.status();
  const SessionId id = key->session;
  if (key->sequence == 0) {
    std::string user;
    const Result<Index> opened = decode_session(row, &user);
    if (!opened.is_ok()) return opened.status();
    sessions_[id].last_used = opened.value();
    sessions_[id].user = std::move(user);
    return opened.status();
  }
  const auto session = sessions_.find(id);
  if (session == sessions_.end())
    return Status(Code::kCorrupt, "an outcome without its session " + std::to_string(id.value));
  const Result<Outcome> outcome = decode_outcome_head(row);
  if (!outcome.is_ok()) return outcome.status();
  Session& found = session->second;
  found.sequences.try_emplace(key->sequence);
  found.last_used = std::max(found.last_used, outcome->applied);
  found.acknowledged_below = std::max(found.acknowledged_below, outcome->acknowledged_below);
  return Status::ok();
}

Status Sessions::load(Engine& engine) {
  sessions_.clear();
  own_.clear();
  numbers_.clear();
  unwritten_.clear();
  waiting_bytes_ = 0;
  newest_use_ = Index();
  Status loaded;
  const Status scanned =
      engine.scan(Space::kSessions, "", "", [&](std::string_view key, std::string_view row) {
        loaded = load_row(key, row);
        return loaded.is_ok();
      });
  if (!scanned.is_ok()) return scanned;
  if (!loaded.is_ok()) return loaded;
  std::set<Index> uses;
  for (const auto& [id, session] : sessions_) {
    if (!uses.insert(session.last_used).second)
      return Status(Code::kCorrupt, "two sessions were used by the entry " +
                                        std::to_string(session.last_used.value));
    add_to_own(id, session);
  }
  if (!uses.empty()) newest_use_ = *uses.rbegin();
  return Status::ok();
}

void Sessions::add_to_own(SessionId id, const Session& session) {
  Own& own = own_[session.user];
  numbers_.erase({own.size(), session.user});
  own.emplace(session.last_used, id);
  numbers_.emplace(own.size(), session.user);
}

void Sessions::remove_from_own(const Session& session) {
  const auto own = own_.find(session.user);
  CHECK(own != own_.end());
  numbers_.erase({own->second.size(), session.user});
  CHECK(own->second.erase(session.last_used) == 1);
  if (own->second.empty()) {
    own_.erase(own);
  } else {
    numbers_.emplace(own->second.size(), session.user);
  }
}

Sessions::Opened Sessions::open(SessionId drawn, Index index, const std::string& user,
                                Overlay& overlay) {
  CHECK(newest_use_ < index);
  CHECK(limits_.sessions > 0);
  Opened opened{drawn, {}};
  while (sessions_.size() >= limits_.sessions) {
    opened.evicted.push_back(own_.at(numbers_.rbegin()->second).begin()->second);
    erase(opened.evicted.back(), overlay);
  }
  SessionId& id = opened.session;
  while (!id || sessions_.contains(id)) id = SessionId(id.value + 1);
  Session& session = sessions_[id];
  session.last_used = newest_use_ = index;
  session.user = user;
  add_to_own(id, session);
  overlay.put(Space::kSessions, session_key(id), encode_session(index, user));
  return opened;
}

bool Sessions::belongs_to_another(SessionId session, const std::string& user) const {
  const auto found = sessions_.find(session);
  return found != sessions_.end() && found->second.user != user;
}

bool Sessions::close(SessionId session, Overlay& overlay) {
  if (!sessions_.contains(session)) return false;
  erase(session, overlay);
  return true;
}

void Sessions::erase(SessionId id, Overlay& overlay) {
  const auto session = sessions_.find(id);
  CHECK(session != sessions_.end());
  overlay.remove(Space::kSessions, session_key(id));
  drop_outcomes(id, session->second, UINT64_MAX, overlay);
  unwritten_.erase(id);
  remove_from_own(session->second);
  sessions_.erase(session);
}

void Sessions::drop_outcomes(SessionId id, Session& session, std::uint64_t through,
                             Overlay& overlay) {
  auto& all = session.sequences;
  for (auto at = all.begin(); at != all.end() && at->first <= through; at = all.erase(at)) {
    if (at->second.empty()) overlay.remove(Space::kSessions, outcome_key(id, at->first));
    waiting_bytes_ -= at->second.size();
  }
}

void Sessions::write_out(Overlay& overlay) {
  for (const SessionId id : unwritten_) {
    for (auto& [sequence, row] : sessions_.at(id).sequences) {
      if (!row.empty())
        overlay.put(Space::kSessions, outcome_key(id, sequence), std::exchange(row, {}));
    }
  }
  unwritten_.clear();
  waiting_bytes_ = 0;
}

Result<std::optional<Reply>> Sessions::answer(const Write& write, Overlay& overlay) {
  const Status valid = validate(write);
  if (!valid.is_ok()) return std::optional<Reply>(refused(valid.code(), valid.detail()));
  const auto found = sessions_.find(write.session);
  if (found == sessions_.end())
    return std::optional<Reply>(
        refused(Code::kUnknownSession, "session " + std::to_string(write.session.value)));
  const Session& session = found->second;
  if (write.sequence < session.acknowledged_below)
    return std::optional<Reply>(refused(
        Code::kSequenceForgotten, "sequence " + std::to_string(write.sequence) + " is below " +
                                      std::to_string(session.acknowledged_below) +
                                      ", which was acknowledged"));
  if (const auto at = session.sequences.find(write.sequence); at != session.sequences.end()) {
    Result<Reply> reply = recorded(write, at->second, overlay);
    if (!reply.is_ok()) return reply.status();
    return std::optional<Reply>(std::move(reply).value());
  }
  // The write itself may acknowledge outcomes, which makes room in the window.
  const std::uint64_t below = std::max(session.acknowledged_below, write.acknowledged_below);
  if (write.sequence - below >= limits_.session_window)
    return std::optional<Reply>(refused(
        Code::kSequenceTooFar, "sequence " + std::to_string(write.sequence) + " is " +
                                   std::to_string(limits_.session_window) + " or more above " +
                                   std::to_string(below) + ", below which all is acknowledged"));
  return std::optional<Reply>();
}

Result<Reply> Sessions::recorded(const Write& write, const std::string& waiting, Overlay& overlay) {
  Result<std::optional<std::string>> row = std::optional(waiting);
  if (waiting.empty())
    row = overlay.get(Space::kSessions, outcome_key(write.session, write.sequence));
  if (!row.is_ok()) return row.status();
  if (!row.value()) return Status(Code::kCorrupt, "the outcome of a recorded write is missing");
  Result<Outcome> outcome = decode_outcome(*row.value());
  if (!outcome.is_ok()) return outcome.status();
  // A repeated write must hold the same transaction. There are two cases with nothing to compare:
  // A seal holds no transaction, and what was sealed had none.
  const bool compares = !write.seal && outcome->reply.code != Code::kSealed;
  if (compares && outcome->transaction != transaction_hash(write.transaction))
    return refused(Code::kSequenceReused,
                   "sequence " + std::to_string(write.sequence) +
                       " of this session belongs to another write, which was applied at index " +
                       std::to_string(outcome->applied.value) +
                       "; this one was not applied: open another session and send it there");
  outcome->reply.repeated = true;
  return std::move(outcome->reply);
}

void Sessions::record(const Write& write, Index index, const Reply& reply, Overlay& overlay) {
  const auto found = sessions_.find(write.session);
  CHECK(found != sessions_.end());
  Session& session = found->second;
  CHECK(session.last_used < index);
  Own& own = own_.at(session.user);
  auto used = own.extract(session.last_used);
  CHECK(!used.empty() && used.mapped() == write.session);
  used.key() = session.last_used = newest_use_ = index;
  own.insert(own.end(), std::move(used));

  session.acknowledged_below = std::max(session.acknowledged_below, write.acknowledged_below);
  CHECK(write.sequence >= session.acknowledged_below);
  CHECK(write.sequence - session.acknowledged_below < limits_.session_window);
  if (session.acknowledged_below > 0)
    drop_outcomes(write.session, session, session.acknowledged_below - 1, overlay);
  const auto [at, is_new] = session.sequences.try_emplace(
      write.sequence, encode_outcome({index, write.acknowledged_below,
                                      transaction_hash(write.transaction), reply}));
  CHECK(is_new, "a sequence ran twice");
  waiting_bytes_ += at->second.size();
  unwritten_.insert(write.session);
}

}  // namespace kv
