#include "sim/member/forwarder.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/size.h"
#include "sim/member/node.h"
#include "sim/member/pipeline_host.h"

namespace sim {
namespace {

// As in server/door/forwarder.cc and leader_connection.cc.
constexpr std::uint64_t kOldLeaderMs = 50, kSilenceMs = 2000;

/// What the wire carries of an answer.
server::Answer carried(server::Answer&& answer) {
  server::Answer to;
  to.leases = std::move(answer.leases);
  static_cast<client::Outcome&>(to) = std::move(answer);
  if (!to.status.is_ok()) to.result = {};
  return to;
}

}  // namespace

void Forwarder::send(const server::CallPtr& call, base::MemberId leader) {
  follow(leader);
  const std::uint64_t attempt = call->attempt, now_ms = host_.now_ms();
  const auto left_ms = static_cast<std::uint32_t>(std::max(call->deadline_ms, now_ms + 1) - now_ms);
  const std::size_t from = host_.number();
  const auto lost = host_.event([this, attempt] { lose(attempt); });
  const auto reply = [this, attempt, from, lost, alive = host_.alive()](PipelineHost& there,
                                                                        server::Answer&& told) {
    if (!*alive) return;
    if (in_flight_.contains(attempt)) in_flight_[attempt].was_answered = true;
    const std::size_t bytes = kv::size_bytes(told.result);
    const auto take = host_.event([this, attempt, back = carried(std::move(told))]() mutable {
      answer(attempt, std::move(back));
    });
    if (!there.network().carry(there.number(), from, bytes, take, lost)) lost();
  };
  // It may arrive after this process has ended.
  const auto arrive = [from, leader, left_ms, lost, reply, body = call->body,
                       &pipeline_of = host_.surroundings().pipeline_of] {
    PipelineHost* there = pipeline_of(leader);
    there == nullptr ? lost() : there->serve(from, body, left_ms, reply);
  };
  in_flight_.emplace(attempt, InFlight{leader});
  has_failed_ = !host_.network().carry(from, number_of(leader), call->size_bytes, arrive, lost);
  if (has_failed_) return answer(attempt, host_.failure(base::Code::kUnavailable));
  host_.journal().count("call forwarded");
}

void Forwarder::follow(base::MemberId leader) {
  if (!leader || leader == std::exchange(leader_, leader)) return;
  has_failed_ = false;
  for (auto& [attempt, each] : in_flight_) {
    host_.journal().count("forwarded call meets a change of leader");
    each.closes_ms = std::min(each.closes_ms, host_.now_ms() + kOldLeaderMs + round_trip_ms_);
  }
}

void Forwarder::lose(std::uint64_t attempt) {
  const auto at = in_flight_.find(attempt);
  if (at != in_flight_.end())
    at->second.closes_ms = std::min(at->second.closes_ms, host_.now_ms() + kSilenceMs);
}

void Forwarder::link_down(base::MemberId peer) {
  for (auto& [attempt, each] : in_flight_)
    if (number_of(each.leader) == number_of(peer)) each.closes_ms = 0;
}

void Forwarder::answer(std::uint64_t attempt, server::Answer&& answer) {
  if (in_flight_.erase(attempt) == 0) return;
  if (answer.status.code() == base::Code::kUnknownSession)
    host_.journal().count("forwarded call meets an ended session");
  host_.pipeline().forwarded(attempt, std::move(answer));
}

void Forwarder::tick(std::uint64_t now_ms) {
  follow(host_.leader());
  if (leader_ && host_.surroundings().network != nullptr) {  // a copy has none
    round_trip_ms_ = host_.network().round_trip(host_.number(), number_of(leader_)) / kMillisecond;
    has_failed_ = has_failed_ && !host_.network().is_up(host_.number(), number_of(leader_));
  }
  std::vector<std::uint64_t> closed;
  for (const auto& [attempt, each] : in_flight_) {
    if (each.closes_ms > now_ms) continue;
    closed.push_back(attempt);
    if (each.was_answered) host_.journal().count("forwarded call loses its answer");
  }
  for (const std::uint64_t each : closed) answer(each, host_.failure(base::Code::kDisconnected));
}

}  // namespace sim
