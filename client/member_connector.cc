#include "client/member_connector.h"

#include <algorithm>
#include <utility>

#include <kj/debug.h>

#include "base/check.h"
#include "base/clock.h"
#include "client/channel.h"
#include "client/client.h"
#include "client/member_api.h"
#include "schema/members_codec.h"

namespace client {

MemberConnection::MemberConnection(net::Loop& loop, std::shared_ptr<net::Socket> socket,
                                   std::string address)
    : address_(std::move(address)),
      rpc_(net::RpcClient::make(loop, std::move(socket), net::ConnectionLimits{})),
      member_(rpc_->bootstrap().castAs<schema::Holdfast>()) {}

MemberConnector::MemberConnector(net::Loop& loop, const Options& options, bool begins_at_leader)
    : loop_(loop),
      options_(options),
      begins_at_leader_(begins_at_leader),
      known_(KnownCluster::of(options)),
      tasks_(*this) {
  for (const std::string& endpoint : options_.endpoints) add(endpoint);
  CHECK(!endpoints_.empty(), "somebody has to be asked first");
}
MemberConnector::~MemberConnector() = default;

kj::Promise<MemberConnectionPtr> MemberConnector::connection() {
  if (connection_ != nullptr) return connection_;
  KJ_IF_MAYBE (connecting, connecting_) return connecting->addBranch();
  auto forked = connect().fork();
  auto branch = forked.addBranch();
  connecting_ = kj::mv(forked);
  return branch;
}

/// The timeouts double each time that as many attempts have timed out as there are endpoints.
std::uint32_t MemberConnector::patience() const {
  return 1u << std::min<std::size_t>(timeouts_ / endpoints_.size(), 2);
}

kj::Promise<MemberConnectionPtr> MemberConnector::connect() {
  const std::uint64_t began_ms = base::boot_ms();
  for (const std::string& member : known_->members()) add(member);
  if (std::exchange(begins_at_leader_, false) && !known_->leader().empty())
    next_ = add(known_->leader());
  const std::string address = endpoints_[next_ % endpoints_.size()];
  auto parsed = net::parse_address(address);
  auto dialled = parsed.is_ok()
                     ? net::dial(loop_, parsed.value(), options_.dial_timeout_ms * patience())
                     : kj::Promise<std::shared_ptr<net::Socket>>(
                           KJ_EXCEPTION(FAILED, parsed.status().detail().c_str()));
  return dialled
      .then([this, address, began_ms](std::shared_ptr<net::Socket> socket) {
        return greet(std::make_shared<MemberConnection>(loop_, std::move(socket), address),
                     base::boot_ms() - began_ms);
      })
      .then(
          [this, address](MemberConnectionPtr connection) {
            connection_ = std::move(connection);
            refusals_.clear();
            timeouts_ = 0;
            if (silent_ == address) silent_.clear();
            // The promise in connecting_ is still running this callback, so it is destroyed in a
            // later turn.
            tasks_.add(kj::evalLater([this] { connecting_ = nullptr; }));
            return connection_;
          },
          [this, address, began_ms](kj::Exception&& exception) -> MemberConnectionPtr {
            if (base::boot_ms() + 1 >= began_ms + options_.dial_timeout_ms) ++timeouts_;
            if (exception.getType() == kj::Exception::Type::FAILED)
              refusals_[address] = describe(exception, address);
            known_->unreachable(address, base::boot_ms());
            silent_ = address;
            ++next_;
            tasks_.add(kj::evalLater([this] { connecting_ = nullptr; }));
            kj::throwFatalException(kj::mv(exception));
          });
}

/// Asks the member who it is. Addresses are given to other machines: the one at this address may be
/// of another cluster by now, where the same leases and revisions mean something else.
kj::Promise<MemberConnectionPtr> MemberConnector::greet(MemberConnectionPtr connection,
                                                        std::uint64_t dial_ms) {
  using Reply = capnp::Response<schema::Holdfast::StatusResults>;
  // For each answer, and not for a login between them: one that is given up still costs the leader
  // its hash, and the next would queue behind it.
  const std::uint64_t patience_ms =
      std::max(options_.dial_timeout_ms, options_.silence_ms) * patience() + 2 * dial_ms;
  auto known = introduce(loop_, connection->member(), options_.identity, patience_ms);
  auto asked = known.then([this, patience_ms](schema::Holdfast::Client&& member) {
    auto status = member.statusRequest().send().then([](Reply&& reply) { return kj::mv(reply); });
    return loop_.timer().timeoutAfter(patience_ms * kj::MILLISECONDS, kj::mv(status));
  });
  auto greeted = asked.then([this, connection, began_ms = base::boot_ms()](Reply&& reply) {
    connection->set_round_trip_ms(std::min(base::boot_ms() - began_ms, kMaxRoundTripMs));
    return admit(connection, schema::read(reply.getStatus()), 0);
  });
  return greeted.catch_([connection](kj::Exception&& exception) -> MemberConnectionPtr {
    const std::string& refusal = connection->refusal();
    const std::string& address = connection->address();
    if (!refusal.empty()) {
      kj::throwFatalException(
          KJ_EXCEPTION(FAILED, "cannot use the member", address.c_str(), refusal.c_str()));
    }
    const std::string why = describe(exception);
    kj::throwFatalException(
        KJ_EXCEPTION(DISCONNECTED, "cannot use the member", address.c_str(), why.c_str()));
  });
}

kj::Promise<MemberConnectionPtr> MemberConnector::admit(MemberConnectionPtr connection,
                                                        MemberStatus status,
                                                        std::uint64_t waited_ms) {
  const auto verdict = known_->admit(connection->address(), status, base::boot_ms(), waited_ms);
  if (verdict == KnownCluster::Verdict::kStranger) {
    return kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__,
                         kj::str(known_->why_stranger(status.header.cluster).c_str()));
  }
  if (verdict == KnownCluster::Verdict::kEmpty)
    return KJ_EXCEPTION(DISCONNECTED, "the member has no data yet");
  if (verdict == KnownCluster::Verdict::kUndecided) {
    if (waited_ms == 0) ask_endpoints_but(connection->address());
    return loop_.timer()
        .afterDelay(KnownCluster::kAskAgainMs * kj::MILLISECONDS)
        .then([this, connection, status = std::move(status), waited_ms] {
          return admit(connection, status, waited_ms + KnownCluster::kAskAgainMs);
        });
  }
  connection->set_cluster(status.header.cluster);
  connection->set_generation(status.header.generation);
  learn(status, connection->address());
  return connection;
}

