// The connections between members. Each member dials every other one twice: one connection is for
// heartbeats and votes (liveness), the other for log entries and snapshots (bulk). So large
// messages do not delay heartbeats. Raft's messages travel in the envelope of schema/peer.capnp.
// Runs on the thread of its net::Loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "net/connection.h"
#include "net/link_faults.h"
#include "net/loop.h"
#include "net/peer/segments.h"
#include "raft/copy_fence.h"
#include "raft/message.h"

namespace net {
class DetachedSocket;
}

namespace net::peer {

struct PeerAddress {
  base::MemberId id;
  Address address;
  base::Incarnation incarnation{};  // that the configuration binds; zero: none
  std::string name{};               // as it has introduced itself; may be empty, or anything
  /// Whether one link serves both.
  bool operator==(const PeerAddress& other) const {
    return id == other.id && address == other.address;
  }
};

struct LinksOptions {
  base::ClusterId cluster;
  base::MemberId self;
  std::string name{};
  raft::ProcessId process{};
  Address listen;
  Address reached_at;                          // where the others reach this member
  std::string etcd_address{};                  // where it serves etcd's API; empty: nowhere
  std::vector<PeerAddress> peers;              // to dial at first; without this member
  std::size_t queue_bytes = 16 << 20;          // bulk, for each peer; what is above it is dropped
  std::size_t liveness_queue_bytes = 1 << 20;  // liveness, likewise
  std::uint32_t dial_timeout_ms = 500;
  std::uint32_t silent_ms = 2000;  // without an answer or progress for so long: dialled again
  std::uint32_t backoff_ms = 20;   // pause between dials; doubles up to backoff_max_ms
  std::uint32_t backoff_max_ms = 500;
  std::uint64_t seed = 1;
  LinkFaults* faults = nullptr;  // must outlive the links; null: none
  ConnectionLimits limits = {
      .message_bytes = 16 << 20, .holds_receipts = true, .reads_packed = true};
};

/// Counts messages, for metrics.
struct LinkCounters {
  std::uint64_t sent = 0, dropped = 0, received = 0, refused = 0;
  std::uint64_t sent_bytes = 0, received_bytes = 0;
  std::uint64_t silent_ms = 0;  // since its last call of any kind, or since it is dialled
};

struct DialFailure {
  Address address;
  std::string reason;  // for people
};
/// What has come of dialling a peer.
struct Reach {
  /// The last failure at each address that was tried. Empty while the link is up.
  std::vector<DialFailure> failures;
  /// Where the peer answers, if it does not at the address of set_peers().
  std::optional<Address> moved_to;
  /// The IP address at which the peer answers, if its name does not lead there yet.
  std::string via;
  /// Where a copy of the peer runs that has called in the last seconds; empty: none has.
  std::string copy_at{};
  /// LinksOptions::etcd_address of the peer, as it has last told it. Nothing: it never has.
  std::optional<std::string> etcd_address{};
  /// The cluster of whoever answers at its address. Zero: it has none yet, or nobody answers.
  base::ClusterId cluster{};
  std::uint32_t protocol = 0;  // as it has last told it; 0: it never has
};

/// Messages that are sent in one turn of the loop leave in one write.
/// Invariants:
/// - A message is handed on only if its checksum is right, and if it is meant for this cluster and
///   this member. All others are counted as refused, and change nothing.
/// - If the members have certificates, each speaks for itself alone: what claims to come from
///   another member than the certificate names is refused.
/// - A message may come from a member that is not dialled: it may belong to a configuration that
///   this member does not know yet.
/// - Nothing is taken from a second process of a peer while the first one answers
///   (raft/copy_fence.h). A process that is refused in this way has no link from then on.
/// - There is no link to a peer that tells a newer generation, or the id of another cluster.
/// - After each link_up of a peer there is one link_down, unless set_peers() removes the link.
class Links {
 public:
  static constexpr std::size_t kRowsBytes = 64 << 10;

