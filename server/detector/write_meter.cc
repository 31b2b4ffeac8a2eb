#include "server/detector/write_meter.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace server {
namespace {

constexpr std::size_t kMaxArrivals = 4096;
constexpr std::uint32_t kOverdueTicks = 7;  // longer than the default heartbeat interval

std::uint64_t bytes_of(const std::vector<raft::EntryPtr>& entries) {
  std::uint64_t bytes = 0;
  for (const raft::EntryPtr& entry : entries) bytes += entry->size_bytes();
  return bytes;
}

}  // namespace

void WriteMeter::advance(std::uint64_t now_us, std::uint64_t late_us) {
  sent_heartbeat_ = false;
  const auto is_idle = [](const auto& each) { return each.second.pending_bytes() == 0; };
  if (2 * std::ranges::count_if(appends_, is_idle) >= std::ssize(appends_))
    idle_us_ += now_us - now_us_;
  now_us_ = now_us;
  max_late_us_ = std::max(max_late_us_, late_us);
}

void WriteMeter::logging(const raft::PersistRequest& request) {
  const std::uint64_t bytes = bytes_of(request.entries);
  log_bytes_ += bytes;
  disk_.begin(request.ordinal.counter, bytes, now_us_);
}

void WriteMeter::logged(base::Ordinal ordinal) {
  disk_.end(ordinal.counter, now_us_);
}

void WriteMeter::follow_term(base::Term term) {
  if (std::exchange(term_, term) == term) return;
  appends_.clear();
  arrived_us_.clear();
}

void WriteMeter::note_held(raft::AppendEntriesReply& reply) {
  if (!reply.success) {
    arrived_us_.erase(arrived_us_.upper_bound(reply.progress.last), arrived_us_.end());
    return;
  }
  if (const auto at = arrived_us_.find(reply.match); at != arrived_us_.end())
    reply.held_us =
        static_cast<std::uint32_t>(std::clamp<std::uint64_t>(now_us_ - at->second, 1, UINT32_MAX));
  arrived_us_.erase(arrived_us_.begin(), arrived_us_.upper_bound(reply.match));
}

void WriteMeter::sending(raft::Message& message) {
  if (std::holds_alternative<raft::Heartbeat>(message.body) ||
      std::holds_alternative<raft::HeartbeatReply>(message.body))
    sent_heartbeat_ = true;
  if (auto* reply = std::get_if<raft::AppendEntriesReply>(&message.body)) return note_held(*reply);
  const auto* append = std::get_if<raft::AppendEntries>(&message.body);
  if (append == nullptr || append->entries.empty()) return;
  follow_term(message.term);
  health::DelayMeter& meter =
      appends_.try_emplace(message.to, health::DelayMeter::Place::kRemote).first->second;
  meter.begin(append->entries.back()->index.value, bytes_of(append->entries), now_us_);
}

void WriteMeter::received(const raft::Message& message) {
  const auto* append = std::get_if<raft::AppendEntries>(&message.body);
  if (append != nullptr && !append->entries.empty()) {
    follow_term(message.term);
    if (arrived_us_.size() < kMaxArrivals)
      arrived_us_.emplace(append->entries.back()->index, now_us_);
  }
  const auto meter = appends_.find(message.from);
  if (meter == appends_.end()) return;
  if (const auto* beat = std::get_if<raft::HeartbeatReply>(&message.body))
    return meter->second.missing_above(beat->progress.last.value, now_us_);
  const auto* reply = std::get_if<raft::AppendEntriesReply>(&message.body);
  if (reply == nullptr) return;
  if (!reply->success) return meter->second.abandon();
  const std::uint64_t before = meter->second.pending_bytes();
  meter->second.acknowledged(reply->match.value, now_us_, reply->held_us);
  acknowledged_bytes_[message.from] +=
      static_cast<std::int64_t>(before - meter->second.pending_bytes());
}

/// Followers acknowledge the same entry in different rounds. It counts once: what the first has
/// acknowledged, the others may then acknowledge for free, as far as it is in flight.
std::uint64_t WriteMeter::take_link_bytes() {
  std::int64_t most = 0;
  std::erase_if(acknowledged_bytes_,
                [&](const auto& each) { return !appends_.contains(each.first); });
  for (const auto& [peer, bytes] : acknowledged_bytes_) most = std::max(most, bytes);
  for (auto& [peer, bytes] : acknowledged_bytes_)
    bytes = std::max(bytes - most, -static_cast<std::int64_t>(appends_.at(peer).pending_bytes()));
  return static_cast<std::uint64_t>(most);
}

WriteMeter::Round WriteMeter::end_round(const ThreadTimes& times, const raft::CoreStatus& core,
                                        double read_ms) {
  const ThreadTimes before = std::exchange(began_with_, times);
  const std::uint64_t round_us = now_us_ - std::exchange(began_us_, now_us_);
  if (read_ms > 0) {
    apply_.add(0);  // it has waited for the disk
  } else if (times.apply_batches > before.apply_batches) {
    apply_.add(static_cast<double>(times.apply_waited_us - before.apply_waited_us) / 1000 /
               static_cast<double>(times.apply_batches - before.apply_batches));
  }
  cpu_.add(static_cast<double>(std::exchange(max_late_us_, 0)) / 1000);
  for (health::DelayMeter* meter : {&disk_, &apply_, &cpu_}) meter->end_round(now_us_);
  // Appends to a member that is gone or stalled say nothing of its link.
  std::erase_if(appends_, [&](const auto& each) {
    return core.role != raft::Role::kLeader ||
           std::none_of(core.peers.begin(), core.peers.end(), [&](const raft::PeerStatus& peer) {
             return peer.id == each.first && peer.link_up && !peer.progress.stalled &&
                    !peer.snapshot;
           });
  });
  // A link that stalls holds up the answers to heartbeats, too.
  for (const raft::PeerStatus& peer : core.peers) {
    const auto meter = appends_.find(peer.id);
    if (meter != appends_.end() && peer.match && peer.silent_ticks >= kOverdueTicks)
      meter->second.missing_above(peer.progress.last.value, now_us_);
  }
  for (auto& [peer, meter] : appends_) meter.end_round(now_us_);
  health::Delay disk = disk_.delay();
  for (double* ms : {&disk.now_ms, &disk.usual_ms, &disk.peak_ms}) *ms = std::max(*ms, read_ms);
  const auto share = [&](std::uint64_t us) {
    return static_cast<double>(us) / static_cast<double>(round_us + 1);
  };
  const Round round{
      {disk, apply_.delay(), cpu_.delay()},
      disk_.median_ms(),
      round_us,
      times.loop_cpu_us > before.loop_cpu_us + round_us / 2,
      share(times.loop_cpu_wait_us - before.loop_cpu_wait_us),
      {take_link_bytes(), std::exchange(log_bytes_, 0), share(std::exchange(idle_us_, 0))}};
  // When the stall ends, its figures must not make this member look slow.
  if (core.stalled) {
    disk_.forget();
    apply_.forget();
  }
  return round;
}

health::Delay WriteMeter::appends_to(base::MemberId peer) const {
  const auto meter = appends_.find(peer);
  return meter == appends_.end() ? health::Delay() : meter->second.delay();
}

}  // namespace server
