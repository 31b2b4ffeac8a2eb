// What the pipeline asks of the replica, and is answered. Plain values, which travel between the
// door thread and the loop thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <variant>

#include "server/replica/membership.h"
#include "server/replica/replica.h"

namespace server {

struct WriteRequest {
  std::string payload;           // a valid command, encoded by storage::encode
  bool stores_nothing = false;   // so it is accepted even when the disk is nearly full
  base::SessionId session = {};  // the session that sent it; zero: none
  bool unawaited = false;        // see Replica::write_later()
};
struct ReadRequest {
  kv::Transaction transaction;
  bool serializable = false;
  /// How old the state may be for a serializable read; 0: any age.
  std::uint32_t max_staleness_ms = 0;
  raft::KnownCommit known_commit{};  // never the word of a client
};
struct LeasesRequest {
  LeaseQuestion question;
};
struct MoveLeaderRequest {
  std::string to;  // name, or id in hex digits
};
struct ClientRequest {
  std::uint64_t id = 0;
  std::variant<WriteRequest, ReadRequest, MemberChange, MoveLeaderRequest, LeasesRequest> body;
  Seen seen = {};
  std::uint64_t deadline_ms = 0;  // nobody waits any longer (base::boot_ms()); 0: no deadline
};
struct ClientAnswer {
  std::uint64_t id = 0;
  RequestOutcome outcome;
};

/// Hands a request to the replica, within a turn. One whose deadline has passed is answered to
/// `clients` instead. `patience_ms` is asked if an operator names a leader, who may be no member.
void submit(ClientRequest request, Replica& replica, ClientPort& clients, std::uint64_t now_ms,
            const std::function<std::uint32_t(bool is_member)>& patience_ms);

}  // namespace server
