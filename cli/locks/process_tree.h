// Finds and signals what descends from the command of a lock. Its process group is not enough: at a
// terminal it has none of its own, and programs such as `timeout` begin another.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace client::ctl {

/// It is known by its id and its start time, so a later process with that id gets no signal.
struct Descendant {
  pid_t pid = 0, parent = 0, group = 0, session = 0;
  std::uint64_t started = 0;
  std::string name;  // as in "sleep (4711)"
  bool operator==(const Descendant& other) const {
    return pid == other.pid && started == other.started;
  }
  /// Returns false if this process may not signal it.
  bool signal(int number) const;
};
using Descendants = std::vector<Descendant>;
using IsRoot = std::function<bool(const Descendant&)>;

/// The roots that run now, and all below them, parents first. Empty without /proc.
Descendants read_tree(const IsRoot& is_root);
/// Sends the signal and SIGCONT to the whole tree, and returns the tree.
Descendants signal_tree(const IsRoot& is_root, int number);

}  // namespace client::ctl
