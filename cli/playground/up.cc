// `holdfast playground up`: plans a cluster, starts its supervisor, and waits until the cluster is
// ready.
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <random>

#include "base/clock.h"
#include "base/text.h"
#include "cli/bad_argument.h"
#include "cli/flags.h"
#include "cli/playground/control.h"
#include "cli/playground/etcd_beside.h"
#include "cli/playground/playground.h"
#include "cli/playground/supervisor.h"
#include "cli/report.h"
#include "net/password.h"

namespace client::ctl::playground {
namespace {

constexpr std::uint32_t kCrashLoop = 4;  // a node that has crashed this often will not become ready

std::uint64_t random_number() {
  std::random_device device;
  return static_cast<std::uint64_t>(device()) << 32 | device();
}

/// What the user wants the cluster to be like.
struct Wanted {
  std::uint32_t nodes = 0;     // those that vote; 0: as many as the data is for, or else 3
  std::uint32_t learners = 0;  // further members without a vote; 0: as many as the data is for
  std::string data;  // the folder for state, data and logs, which is kept; empty: a default
  bool keep = false;
  bool secure = false;          // with certificates and TLS
  std::uint16_t port_base = 0;  // the first port to use; 0: any free ports
  std::vector<std::string> server_flags;
  std::string etcd;  // the program that is to run beside the nodes; empty: none
};

/// If the data belongs to an earlier cluster, takes over its token and ports.
base::Status reuse_cluster(State& state, const Wanted& wanted) {
  auto text = lab::read_file(state.data + "/cluster.json");
  if (!text.is_ok()) return {};
  auto before = from_json(text.value());
  if (!before.is_ok()) return before.status();
  const std::vector<lab::Node>& nodes = before.value().nodes;
  const auto learners = static_cast<std::size_t>(
      std::count_if(nodes.begin(), nodes.end(), [](const lab::Node& node) { return node.joins; }));
  const bool fits = (wanted.nodes == 0 || wanted.nodes == nodes.size() - learners) &&
                    (wanted.learners == 0 || wanted.learners == learners);
  if (!fits)
    return bad(state.data + " holds a cluster of " + std::to_string(nodes.size() - learners) +
               " nodes and " + std::to_string(learners) + " learners");
  state.token = before.value().token;
  for (const auto& known : before.value().nodes) {
    lab::Node node;
    node.name = known.name;
    node.client_port = known.client_port;
    node.peer_port = known.peer_port;
    node.http_port = known.http_port;
    node.etcd_port = known.etcd_port;
    node.joins = known.joins;
    node.knows = known.knows;
    state.nodes.push_back(node);
  }
  return {};
}

base::Status assign_ports(State& state, std::uint16_t port_base) {
  std::vector<std::uint16_t> ports;
  for (const auto& node : state.nodes)
    for (const std::uint16_t port : {node.client_port, node.peer_port, node.http_port})
      ports.push_back(port);
  for (const auto& node : state.nodes) ports.push_back(node.etcd_port);
  const bool known = !ports.empty() && ports.front() != 0;
  if (port_base != 0) {
    if (port_base + ports.size() > 65535) return bad("--port-base is too high");
    for (std::size_t i = 0; i < ports.size(); ++i)
      ports[i] = static_cast<std::uint16_t>(port_base + i);
    auto status = lab::ports_are_free(ports);
    if (!status.is_ok()) return status;
  } else if (!known || !lab::ports_are_free(ports).is_ok()) {
    auto free = lab::free_ports(ports.size(), random_number());
    if (!free.is_ok()) return free.status();
    ports = std::move(free).value();
  }
  for (std::size_t i = 0; i < state.nodes.size(); ++i) {
    state.nodes[i].client_port = ports[3 * i];
    state.nodes[i].peer_port = ports[3 * i + 1];
    state.nodes[i].http_port = ports[3 * i + 2];
    state.nodes[i].etcd_port = ports[3 * state.nodes.size() + i];
  }
  return {};
}

/// The voters make the cluster. The learners wait until the supervisor adds them.
std::vector<lab::Node> new_nodes(const Wanted& wanted) {
  const std::size_t voters = wanted.nodes == 0 ? 3 : wanted.nodes;
  std::vector<lab::Node> nodes(voters + wanted.learners);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    nodes[i].name = "n" + std::to_string(i + 1);
    nodes[i].joins = i >= voters;
    if (i < voters) nodes[i].knows = voters;
  }
  return nodes;
}

base::Result<State> plan(const Wanted& wanted, const std::string& tag,
                         const std::string& directory) {
  State state;
  state.tag = tag;
  state.directory = directory;
  state.data =
      wanted.data.empty() ? directory + "/data" : std::filesystem::absolute(wanted.data).string();
  state.keep_data = wanted.keep || !wanted.data.empty();
  state.server_flags = wanted.server_flags;
  if (wanted.secure) state.certs = state.data + "/certs";
  state.root_token = net::draw_token();
  auto server = lab::find_server_program();
  if (!server.is_ok()) return server.status();
  state.server = server.value();
  if (!wanted.etcd.empty()) {
    auto etcd = find_program(wanted.etcd);
    if (!etcd.is_ok()) return etcd.status();
    auto strace = find_program("strace");  // hangs the disk of an etcd member
    if (!strace.is_ok()) return strace.status();
    const base::Status may_hang = may_hang_disks();
    if (!may_hang.is_ok()) return may_hang;
    state.etcd = etcd.value();
  }
  auto status = reuse_cluster(state, wanted);
  if (!status.is_ok()) return status;
  if (state.nodes.empty()) {
    state.token = base::to_hex(random_number()) + base::to_hex(random_number());
    state.nodes = new_nodes(wanted);
  }
  status = assign_ports(state, wanted.port_base);
  if (!status.is_ok()) return status;
  return state;
}

base::Status write_plan(const State& state) {
  std::error_code error;
  std::filesystem::create_directories(state.data + "/logs", error);
  if (error) return {base::Code::kIo, state.data + ": " + error.message()};
  auto status = write_file(state.data + "/cluster.json", to_json(state));
  if (status.is_ok()) status = take_control(state);
  return status.is_ok() ? write_file(state.state_path(), to_json(state)) : status;
}

/// Catches ctrl-C and SIGTERM, so that the cluster can be taken down before the program ends.
class Signals {
 public:
  Signals() {
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    sigprocmask(SIG_BLOCK, &signals, nullptr);
    fd_ = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
  }
  ~Signals() { close(fd_); }
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;
  bool came() {
    signalfd_siginfo info{};
    return read(fd_, &info, sizeof info) == static_cast<ssize_t>(sizeof info);
  }

