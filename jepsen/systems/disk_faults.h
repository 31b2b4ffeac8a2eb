// Cuts the power of the user's nodes, and makes their disks gray (nodes/disk_trap.h). Main thread.
#pragma once

#include <functional>
#include <vector>

#include "jepsen/nemesis.h"
#include "jepsen/systems/node_set.h"

namespace jepsen {

/// For so long before a power loss, no sync returns.
inline constexpr std::uint64_t kHoldsSyncsMs = 2000;

class DiskFault {
 public:
  DiskFault(Harness& harness, NodeSet& nodes, FaultNotes& notes, std::vector<std::size_t> victims)
      : harness_(harness), nodes_(nodes), notes_(notes), victims_(std::move(victims)) {}

  /// Stops the victims, copies their directories, and lets them go on while no sync returns. Then
  /// it kills them, and puts the copies back. They stay down.
  ///
  /// A real power loss could leave that state, since nothing was synced after it. Files that are
  /// open with O_DSYNC are the exception, so they keep what is written to them. A store that syncs
  /// before it acknowledges therefore loses nothing.
  void cut_power();
  /// slow-disk, hang-disk or fail-disk, while `last` runs. A victim that has exited starts again.
  void make_gray(const lab::Order& order, const std::function<void()>& last);

 private:
  Disk& disk(std::size_t node) { return *nodes_[node].disk; }
  void begin(Disk::Mode mode);
  void end();
  void await(const std::function<bool()>& is_done, const std::string& doing, std::size_t node);
  bool freeze();
  bool copy(std::vector<std::string>& kept);
  void restore(const std::vector<std::string>& kept, std::uint64_t copied_ms);
  void prove_gray(std::size_t node, const lab::Order& order);

  Harness& harness_;
  NodeSet& nodes_;
  FaultNotes& notes_;
  const std::vector<std::size_t> victims_;
};

}  // namespace jepsen
