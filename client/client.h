// The asynchronous C++ client, for the programs of this repository: the command line, the lab and
// the Jepsen runs. Other programs use holdfast/client.h, which wraps this one. A Client writes,
// reads and follows the leader by itself. Watches are in client/watch.h, leases in client/leases.h,
// locks in client/lock.h. Everything runs on the thread of the caller's net::Loop.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <kj/async.h>
#include <kj/timer.h>

#include "client/options.h"
#include "client/outcome.h"
#include "net/loop.h"

namespace client {

/// A cluster as one caller sees it. All writes of a Client belong to one session. Each write has a
/// number in it, the sequence.
///
/// - One deadline (Options::timeout_ms) covers all attempts of a call. A write is repeated under
///   the same session and sequence, so it takes effect at most once, however often it is sent.
/// - If an endpoint stays silent, the client avoids it for a while and tries another one.
/// - If no endpoint has led for Options::leaderless_ms, calls end before their deadline.
/// - Promises resolve with an Outcome, also when the call failed. They are rejected only if the
///   Client is destroyed first.
/// - Calls that are made in one turn of the loop travel together.
class Client {
 public:
  /// Errors: kInvalidArgument if there is no endpoint, or if one is not "host:port".
  static base::Result<std::unique_ptr<Client>> make(net::Loop& loop, Options options);
  /// Measures deadlines, silences and pauses with `timer`, which must outlive the client. Tests
  /// move such a clock by hand.
  static base::Result<std::unique_ptr<Client>> make(net::Loop& loop, Options options,
                                                    kj::Timer& timer);
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  /// Runs a transaction that may write. Besides the errors of the servers, the outcome may have
  /// these:
  /// - kInvalidArgument, kTooLarge: nothing was sent.
  /// - kNoLeader, kUnavailable, kOverloaded, kTimeoutBeforeSend: the write was surely not applied.
  /// - kUnauthenticated: every endpoint refuses this client's certificate, or its lack of one.
  /// - kTimeout, kDisconnected, kLeadershipLost: the outcome is unknown. Ask resolve() for it.
  /// - kUnknownSession: the outcome is unknown for good, because the session has ended.
  kj::Promise<Outcome> write(kv::Transaction transaction);
  /// Runs a transaction that only reads. kInvalidArgument if one of its branches could write. A
  /// read never ends with an unknown outcome. `max_staleness_ms` matters only for a serializable
  /// read. If the state of the asked member is older than that, or if the member cannot tell, the
  /// read becomes a linearizable one. 0: any age will do.
  kj::Promise<Outcome> read(kv::Transaction transaction,
                            Consistency consistency = Consistency::kLinearizable,
                            std::uint32_t max_staleness_ms = 0);

  kj::Promise<Outcome> put(std::string key, std::string value);
  kj::Promise<Outcome> get(std::string key, Consistency consistency = Consistency::kLinearizable);
  kj::Promise<Outcome> del(std::string key);
  /// Puts `value` if the key was last changed at `modify_revision`. 0 stands for a key that does
  /// not exist. The outcome's result.succeeded says whether the value was put.
  kj::Promise<Outcome> cas(std::string key, base::Revision modify_revision, std::string value);

  /// Creates a lease, which ends `ttl_ms` after its last renewal. The shortest time is
  /// Limits::lease_ttl_min_ms. The only result of the outcome is a kv::GrantResult with the lease's
  /// id. With `of_session`, each write of this client renews the lease. Otherwise use a
  /// client::LeaseKeeper. `lease`: its id; 0: a random one.
  kj::Promise<Outcome> grant(std::uint64_t ttl_ms, bool of_session = false,
                             base::LeaseId lease = {});
  /// Ends a lease and deletes its keys. kLeaseNotFound if there is no such lease.
  kj::Promise<Outcome> revoke(base::LeaseId lease);

  /// Asks what became of a write whose outcome was unknown. Outcome::session and Outcome::sequence
  /// name the write. The status of the answer is one of these:
  /// - ok: the write was applied, at result.revision.
  /// - kSealed: the write was not applied. From now on the cluster refuses it, should it still
  ///   arrive.
  /// - kUnknownSession, kSequenceForgotten: nobody knows any more. The session has ended, or later
  ///   writes of it have allowed the servers to forget this outcome.
  /// - any other: the error with which the write was refused.
  kj::Promise<Outcome> resolve(base::SessionId session, std::uint64_t sequence);

  /// Changes the membership if `change` asks for that, and returns the configuration that is then
  /// in force. A change may be repeated: if it is done already, nothing happens. Of the errors,
  /// kInvalidArgument says what is wrong with the change.
  kj::Promise<Outcome> members(MemberChange change = {});
  /// Hands leadership to the voter `to`. Resolves once that voter leads.
  kj::Promise<Outcome> move_leader(std::string to);