 private:
  int fd_;
};

std::string crash_loop(const State& state) {
  for (const auto& node : state.nodes)
    if (node.restarts >= kCrashLoop)
      return node.name + " ended " + std::to_string(node.restarts) + " times, the last time with " +
             node.last_exit + "; read " + state.log_path(node.name);
  return "";
}

/// Waits until the supervisor says that the cluster is ready. Returns an empty text then, or else
/// why it did not become ready.
std::string wait_ready(const State& planned, std::uint32_t wait_ms, Signals& signals) {
  const std::uint64_t end = base::boot_ms() + wait_ms;
  std::uint64_t next_word = base::boot_ms() + 1000;
  std::string why = "the supervisor did not start";
  while (base::boot_ms() < end) {
    if (signals.came()) return "interrupted";
    usleep(50'000);
    const auto state = ask_state(planned.tag, planned.directory);
    if (!state.is_ok()) continue;
    const std::string crash = crash_loop(state.value());
    if (!crash.empty()) return crash;
    const auto missing = request(planned.directory, "ready");
    why = missing.is_ok() ? missing.value() : missing.status().detail();
    if (why.empty()) return "";
    if (base::boot_ms() < next_word) continue;
    std::fprintf(stderr, "waiting: %s\n", why.c_str());
    next_word = base::boot_ms() + 2000;
  }
  return "not ready after " + std::to_string(wait_ms / 1000) + " s: " + why;
}

/// Stops the processes but keeps the files, so that people can read the logs.
int give_up(const State& state, const std::string& why, Format format) {
  (void)request(state.directory, "halt");
  const std::uint64_t end = base::boot_ms() + 10000;
  while (is_locked(state.directory) && base::boot_ms() < end) usleep(20'000);
  return fail_with(kExitFailure, "playground up",
                   {base::Code::kUnavailable,
                    why + "\nEverything was stopped; the logs are in " + state.data + "/logs."},
                   format);
}

/// The state of a playground is kept as JSON, which holds no other text.
base::Result<State> if_utf8(State state) {
  std::vector<std::string> texts = state.server_flags;
  texts.insert(texts.end(), {state.directory, state.data, state.server, state.etcd});
  for (const std::string& text : texts) {
    if (!base::is_utf8(text))
      return bad("\"" + text + "\" is not UTF-8; a playground needs paths and flags that are");
  }
  return state;
}

std::string greeting(const State& state, const ClusterStatus& cluster, const std::string& page) {
  std::string text = simple_of(state, cluster);
  text += "\n";
  if (!page.empty()) text += "See it at:      " + page + "\n";
  text += "Reach it with:  eval \"$(holdfast playground env --tag " + state.tag + ")\"\n";
  text += "End it with:    holdfast playground down --tag " + state.tag + "\n";
  return text;
}

/// Stays in the foreground until a signal comes, or until somebody else takes the playground down.
int stay(const State& state, pid_t supervisor, Signals& signals) {
  int wait_status = 0;
  bool asked = false;
  while (waitpid(supervisor, &wait_status, WNOHANG) == 0) {
    if (signals.came()) {
      if (asked) ::kill(supervisor, SIGKILL);  // the second signal ends it and its nodes at once
      std::fprintf(stderr, "going down\n");
      (void)request(state.directory, "down");
      asked = true;
    }
    usleep(50'000);
  }
  const bool ended = WIFEXITED(wait_status) && WEXITSTATUS(wait_status) == 0;
  return ended ? kExitOk : kExitFailure;
}

class UpVerb final : public PlaygroundVerb {
 public:
  explicit UpVerb(CLI::App& app) : PlaygroundVerb(app) {
    app.add_option("--nodes", wanted_.nodes, "3 (default), 5 or 7; 1 works too")
        ->check(CLI::IsMember({1, 3, 5, 7}));
    app.add_option("--learners", wanted_.learners,
                   "further members, which have all data and no vote (default 0)")
        ->check(CLI::Range(0, 20));
    app.add_flag("--detach", detach_, "return once it is ready; it runs on until `down`");
    app.add_option("--data", wanted_.data, "keep state, data and logs in this directory");
    app.add_flag("--keep", wanted_.keep,
                 "keep the data at `down`, for the next `up` with the same tag");
    app.add_flag("--secure", wanted_.secure, "make certificates for all, and use TLS everywhere");
    app.add_option("--port-base", wanted_.port_base, "use ports from here on; default: free ones");
    app.add_flag("--page", page_,
                 "also serve a page that shows the cluster, and print its address");
    app.add_option("--beside", wanted_.etcd,
                   "the program etcd: as many members of it are killed, paused and hung alike, and "
                   "the page shows "
                   "the writes of both");
    add_duration(app, "--wait", wait_ms_, "how long to wait until it is ready (default 30s)");
    app.add_option("--server-flag", wanted_.server_flags,
                   "passed to every node, as --server-flag=--time-scale=5");
  }

 private:
  int run_at(const Global& global, const std::string& directory) override {
    const Format format = global.format;
    const std::string what = "playground up";
    Signals signals;
    State state;
    lab::ProcessId supervisor;
    {
      auto lock = Lock::take(directory);
      if (!lock.is_ok()) return report(what, lock.status(), format);
      if (!lock.value().has_value())
        return report(
            what,
            bad("\"" + tag() + "\" is up already; `holdfast playground down --tag " + tag() +
                "` ends it, `holdfast playground page --tag " + tag() + "` shows it"),
            format);
      clear_stale(directory);
      auto planned = plan(wanted_, tag(), directory);
      if (planned.is_ok()) planned = if_utf8(std::move(planned).value());
      if (!planned.is_ok()) {
        remove_if_empty(directory);
        return report(what, planned.status(), format);
      }
      state = std::move(planned).value();
      auto written = write_plan(state);
      if (!written.is_ok()) return report(what, written, format);
      lock.value()->inherit();
      auto started = lab::spawn({{lab::self_path(), kSuperviseVerb, state.directory},
                                 state.log_path("supervisor"),
                                 !detach_,
                                 detach_});
      if (!started.is_ok()) return report(what, started.status(), format);
      supervisor = started.value();
    }
    const std::string why = wait_ready(state, wait_ms_, signals);
    if (!why.empty()) return give_up(state, why, global.format);
    auto running = ask_state(state.tag, state.directory);
    if (running.is_ok()) state = std::move(running).value();
    net::Loop loop;
    const ClusterStatus cluster = combine(ask_members(loop, state.endpoints(), kMemberMs));
    std::string page;
    if (page_) {
      const auto address = request(state.directory, "page", kOrderSeconds);
      if (!address.is_ok()) return give_up(state, address.status().detail(), global.format);
      page = address.value();
    }
    const bool json = format == Format::kJson;
    const int printed = print(
        stdout, json ? json_of(state, cluster, page) : greeting(state, cluster, page), kExitOk);
    return detach_ ? printed : stay(state, supervisor.pid, signals);
  }

  Wanted wanted_;
  bool detach_ = false;
  bool page_ = false;
  std::uint32_t wait_ms_ = 30'000;
};

}  // namespace

void add_up(Verbs& to) {
  to.add<UpVerb>("up", "start a cluster and wait until it is ready");
}

}  // namespace client::ctl::playground
