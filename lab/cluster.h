// A cluster of real holdfastd processes on this machine. `holdfast playground`, the Jepsen runs and
// the tests in tests/cluster use it. Main thread only, because the kernel ends the members together
// with the thread that started them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <kj/async.h>

#include "client/client.h"
#include "lab/ports.h"
#include "lab/process.h"
#include "net/loop.h"

namespace lab {

/// The process of one member, and the ports at which it is reached. All addresses are on 127.0.0.1.
struct Node {
  std::string name;
  std::uint16_t client_port = 0, peer_port = 0, http_port = 0;
  std::uint16_t etcd_port = 0;   // for clients of etcd, if ClusterOptions::etcd
  bool joins = false;            // started on an empty directory, it waits until it is added
  bool auto_joins = false;       // started on an empty directory, it claims its place
  bool is_old = false;           // it is started with ClusterOptions::old_server
  std::size_t knows = SIZE_MAX;  // how many members its flags name, in their order
  ProcessId process;             // empty while the member does not run
  /// "running", "paused" or "starved"; "stopping" after it was asked to end, and then "down";
  /// "crashed" if it ended by itself.
  std::string state = "down";
  std::uint32_t restarts = 0;  // how often it was started again after a crash
  int exit_code = -1;      // as in a shell: 128 + the signal's number; -1: it runs, or never ran
  std::string last_exit;   // "exit code 1", "signal 9 (Killed)"; empty if it never ended
  std::string last_error;  // what it logged before that end, if it failed by itself

  std::string last_end() const {
    return last_exit + (last_error.empty() ? "" : ", after: " + last_error);
  }
  std::string endpoint() const { return "127.0.0.1:" + std::to_string(client_port); }
  std::string peer_address() const { return "127.0.0.1:" + std::to_string(peer_port); }
  std::string etcd_endpoint() const { return "127.0.0.1:" + std::to_string(etcd_port); }
  std::string http_endpoint() const { return "127.0.0.1:" + std::to_string(http_port); }
};

/// Makes the nodes n1, n2, … with free ports. `first` is the number of the first node. Errors:
/// kUnavailable if there are not enough free ports.
base::Result<std::vector<Node>> make_nodes(std::size_t count, PortRange range = {},
                                           std::size_t first = 1);

/// Decides when to restart a node that ended by itself: at once after the first crash, then after
/// 200 ms, and then after twice as long each time, up to 5 s. Once a node has run for 10 s, this
/// begins anew. Pure.
class Backoff {
 public:
  static constexpr std::uint64_t kFirstMs = 200, kMostMs = 5000, kSoundMs = 10'000;
  /// To be called when the node has ended, after it ran for `ran_ms`. Returns how long to wait
  /// before the restart.
  std::uint64_t ended(std::uint64_t ran_ms);

 private:
  std::uint32_t failures_ = 0;
};

struct ClusterOptions {
  std::string server;                   // the path of holdfastd
  std::string data;                     // the folder in which each member has its data directory
  std::string logs;                     // the folder of the log files n1.log, n2.log, …
  std::string token;                    // --cluster-token
  std::vector<std::string> flags;       // further flags for every member
  std::string peer_host = "127.0.0.1";  // the host under which the members reach each other
  std::uint32_t time_scale = 1;         // multiplies all times, here and in the members
  bool etcd = false;                    // the members also serve clients of etcd
  /// The folder that use_certificates() has made. Each member gets a certificate there before it is
  /// started. Empty: no TLS.
  std::string certs = "";
  /// The holdfastd of an earlier release. Empty: `server` with --max-cluster-version 1.
  std::string old_server = "";
  /// Members with empty directories found their cluster without Cluster::found() (--join=false).
  bool founds_itself = false;
  std::string launcher = "";  // see Spawn
  bool restarts = false;      // a member that crashed is started again; this needs a loop
  /// Called after a member was started or has ended. It may read the cluster, but must not change
  /// it.
  std::function<void(const Node& node)> on_change = [](const Node&) {};
};

/// Makes the certificates of a cluster in `folder`, as far as they are missing: its authority, one
/// for whoever uses the cluster, and one for the lab. From then on, this process and those that it
/// starts connect with that of the lab. So people can try out what follows when theirs is revoked.
/// Call it before any net::Loop is made. Errors: those of client/certificate_files.h.
base::Status use_certificates(const std::string& folder, const std::string& cluster_token);
/// The folder of the certificate with which people use the cluster.
std::string certificates_of_user(const std::string& folder);

/// What each member says about itself; nothing if it did not answer in time.
using Statuses = std::vector<std::optional<client::MemberStatus>>;
/// The member that claims to lead in the highest term; nothing if no member claims to lead.
std::optional<std::size_t> leader_of(const Statuses& statuses);

/// How well a cluster is. Each level includes those before it.
enum class Well : std::uint8_t {
  kLed,       // all members that run follow one leader, and that leader is ready
  kWhole,     // all members run and vote; none is in quarantine or far behind
  kCaughtUp,  // all members have applied the same entries
};
/// What the cluster lacks to be as well as `wanted`, as far as the statuses show it. Empty:
/// nothing. Pure.
std::string missing(const std::vector<Node>& nodes, const Statuses& statuses, Well wanted);

/// Invariant: only our own children get signals, by their pid, and never after they were reaped. So
/// no signal hits another process that has got the same pid.
class Cluster final : private kj::TaskSet::ErrorHandler {
 public:
  /// For `loop`, see run_on().
  Cluster(std::vector<Node> nodes, ClusterOptions options, net::Loop* loop = nullptr);
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  /// From now on, members are asked on this loop, and its timers starve and restart them. Null:
  /// there is no loop any more. Set the loop before anything needs it, and set null before the loop
  /// is destroyed.
  void run_on(net::Loop* loop);
  bool has_loop() const { return loop_ != nullptr; }
  net::Loop& loop();

