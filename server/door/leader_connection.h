// One connection on which a follower forwards calls to its leader. It goes to the peer port
// (net/peer/forwarding.h). Each identity has a branch of it: a capability, which the leader judges
// as it would a connection. Door thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <kj/async.h>

#include "net/connection.h"
#include "server/door/published_status.h"
#include "server/pipeline/call.h"

namespace client {
struct MemberApi;
}

namespace server {

/// Invariants:
/// - Each call gets one answer. If the connection closes first, that is kDisconnected for a call
///   that was sent, and kUnavailable for the others.
/// - An answer that cannot be right closes the connection. What the leader refuses of one identity
///   ends only calls of that identity.
/// - The branches send a message each in turn.
/// - Nothing is sent before the other side has shown that it is the right member.
/// - A call that may return values has a message to itself, since the results of one message share
///   a limit. So has a relayed call, since a message has one `seen`.
/// - It closes if the leader answers no ping, and no bytes move. Slow answers do not close it.
class LeaderConnection final : private kj::TaskSet::ErrorHandler {
 public:
  struct Route {
    base::MemberId leader;
    std::string address;
    std::string via{};  // as for net::dial()
  };
  using Answered = std::function<void(std::uint64_t attempt, Answer&&)>;

  /// A branch or a connection that was not used for so long is given up.
  static constexpr std::uint64_t kIdleMs = 60'000;

  /// `owner`: the name of the identity that needs no branch (forwarded_identity.h). Requires:
  /// unless it is empty, no other one is added. `answered` must not destroy this object.
  /// `patience_ms`: for a dial, and for a ping.
  LeaderConnection(net::Loop& loop, Shared& shared, Route route, std::string owner,
                   std::uint64_t patience_ms, Answered answered);
  ~LeaderConnection() noexcept(false);

  /// It leaves with the next flush(). `name`: of its identity. Requires: !is_closed().
  void add(const std::string& name, CallPtr call);
  void flush();
  /// With `pings`, the leader is asked each second even if it owes no answer.
  void tick(std::uint64_t now_ms, bool pings);
  void close(const std::string& why);

  const Route& route() const { return route_; }
  bool is_open() const { return leader_ != nullptr && !is_closed(); }
  bool is_closed() const { return !reason_.empty(); }
  const std::string& reason() const { return reason_; }
  bool was_silent() const { return was_silent_; }
  bool is_idle() const { return due_.empty() && introductions_ == 0 && in_flight_.empty(); }
  /// Of the calls that were sent and have no answer yet.
  std::size_t in_flight_bytes() const { return in_flight_bytes_; }
  std::uint64_t used_ms() const { return used_ms_; }
  /// That of the fastest ping.
  std::uint64_t round_trip_ms() const { return round_trip_ms_.value_or(0); }

 private:
  struct Queued {
    std::uint64_t attempt;
    CallPtr call;
  };
  struct Branch {
    std::string name{};
    std::unique_ptr<client::MemberApi> leader{};  // null: it was not introduced yet
    std::deque<Queued> queued{};
    bool is_due = false;  // it is in due_, or is being introduced
    std::uint64_t used_ms = 0;
  };
  struct Sent {
    std::vector<std::uint64_t> attempts;
    std::size_t size_bytes = 0;
  };

  kj::Promise<void> connected(std::shared_ptr<net::Socket> socket);
  kj::Promise<void> ping(client::MemberApi leader);
  void introduce(Branch& branch);
  void send_next(Branch& branch);
  void settle(std::uint64_t number, std::vector<Answer> answers);
  void refuse(const std::deque<Queued>& unsent, const std::string& why);
  void taskFailed(kj::Exception&& exception) override;

  net::Loop& loop_;
  Shared& shared_;
  const Route route_;
  const std::string owner_;
  const std::uint64_t patience_ms_;
  const Answered answered_;
  std::unique_ptr<net::RpcClient> rpc_;
  std::unique_ptr<client::MemberApi> leader_;
  std::map<std::string, Branch> branches_;
  std::deque<Branch*> due_;  // those with calls to send
  std::size_t introductions_ = 0;
  std::map<std::uint64_t, Sent> in_flight_;
  std::size_t in_flight_bytes_ = 0;
  std::uint64_t last_number_ = 0;
  std::string reason_;
  bool was_silent_ = false;
  bool pings_ = false;  // a ping has no answer yet
  std::uint64_t heard_ms_, used_ms_, ticked_ms_, swept_ms_;
  std::optional<std::uint64_t> round_trip_ms_;
  kj::TaskSet tasks_;  // last, so that its tasks go before what they use
};

}  // namespace server
