// One connection on which a follower forwards calls to its leader, as one identity. It goes to the
// peer port (net/peer/forwarding.h). Door thread.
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

#include "client/identity.h"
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
/// - An answer that cannot be right closes the connection.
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

  /// `answered` must not destroy this object. `patience_ms`: for a dial, and for a ping.
  LeaderConnection(net::Loop& loop, Shared& shared, Route route, client::IdentityPtr identity,
                   std::uint64_t patience_ms, Answered answered);
  ~LeaderConnection() noexcept(false);

  /// It leaves with the next flush(). Requires: !is_closed().
  void add(CallPtr call);
  void flush();
  /// With `pings`, the leader is asked each second even if it owes no answer.
  void tick(std::uint64_t now_ms, bool pings);
  void close(const std::string& why);

  const Route& route() const { return route_; }
  bool is_open() const { return leader_ != nullptr && !is_closed(); }
  bool is_closed() const { return !reason_.empty(); }
  const std::string& reason() const { return reason_; }
  bool was_silent() const { return was_silent_; }
  bool is_idle() const { return queued_.empty() && in_flight_.empty(); }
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
  struct Sent {
    std::vector<std::uint64_t> attempts;
    std::size_t size_bytes = 0;
  };

  kj::Promise<void> connected(std::shared_ptr<net::Socket> socket);
  kj::Promise<void> ping(client::MemberApi leader);
  kj::Promise<std::vector<Answer>> submit(const std::vector<CallPtr>& calls, std::size_t bytes);
  kj::Promise<std::vector<Answer>> ask_leases(const Call& call);
  void settle(std::uint64_t number, std::vector<Answer> answers);
  void taskFailed(kj::Exception&& exception) override;

  net::Loop& loop_;
  Shared& shared_;
  const Route route_;
  const client::IdentityPtr identity_;
  const std::uint64_t patience_ms_;
  const Answered answered_;
  std::unique_ptr<net::RpcClient> rpc_;
  std::unique_ptr<client::MemberApi> leader_;
  std::deque<Queued> queued_;
  std::map<std::uint64_t, Sent> in_flight_;
  std::size_t in_flight_bytes_ = 0;
  std::uint64_t last_number_ = 0;
  std::string reason_;
  bool was_silent_ = false;
  bool pings_ = false;  // a ping has no answer yet
  std::uint64_t heard_ms_, used_ms_, ticked_ms_;
  std::optional<std::uint64_t> round_trip_ms_;
  kj::TaskSet tasks_;  // last, so that its tasks go before what they use
};

}  // namespace server
