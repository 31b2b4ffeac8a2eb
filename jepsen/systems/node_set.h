// Starts and watches the nodes of the user's own store. Main thread. The functions that wait run
// the loop, and what goes wrong is told to the Harness.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/harness.h"
#include "jepsen/nodes/disk_trap.h"
#include "jepsen/nodes/host_names.h"
#include "jepsen/nodes/network.h"
#include "jepsen/nodes/process_tree.h"

namespace jepsen {

/// How long a node may take to exit after SIGTERM.
inline constexpr std::uint64_t kExitsMs = 5000;

class NodeSet {
 public:
  struct Node {
    std::unique_ptr<ProcessTree> tree;  // null while a fault keeps it down
    std::optional<Disk> disk;           // only if the run traps syncs
    bool has_come_up = false;
    int may_exit = 0;  // how many of the faults in force allow that
  };

  explicit NodeSet(Harness& harness) : harness_(harness), nodes_(harness.how.nodes) {}
  ~NodeSet() noexcept = default;

  base::Status start(bool traps_syncs);
  void launch(std::size_t node);
  /// Launches the node if it has exited, and returns whether it had.
  bool revive(std::size_t node);
  /// Only the clients can tell whether a node serves. But one without a socket surely does not.
  bool await_sockets();
  /// A node that may exit in order leaves no files in /tmp or /dev/shm.
  void close();

  Node& operator[](std::size_t node) { return nodes_[node]; }
  std::vector<std::size_t> all() const;
  Network& network() { return network_; }
  std::vector<std::string> addresses() const;
  std::string folder_of(std::size_t node) const;
  std::string log_of(std::size_t node) const;
  /// As NAME=VALUE.
  std::string variable_of_hosts() const;
  std::vector<std::string> variables_of(std::size_t node) const;

 private:
  kj::Promise<void> watch();

  Harness& harness_;
  Network network_;
  HostNames names_;
  std::vector<Node> nodes_;
  kj::Promise<void> watching_ = nullptr;
};

}  // namespace jepsen
