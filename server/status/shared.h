// Everything that the threads of one member share. The comment at each field says which thread
// writes it. Any thread may read all of it at any time, and never waits for the work of another
// thread. What the loop thread knows is shown through NodeStatus (status_board.h), so a new figure
// of the loop belongs there.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/metrics.h"
#include "net/password.h"
#include "server/detector/member_status.h"
#include "server/detector/own_conditions.h"
#include "server/process/config.h"
#include "server/process/fault_plane.h"
#include "server/process/log_sink.h"
#include "server/status/activity.h"
#include "server/status/apply_backlog.h"
#include "server/status/journal.h"
#include "server/status/limit_board.h"
#include "server/status/load_meter.h"
#include "server/status/probe.h"
#include "server/status/rights_board.h"
#include "server/status/space_probe.h"
#include "server/status/status_board.h"
#include "server/status/timelines.h"
#include "storage/log/log_store.h"

namespace server {

/// It is made before the threads, and outlives them.
struct Shared {
  Shared(const Config& its_config, LogSink& its_lines, FaultPlane& its_faults,
         storage::LogStore& its_log, NodeStatus at_opening, std::string its_directory);

  const Config& config;
  LogSink& lines;          // written by any
  FaultPlane& faults;      // written by the door
  storage::LogStore& log;  // only its methods for any thread may be used here
  const std::shared_ptr<storage::VolumeGate> volume = storage::VolumeGate::of(config.data_dir);
  /// The way to all files of this member: config.data_dir may name another directory by now.
  const std::string member_directory;
  const ConditionLimits limits;
  const ProbeOptions probe;
  const std::uint64_t started_ms = base::wall_ms();  // when the process started, about
  const std::uint64_t opened_ms = base::boot_ms();   // the same, on the clock of the loop
  const std::string diverged;                        // see divergence.h
  Activities activities;                             // each thread writes its own
  StatusBoard board;                                 // written by the loop
  RightsBoard rights;                                // written by the apply thread
  /// With it this member proves to itself who it is. Nobody else ever learns it.
  const std::string own_token = net::draw_token();
  Timelines timelines;                   // written by the loop
  Journal journal;                       // written by the loop and the door
  base::DurationHistogram append_times;  // of log writes; written by the log thread
  ApplyBacklog apply_backlog;            // written by the loop
  SpaceProbe space;                      // written by disk and apply thread
  LoadMeter load;                        // written by the disk thread
  LimitBoard limit_uses;                 // written by the loop and the door
  ProbeBoard probes;                     // written by the door
  /// The number of open sessions. The apply thread counts them; Node sets this before any thread
  /// runs.
  std::function<std::uint64_t()> sessions = [] { return std::uint64_t{0}; };
  /// Likewise, when the newest revision was made, on the wall clock.
  std::function<std::uint64_t()> written_ms = [] { return std::uint64_t{0}; };
  /// The same for ApplyThread::unflushed_us().
  std::function<std::uint64_t()> unflushed_us = [] { return std::uint64_t{0}; };
  /// How long the successful calls of clients took. Written by the door.
  base::DurationHistogram write_times, read_times;
  /// When the metrics were last read, on the boot-time clock. Written by the door.
  mutable std::atomic<std::uint64_t> scraped_ms{0};
};

/// Name and address of a member: from the Raft configuration in force, or else from the flags of
/// this process. The flags also count for a member that has moved to where they have it.
KnownMember known_member(const Shared& shared, base::MemberId id);
/// The peer address at which this member reaches another one, if that is not the stored one.
std::optional<net::Address> moved_to(const NodeStatus& status, base::MemberId id);

/// Everything that is wrong with this member, and what it finds of the others. Those of this member
/// come first. The loop publishes the list; that the loop itself is stuck is added here.
std::vector<health::Condition> conditions_of(const Shared& shared);
/// Those of them that keep this member from serving the purpose. If there are none, it is ready.
std::vector<health::Condition> hindering(const Shared& shared, health::Purpose purpose);

ConditionLimits condition_limits(const Config& config);

}  // namespace server
