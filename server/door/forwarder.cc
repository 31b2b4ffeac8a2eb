#include "server/door/forwarder.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "server/door/forwarded_identity.h"

namespace server {
namespace {

using base::Code;

/// For a dial and for a ping. It doubles with each connection that falls silent.
constexpr std::uint64_t kPatienceMs = 1000, kMaxPatienceMs = 16'000;
/// A leader that has handed over still answers what it has applied. A repeated write would lose
/// large results.
constexpr std::uint64_t kFarewellMs = 50;
constexpr std::uint64_t kCheckAgainMs = 200;
/// A failure that lasts so long is no failover.
constexpr std::uint64_t kErrorAfterMs = 2000;

}  // namespace

Forwarder::Forwarder(net::Loop& loop, Shared& shared, bool checks,
                     LeaderConnection::Answered answered)
    : loop_(loop), shared_(shared), checks_(checks), answered_(std::move(answered)) {}

void Forwarder::follow(base::MemberId leader) {
  if (!leader || leader == leader_) return;
  const std::uint64_t until_ms = base::boot_ms() + kFarewellMs + round_trip_ms_;
  for (auto& [name, each] : std::exchange(connections_, {}))
    retired_.emplace_back(std::move(each), until_ms);
  leader_ = leader;
  patience_ms_ = kPatienceMs * shared_.config.time_scale;
  failed_since_ms_ = next_check_ms_ = 0;
  note_protocol();
}

/// While the protocol is not known, a wrong guess only costs a retry.
void Forwarder::note_protocol() {
  constexpr std::uint32_t kWithoutBranches = 2;
  const auto status = shared_.board.read();
  const auto reach = status->reach.find(leader_);
  leader_has_branches_ = reach == status->reach.end() || reach->second.protocol != kWithoutBranches;
}

std::optional<LeaderConnection::Route> Forwarder::find_route() {
  const auto status = shared_.board.read();
  for (const schema::Member& each : members_of(status->replica.core.configuration, shared_)) {
    if (each.id != leader_) continue;
    const auto moved = moved_to(*status, leader_);
    const std::string peer = moved ? moved->to_string() : each.peer_address;
    const std::string client =
        moved ? known_member(shared_, leader_).client_address : each.client_address;
    reports_[leader_].address = client.empty() ? peer : client;
    const auto reach = status->reach.find(leader_);
    return {{leader_, peer, reach == status->reach.end() ? "" : reach->second.via}};
  }
  return std::nullopt;
}

/// Null if the leader has no known address, or there are too many connections.
LeaderConnection* Forwarder::connection(Lane lane, const std::string& owner) {
  const auto name = std::pair(lane, owner);
  if (const auto found = connections_.find(name); found != connections_.end())
    return found->second.get();
  const auto route = find_route();
  if (!route || connections_.size() >= kMaxConnections) return nullptr;
  auto made = std::make_unique<LeaderConnection>(
      loop_, shared_, *route, owner, patience_ms_,
      [this, &report = reports_[leader_]](std::uint64_t attempt, Answer&& answer) {
        report.answered += answer.status.is_ok();
        report.refused += answer.status.code() == Code::kOverloaded;
        answered_(attempt, std::move(answer));
      });
  return connections_.emplace(name, std::move(made)).first->second.get();
}

LeaderConnection* Forwarder::connection_for(const Call& call, const std::string& identity) {
  constexpr std::size_t kBacklogBytes = 16 << 10;
  const std::string owner = leader_has_branches_ ? "" : identity;
  if (call.is<LeasesRequest>() || call.is<LogInRequest>()) return connection(Lane::kUrgent, owner);
  LeaderConnection* main = connection(Lane::kMain, owner);
  if (main == nullptr || !call.is<ReadRequest>() || main->in_flight_bytes() < kBacklogBytes)
    return main;
  LeaderConnection* reads = connection(Lane::kReads, owner);
  return reads != nullptr ? reads : main;
}

void Forwarder::send(const CallPtr& call, base::MemberId leader) {
  follow(leader);
  const std::string identity = identity_name_of(*call);
  LeaderConnection* to = connection_for(*call, identity);
  if (to == nullptr || to->is_closed()) {
    const std::string why = to != nullptr   ? to->reason()
                            : !find_route() ? "the address of the leader is not known"
                                            : "too many users call at once";
    return answered_(call->attempt, answer_of({Code::kUnavailable, why}, shared_));
  }
  ++reports_[leader_].sent;
  to->add(identity, call);
  if (unflushed_.empty() || unflushed_.back() != to) unflushed_.push_back(to);
}

void Forwarder::flush() {
  for (LeaderConnection* each : std::exchange(unflushed_, {})) each->flush();
}

void Forwarder::note_closed(const LeaderConnection& closed, std::uint64_t now_ms) {
  if (failed_since_ms_ == 0) failed_since_ms_ = now_ms;
  failure_ = closed.route().address + ": " + closed.reason();
  if (closed.was_silent()) patience_ms_ = std::min(2 * patience_ms_, kMaxPatienceMs);
}

void Forwarder::tick(std::uint64_t now_ms) {
  flush();
  const base::MemberId leader = shared_.board.read()->replica.core.leader;
  follow(leader);
  note_protocol();
  if (checks_ && leader && leader != shared_.config.self && now_ms >= next_check_ms_) {
    next_check_ms_ = now_ms + kCheckAgainMs;
    (void)connection(Lane::kMain, "");
  }
  const std::uint64_t idle_ms =
      connections_.size() >= kMaxConnections ? 0 : LeaderConnection::kIdleMs;
  bool any_is_open = false;
  std::erase_if(connections_, [&](const auto& each) {
    LeaderConnection& to = *each.second;
    const bool stays = checks_ && each.first.first == Lane::kMain && each.first.second.empty();
    to.tick(now_ms, stays);
    if (to.is_closed()) note_closed(to, now_ms);
    if (to.is_open()) round_trip_ms_ = to.round_trip_ms();
    any_is_open = any_is_open || to.is_open();
    return to.is_closed() || (!stays && to.is_idle() && now_ms > to.used_ms() + idle_ms);
  });
  if (any_is_open || !leader) failed_since_ms_ = 0;
  std::erase_if(retired_, [&](const auto& each) {
    if (now_ms >= each.second) each.first->close("another member leads");
    return each.first->is_closed();
  });
}

std::string Forwarder::error() const {
  const std::uint64_t after_ms = kErrorAfterMs * shared_.config.time_scale;
  if (!has_failed() || base::boot_ms() < failed_since_ms_ + after_ms) return "";
  return "this member cannot forward writes to the leader " + known_member(shared_, leader_).name +
         " (" + failure_ + "): check the network between them";
}

std::vector<client::EndpointReport> Forwarder::report() const {
  std::vector<client::EndpointReport> all;
  for (const auto& [id, report] : reports_) {
    all.push_back(report);
    if (id == leader_ && has_failed()) all.back().breaker = client::Breaker::kOpen;
  }
  return all;
}

}  // namespace server
