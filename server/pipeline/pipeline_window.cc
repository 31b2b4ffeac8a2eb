// Which writes begin, which wait for room in the window (write_window.h), and which are too late.
#include <algorithm>
#include <utility>

#include "server/pipeline/pipeline.h"

namespace server {
namespace {

/// While the small writes of a connection add up to at most this, they skip the queue of the
/// window.
constexpr std::size_t kSmallWriteBytes = 2 << 10;

/// Whether a write always skips that queue: probes, grants and revokes of leases, and what
/// operators ask for.
bool is_spared(const Call& write) {
  return write.size_bytes <= WriteWindow::kMinLinkBytes &&
         !kv::any_operation(std::get<kv::Write>(write.body).transaction,
                            [](const kv::Operation& each) {
                              return std::holds_alternative<kv::PutOperation>(each) ||
                                     std::holds_alternative<kv::DeleteOperation>(each);
                            });
}

}  // namespace

/// A write keeps its room through its retries: later ones may wait for its sequence number.
bool Pipeline::has_room(const CallPtr& call) {
  if (!call->is<kv::Write>() || call->room != Call::Room::kNone || !options_.admission.sheds ||
      !options_.turns)
    return true;
  if (call->stage == Stage::kWindow) return false;
  Connection& connection = *call->caller->connection;
  const std::uint64_t bytes = call->size_bytes;
  if (bytes <= kSmallWriteBytes && !std::exchange(call->is_small, true))
    connection.small_bytes += bytes;
  const bool is_modest = call->is_small && connection.small_bytes <= kSmallWriteBytes &&
                         passed_bytes_ + bytes <= window_.limit_bytes();
  if (!writes_wait() && is_open()) {
    take_room(*call, Call::Room::kInTurn);
  } else if (is_modest || is_spared(*call)) {
    take_room(*call, Call::Room::kPassed);
  } else {
    call->move_to(Stage::kWindow);
    return_turn(*call);  // revokes and locks need one. It gets another once it has room.
    if (!(call->is_small ? small_writes_ : large_writes_).add(call->id, bytes, bytes, &connection))
      refuse(call, "too much is queued at this member");
    return false;
  }
  return true;
}

/// Whether the next queued write may begin. It may exceed the window, so that a large write travels
/// while another is committed. One queued write may always be in flight, so that the writes which
/// skip the queue cannot starve the others.
bool Pipeline::is_open() const {
  return window_bytes_ == 0 || window_bytes_ + passed_bytes_ < window_.limit_bytes();
}

void Pipeline::take_room(Call& write, Call::Room room) {
  write.room = room;
  // Writes that skip the queue can exceed the window. The next window is computed from the bytes in
  // flight, so that excess is not counted.
  write.ahead_bytes = std::min(window_bytes_ + passed_bytes_, window_.limit_bytes());
  (room == Call::Room::kInTurn ? window_bytes_ : passed_bytes_) += write.size_bytes;
}

void Pipeline::free_room(Call& call) {
  if (std::exchange(call.is_small, false)) call.caller->connection->small_bytes -= call.size_bytes;
  const Call::Room room = std::exchange(call.room, Call::Room::kNone);
  if (room == Call::Room::kNone) return;
  (room == Call::Room::kInTurn ? window_bytes_ : passed_bytes_) -= call.size_bytes;
  plan_flush();
}

/// Small writes get up to half of the window first, and then what large ones leave.
void Pipeline::give_room() {
  if (!writes_wait()) return;
  give_room(small_writes_, Call::Room::kPassed);
  give_room(large_writes_, Call::Room::kInTurn);
  give_room(small_writes_, Call::Room::kInTurn);
}

void Pipeline::give_room(FairQueue& queue, Call::Room room) {
  std::vector<CallPtr> late, due;
  CallPtr next;
  const auto is_wanted = [&](std::uint64_t id) {
    const auto found = calls_.find(id);
    if (found == calls_.end() || found->second->stage != Stage::kWindow) return false;
    next = found->second;
    if (next->room != Call::Room::kNone) return false;  // it was queued under two leaders
    if (!is_late(*next)) return true;
    late.push_back(next);
    return false;
  };
  queue.take(is_wanted, [&](std::uint64_t) {
    const bool fits =
        room == Call::Room::kInTurn ? is_open() : 2 * passed_bytes_ < window_.limit_bytes();
    if (fits) take_room(*due.emplace_back(next), room);
    return fits;
  });
  for (const CallPtr& call : late) {
    call->caller->connection->late_ms = clock_ms();
    if (!call->has_ended()) refuse(call, "it waited behind other writes until it was too late");
  }
  resume(due);
}

/// Whether the client would give up before the answer comes. After one such drop, the other queued
/// writes of that connection are dropped once half of their timeout has passed. The connection
/// sends more than the cluster takes, so otherwise each write would begin just before it expires.
bool Pipeline::is_late(const Call& write) const {
  const std::uint64_t deadline_ms = write.managed ? write.client_deadline_ms : write.deadline_ms;
  if (deadline_ms == 0) return false;
  const std::uint64_t began_ms = std::min(write.began_us / 1000, deadline_ms);
  std::uint64_t needed_ms = window_.latency_ms();
  if (window_.is_full()) {
    const bool asks_too_much = write.caller->connection->late_ms > began_ms;
    needed_ms = std::max(needed_ms * 3 / 2, asks_too_much ? (deadline_ms - began_ms) / 2 : 0);
  }
  return clock_ms() + needed_ms >= deadline_ms;
}

/// Calls also pile up in an outage, which is no overload. So this requires that a write was applied
/// lately.
bool Pipeline::holds_back() const {
  constexpr std::uint64_t kPauseMs = 1000;
  if (clock_ms() > write_applied_ms_ + kPauseMs + window_.latency_ms()) return false;
  return (window_.is_full() && writes_wait()) || admission_.holds_back();
}

void Pipeline::note_applied(const Sent& attempt) {
  const Call& write = *attempt.call;
  write_applied_ms_ = clock_ms();
  window_.completed({write.size_bytes, write.ahead_bytes, attempt.at_ms}, writes_wait(),
                    write_applied_ms_);
}

}  // namespace server
