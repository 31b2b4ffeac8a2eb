// The client port: ClientDoor implements the Holdfast interface of schema/client.capnp. It checks
// each call of a client, hands it to the loop thread as a request, and sends the loop's answer
// back. Watches, questions about leases, and snapshots have classes of their own in this folder.
// Everything here runs on the door thread.
//
// A request meets these limits, in this order:
//
// | Limit | What it bounds |
// |---|---|
// | DoorOptions | connections |
// | net::ConnectionLimits | the size of a message, and answers that a client does not take |
// | ClientDoor::kMaxCalls | calls in one submit |
// | AdmissionLimits | calls under way, of one connection and of all |
// | kv::Limits | keys, values and operations of one transaction |
// | LoopThread::kRequestBytes | requests that wait for the loop thread |
// | ReplicaOptions::pending_requests, pending_bytes | requests that the replica works on |
// | raft::Options::uncommitted_bytes | writes that are not committed yet |
//
// A new kind of call begins as a field of `Call` in schema/client.capnp. Its row in call_rights.h
// says who may make it; without one, it needs administration. ClientDoor::understand()
// (client_requests.cc) makes a ClientRequest of it (server/threads/events.h), and LoopThread gives
// that to the Replica.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "kv/types.h"
#include "schema/client.capnp.h"
#include "server/door/admission.h"
#include "server/door/audit.h"
#include "server/door/call_rights.h"
#include "server/door/caller.h"
#include "server/door/lease_calls.h"
#include "server/door/open_call.h"
#include "server/door/password_turns.h"
#include "server/door/recovered_rights.h"
#include "server/door/request_traces.h"
#include "server/door/snapshot_exports.h"
#include "server/door/turns.h"
#include "server/door/watch_hub.h"
#include "server/status/node_metrics.h"
#include "server/status/shared.h"
#include "server/threads/events.h"

namespace server {

struct ClientDoorOptions {
  kv::Limits limits;
  std::uint32_t default_deadline_ms = 5000;
  std::uint32_t max_deadline_ms = 60'000;
  AdmissionLimits admission;
  bool turns = true;                   // false: calls that may take long do not take turns
  std::size_t answer_bytes = 3 << 20;  // limit for all results of one submit
  RecoveredRights recovered_rights;
};

/// How the door passes requests to the other threads. None of these functions may block.
struct DoorPorts {
  StateThreads state;
  /// Queues all of these requests for the loop. Returns false, and queues none of them, if too much
  /// is queued already.
  using Send = std::function<bool(std::vector<ClientRequest>&& requests, std::size_t size_bytes)>;
  Send send;
  Send send_leases;  // questions about leases have a queue of their own
  /// Any thread. Passes its argument to ClientDoor::answer() on the door thread.
  std::function<void(SnapshotExportDone)> post;
  /// Runs `work` on the password thread, and then `then` on the door thread. Returns false, and
  /// runs neither, if too much waits there.
  std::function<bool(std::function<void()> work, std::function<void()> then)> work_slowly;
  /// Asks the apply thread for changes. The answer comes to ClientDoor::answer().
  std::function<void(ChangesPull)> pull;
};

/// Invariants:
/// - Each call of each submit gets exactly one outcome, at its deadline at the latest.
/// - One submit adds at most one item to the loop's mailbox, however many calls it holds.
/// - The loop only gets requests that kv::validate has accepted.
class ClientDoor {
 public:
  static constexpr std::size_t kMaxCalls = 1024;  // in one submit; client.capnp promises it
  /// `http_address`: where this member serves HTTP. status() reports it to clients.
  ClientDoor(ClientDoorOptions options, Shared& shared, std::string http_address, DoorPorts ports,
             DoorCounters& counters);
  ~ClientDoor();

  /// Makes the bootstrap capability of a new connection. If it outlives the door, its methods fail.
  /// `become_client` runs at the first call of submit, snapshot, leases, watch or events. It does
  /// not run for an operator who only asks for status or health, or switches faults. If it returns
  /// an error, that call is refused with it, and the next call asks again.
  /// `caller`: who it is, as far as its certificate says.
  /// `calls` holds the unanswered calls of the connection. The caller cancels them when the
  /// connection ends.
  schema::Holdfast::Client connect(std::function<base::Status()> become_client,
                                   std::shared_ptr<kj::Canceler> calls, Caller caller);
  void answer(std::vector<ClientAnswer> answers);
  void answer(SnapshotExportDone done) { exports_.done(std::move(done)); }
  void answer(PulledChanges pulled) { watches_.pulled(std::move(pulled)); }
  /// Call this every 10 ms. It ends calls whose deadline has passed and snapshots that nobody
  /// reads, and lets the watches do their periodic work.
  void tick(std::uint64_t now_ms);

 private:
  class Connection;
  struct Submission;
  struct Submitted;
  using SubmitCall = OpenCall<schema::Holdfast::SubmitParams, schema::Holdfast::SubmitResults>;
  using InFlight = std::shared_ptr<std::size_t>;
  using CallerPtr = std::shared_ptr<const Caller>;
  /// A login, or a password to be hashed.
  struct PasswordCall {
    bool logs_in = false;
    std::string user, password;
    CallerPtr caller = nullptr;
  };
  using PasswordCallPtr = std::shared_ptr<const PasswordCall>;
  /// What is remembered of a password that was right.
  struct Proof {
    std::string hash, token;
    std::uint64_t until_ms = 0;
    int misses = 0;  // other passwords that were tried since
  };

