#include "server/threads/loop_figures.h"

#include <atomic>
#include <utility>

namespace server {

void LoopFigures::note_turn(const Replica& replica, const Contacts& contacts,
                            std::uint64_t now_us) {
  const raft::CoreSummary core = replica.summary();
  Timelines::Matches matches;
  if (core.role == raft::Role::kLeader) {
    for (const auto& peer : contacts.members())
      matches.emplace_back(peer.id, replica.match(peer.id));
  }
  shared_.timelines.note(now_us, core, matches);
  shared_.apply_backlog.note(core.commit, core.applied, now_us);
}

void LoopFigures::note_round(const Replica& replica, std::uint64_t now_ms) {
  count_keys(now_ms);
  const auto rights = shared_.rights.read();
  LimitUse use{.max = kv::Limits().leases};
  for (const auto& [user, count] : replica.leases_by_user()) {
    use.used += count;
    use.add_share(user, count, *rights);
  }
  shared_.limit_uses.publish(Limit::kLeases, use);
}

void LoopFigures::note(const raft::TraceEvent& event) {
  sent_snapshots_ += event.kind == raft::TraceKind::kSnapshotSent;
  installed_snapshots_ += event.kind == raft::TraceKind::kSnapshotInstalled;
}

void LoopFigures::note(const ScrubbedEvent& scrubbed) {
  if (scrubbed.status.is_ok()) return;
  failed_scrubs_ += scrubbed.status.code() != base::Code::kUnavailable;  // else a snapshot came
  shared_.lines.write(LogLevel::kWarn, "a scrub did not end",
                      {{"index", scrubbed.index.value}, {"reason", scrubbed.status.detail()}});
}

void LoopFigures::add_to(NodeStatus& status, std::uint64_t now_ms) const {
  if (wants_key_count(now_ms)) status.keys = disk_.key_counter().keys();
  status.failed_scrubs = failed_scrubs_;
  status.sent_snapshots = sent_snapshots_;
  status.installed_snapshots = installed_snapshots_;
  status.saved_snapshots = disk_.saved_snapshots();
}

/// A count walks over all keys. So it runs only if somebody reads the metrics, or if the state is
/// tiny.
bool LoopFigures::wants_key_count(std::uint64_t now_ms) const {
  constexpr std::uint64_t kTinyStateBytes = 64 << 10, kSizeKnownAfterMs = 2000;
  const std::uint64_t scraped_ms = shared_.scraped_ms.load(std::memory_order_relaxed);
  if (scraped_ms != 0 && now_ms < scraped_ms + KeyCounter::kAskedForMs) return true;
  return now_ms >= started_ms_ + kSizeKnownAfterMs && shared_.space.state_bytes() < kTinyStateBytes;
}

void LoopFigures::count_keys(std::uint64_t now_ms) {
  if (!wants_key_count(now_ms)) return;
  const base::Revision revision = shared_.board.read()->replica.position.revision;
  const std::uint64_t scraped_ms = shared_.scraped_ms.load(std::memory_order_relaxed);
  if (shared_.space.full() || !disk_.key_counter().take_turn(revision, scraped_ms, now_ms)) return;
  apply_.freeze([&disk = disk_](kv::StateSnapshot frozen) { disk.count_keys(std::move(frozen)); });
}

}  // namespace server