/// All at once, since their answers decide whether the one at `address` is believed.
void MemberConnector::ask_endpoints_but(const std::string& address) {
  for (const std::string& endpoint : endpoints_) {
    if (endpoint == address) continue;
    tasks_.add(status(loop_, endpoint, options_.dial_timeout_ms)
                   .then([this, endpoint](base::Result<MemberStatus>&& answer) {
                     if (!answer.is_ok()) return known_->unreachable(endpoint, base::boot_ms());
                     known_->admit(endpoint, answer.value(), base::boot_ms());
                   }));
  }
}

base::Status MemberConnector::check_not_replaced() const {
  return known_->check_not_replaced(base::boot_ms());
}

std::string MemberConnector::refusal() const {
  return 2 * refusals_.size() > endpoints_.size() ? refusals_.begin()->second : "";
}

/// Keeps the configured endpoints and the members that this one names. Others that were learned
/// before are forgotten. Otherwise each member that was ever replaced would cost an attempt.
void MemberConnector::learn(const MemberStatus& status, const std::string& address) {
  if (options_.pinned) return;
  endpoints_.clear();
  for (const std::string& endpoint : options_.endpoints) add(endpoint);
  for (const PeerStatus& peer : status.peers)
    if (!peer.client_address.empty()) add(peer.client_address);
  next_ = add(address);
}

/// Adds an endpoint if it is new. Returns its place.
std::size_t MemberConnector::add(const std::string& address) {
  const auto at = std::find(endpoints_.begin(), endpoints_.end(), address);
  const auto place = static_cast<std::size_t>(at - endpoints_.begin());
  if (at == endpoints_.end()) endpoints_.push_back(address);
  return place;
}

/// Returns false if somebody else has given up this connection already.
bool MemberConnector::give_up(const MemberConnectionPtr& connection) {
  if (connection == nullptr || connection != connection_) return false;
  tasks_.add(kj::evalLater([let_go = std::exchange(connection_, nullptr)] {}));
  ++next_;
  return true;
}

void MemberConnector::leave(const MemberConnectionPtr& connection) {
  if (give_up(connection)) silent_ = connection->address();
}

void MemberConnector::follow(const MemberConnectionPtr& connection, const std::string& leader) {
  if (!give_up(connection) || options_.pinned || leader.empty() || leader == silent_) return;
  next_ = add(leader);
}

}  // namespace client