  /// Checks a password. Outcome::secret is a token that proves for a day who has it
  /// (client/identity.h uses it). kUnauthenticated if the name or the password is wrong.
  kj::Promise<Outcome> log_in(std::string user, std::string password);
  /// Outcome::secret is what may be stored of the password: kv::RightsOperation::password.
  kj::Promise<Outcome> hash_password(std::string password);

  /// Each call tells the member how far this client has seen the history. If the member's history
  /// does not go on from there (it was restored, rolled back or cloned), the call fails with
  /// kOtherHistory. accept_history() forgets what was seen, so the next member that answers is
  /// believed, unless it is of another cluster.
  void accept_history();
  Seen seen() const;
  /// Closes the session, so that the servers can forget its outcomes. Resolves at once if there is
  /// no session. With `unawaited` it resolves before the commit, and a failover may leave the
  /// session open.
  kj::Promise<Outcome> close_session(bool unawaited = false);

  /// The addresses that are known by now. Those of Options::endpoints come first.
  std::vector<std::string> endpoints() const;
  /// The session of this client's writes. Zero before the first write.
  base::SessionId session() const;
  /// How many attempts were repeated, and how each endpoint does, for reports.
  std::uint64_t retries() const;
  std::vector<EndpointReport> report() const;

 private:
  class Impl;
  explicit Client(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

/// What one member says about itself, asked over a connection of its own. Errors: kInvalidArgument
/// if `endpoint` is not "host:port"; kUnavailable if the member gives no answer within
/// `timeout_ms`; kUnauthenticated if it refuses the certificate of this client, or its lack of one.
/// The time for a distant member's round trips comes on top.
kj::Promise<base::Result<MemberStatus>> status(net::Loop& loop, std::string endpoint,
                                               std::uint32_t timeout_ms);
/// status() and the three questions below end by themselves before this is over.
constexpr std::uint64_t max_question_ms(std::uint64_t timeout_ms) {
  return 5 * timeout_ms + 3000;
}
/// One member's view of its own health and that of the others, as a JSON document
/// (server/status/health_page.h). Errors: as status().
kj::Promise<base::Result<std::string>> health(net::Loop& loop, std::string endpoint,
                                              std::uint32_t timeout_ms);
/// The newest calls that were slow or failed at one member, and where each of them waited, as a
/// JSON document (server/status/request_traces.h). Errors: as status(); kPermissionDenied.
kj::Promise<base::Result<std::string>> traces(net::Loop& loop, std::string endpoint,
                                              std::uint32_t timeout_ms,
                                              std::shared_ptr<Identity> identity = nullptr);
/// Sets, clears or lists injected faults at one member, and returns all faults of that member.
/// Errors: as status(); kFaultsNotAllowed if the member runs without --allow-faults;
/// kInvalidArgument for an unknown fault or parameter.
kj::Promise<base::Result<std::vector<Fault>>> fault(net::Loop& loop, std::string endpoint,
                                                    FaultChange change, std::uint32_t timeout_ms,
                                                    std::shared_ptr<Identity> identity = nullptr);

/// Asks an empty member to found a cluster (client/founding.h). `members`: as MemberChange::name.
/// Errors: as status(), but kTimeout if the call may have arrived; those of MemberChange::kFound.
kj::Promise<base::Status> ask_to_found(net::Loop& loop, std::string endpoint, std::string members,
                                       std::uint32_t timeout_ms);

/// How to fetch a snapshot file.
struct SnapshotRequest {
  /// kLinearizable: the snapshot holds every write that was acknowledged before, which takes a
  /// leader. kSerializable: it holds what the member has.
  Consistency consistency = Consistency::kLinearizable;
  std::uint32_t timeout_ms = 5000;  // for each part of the file
  std::shared_ptr<Identity> identity = nullptr;
  /// Called with the bytes of the file, in order, about 1 MiB at a time. If it returns an error,
  /// the fetch ends with that error.
  std::function<base::Status(std::string_view bytes)> write;
  /// If set, it is called before the first byte, and may end the fetch likewise.
  std::function<base::Status(const Header&)> check = nullptr;
};
/// Fetches the state of one member as a snapshot file. The returned header says how far the
/// snapshot goes. Errors: those of `write` and of linearizable reads; kInvalidArgument if
/// `endpoint` is not "host:port"; kUnavailable if the connection fails or is too slow;
/// kQuarantined; kOverloaded; kCorrupt if a part fails its checksum. After an error, the bytes
/// written so far are no snapshot.
kj::Promise<base::Result<Header>> snapshot(net::Loop& loop, std::string endpoint,
                                           SnapshotRequest request);

}  // namespace client
