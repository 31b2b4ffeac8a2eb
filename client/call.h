// One call of a Client on its way through its attempts, and what its caller is told at the end.
//
// A new kind of call needs a value in Call::Kind, its message in schema/client.capnp, which
// write_call() in dispatcher.cc fills in, and a function in client.h. server/pipeline/call.h
// says what the member needs for it.
#pragma once

#include <cstdint>
#include <memory>

#include <kj/async.h>

#include "client/attempts.h"
#include "client/outcome.h"

namespace client {

/// Invariants:
/// - Once an attempt of a write may have been applied, the write keeps its session and sequence.
/// - Only the newest attempt is awaited. An answer to an older one counts only if it is a success.
struct Call {
  enum class Kind : std::uint8_t {
    kOpenSession,
    kCloseSession,
    kWrite,
    kResolve,
    kRead,
    kMembers,
    kMoveLeader,
    kLogIn,
    kHashPassword
  };

  Kind kind = Kind::kRead;
  Consistency consistency = Consistency::kLinearizable;  // of a kRead
  std::uint32_t max_staleness_ms = 0;                    // of a serializable kRead; 0: no bound
  kv::Transaction transaction;
  MemberChange change;         // of kMembers
  std::string to;              // of kMoveLeader
  std::string user, password;  // of kLogIn; kHashPassword has only the password
  std::size_t size_bytes = 0;
  std::uint64_t id = 0;
  std::uint64_t trace = 0;  // for all attempts; members keep slow and failed calls under it
  std::uint64_t started_ms = 0;
  std::uint64_t deadline_ms = 0;
  kj::Own<kj::PromiseFulfiller<Outcome>> fulfiller;

  base::SessionId session;  // of a write, once it was sent; or the session to close or to resolve
  std::uint64_t sequence = 0;                // of the write in its session
  std::uint64_t attempt = 0;                 // the attempt that is awaited; 0: none
  std::uint32_t retries = 0;                 // how often it was sent again, or is about to be
  std::uint64_t not_before_ms = 0;           // until then it waits in its queue
  std::uint32_t other_history_refusals = 0;  // how often it was refused with kOtherHistory
  std::uint32_t login_refusals = 0;          // the same for kUnauthenticated
  bool unawaited = false;                    // kCloseSession: as in schema/client.capnp
  bool alone = false;  // sent by itself, since a submit with other calls failed as a whole
  bool done = false;
  Attempts attempts;

  /// Whether any member can answer the call, not only the leader.
  bool anywhere() const { return kind == Kind::kRead && consistency == Consistency::kSerializable; }
  /// Whether the call may change something. If its answer is lost, its outcome is then unknown.
  bool has_effect() const {
    return kind != Kind::kRead && kind != Kind::kLogIn && kind != Kind::kHashPassword &&
           (kind != Kind::kMembers || change.kind != MemberChange::Kind::kList);
  }
};
using CallPtr = std::shared_ptr<Call>;

/// As Attempts::conclude().
base::Status conclusion(const Call& call, const base::Status& last, bool recorded = false);
/// What the caller is told when the deadline has passed.
base::Status at_deadline(const Call& call, std::uint32_t timeout_ms);

}  // namespace client
