#include "server/status/etcd_figures.h"

#include <algorithm>
#include <cstdio>

#include "base/clock.h"
#include "base/wire_names.h"

namespace server {
namespace {

void round_trip_metrics(base::MetricsText& text, const ObserverReport& report) {
  using base::DurationHistogram;
  const std::string name = "etcd_network_peer_round_trip_time_seconds";
  text.family("etcd_network_peer_round_trip_time_seconds", "Of the health reports to this peer.",
              "histogram");
  for (const auto& [id, histogram] : report.round_trips) {
    const std::string to = base::to_hex(id.value);
    const DurationHistogram::Reading reading = histogram->read();
    std::uint64_t below = 0;
    for (std::size_t i = 0; i < DurationHistogram::kBuckets; ++i) {
      below += reading.counts[i];
      std::array<char, 32> bound{};
      (void)std::snprintf(bound.data(), bound.size(), "%g",
                          static_cast<double>(DurationHistogram::bound_us(i)) / 1e6);
      text.sample(name + "_bucket", {{"To", to}, {"le", bound.data()}}, static_cast<double>(below));
    }
    const auto count = static_cast<double>(reading.count);
    text.sample(name + "_bucket", {{"To", to}, {"le", "+Inf"}}, count);
    text.sample(name + "_sum", {{"To", to}}, static_cast<double>(reading.sum_us) / 1e6);
    text.sample(name + "_count", {{"To", to}}, count);
  }
}

}  // namespace

std::uint64_t db_bytes(const Shared& shared) {
  constexpr std::uint64_t kPageBytes = 4096;
  return std::max(shared.space.state_bytes(), kPageBytes);
}

std::uint64_t db_quota_bytes(const Shared& shared) {
  if (shared.space.quota_bytes() != 0) return shared.space.quota_bytes();
  constexpr std::uint64_t kMaxBytes = 1ULL
                                      << 60;  // until the volume is measured, its room is endless
  const std::uint64_t free = std::min(shared.space.free_bytes(), kMaxBytes);
  return db_bytes(shared) + free - std::min(free, shared.space.reserve_bytes());
}

void etcd_metrics(base::MetricsText& text, const Shared& shared, std::uint64_t watches) {
  const auto status = shared.board.read();
  const ReplicaStatus& replica = status->replica;
  const raft::CoreStatus& core = replica.core;
  const std::uint64_t loop_ms = shared.activities.loop.at_ms.load(std::memory_order_relaxed);
  const auto role = role_name(core, shared.config.self, loop_ms, base::boot_ms(), shared.limits);
  const auto real = [](std::uint64_t value) { return static_cast<double>(value); };
  text.family("etcd_server_id", "1, with the id of this member as etcdctl prints it.", "gauge");
  const std::string hex = base::to_hex(shared.config.self.value);
  text.sample("etcd_server_id",
              {{"server_id", hex.substr(std::min(hex.find_first_not_of('0'), hex.size() - 1))}}, 1);
  text.gauge("etcd_server_has_leader", "1 if a leader is known.", core.leader ? 1 : 0);
  text.gauge("etcd_server_is_leader", "1 if this member leads.",
             role == base::role::kLeader ? 1 : 0);
  text.gauge("etcd_server_is_learner", "1 if this member is a learner.",
             role == base::role::kLearner ? 1 : 0);
  text.counter("etcd_server_leader_changes_seen_total", "Changes of leader seen.",
               real(core.leader_changes));
  text.gauge("etcd_server_proposals_committed_total", "Commit index.", real(core.commit.value));
  text.gauge("etcd_server_proposals_applied_total", "Last index applied.",
             real(replica.position.applied.value));
  text.gauge("etcd_server_proposals_pending", "Requests that are not answered yet.",
             real(replica.pending_requests));
  text.counter("etcd_server_proposals_failed_total", "Proposed writes that failed.",
               real(replica.failed_proposals));
  text.histogram("etcd_disk_wal_fsync_duration_seconds", "A write of the log with its one sync.",
                 shared.append_times.read());
  text.histogram("etcd_disk_backend_commit_duration_seconds",
                 "From the commit of entries until the state has applied them.",
                 shared.apply_backlog.waits());
  text.gauge("etcd_debugging_mvcc_current_revision", "The newest revision.",
             real(replica.position.revision.value));
  text.gauge("etcd_debugging_mvcc_watcher_total", "Watches of clients.", real(watches));
  if (status->keys)
    text.gauge("etcd_debugging_mvcc_keys_total", "Keys, by the last count.", real(*status->keys));
  text.gauge("etcd_mvcc_db_total_size_in_bytes", "What the state takes on the disk.",
             real(db_bytes(shared)));
  text.gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "The same: nothing needs a defrag.",
             real(db_bytes(shared)));
  text.gauge("etcd_server_quota_backend_bytes",
             "The quota, or else the size of the state at which the volume is full.",
             real(db_quota_bytes(shared)));
  text.family("etcd_network_peer_sent_failures_total", "Messages to this peer that were dropped.",
              "counter");
  for (const auto& [id, counters] : status->links) {
    text.sample("etcd_network_peer_sent_failures_total", {{"To", base::to_hex(id.value)}},
                real(counters.dropped));
  }
  round_trip_metrics(text, status->observer);
}

}  // namespace server
