// What the etcd port needs of the member that it belongs to. server/door/etcd_door.h implements it.
// Runs on the thread of the port.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <kj/async.h>

#include "client/outcome.h"
#include "etcd/watch_feed.h"
#include "net/shown_certificate.h"

namespace client {
struct MemberApi;
}

namespace etcd {

/// As the member has last published it: at each change of its role, and ten times a second.
struct MemberView {
  bool has_leader = true;
  bool leaderless = false;        // it has had no leader for longer than a failover takes
  bool sends_clients_on = false;  // it cannot serve, and others may; calls then wait for no leader
  bool is_left_out = false;       // because the cluster does not take it for a member
  bool caught_up = true;          // its state has been current at some time since its start
  bool awaits_data = false;       // its data directory is new, and its state empty
  bool is_copy = false;           // of another member's data directory
  std::string fenced{};           // why a newer generation has fenced it; empty: none has
  base::ClusterId cluster{};      // zero: it has no data yet
  base::Term term{};
  base::Revision revision{};
  std::uint64_t db_bytes = 0;        // of the state; never 0
  std::uint64_t db_quota_bytes = 0;  // the size at which writes are refused
};

/// A member that the flag --initial-cluster names.
struct InitialMember {
  base::MemberId id;
  std::string name;
  std::string peer_address;
  std::string client_address;  // may be empty
};

/// A page that clients get with GET, such as /version.
struct Page {
  unsigned status = 200;
  std::string body;
  std::string type = "application/json";
};

/// What a client has shown. A token wins over a certificate.
struct Login {
  std::string token{};
  std::string user{};     // the name in its certificate
  std::string address{};  // HOST:PORT
  /// The port has TLS, and the client has shown no certificate.
  bool uncertified = false;
  net::ShownCertificate certificate{};
  bool is_nobody() const { return token.empty() && user.empty(); }
};

/// The state that a read has seen. No compaction changes it.
class Snapshot {
 public:
  using Results = base::Result<kv::TransactionResult>;
  using Sizes = std::shared_ptr<std::vector<std::size_t>>;
  virtual ~Snapshot() noexcept(false) = default;
  /// The member drops it if it is not read for long, or if its room is needed. read() requires
  /// this.
  virtual bool is_held() const = 0;
  /// As much as one reply holds. No rights are checked: ask only for what that read has asked for.
  /// `sizes`: if it is not null, the items have no values, and it gets the size of each.
  virtual kj::Promise<Results> read(std::vector<kv::RangeOperation> ranges, Sizes sizes) = 0;
};

struct Read : client::Outcome {
  std::shared_ptr<Snapshot> snapshot;  // only if the read was long, and this member has served it
};

/// Every read sees all that this port has answered before, or fails with kLagging.
enum class Source : std::uint8_t { kLinearizable, kSerializable, kThisMember };

/// The cluster, for one user on one connection. Calls wait for their turn, go to the leader if they
/// must, and are retried; a write is applied once. Their errors are those of client::Client.
/// Dropping a promise cancels its call. The store must outlive its promises.
class Store {
 public:
  using LeaseTimes = base::Result<std::vector<client::LeaseTime>>;
  static constexpr std::size_t kMaxLeases = 1000;  // in one question

  virtual ~Store() noexcept(false) = default;
  /// A write that has to wait is not begun if it cannot end by `deadline_ms`. 0: there is none.
  virtual kj::Promise<client::Outcome> write(kv::Transaction transaction,
                                             std::uint64_t deadline_ms = 0) = 0;
  virtual kj::Promise<Read> read(kv::Transaction transaction,
                                 Source source = Source::kLinearizable) = 0;
  virtual kj::Promise<client::Outcome> members(client::MemberChange change) = 0;
  virtual kj::Promise<client::Outcome> move_leader(std::string to) = 0;
  virtual kj::Promise<client::Outcome> log_in(std::string user, std::string password) = 0;
  virtual kj::Promise<client::Outcome> hash_password(std::string password) = 0;
  virtual kj::Promise<LeaseTimes> leases(std::vector<base::LeaseId> leases, bool renew) = 0;
  /// For the user that the last call has found. `sink` outlives the feed.
  virtual std::unique_ptr<WatchFeed> watch(WatchSink& sink) = 0;
  /// The client API of this member, as this user, without a socket.
  virtual kj::Promise<client::MemberApi> client_api() = 0;
};

class Host {
 public:
  virtual ~Host() noexcept(false) = default;
  virtual MemberView view() const = 0;
  virtual client::MemberStatus status() const = 0;
  /// By this member's own configuration, which may be old.
  virtual std::vector<client::Member> members() const = 0;
  /// Where another member has last said that it serves this API. Empty: nowhere. Nothing: it has
  /// not said it since this process began.
  virtual std::optional<std::string> etcd_address_of(base::MemberId /*member*/) const { return {}; }
  virtual bool was_removed(base::MemberId member) const = 0;
  /// The name of a removed member that has proved its key at the peer address of `member`.
  /// Empty: none is.
  virtual std::string removed_member_at(const client::Member& member) const = 0;
  virtual bool checks_rights() const = 0;  // whether the cluster does, by this member's state
  /// Also if that state may be from before authentication was turned on.
  virtual bool may_check_rights() const { return checks_rights(); }
  /// Why writes do not reach the leader. Empty: they do, or there is none.
  virtual std::string forwarding_error() const = 0;
  /// Frees the room of all compacted history, in the background.
  virtual void defragment() = 0;
  /// One of those that the member serves at its HTTP port.
  virtual Page page(const std::string& url) const = 0;
  /// Stands for a new connection of a client. Connections get equal shares.
  virtual std::shared_ptr<void> connect() = 0;
  virtual std::unique_ptr<Store> open(const Login& login,
                                      const std::shared_ptr<void>& connection) = 0;
  /// How many writes and other changes have succeeded on this connection.
  virtual std::uint64_t changes_of(const std::shared_ptr<void>& connection) const = 0;
  /// A call has ended that would change members, users, roles or settings. `outcome`: of gRPC.
  virtual void audit(const std::string& from, const std::string& call, int outcome) = 0;
};

}  // namespace etcd
