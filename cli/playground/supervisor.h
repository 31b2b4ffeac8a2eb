// The process that keeps a playground alive: a cluster (lab/cluster.h) with a control socket. It
// carries out the commands, and restarts nodes that crashed. When it ends, its nodes end, too.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "cli/playground/control.h"
#include "cli/playground/etcd_beside.h"
#include "cli/playground/page_door.h"
#include "cli/playground/page_feed.h"
#include "cli/playground/power.h"
#include "cli/playground/state.h"
#include "lab/cluster.h"
#include "lab/troubles.h"
#include "net/loop.h"

namespace client::ctl::playground {

/// The options with which the nodes of a playground are started.
lab::ClusterOptions cluster_options(const State& state);

/// Requests are "list" (answered with the state), "ready" (answered with why the cluster is not
/// ready, or with nothing), "page" (answered with the address of the page), "down", "halt" (like
/// "down", but the files stay), those for the power supply (power.h), and orders of the lab. The
/// page sends orders, too. Invariant: the state file is written after each change, before a command
/// is answered.
class Supervisor {
 public:
  Supervisor(State state, ControlSocket socket);
  /// Returns after `down`, `halt` or SIGTERM, or once the directory is deleted. Requires: the
  /// directory's lock is held.
  void run();

 private:
  /// What somebody waits for: a command through the control socket, or the page.
  struct Waiting {
    std::string line;
    std::function<void(const base::Result<std::string>&)> answer;
    Wish::From from = Wish::From::kCommand;
  };

  void look();
  bool owns_directory() const;
  void save();
  base::Result<std::string> carry_out(const Waiting& request);
  base::Result<std::string> switch_power(const std::string& line);
  base::Result<std::string> grant(Wish wish);
  base::Result<std::string> carry_out(const lab::Order& order, lab::Order& named);
  std::string not_ready();
  std::string not_serving();
  std::string store_addresses();
  std::string add_learner(const lab::Statuses& statuses);
  base::Result<std::string> open_page();
  void take_down();

  State state_;
  const int signals_;
  const ControlSocket socket_;
  const std::uint64_t lock_file_;  // its inode
  net::Loop loop_;
  lab::Cluster cluster_;
  lab::Troubles troubles_;
  Power power_;
  PageFeed feed_;
  std::unique_ptr<EtcdBeside> etcd_;  // null: none runs beside the nodes
  std::unique_ptr<PageDoor> page_;    // null until somebody asks for the page
  std::deque<Waiting> waiting_;       // they are carried out one after the other
  bool is_founded_ = false;
  bool is_ending_ = false;
  bool removes_files_ = true;  // except for data that is to be kept
};

/// Runs `holdfast playground-supervise DIRECTORY`, which `up` starts. Returns the exit code.
int run_supervisor(int argc, char** argv);
inline constexpr char kSuperviseVerb[] = "playground-supervise";

}  // namespace client::ctl::playground
