// One outgoing connection to another member. It is dialled again whenever it breaks, and limits how
// many bytes are under way. net/peer/links.h has two of them for each member. Runs on the thread of
// its net::Loop.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include <kj/async.h>

#include "base/random.h"
#include "net/connection.h"
#include "net/peer/identify.h"
#include "net/peer/links.h"
#include "schema/peer.capnp.h"

namespace net::peer {

/// A link is up once the loop of the peer has said on it who it is. An open TCP connection proves
/// nothing: the kernel accepts connections for a stopped process, too.
/// Invariants:
/// - At most queue_bytes are under way, which means sent and not answered yet. Only a message that
///   is alone may be larger.
/// - `up` and `down` are called in turns, `up` first.
/// - A connection on which a call failed is not used again.
///
/// If something is under way and nothing is answered for silent_ms, the connection is closed and
/// dialled again. Otherwise a peer that hangs would keep our memory. Also, after a network cut a
/// new connection works at once, while the old one waits for TCP to send again. silent_ms is
/// several election timeouts long, so Raft has dealt with the silence long before. A large message
/// may take longer, while the peer says that it receives more of it.
///
/// The silence is measured by check(), which leaves out the time for which this process itself
/// was asleep.
class Link : private kj::TaskSet::ErrorHandler {
 public:
  static constexpr std::uint32_t kCheckMs = 100;

  struct Hooks {
    std::function<void()> up{}, down{};
    /// An attempt to connect has ended without the peer.
    std::function<void()> missed;
    /// Why this member and the peer do not accept each other's certificates.
    std::function<void(std::string why)> refused;
    /// Returns why the process that has answered must not be used; empty: it may.
    std::function<std::string(const Identified&)> vet;
    /// Whether this process was refused as a copy. Then it sends nothing.
    std::function<bool()> is_copy;
    /// This process has answered a call of send() with a message. Nothing in it is checked yet.
    std::function<void(const raft::ProcessId&, schema::Envelope::Reader)> reply{};
  };
  Link(Loop& loop, const LinksOptions& options, const PeerAddress& peer, std::size_t queue_bytes,
       std::uint64_t seed, Hooks hooks);
  ~Link() noexcept(false);

  /// Returns false if the message is lost, because there is no connection or too much is under way.
  /// With `takes_reply` it uses Peer.exchange, if the peer has identified itself.
  bool send(const raft::Message& message, bool takes_reply);
  /// Like send(), for the rows of Links::send_rows().
  bool send_rows(const std::string& rows, base::ClusterId cluster);
  /// Tells the peer where this member can be reached, if there is a connection.
  /// Also asks again who answers, until the peer has told its generation.
  void introduce();
  /// Tells the peer that more of its large message has arrived. With 0 bytes: only who is calling.
  void tell_receiving(std::uint64_t bytes);
  /// The peer has said that of a message on this link.
  void moved() { unanswered_ms_ = 0; }
  bool in_flight() const { return under_way_bytes_ > 0; }
  bool chunk_in_flight() const { return in_flight() && chunks_ > 0; }
  /// Of the present connection.
  Segments segments() const;
  std::uint64_t sent_bytes() const;
  std::uint64_t received_bytes() const;
  Reach reach() const;
  /// The peer or a flag says that it is reached there. This member's configuration may be old, and
  /// name another address. So while nobody answers at the one, the other is tried.
  void also_at(const Address& address);
  /// The peer has connected from this IP address. After a restart, a container has a new one, and a
  /// name server may name the old one for half a minute, or none. So while the name leads nowhere,
  /// every other dial goes there. The certificate, or else identify(), shows who answers.
  void seen_at(const std::string& ip);
  /// The peer has just connected to this member, so it is back. Ends a pause between two dials, at
  /// most once in kCheckMs.
  void hurry();
  bool is_up() const { return is_up_; }
  /// Whether it is up, and not where the address of the configuration leads.
  bool is_on_detour() const { return is_up_ && (at_other_ || !via_.empty()); }
  /// Who answers. Requires: is_up().
  const raft::ProcessId& process() const { return process_; }
  /// Asks again who answers. Calls `confirmed` if that is still process(), and otherwise dials
  /// again. Requires: is_up().
  void confirm(std::function<void(const Identified&)> confirmed);
  /// If the link is up, closes it, and begins again at the address of the configuration.
  void redial();
  /// Must be called about every kCheckMs.
  void check(std::uint32_t passed_ms);

 private:
  void dial();
  void note_dial(std::uint64_t began_ms);
  bool unreachable() const;
  bool has_room(std::size_t bytes) const;
  void await(kj::Promise<void> answer, std::size_t bytes, bool chunk = false);
  bool reset_by_fault();
  void connected(std::shared_ptr<Socket> socket);
  void failed(const kj::Exception& exception);
  void refused(std::string why);
  void identify(std::function<void(const Identified&)> take);
  void identified(const Identified& found);
  void answered();
  void note_failure();
  void lost();
  void taskFailed(kj::Exception&& exception) override;

  Loop& loop_;
  const LinksOptions& options_;
  const PeerAddress peer_;
  const std::size_t queue_bytes_;
  const Hooks hooks_;
  base::Random random_;
  std::uint32_t backoff_ms_;
  std::uint32_t dial_timeout_ms_;  // LinksOptions has its floor

  std::unique_ptr<RpcClient> rpc_;  // null: not connected
  std::weak_ptr<Socket> socket_;    // of rpc_
  kj::Maybe<schema::Peer::Client> client_;
  raft::ProcessId process_;
  base::ClusterId cluster_;        // as in Reach
  std::uint32_t protocol_ = 0;     // likewise
  bool knows_generation_ = false;  // of the peer
  bool has_answered_ = false;      // ever, so the port is the right one
  bool is_up_ = false;
  bool pauses_ = false;                  // between two dials
  bool hurried_ = false;                 // since the last check()
  Address other_;                        // see also_at(); port 0: none
  bool at_other_ = false;                // the next attempt goes there
  bool other_answers_ = false;           // the last attempt there has found the peer
  std::string seen_;                     // see seen_at()
  bool via_seen_ = false;                // the next attempt at a name goes there
  std::string via_;                      // of the present attempt; empty: the name is resolved
  Address dialled_;                      // of the present attempt
  std::string why_;                      // it has failed; empty: that is not known
  DialFailure failure_, other_failure_;  // of the two addresses; without a reason: none
  std::uint64_t sent_bytes_ = 0;         // on earlier connections
  std::uint64_t received_bytes_ = 0;     // likewise
  std::uint64_t connection_ = 0;  // number of the connection, to recognise late answers of old ones
  std::size_t under_way_bytes_ = 0;
  std::size_t chunks_ = 0;             // of snapshots, among these bytes
  std::uint32_t unanswered_ms_ = 0;    // since the last answer, or since something is under way
  kj::Promise<void> watch_ = nullptr;  // the attempt to connect
  kj::TaskSet calls_;
};

}  // namespace net::peer
