// Makes the beginning of the next generation of a cluster from the disks of the present one
// (docs/rationale.md). Either a quorum is lost for good and `holdfast recover` lets one survivor
// go on alone, or all members of a new cluster are restored from a snapshot file. The server's own
// code does this here, on disks in memory. A plain model says what must have been kept. Runs on the
// thread of the simulation.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

#include "base/random.h"
#include "kv/model.h"
#include "kv/state_machine.h"
#include "server/offline/next_generation.h"
#include "sim/member/cluster.h"
#include "storage/log/memory_log.h"
#include "storage/state/memory_engine.h"

namespace sim {

/// What one generation leaves to the next one.
struct Inheritance {
  kv::Position position;  // the position after which the next one begins
  kv::Model model{kv::Limits()};
  /// One for each node. Empty ones are new machines, which wait to be made members.
  std::vector<Directory> directories{};
  /// A member that does not know of the new generation: it starts on its old directory, which is in
  /// `directories`, too.
  std::optional<std::size_t> left_behind;
};

class Succession {
 public:
  Succession(Cluster& cluster, Checks& checks, Journal& journal, const kv::Limits& limits,
             std::uint64_t seed)
      : cluster_(cluster), checks_(checks), journal_(journal), limits_(limits), random_(seed) {}

  /// All members but one are lost at this moment, and `holdfast recover` runs on that one. Members
  /// are tried in a drawn order until one can go on. The present cluster is not changed. Returns
  /// nullopt if none can go on.
  std::optional<Inheritance> recover(Time now);
  /// A member saves a snapshot file now, and a new cluster is restored from it.
  /// Returns nullopt if no member has anything to save.
  std::optional<Inheritance> save_and_restore(Time now);
  /// Restores the first member of a new cluster from the file that was saved. The others are empty.
  Inheritance restore(Time now);

 private:
  std::optional<Inheritance> recover_from(std::size_t survivor, Time now);
  /// Gives the other nodes new, empty directories. One of them at most keeps its old directory, as
  /// a member that does not know of the new generation.
  void fill_up(Inheritance& inheritance, const server::Survivor& survivor);
  /// Makes a new directory from this state, with a log that begins after `position`.
  Directory begin(const storage::Identity& identity,
                  std::shared_ptr<storage::MemoryStateDisk> state, const kv::Position& position);
  /// Checks that every committed entry which the survivor had synced is in the log with which it
  /// goes on.
  bool is_left_behind(base::Index applied);
  void check_kept(std::size_t survivor, const raft::Recovered& log);
  /// Checks that the state has the same keys and as many sessions as the model.
  void check_state(const Directory& directory, kv::Model& model);

  Cluster& cluster_;
  Checks& checks_;
  Journal& journal_;
  const kv::Limits limits_;
  base::Random random_;
  std::string saved_;  // the snapshot file, and what it must hold
  std::optional<kv::Model> saved_model_;
};

}  // namespace sim