  kj::Promise<void> submit(SubmitCall::Context context, InFlight in_flight,
                           const base::Status& client, CallerPtr caller);
  Submitted read(schema::Holdfast::SubmitParams::Reader params, std::size_t in_flight,
                 const base::Status& client, CallerPtr caller);
  void keep(SubmitCall call, Submitted submitted, InFlight in_flight);
  void hand_on(Submission& submission, Submitted submitted);
  base::Status switch_fault(schema::Holdfast::FaultParams::Reader params);
  // client_requests.cc
  base::Result<ClientRequest> understand(schema::Call::Reader call, std::uint64_t id,
                                         const kv::Author& author) const;
  base::Result<ClientRequest> understand_write(schema::Write::Reader write, std::uint64_t id,
                                               const kv::Author& author) const;
  base::Result<ClientRequest> understand_read(schema::Read::Reader read, std::uint64_t id,
                                              const kv::Author& author) const;
  base::Result<ClientRequest> understand_members(schema::MemberChangeMessage::Reader change,
                                                 std::uint64_t id) const;
  // client_rights.cc
  void judge(ClientRequest& request, Needs needs, const kv::Author& author) const;
  /// Calls `then` once this member has applied all that anybody was told by now, or with why it
  /// cannot.
  void with_fresh_rights(std::function<void(const base::Status&)> then);
  kj::Promise<base::Status> fresh_rights();
  bool rights_may_be_lost(const kv::Author& author) const;
  void own_read_done(std::uint64_t id, const base::Status& status);
  void send_if_allowed(ClientRequest request, std::size_t size_bytes);
  void end_call(std::uint64_t id, RequestOutcome outcome);
  kj::Promise<base::Result<kv::Author>> find_login(std::string token, std::uint64_t until_ms = 0);
  void renew_login(const kv::Author& author, const std::string& token_hash);
  void look_at_rights();
  // client_passwords.cc
  std::string quick_hash(const PasswordCall& asked) const;
  std::optional<std::string> known_token(const PasswordCall& asked);
  std::optional<RequestOutcome> use_password(std::uint64_t id, PasswordCall asked);
  void check_next_passwords();
  void password_done(std::uint64_t id, RequestOutcome outcome);
  base::Status hash(std::uint64_t id, const PasswordCallPtr& asked);
  base::Status check_password(std::uint64_t id, const PasswordCallPtr& asked);
  base::Status work_slowly(std::function<void()> work, std::function<void()> then) const;
  void log_in(std::uint64_t id, const PasswordCall& asked, base::Index password_set);
  void login_done(std::uint64_t id, RequestOutcome& outcome);
  // client_door.cc
  RequestOutcome refusal(base::Status status) const;
  void send_due();
  void send_due(Turns& turns);
  void settle(Submission& submission, std::size_t call, RequestOutcome outcome);
  void time_out(std::uint64_t number);
  void refuse(Submission& submission, std::size_t call, base::Status status);
  void complete(std::uint64_t number);
  /// Whether somebody still waits for the outcome of this call.
  bool is_awaited(std::uint64_t id) const;

  const ClientDoorOptions options_;
  Shared& shared_;
  const std::string http_address_;
  const StateThreads state_;
  const DoorPorts::Send send_;
  const decltype(DoorPorts::work_slowly) work_slowly_;
  DoorCounters& counters_;
  Admission admission_;
  /// Long reads let entries pass between their parts. So there may be more of them than of writes.
  Turns read_turns_{{.least_us = 100'000, .most_us = 1'600'000}};
  Turns write_turns_{{.least_us = 50'000, .most_us = 300'000}};
  SnapshotExports exports_;
  RequestTraces traces_;
  LeaseCalls leases_;
  WatchHub watches_;
  /// The capabilities of connections reach the door through this. After the door is destroyed,
  /// `*self_` is null.
  std::shared_ptr<ClientDoor*> self_;
  std::uint64_t next_number_ = 1;
  /// Reads that the door makes for itself, and what follows. Their ids lie between those of
  /// clients' calls and those of LeaseCalls.
  static constexpr std::uint64_t kFirstOwnId = std::uint64_t{1} << 61;
  static constexpr std::size_t kMostOwnReads = 4096;
  std::uint64_t next_own_id_ = kFirstOwnId;
  std::unordered_map<std::uint64_t, std::function<void(const base::Status&)>> own_reads_;
  std::vector<std::uint64_t> unsent_reads_;
  /// Calls that wait for fresh rights, so they were not sent yet.
  std::unordered_set<std::uint64_t> unproven_;
  PasswordTurns password_turns_;
  std::unordered_map<std::uint64_t, PasswordCall> passwords_;  // that wait for their turn
  std::vector<std::uint64_t> crowded_out_;                     // those that will get none
  /// Logins whose password was right, by request, with the user. They are on their way to the log.
  std::unordered_map<std::uint64_t, std::pair<std::string, Proof>> logins_;
  std::map<std::string, Proof> proofs_;       // by user
  std::unordered_set<std::string> renewals_;  // hashes of tokens whose renewal is under way
  FailedLogins failed_logins_;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> awaited_logins_;
  std::uint64_t next_look_ms_ = 0;  // at the rights, for these logins
  std::unordered_map<std::uint64_t, std::unique_ptr<Submission>> submissions_;
  /// Writes that were answered at their deadline, with their work. Members still have to do it.
  std::unordered_map<std::uint64_t, std::uint64_t> late_writes_;
  /// deadline_ms and number of each submission.
  std::set<std::pair<std::uint64_t, std::uint64_t>> deadlines_;
};

}  // namespace server
