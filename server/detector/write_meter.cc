#include "server/detector/write_meter.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace server {
namespace {

std::uint64_t bytes_of(const std::vector<raft::EntryPtr>& entries) {
  std::uint64_t bytes = 0;
  for (const raft::EntryPtr& entry : entries) bytes += entry->size_bytes();
  return bytes;
}

}  // namespace

void WriteMeter::advance(std::uint64_t now_us, std::uint64_t late_us) {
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

void WriteMeter::sending(const raft::Message& message) {
  const auto* append = std::get_if<raft::AppendEntries>(&message.body);
  if (append == nullptr || append->entries.empty()) return;
  if (std::exchange(term_, message.term) != message.term) appends_.clear();
  appends_[message.to].begin(append->entries.back()->index.value, bytes_of(append->entries),
                             now_us_);
}

void WriteMeter::received(const raft::Message& message) {
  const auto* reply = std::get_if<raft::AppendEntriesReply>(&message.body);
  const auto meter = reply == nullptr ? appends_.end() : appends_.find(message.from);
  if (meter == appends_.end()) return;
  if (reply->success) {
    meter->second.end(reply->match.value, now_us_);
  } else {
    meter->second.abandon();
  }
}

WriteMeter::Round WriteMeter::end_round(const ThreadTimes& times, const raft::CoreStatus& core) {
  const ThreadTimes before = std::exchange(began_with_, times);
  const std::uint64_t round_us = now_us_ - std::exchange(began_us_, now_us_);
  if (times.apply_batches > before.apply_batches) {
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
  for (auto& [peer, meter] : appends_) meter.end_round(now_us_);
  const Round round{{disk_.delay(), apply_.delay(), cpu_.delay()},
                    disk_.median_ms(),
                    round_us,
                    std::exchange(log_bytes_, 0),
                    times.loop_cpu_us > before.loop_cpu_us + round_us / 2};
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
