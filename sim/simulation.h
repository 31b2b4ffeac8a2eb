// One run of the simulator: a cluster, its clients and its faults, from one seed to a verdict.
// Start reading here. campaign.h runs many seeds, each as one Simulation on one thread.
//
//    Nemesis: planned faults            Workload: Client, Holders, Writers, Watchers, Readers, ...
//         |                                 |  requests               ^  answers, compared with a
//         v                                 v                         |  plain model by the Judge
//    +- Cluster --------------------------------------------------------------------------------+
//    |   Node n1                      Node n2                      Node n3                      |
//    |     server::Replica (real)       the same                     the same                   |
//    |     server::Observer (real)                                                              |
//    |     server::Pipeline (real), for ManagedClients                                          |
//    |     LogDisk, ApplyWorker,                                                                |
//    |     SnapshotWorker (simulated)                                                           |
//    |        ^                            ^                            ^                       |
//    |        +------ Network -------------+----------------------------+                       |
//    +------------------------------------------------------------------------------------------+
//         |  all that nodes send, sync, commit and apply
//         v
//    Checks, with Ledger and Rules  --->  Journal: trace hash, lines, counts, first violation
//
// Everything happens as an event in one EventQueue, which also is the clock. So one seed always
// gives the same run. Succession begins a next generation of the cluster from what this one has
// left on its disks.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/checks/checks.h"
#include "sim/clients/holders.h"
#include "sim/clients/managed_clients.h"
#include "sim/clients/readers.h"
#include "sim/clients/strangers.h"
#include "sim/clients/watchers.h"
#include "sim/clients/workload.h"
#include "sim/clients/writers.h"
#include "sim/faults/nemesis.h"
#include "sim/faults/succession.h"
#include "sim/member/cluster.h"
#include "sim/world/event_queue.h"
#include "sim/world/journal.h"
#include "sim/world/options.h"

namespace sim {

/// Invariant: the same seed and options give the same events in every build type.
class Simulation {
 public:
  Simulation(std::uint64_t seed, Options options)
      : Simulation(seed, std::move(options), 0, nullptr) {}

  /// The whole run: it is calm at first, then faults happen and are healed. After that a write and
  /// a read must succeed, and all members must come to hold the same. At the end everything is read
  /// once more and the history is checked.
  void run();

  // The parts of run(), for scenarios and tests.
  /// Starts every node and every client.
  void start();
  /// Runs all events up to `time`, or up to the first violation.
  void run_until(Time time);
  /// Stops the clients, waits until all members hold the same (at most Options::converge_bound),
  /// reads everything once more, and checks the history. Requires: no fault is left.
  void finish();

  /// A cluster that is restored from a snapshot file of this one, and is not started yet. Requires:
  /// some node runs.
  std::unique_ptr<Simulation> restore();

  /// From now on so many clients send requests.
  void set_clients(std::size_t count);

  /// When a write that began after `time` first returned; kOpen: none has.
  Time first_write_after(Time time) const;

  Cluster& cluster() { return cluster_; }
  EventQueue& queue() { return queue_; }
  Journal& journal() { return journal_; }
  const Ledger& ledger() const { return checks_.ledger(); }
  /// All faults that are planned, those of later generations included.
  std::vector<PlannedFault> planned() const { return plan(seed_, options_); }
  const History& history() const { return workload_.history; }
  /// The time in the present generation.
  Time now() const { return next_ ? next_->now() : queue_.now(); }
  std::uint64_t events() const { return queue_.executed(); }

 private:
  /// `from`: what the generation before left when it ended at `begin`; null: this is the first.
  Simulation(std::uint64_t seed, Options options, Time begin, const Inheritance* from);
  static std::vector<PlannedFault> plan(std::uint64_t seed, const Options& options);
  /// Whether the run has neither a violation nor a standstill that is excused.
  bool goes_on() const { return !journal_.violation() && !is_excused_; }
  /// The cluster makes no progress. That is a violation, unless docs/limits.md excuses it.
  void stands_still(const std::string& what);
  base::Term highest_term();
  bool needs_a_fast_disk_among_slow_ones();
  void await_progress();
  bool has_read_after(Time time) const;
  void await_write_after(Time healed_at);
  Time time_to_copy() const;
  /// Lets all worlds but the first and the last begin while faults happen.
  void note_own_write(const kv::Transaction& transaction);
  void plan_worlds();
  void write_in_the_last_world();
  static std::uint64_t seed_of_next(std::uint64_t seed) {
    return base::Random(seed ^ 0x6e65787420676eu).next();
  }
  void inherit(const Inheritance& from);
  /// Adds nodes that are no members yet, one at a time.
  void seat_everybody();
  /// Draws the moment, while faults happen, from whose disks the next generation will begin.
  void plan_ending();
  void mount_volumes_late();
  void run_next_generation();

  /// Says what is missing until all members agree; empty: nothing.
  std::string unsettled();
  void read_everything();
  void read_part(const std::vector<std::string>& keys);
  void put_at_each_member();
  void let_leases_end();
  void check_history();
  void check_each_key(const std::vector<bool>& happened);

  const std::uint64_t seed_;
  const Options options_;
  const Time began_;
  base::Random random_;
  EventQueue queue_;
  Journal journal_;
  Checks checks_;
  Cluster cluster_;
  Workload workload_;
  Nemesis nemesis_;
  std::vector<std::unique_ptr<Client>> clients_;
  Holders holders_;
  Watchers watchers_;
  Writers writers_;
  Strangers strangers_;
  Readers readers_;
  ManagedClients managed_;
  Succession succession_;
  bool is_excused_ = false;
  base::Term waits_since_term_;  // the highest one when the newest wait for progress began
  std::optional<Inheritance> inheritance_;  // what the next generation begins with
  std::unique_ptr<Simulation> next_;
};

}  // namespace sim
