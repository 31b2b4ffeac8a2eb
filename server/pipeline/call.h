// One call of a client, from its decoding to its answer, whichever protocol has brought it. Door
// thread.
//
// A new kind of call begins as a field of `Call` in schema/client.capnp. It needs a type in
// Call::Body, a row in call_rights.h, and its cases in requests.cc. ClientDoor decodes it, and
// LeaderConnection encodes it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "client/attempts.h"
#include "server/pipeline/answer.h"
#include "server/pipeline/caller.h"
#include "server/pipeline/read_floor.h"
#include "server/replica/requests.h"

namespace server {

struct LogInRequest {
  std::string user, password;
};
struct HashRequest {
  std::string password;
};

struct Call {
  /// The first ones are in the order of kSubmitRights. A kv::LogIn renews a token. A Status is a
  /// call that its door has refused.
  using Body = std::variant<kv::OpenSession, kv::CloseSession, kv::Write, ReadRequest, MemberChange,
                            MoveLeaderRequest, LogInRequest, HashRequest, LeasesRequest, kv::LogIn,
                            base::Status>;

  // ---- What the door sets ----

  Body body;
  CallerPtr caller;
  /// Gets the answer, once, unless the call is cancelled.
  std::function<void(Answer&&)> done = nullptr;
  std::uint32_t timeout_ms = 0;
  /// For a client that neither follows the leader nor repeats its calls, as those of etcd. The
  /// call then waits for admission, gets a session, is forwarded to the leader, and is retried.
  bool managed = false;
  /// For a client that cannot reach the leader, but has its own session and repeats its calls. A
  /// follower forwards the call once. It serves reads itself.
  bool relayed = false;
  bool local = false;  // never forward it
  bool own = false;    // the pipeline has made it, so it is not counted
  /// Of a managed write: when its client gives up. 0: it has not said.
  std::uint64_t client_deadline_ms = 0;
  Seen seen{};
  std::uint64_t trace = 0;
  bool unawaited = false;  // a kv::CloseSession whose answer need not wait for its commit

  // ---- What the pipeline keeps ----

  /// What the call waits for.
  enum class Stage : std::uint8_t {
    kAdmission,
    kRights,
    kPassword,
    kTurn,
    kWindow,
    kSession,
    kLoop,
    kReader,
    kLeader,
    kRetry,
    kEnded,
  };
  Stage stage = Stage::kAdmission;
  std::uint64_t id = 0;
  std::uint64_t attempt = 0;  // the request whose answer is awaited; 0: none
  /// Of a write that has followed a new leader: its attempt at this member, while that is open.
  std::uint64_t first_attempt = 0;
  std::shared_ptr<Answer> repetition{};  // that lacks its results, while it waits for that attempt
  std::uint64_t began_us = 0, deadline_ms = 0;
  std::uint64_t wake_ms = UINT64_MAX;  // for a retry, or for forwarding a read that lags
  std::size_t size_bytes = 0;
  /// For how long it may keep the apply thread busy, estimated. 0: it needs no turn (turns.h).
  std::uint64_t work_us = 0;
  /// How a write has got its room in the window (write_window.h).
  enum class Room : std::uint8_t { kNone, kInTurn, kPassed };
  Room room = Room::kNone;
  std::uint64_t ahead_bytes = 0;  // in flight at that time
  bool is_small = false;          // it counts in Connection::small_bytes
  bool admitted = false;
  bool allowed = false;  // by rights that were as new as the call
  bool has_turn = false;
  bool reads_range = false;
  bool prefers_leader = false;  // a read that this member has refused
  std::uint32_t retries = 0;
  bool serializable = false;  // as the client has asked; an attempt may be linearizable
  ReadFloor floor = ReadFloor();
  client::Attempts attempts{};
  std::vector<std::string> audit{};  // what it changes, a line each
  std::string token{};               // of a login whose password was right

  template <class Request>
  bool is() const {
    return std::holds_alternative<Request>(body);
  }
  /// Whether the call changes anything. Its outcome is then unknown once its answer is lost.
  bool has_effect() const {
    const auto* change = std::get_if<MemberChange>(&body);
    return !is<ReadRequest>() && !is<LeasesRequest>() && !is<LogInRequest>() &&
           !is<HashRequest>() && (change == nullptr || change->kind != MemberChange::Kind::kList);
  }
  bool may_be_applied() const { return has_effect() && attempts.is_in_doubt(); }
  /// Requires: the table in call.cc allows it.
  void move_to(Stage next);
  bool has_ended() const { return stage == Stage::kEnded; }
};
using CallPtr = std::shared_ptr<Call>;

}  // namespace server