  struct Callbacks {
    std::function<void(raft::Message)> message;
    /// What a peer has observed of the other members, as it gave it to send_rows(). The bytes may
    /// be anything.
    std::function<void(base::MemberId from, std::string rows)> rows;
    /// The liveness connection to the peer is open, and the loop of the peer has answered on it.
    std::function<void(base::MemberId)> link_up;
    /// The liveness connection was reset or closed. When the process of a peer ends, this comes
    /// within milliseconds. When a peer only falls silent, it comes after silent_ms, as this side
    /// then closes the connection.
    std::function<void(base::MemberId)> link_down;
    /// A member says where it can be reached. It need not be one that this member dials.
    std::function<void(PeerAddress)> introduced = {};
    /// The bulk connection has opened after link_up. What was sent on it before was dropped.
    std::function<void(base::MemberId)> bulk_up = {};
    /// A member has connected to forward calls of its clients (forwarding.h).
    std::function<void(base::MemberId from, std::shared_ptr<DetachedSocket>)> forwarding = {};
    std::function<bool()> is_quarantined = [] { return false; };
    /// The id of this member's cluster. Zero: it has none yet. LinksOptions has the token's hash.
    std::function<base::ClusterId()> cluster = [] { return base::ClusterId(); };
    /// The generation of this member's data. Nothing: it has none.
    std::function<std::optional<std::uint64_t>()> generation = [] { return std::nullopt; };
    /// A peer has answered with a newer generation, at the address of set_peers().
    std::function<void(const PeerAddress&, std::uint64_t generation)> superseded = {};
  };
  /// Listens, and begins to dial. Errors: as Listener::listen.
  static base::Result<std::unique_ptr<Links>> start(Loop& loop, LinksOptions options,
                                                    Callbacks callbacks);
  virtual ~Links() noexcept(false) = default;
  /// Sets whom to dial from now on, without this member. Links whose address stays the same are not
  /// touched. A link to a new address begins anew. For a link that is removed, link_down is not
  /// reported. While a peer does not answer, it is also tried where it last said that it is, or
  /// else at its address in LinksOptions::peers. A host name is also tried at the IP address from
  /// which the peer has last introduced itself.
  virtual void set_peers(const std::vector<PeerAddress>& peers) = 0;
  /// Sends a message to message.to. It is dropped and counted if the link is down or full, since
  /// Raft sends again.
  virtual void send(raft::Message message) = 0;
  /// Sends a peer what this member has observed of the others: at most kRowsBytes, on the liveness
  /// connection. Dropped like a message.
  virtual void send_rows(base::MemberId to, const std::string& rows) = 0;
  /// Tells a peer where this member can be reached, on the liveness connection.
  virtual void introduce(base::MemberId to) = 0;
  /// Looks for silent connections, and sends the receipts that wait. This happens by itself, but
  /// costs no wake-up here or at the peers if the owner calls it with each health report.
  virtual void check() = 0;
  /// The state of the bulk lanes. Each movement of bytes is reported once.
  virtual std::vector<raft::BulkLane> take_lanes() = 0;
  virtual LinkCounters counters(base::MemberId peer) const = 0;
  /// Of the present connection for entries. A system call.
  virtual Segments segments(base::MemberId peer) const = 0;
  virtual Reach reach(base::MemberId peer) const = 0;
  /// Not empty: a peer has refused this process as a copy of the member at this address.
  virtual const std::string& original() const = 0;
  /// Refused messages of senders that are not dialled. Most of them belong to another cluster.
  virtual std::uint64_t refused_from_strangers() const = 0;
  /// Connections of others that were closed at once, because there were too many, or too few file
  /// descriptors.
  virtual std::uint64_t refused_connections() const = 0;
  /// With whom this member could not connect last, in either direction, because one side did not
  /// accept the other's certificate, and why. Empty if there was nobody.
  virtual std::string refused_certificate() const = 0;
  virtual std::uint16_t port() const = 0;
};

}  // namespace net::peer
