// The nodes of a run and the network between them. Also plays the supervisor (such as systemd) that
// starts ended processes again. Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "client/verdict/verdict.h"
#include "sim/member/node.h"
#include "sim/world/network.h"

namespace sim {

class Cluster {
 public:
  Cluster(EventQueue& queue, Journal& journal, Checks& checks, const Options& options,
          std::uint64_t seed);

  Nodes& nodes() { return nodes_; }
  Node& node(std::size_t number) { return *nodes_[number]; }
  const Node& node(std::size_t number) const { return *nodes_[number]; }
  std::size_t size() const { return nodes_.size(); }
  Network& network() { return network_; }
  const Options& options() const { return options_; }
  /// What `holdfast status` would get from the nodes.
  client::Answers ask_members() const;

  /// `noted` is called with the kind of each trace event of a node, and with "condition" when the
  /// node finds a condition that stands.
  void listen(std::function<void(std::size_t number, std::string_view what)> noted) {
    noted_ = std::move(noted);
  }

  /// The node that leads in the highest term; nullopt: none leads.
  std::optional<std::size_t> leader() const;

  /// From now on disks and links have these speeds.
  void enter(const World& world);
  void start(std::size_t number);
  /// Ends the process. It starts again after `down`, unless it was started before.
  void crash(std::size_t number, Crash how, Time down);
  /// An operator replaces the directory of a node that still runs. A new node with an empty
  /// directory takes its number and starts after `down`. The old process goes on until it is ended:
  /// it speaks as the same member, and gets what is sent to that member. Requires: the node runs.
  Node& displace(std::size_t number, base::Incarnation incarnation, Time down);
  /// Ends those displaced processes for which `ends` returns true. They do not start again.
  void end_displaced(const std::function<bool(std::size_t number, const Node& node)>& ends);
  /// Whether a displaced process of this node runs.
  bool has_twin(std::size_t number) const;
  /// Kills all nodes, and starts them on empty directories. The checks of Raft do not see those
  /// processes, but clients do.
  void unmount_volumes();
  /// Starts all nodes on their own directories again. Returns whether the empty ones stayed empty.
  bool mount_volumes();
  /// Ends all faults of this node: its disks are healthy, and it is not paused.
  void heal(std::size_t number);
  /// Ends all faults of all nodes, clocks and links, and starts every node that does not run.
  void heal();

 private:
  std::unique_ptr<Node> make_node(std::size_t number, const raft::Configuration& configuration,
                                  Checks& checks);
  void exchange_nodes();
  void deliver(std::size_t to, raft::Message message);
  void claim_places();
  void link_up(std::size_t at, std::size_t peer);
  bool may_copy();
  void ended(std::size_t number);
  void restart_after(std::size_t number, Time down);

  EventQueue& queue_;
  Journal& journal_;
  Checks& checks_;
  const Options& options_;
  base::Random random_;
  std::optional<Checks> checks_of_unmounted_;
  Nodes nodes_;
  Nodes unmounted_;  // those that exchange_nodes() has put aside
  /// Old processes whose number another node has now, with that number.
  std::vector<std::pair<std::size_t, std::unique_ptr<Node>>> displaced_;
  Time copied_span_ = 0;      // in which a message was last copied for a displaced process
  std::uint32_t copies_ = 0;  // in that span
  Network network_;
  std::function<void(std::size_t number, std::string_view what)> noted_;
};

}  // namespace sim