  // ---- Processes ----

  /// Makes the folders and starts all members. Errors: kIo.
  base::Status start_all();
  /// Does nothing if the member runs. Errors: kIo.
  base::Status start(std::size_t i);
  /// Sends SIGKILL to all of them at the same moment. Returns when they have ended.
  void kill(const std::vector<std::size_t>& members);
  /// Sends SIGTERM to all of them, and SIGKILL to those that still run after `timeout_ms`. Returns
  /// when they have ended.
  void stop(const std::vector<std::size_t>& members, std::uint64_t timeout_ms);
  void signal(std::size_t i, int number);
  // Errors of the next three: kInvalidArgument if the member does not run.
  base::Status pause(std::size_t i);
  /// Ends pause() and starve().
  base::Status resume(std::size_t i);
  /// Stops and continues the process again and again, so that it gets `percent` of one CPU. Needs a
  /// loop.
  base::Status starve(std::size_t i, std::uint32_t percent);
  /// Notices which members have ended, and updates their nodes.
  void reap();
  /// The same for one member. Returns whether it still runs.
  bool runs(std::size_t i);
  /// The state of its process, as the kernel tells it: 'T' while it is stopped, 'S' or 'R'
  /// otherwise, '-' if it is gone.
  char kernel_state(std::size_t i);

  // ---- What is known without asking a member ----

  std::size_t size() const { return nodes_.size(); }
  std::vector<std::size_t> all() const;
  const std::vector<Node>& nodes() const { return nodes_; }
  const Node& node(std::size_t i) const { return nodes_[i]; }
  const std::string& name(std::size_t i) const { return nodes_[i].name; }
  std::vector<std::string> names() const;
  std::vector<std::string> endpoints() const;
  std::string data_dir(std::size_t i) const { return options_.data + "/" + name(i); }
  std::string log_path(std::size_t i) const { return options_.logs + "/" + name(i) + ".log"; }
  /// The value of the flag --initial-cluster, with the first `count` members only.
  std::string initial_cluster(std::size_t count = SIZE_MAX) const;
  /// The program and the flags with which a member is started.
  std::vector<std::string> arguments(std::size_t i) const;
  std::uint32_t time_scale() const { return options_.time_scale; }
  /// Changes take effect when a member is started the next time.
  ClusterOptions& options() { return options_; }
  /// When the member is started the next time on an empty directory, it waits until it is added.
  void let_join(std::size_t i, bool joins = true) { nodes_[i].joins = joins; }
  void let_auto_join(std::size_t i, bool claims = true) { nodes_[i].auto_joins = claims; }
  /// Which program the member gets at its next start.
  void let_be_old(std::size_t i, bool is_old) { nodes_[i].is_old = is_old; }
  /// From its next start on, the flags of the member name only the first `count` members.
  void let_know(std::size_t i, std::size_t count) { nodes_[i].knows = count; }
  /// Makes one more node, which waits until it is added to the cluster. Returns its index. Errors:
  /// kUnavailable if there are no free ports.
  base::Result<std::size_t> add_node();

  // ---- Questions to members. They run the loop, so no handler of the loop may ask them. ----

  Statuses statuses(std::uint32_t timeout_ms = 500);
  std::optional<client::MemberStatus> status(std::size_t i, std::uint32_t timeout_ms = 500);
  /// Changes or lists the faults of a member. Returns all its faults. Errors: those of
  /// client::fault().
  base::Result<std::vector<client::Fault>> fault(std::size_t i, client::FaultChange change);
  /// Ends whatever was done to a member. It is started if it is down, goes on if it is paused or
  /// starved, and loses its faults. Errors: those of start() and fault().
  base::Status heal(std::size_t i);
  /// Waits until a member that was started a moment ago takes faults. Errors: those of fault().
  base::Status await_listening(std::size_t i);
  /// Does what `holdfast init` does, with the members that do not wait to be added. It gives up
  /// when one of them has ended. Errors: those of client::found_cluster().
  base::Status found(std::uint64_t timeout_ms);
  /// Waits until the cluster is as well as `wanted`. Errors: kUnavailable, which says what is
  /// missing.
  base::Status wait_until(Well wanted, std::uint64_t timeout_ms);
  /// Runs the loop in the meantime, if there is one.
  void sleep_ms(std::uint64_t ms);
  /// The time of a clock that goes on while the machine sleeps.
  static std::uint64_t now_ms();

 private:
  /// What only this class needs to know of a node.
  struct Care {
    Backoff backoff;
    std::uint64_t started_ms = 0;
    std::streamoff log_bytes = 0;  // of its earlier starts
    /// How often pause(), resume() or starve() was called. The timers of starve() know the number
    /// of their call, and do nothing once there was a later one.
    std::uint64_t holds = 0;
  };
  base::Status certify(std::size_t i) const;
  void ended(std::size_t i, int wait_status);
  void start_later(std::size_t i, std::uint64_t ms);
  base::Status hold(std::size_t i, const char* state, int signal);
  void starve_on(std::size_t i, std::uint64_t awake_ms, std::uint64_t hold);
  Statuses ask(const std::vector<std::size_t>& members, std::uint32_t timeout_ms);
  std::string unsettled();
  void taskFailed(kj::Exception&& exception) override;

  ClusterOptions options_;
  std::vector<Node> nodes_;
  std::vector<Care> cares_;  // one for each of nodes_
  net::Loop* loop_ = nullptr;
  std::unique_ptr<kj::TaskSet> tasks_;  // timers that run on loop_
};

}  // namespace lab
