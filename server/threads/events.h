// The messages between the threads of a member: what the log, apply and disk thread report to the
// loop, and what loop and door tell each other. They are plain values, and travel in mailboxes.
// Work for the log, apply and disk thread is queued through their own methods.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "kv/scrub.h"
#include "kv/state_machine.h"
#include "kv/types.h"
#include "raft/core.h"
#include "server/replica/membership.h"
#include "server/replica/ports.h"
#include "server/replica/replica.h"

namespace server {

// ---- To the loop, from log, apply and disk ----

/// The digests of the state after the entry at `index`. If `status` is not ok, the state could not
/// be read.
struct ScrubbedEvent {
  base::Index index;
  base::Status status;
  kv::ScrubDigests digests;
};
/// The process is about to end: Replica::drain().
struct DrainEvent {};
using LoopEvent = std::variant<Completion, ScrubbedEvent, DrainEvent>;
/// Sends events to the loop thread, and wakes it once for all of them. Any thread.
using PostToLoop = std::function<void(std::vector<LoopEvent>)>;
/// Reports that the member cannot go on, and why. The watchdog then ends the process within a
/// moment. Any thread.
using Fatal = std::function<void(const base::Status&)>;

// ---- Between door and loop ----

struct WriteRequest {
  std::string payload;           // a valid command, encoded by storage::encode
  bool stores_nothing = false;   // so it is accepted even when the disk is nearly full
  base::SessionId session = {};  // the session that sent it; zero: none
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

}  // namespace server
