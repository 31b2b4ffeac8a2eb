// ClientDoor, part 3: who is at the other end of a connection, and whether a call may go on. Door
// thread.
//
// The state machine decides about keys, when it applies a write or begins a read. The door decides
// about the rest, and keeps writes out of the log that would be refused in any case. It knows the
// rights as this member's state has them, which may be old. So it never refuses by them alone: it
// first makes a linearizable read. After that they are at least as new as the call. While a restart
// may have taken a change of them back (recovered_rights.h), it allows nothing by them alone
// either.
#include <utility>

#include "base/clock.h"
#include "server/door/call_rights.h"
#include "server/door/client_door.h"
#include "server/door/tokens.h"
#include "storage/codec.h"

namespace server {

using base::Code;
using base::Result;
using base::Status;

namespace {

/// How long a member waits until it has applied the login of a token.
constexpr std::uint64_t kLoginMs = 5000;
/// So many connections may wait for that.
constexpr std::size_t kMostAwaitedLogins = 1000;
/// How often the member looks whether it knows the tokens now. Each look compares hashes.
constexpr std::uint64_t kLookEveryMs = 50;

}  // namespace

bool ClientDoor::rights_may_be_lost(const kv::Author& author) const {
  const RecoveredRights& recovered = options_.recovered_rights;
  // The first question is for the empty state, and spares most members the lock of the board.
  return !author.own && recovered.are_missing_at({}) &&
         recovered.are_missing_at(shared_.board.read()->replica.position);
}

/// Sets what must still be asked before the request may go on.
void ClientDoor::judge(ClientRequest& request, Needs needs, const kv::Author& author) const {
  if (needs == Needs::kNothing || needs == Needs::kKeys) return;
  const auto may = [this, needs, author] { return check(*shared_.rights.read(), author, needs); };
  // The state machine could not refuse a change of the members, so old rights must not allow it. A
  // new leader may not even know yet that rights are checked.
  if (needs == Needs::kAdministration || rights_may_be_lost(author) || !may().is_ok())
    request.may = may;
}

void ClientDoor::with_fresh_rights(std::function<void(const Status&)> then) {
  const std::uint64_t id = next_own_id_++;
  const bool full = own_reads_.size() >= kMostOwnReads;
  own_reads_.emplace(id, std::move(then));
  if (full) return unsent_reads_.push_back(id);
  std::vector<ClientRequest> read;
  read.push_back({id, ReadRequest{.transaction = {.by = {.own = true}}}});
  read.back().deadline_ms = base::boot_ms() + options_.default_deadline_ms;
  if (!send_(std::move(read), sizeof(ClientRequest))) unsent_reads_.push_back(id);
}

kj::Promise<Status> ClientDoor::fresh_rights() {
  auto pair = kj::newPromiseAndFulfiller<Status>();
  auto fulfiller = std::make_shared<kj::Own<kj::PromiseFulfiller<Status>>>(kj::mv(pair.fulfiller));
  with_fresh_rights([fulfiller](const Status& told) { (*fulfiller)->fulfill(Status(told)); });
  return kj::mv(pair.promise);
}

void ClientDoor::own_read_done(std::uint64_t id, const Status& status) {
  const auto read = own_reads_.extract(id);
  if (!read.empty()) read.mapped()(status);
}

/// Sends the request once this member surely knows that it may go on.
void ClientDoor::send_if_allowed(ClientRequest request, std::size_t size_bytes) {
  auto held = std::make_shared<ClientRequest>(std::move(request));
  unproven_.insert(held->id);
  with_fresh_rights([this, held, size_bytes](const Status& told) {
    const std::uint64_t id = held->id;
    unproven_.erase(id);
    if (!submissions_.contains(id / kMaxCalls)) return;  // its time is over
    Status status = told.is_ok() ? std::exchange(held->may, nullptr)() : told;
    if (status.is_ok()) {
      std::vector<ClientRequest> one;
      one.push_back(std::move(*held));
      if (send_(std::move(one), size_bytes)) return;
      status = {Code::kOverloaded, "too much is queued at this member"};
    }
    end_call(id, refusal(std::move(status)));
  });
}

void ClientDoor::end_call(std::uint64_t id, RequestOutcome outcome) {
  std::vector<ClientAnswer> one;
  one.push_back({id, std::move(outcome)});
  answer(std::move(one));
}

// ---- Tokens ----

/// Who has the token. Its end says which entry has made it. A member that has not applied this
/// entry yet waits for it.
kj::Promise<Result<kv::Author>> ClientDoor::find_login(std::string token, std::uint64_t until_ms) {
  if (until_ms == 0) until_ms = base::boot_ms() + kLoginMs;
  if (const auto found = server::find_login(shared_, token)) return Result<kv::Author>(*found);
  const bool late = base::boot_ms() >= until_ms;
  if (late && hindering(shared_, health::Purpose::kRead).empty())
    return Result<kv::Author>(Status(Code::kUnauthenticated, "the token is not valid any more"));
  if (late || awaited_logins_.size() >= kMostAwaitedLogins)
    return Result<kv::Author>(
        Status(Code::kUnavailable, "this member cannot check the token now: ask another"));
  auto pair = kj::newPromiseAndFulfiller<void>();
  awaited_logins_.push_back(kj::mv(pair.fulfiller));
  return pair.promise.then([this, token, until_ms] { return find_login(token, until_ms); });
}

/// To be called while a token is in use. Some clients of etcd log in only once.
void ClientDoor::renew_login(const kv::Author& author, const std::string& token_hash) {
  if (shared_.board.read()->replica.core.role != raft::Role::kLeader) return;
  const auto renewal = login_renewal(shared_, author, token_hash);
  if (!renewal || renewals_.contains(token_hash)) return;
  const std::uint64_t id = next_own_id_++;
  std::vector<ClientRequest> one;
  one.push_back({id, WriteRequest{storage::encode(*renewal), true}});
  if (!send_(std::move(one), sizeof(ClientRequest))) return;
  renewals_.insert(token_hash);
  own_reads_.emplace(id, [this, token_hash](const Status&) { renewals_.erase(token_hash); });
}

/// To be called at each tick.
void ClientDoor::look_at_rights() {
  if (base::boot_ms() >= next_look_ms_) {
    next_look_ms_ = base::boot_ms() + kLookEveryMs;
    for (auto& each : std::exchange(awaited_logins_, {})) each->fulfill();
  }
  for (const std::uint64_t id : std::exchange(unsent_reads_, {}))
    own_read_done(id, {Code::kOverloaded, "too much is queued at this member"});
}

}  // namespace server
