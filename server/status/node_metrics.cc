// The metrics of /metrics, with one function for each group. Door thread.
#include "server/status/node_metrics.h"

#include <dirent.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <map>

#include "base/clock.h"
#include "base/open_files.h"
#include "server/status/etcd_figures.h"

namespace server {
namespace {

double number(std::uint64_t value) {
  return static_cast<double>(value);
}

void raft_metrics(base::MetricsText& text, const Shared& shared, const ReplicaStatus& status) {
  const raft::CoreStatus& core = status.core;
  const std::uint64_t loop_ms = shared.activities.loop.at_ms.load(std::memory_order_relaxed);
  const bool leads =
      role_name(core, shared.config.self, loop_ms, base::boot_ms(), shared.limits) == "leader";
  text.gauge("holdfast_server_has_leader", "1 if a leader is known.", core.leader ? 1 : 0);
  text.gauge("holdfast_server_is_leader", "1 if this member leads.", leads ? 1 : 0);
  text.counter("holdfast_server_leader_changes_seen_total", "Changes of leader seen.",
               number(core.leader_changes));
  const bool is_stalled = std::ranges::any_of(conditions_of(shared), [&](const auto& each) {
    return each.kind == health::ConditionKind::kStalled && each.subject == shared.config.self;
  });
  text.gauge("holdfast_server_stalled", "1 if work is pending here and does not complete.",
             is_stalled ? 1 : 0);
  text.gauge("holdfast_server_quarantined", "1 if this member lost synced data.",
             core.quarantined ? 1 : 0);
  text.gauge("holdfast_raft_term", "Current term.", number(core.term.value));
  text.gauge("holdfast_raft_first_index", "First index in the log.", number(core.first.value));
  text.gauge("holdfast_raft_last_index", "Last index in the log.", number(core.last.value));
  text.gauge("holdfast_raft_durable_index", "Last index that is synced here.",
             number(core.durable.value));
  text.gauge("holdfast_raft_commit_index", "Commit index.", number(core.commit.value));
  text.gauge("holdfast_raft_applied_index", "Last index applied.",
             number(status.position.applied.value));
  const std::uint64_t stamp_ms = status.position.time.milliseconds(), now_ms = base::wall_ms();
  text.gauge("holdfast_raft_timestamp_ahead_seconds",
             "By how much the newest applied timestamp is later than this member's clock.",
             stamp_ms > now_ms ? number(stamp_ms - now_ms) / 1000 : 0);
  text.counter("holdfast_server_applied_entries_total", "Entries applied since the start.",
               number(status.applied_entries));
  text.gauge("holdfast_server_requests_pending", "Requests that are not answered yet.",
             number(status.pending_requests));
  text.counter("holdfast_server_proposals_total", "Writes proposed.", number(status.proposals));
  text.counter("holdfast_server_proposals_failed_total", "Proposed writes that failed.",
               number(status.failed_proposals));
  text.counter("holdfast_server_reads_failed_total", "Reads that failed.",
               number(status.failed_reads));
}

void store_metrics(base::MetricsText& text, const Shared& shared, const NodeStatus& status) {
  const kv::Position& position = status.replica.position;
  text.family("holdfast_server_cluster_info", "1 for the id of the cluster whose data is here.",
              "gauge");
  if (const base::ClusterId cluster = status.replica.cluster)
    text.sample("holdfast_server_cluster_info", {{"cluster_id", base::to_hex(cluster.value)}}, 1);
  text.gauge("holdfast_server_revision", "The newest revision.", number(position.revision.value));
  text.gauge("holdfast_server_compacted_revision", "The oldest revision that can be read.",
             number(position.compacted.value));
  if (status.keys) {
    text.gauge("holdfast_server_keys",
               "Keys, by the last count. A large state is counted only while it is scraped.",
               number(*status.keys));
  }
  text.histogram("holdfast_server_apply_duration_seconds",
                 "From the commit of entries until the state has applied them.",
                 shared.apply_backlog.waits());
  text.counter("holdfast_scrubs_failed_total",
               "Scrubs that could not read the state, or took longer than --scrub-ms.",
               number(status.failed_scrubs));
  text.counter("holdfast_snapshots_sent_total", "Snapshots sent whole to other members.",
               number(status.sent_snapshots));
  text.counter("holdfast_snapshots_installed_total", "Snapshots that have replaced the state here.",
               number(status.installed_snapshots));
  text.counter("holdfast_snapshots_saved_total", "Snapshots that clients have read to their end.",
               number(status.saved_snapshots));
}

void traffic_metrics(base::MetricsText& text, const Shared& shared, const NodeStatus& status) {
  text.family("holdfast_network_peer_sent_bytes_total",
              "Of the messages to this peer, as they were on the wire.", "counter");
  for (const auto& [id, counters] : status.links) {
    text.sample("holdfast_network_peer_sent_bytes_total", {{"peer", known_member(shared, id).name}},
                number(counters.sent_bytes));
  }
  text.family("holdfast_network_peer_received_bytes_total",
              "Of the messages from this peer, as they were on the wire.", "counter");
  for (const auto& [id, counters] : status.links) {
    text.sample("holdfast_network_peer_received_bytes_total",
                {{"peer", known_member(shared, id).name}}, number(counters.received_bytes));
  }
}

void peer_message_metrics(base::MetricsText& text, const Shared& shared, const NodeStatus& status) {
  text.family("holdfast_network_peer_sent_messages_total", "Messages sent to this peer.",
              "counter");
  for (const auto& [id, counters] : status.links) {
    text.sample("holdfast_network_peer_sent_messages_total",
                {{"peer", known_member(shared, id).name}}, number(counters.sent));
  }
  text.family("holdfast_network_peer_dropped_messages_total",
              "Messages to this peer that were dropped.", "counter");
  for (const auto& [id, counters] : status.links) {
    text.sample("holdfast_network_peer_dropped_messages_total",
                {{"peer", known_member(shared, id).name}}, number(counters.dropped));
  }
  text.family("holdfast_network_peer_received_messages_total", "Messages received from this peer.",
              "counter");
  for (const auto& [id, counters] : status.links) {
    text.sample("holdfast_network_peer_received_messages_total",
                {{"peer", known_member(shared, id).name}}, number(counters.received));
  }
  text.family("holdfast_network_peer_refused_messages_total",
              "Messages from this peer that were refused.", "counter");
  for (const auto& [id, counters] : status.links) {
    text.sample("holdfast_network_peer_refused_messages_total",
                {{"peer", known_member(shared, id).name}}, number(counters.refused));
  }
}

void peer_metrics(base::MetricsText& text, const Shared& shared, const NodeStatus& status) {
  peer_message_metrics(text, shared, status);
  text.counter("holdfast_network_stranger_refused_messages_total",
               "Refused messages of senders that are no members here. Most are of another cluster.",
               number(status.refused_from_strangers));
  text.family("holdfast_network_peer_up", "1 if the liveness connection stands.", "gauge");
  for (const auto& peer : status.replica.core.peers) {
    text.sample("holdfast_network_peer_up", {{"peer", known_member(shared, peer.id).name}},
                peer.link_up ? 1 : 0);
  }
  text.family("holdfast_peer_entries_behind",
              "At the leader: committed entries that this peer has not applied.", "gauge");
  const raft::CoreStatus& core = status.replica.core;
  for (const auto& peer : core.peers) {
    // A peer that was lost before this leader was elected has told it nothing.
    if (core.role != raft::Role::kLeader || (!peer.progress.applied && peer.link_up)) continue;
    text.sample("holdfast_peer_entries_behind", {{"peer", known_member(shared, peer.id).name}},
                number(core.commit - std::min(core.commit, peer.progress.applied)));
  }
  text.family("holdfast_network_peer_silent_seconds", "Since anything was heard.", "gauge");
  for (const auto& [id, counters] : status.links) {
    text.sample("holdfast_network_peer_silent_seconds", {{"peer", known_member(shared, id).name}},
                number(counters.silent_ms) / 1000);
  }
}

double busy_seconds(const Activity& activity) {
  const std::uint64_t since = activity.at_ms.load(std::memory_order_relaxed);
  const std::uint64_t now = base::boot_ms();
  return since == 0 || now < since ? 0 : number(now - since) / 1000;
}

void disk_metrics(base::MetricsText& text, const Shared& shared) {
  text.histogram("holdfast_disk_wal_fsync_duration_seconds",
                 "A write of the log with its one sync.", shared.append_times.read());
  text.counter("holdfast_disk_wal_syncs_total", "Syncs of the log.", number(shared.log.syncs()));
  text.gauge("holdfast_disk_wal_size_bytes", "Bytes of entries in the log.",
             number(shared.log.size_bytes()));
  text.counter("holdfast_disk_slow_reads_total",
               "Reads of the disk for which clients waited 20 ms or more.",
               number(shared.volume != nullptr ? shared.volume->calls().reads.slow : 0));
  text.gauge("holdfast_disk_free_bytes", "Room on the volume of the data directory.",
             number(shared.space.free_bytes()));
  text.gauge("holdfast_disk_reserve_bytes", "Below it, writes that store something are refused.",
             number(shared.space.reserve_bytes()));
  text.gauge("holdfast_disk_state_bytes", "What the state takes on the disk.",
             number(shared.space.state_bytes()));
  text.gauge("holdfast_cluster_version", "The cluster version of the data directory.",
             shared.log.cluster_version());
  text.gauge(
      "holdfast_max_cluster_version",
      "The newest one that this member can apply. If it is higher, an upgrade is unfinished.",
      shared.config.max_cluster_version);
  text.gauge("holdfast_disk_quota_bytes", "The quota of the state (--quota-bytes); 0: none.",
             number(shared.space.quota_bytes()));
  text.family("holdfast_thread_busy_seconds", "How long the current piece of work has taken.",
              "gauge");
  text.sample("holdfast_thread_busy_seconds", {{"thread", "log"}},
              busy_seconds(shared.activities.log));
  text.sample("holdfast_thread_busy_seconds", {{"thread", "apply"}},
              busy_seconds(shared.activities.apply));
  text.sample("holdfast_thread_busy_seconds", {{"thread", "disk"}},
              busy_seconds(shared.activities.disk));
}

void limit_metrics(base::MetricsText& text, const LimitBoard& uses) {
  text.family(
      "holdfast_limit_used_ratio",
      "How much of a limit is used, or of a user's share of it. At 1, new ones are refused.",
      "gauge");
  for (std::size_t i = 0; i < kLimitNames.size(); ++i) {
    text.sample("holdfast_limit_used_ratio", {{"limit", kLimitNames[i]}},
                uses.read(static_cast<Limit>(i)).ratio());
  }
}

/// What clients do at this member: their calls, connections, watches, leases and sessions. The lost
/// log lines are here, too.
void door_metrics(base::MetricsText& text, const Shared& shared, const DoorCounters& door) {
  text.counter("holdfast_door_calls_total", "Calls of clients.", number(door.calls));
  text.counter("holdfast_door_refused_calls_total", "Calls refused before anything was proposed.",
               number(door.refused_calls));
  text.counter("holdfast_door_timed_out_calls_total", "Calls that missed their deadline.",
               number(door.timed_out_calls));
  text.histogram("holdfast_door_write_duration_seconds",
                 "Writes that succeeded, from their arrival to their answer.",
                 shared.write_times.read());
  text.histogram("holdfast_door_read_duration_seconds",
                 "Reads that succeeded, from their arrival to their answer.",
                 shared.read_times.read());
  text.gauge("holdfast_door_calls_let_in",
             "How many calls may be under way at once. Falls while the member is overloaded.",
             number(door.calls_let_in));
  text.gauge("holdfast_door_overloaded",
             "1 while clients ask this member for more than the cluster gets done.",
             door.overload ? 1 : 0);
  text.gauge("holdfast_door_connections", "Open client connections.", number(door.connections));
  text.gauge("holdfast_door_http_connections", "Open HTTP connections.",
             number(door.http_connections));
  text.family("holdfast_door_refused_connections_total",
              "Connections closed at once: there are too many, or too few file descriptors.",
              "counter");
  text.sample("holdfast_door_refused_connections_total", {{"port", "client"}},
              number(door.refused_connections));
  text.sample("holdfast_door_refused_connections_total", {{"port", "http"}},
              number(door.refused_http_connections));
  text.sample("holdfast_door_refused_connections_total", {{"port", "peer"}},
              number(shared.board.read()->refused_peer_connections));
  text.counter("holdfast_door_displaced_connections_total",
               "Idle client connections that were closed because a new one needed the place.",
               number(door.displaced_connections));
  text.gauge("holdfast_door_queued_bytes", "Answers that clients have not taken yet.",
             number(door.queued_bytes));
  text.family("holdfast_door_calls_in_flight",
              "Calls of clients that are not answered yet, and snapshots that are open.", "gauge");
  const std::pair<const char*, std::uint64_t> in_flight[] = {{"submit", door.submits},
                                                             {"leases", door.lease_questions},
                                                             {"events", door.polls},
                                                             {"snapshot", door.snapshots}};
  for (const auto& [call, count] : in_flight) {
    text.sample("holdfast_door_calls_in_flight", {{"call", call}}, number(count));
  }
  text.counter("holdfast_door_http_requests_total", "HTTP requests.", number(door.http_requests));
  text.gauge("holdfast_door_watches", "Watches of clients.", number(door.watches));
  text.counter("holdfast_door_watch_events_total", "Changes sent to watches.",
               number(door.watch_events));
  const ReplicaStatus replica = shared.board.read()->replica;
  text.gauge("holdfast_server_leases", "Leases in force.", number(replica.leases));
  text.counter("holdfast_server_expired_leases_total",
               "Leases that ended because this member, as the leader, saw their time pass.",
               number(replica.expired_leases));
  text.gauge("holdfast_server_sessions", "Open client sessions.", number(shared.sessions()));
  text.gauge("holdfast_server_unflushed_work_seconds",
             "How long the entries took to apply that a restart would apply again.",
             number(shared.unflushed_us()) / 1e6);
  text.counter("holdfast_log_lines_dropped_total",
               "Log lines dropped for a slow reader or a failed write.",
               number(shared.lines.dropped()));
  text.counter("holdfast_log_lines_suppressed_total", "Log lines left out as repeats.",
               number(shared.lines.suppressed()));
}

void answer_metrics(base::MetricsText& text, const DoorCounters& door) {
  text.family("holdfast_door_answers_total",
              "Calls that have ended, by their kind and the code of their answer.", "counter");
  for (std::size_t kind = 0; kind < door.answers.size(); ++kind) {
    for (std::size_t code = 0; code < door.answers[kind].size(); ++code) {
      // Zeros, too: rate() misses what a series has counted before its first sample.
      text.sample("holdfast_door_answers_total",
                  {{"kind", std::string(kCallKinds[kind])},
                   {"code", std::string(base::traits(static_cast<base::Code>(code)).name)}},
                  number(door.answers[kind][code]));
    }
  }
  text.counter("holdfast_door_failed_logins_total", "Logins with a wrong name or password.",
               number(door.failed_logins));
}

void write_cost_metrics(base::MetricsText& text, const health::WriteCost& cost) {
  text.family("holdfast_write_cost_seconds",
              "What each stage adds to a write if this member leads: disk, network, apply, cpu.",
              "gauge");
  for (std::size_t i = 0; i < health::kStages; ++i) {
    text.sample("holdfast_write_cost_seconds", {{"stage", std::string(name_of(health::Stage(i)))}},
                cost.stages_ms[i] / 1000);
  }
}

/// What the observer of this member finds (observer.h), about the others and about itself.
void observer_metrics(base::MetricsText& text, const Shared& shared, const ObserverReport& report) {
  write_cost_metrics(text, report.write_cost);
  if (report.stops_to_outage) {
    text.gauge("holdfast_health_stops_to_outage",
               "How many members must stop, at worst, until nobody can write.",
               *report.stops_to_outage);
  }
  if (report.load_after_a_stop) {
    text.gauge(
        "holdfast_health_load_after_a_stop",
        "How busy the busiest thread would be if one member stopped, by the load of the last "
        "minute; 1: all the time.",
        *report.load_after_a_stop);
  }
  if (report.swim) {
    text.gauge("holdfast_swim_unhealthy",
               "How much trouble this member has itself, by SWIM: from 0, it is well, to 7.",
               report.swim->unhealthy);
    text.counter("holdfast_swim_pings_total", "Pings of other members by SWIM.",
                 number(report.swim->pings));
    text.counter("holdfast_swim_unanswered_pings_total",
                 "Pings that got no ack, not even with the help of others.",
                 number(report.swim->unanswered));
    text.counter("holdfast_swim_contradictions_total",
                 "How often others suspected this member wrongly.",
                 number(report.swim->contradictions));
  }
  if (report.rows.empty()) return;
  const health::Row& own = report.rows.front().row;
  text.gauge("holdfast_clock_agreed",
             "1 if a majority of the members' clocks, this one among them, agree.",
             own.clock == health::ClockState::kAgreed ? 1 : 0);
  text.gauge("holdfast_clock_offset_seconds",
             "This clock minus the time that a majority agrees on; 0 within it, or without one.",
             static_cast<double>(own.clock_off_ms) / 1000);
  text.gauge("holdfast_scrub_index",
             "The entry after which this member last took digests of its state; 0: none yet.",
             static_cast<double>(own.scrub_index));
  text.gauge("holdfast_health_slow_score",
             "Of the own disk, apply and CPU: 0 is well, 100 is slow.", own.score);
  text.family("holdfast_network_peer_phi", "How unusual the silence of a peer is.", "gauge");
  for (const health::LinkView& link : own.links) {
    text.sample("holdfast_network_peer_phi", {{"peer", known_member(shared, link.peer).name}},
                link.phi);
  }
  text.family("holdfast_network_peer_clock_offset_seconds",
              "A peer's clock minus this one's, by the round trip of the least delay.", "gauge");
  for (const auto& [peer, offset] : report.clock_offsets) {
    text.sample("holdfast_network_peer_clock_offset_seconds",
                {{"peer", known_member(shared, peer).name}},
                static_cast<double>(offset.offset_us) / 1'000'000);
  }
  text.family("holdfast_network_peer_round_trip_seconds", "The median of the last ones.", "gauge");
  for (const health::LinkView& link : own.links) {
    if (!link.round_trip_ms) continue;
    text.sample("holdfast_network_peer_round_trip_seconds",
                {{"peer", known_member(shared, link.peer).name}}, *link.round_trip_ms / 1000);
  }
}

void fault_metrics(base::MetricsText& text, const Shared& shared) {
  text.family("holdfast_fault_active", "1 while a fault is injected.", "gauge");
  if (!shared.config.allow_faults) return;
  std::map<std::string, bool> active;
  for (const schema::Fault& fault : shared.faults.list({})) active[fault.name] |= fault.on;
  for (const auto& [name, on] : active) {
    text.sample("holdfast_fault_active", {{"fault", name}}, on ? 1 : 0);
  }
}

void health_metrics(base::MetricsText& text, const Shared& shared) {
  text.family("holdfast_health_ready", "1 if this member can serve that.", "gauge");
  const std::pair<const char*, health::Purpose> purposes[] = {{"write", health::Purpose::kWrite},
                                                              {"read", health::Purpose::kRead},
                                                              {"stale", health::Purpose::kStale}};
  for (const auto& [name, purpose] : purposes) {
    text.sample("holdfast_health_ready", {{"purpose", name}},
                hindering(shared, purpose).empty() ? 1 : 0);
  }
  text.family("holdfast_health_condition", "1 while this member finds that of a member or a link.",
              "gauge");
  for (const health::Condition& each : conditions_of(shared)) {
    text.sample("holdfast_health_condition",
                {{"condition", std::string(health::name_of(each.kind))},
                 {"member", known_member(shared, each.subject).name},
                 {"other", known_member(shared, each.other).name}},
                1);
  }
  text.family("holdfast_build_info", "The version, always 1.", "gauge");
  text.sample("holdfast_build_info", {{"version", HOLDFAST_VERSION}}, 1);
}

double open_files() {
  double count = 0;
  DIR* directory = ::opendir("/proc/self/fd");
  if (directory == nullptr) return 0;
  while (::readdir(directory) != nullptr) ++count;
  ::closedir(directory);
  return count - 3;  // ".", "..", and the descriptor that reads this directory
}

void process_metrics(base::MetricsText& text, std::uint64_t started_ms) {
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& t) {
    return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6;
  };
  text.counter("process_cpu_seconds_total", "User and system CPU time.",
               seconds(usage.ru_utime) + seconds(usage.ru_stime));
  std::ifstream statm("/proc/self/statm");
  std::uint64_t virtual_pages = 0, resident_pages = 0;
  statm >> virtual_pages >> resident_pages;
  const double page = static_cast<double>(::sysconf(_SC_PAGESIZE));
  text.gauge("process_virtual_memory_bytes", "Virtual memory.", number(virtual_pages) * page);
  text.gauge("process_resident_memory_bytes", "Resident memory.", number(resident_pages) * page);
  text.gauge("process_open_fds", "Open file descriptors.", open_files());
  text.gauge("process_max_fds", "Limit of open file descriptors.",
             number(base::open_files().limit));
  text.gauge("process_start_time_seconds", "About when the process started, since 1970.",
             number(started_ms) / 1000);
}

}  // namespace

std::string node_metrics(const Shared& shared, const DoorCounters& door) {
  const auto status = shared.board.read();
  base::MetricsText text;
  raft_metrics(text, shared, status->replica);
  shared.scraped_ms.store(base::boot_ms(), std::memory_order_relaxed);
  store_metrics(text, shared, *status);
  peer_metrics(text, shared, *status);
  traffic_metrics(text, shared, *status);
  disk_metrics(text, shared);
  door_metrics(text, shared, door);
  limit_metrics(text, shared.limit_uses);
  answer_metrics(text, door);
  health_metrics(text, shared);
  observer_metrics(text, shared, status->observer);
  fault_metrics(text, shared);
  if (!shared.config.listen_etcd.empty()) etcd_metrics(text, shared, door.watches);
  process_metrics(text, shared.started_ms);
  return text.text();
}

}  // namespace server
