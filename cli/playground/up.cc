// `holdfast playground up`: plans a cluster, starts its supervisor, and waits until the cluster is
// ready.
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "base/clock.h"
#include "base/partial_file.h"
#include "cli/command/ask_members.h"
#include "cli/command/bad_argument.h"
#include "cli/command/flags.h"
#include "cli/command/report.h"
#include "cli/playground/control.h"
#include "cli/playground/plan.h"
#include "cli/playground/playground.h"
#include "cli/playground/reach.h"
#include "cli/playground/supervisor.h"

namespace client::ctl::playground {
namespace {

constexpr std::uint32_t kCrashLoop = 4;  // a node that has crashed this often will not become ready

/// Kept data cannot be opened without this file, so it is synced.
base::Status remember(const State& state) {
  using Kind = base::PartialFile::Kind;
  return base::write_file(state.data + "/cluster.json", to_json(state),
                          state.keep_data ? Kind::kPrivate : Kind::kUnsynced);
}

base::Status write_plan(const State& state) {
  std::error_code error;
  // A folder that the user has made keeps its permissions.
  if (std::filesystem::create_directories(state.data, error))
    std::filesystem::permissions(state.data, std::filesystem::perms::owner_all, error);
  if (!error) std::filesystem::create_directories(state.data + "/logs", error);
  if (error) return {base::Code::kIo, state.data + ": " + error.message()};
  // New settings are kept only once the members have started with them.
  const auto before = load_kept(state.data);
  State first = state;
  first.server_flags.clear();
  auto status = before.is_ok() && !before->has_value() ? remember(first) : before.status();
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

/// Empty if no more than `tolerated` nodes crash again and again.
std::string crash_loop(const State& state, std::size_t tolerated) {
  for (const auto& node : state.nodes)
    if (node.restarts >= kCrashLoop && tolerated-- == 0)
      return node.name + " ended " + std::to_string(node.restarts) + " times, the last time with " +
             node.last_end() + "; read " + state.log_path(node.name);
  return "";
}

/// Waits until the supervisor says that the cluster is ready. Returns an empty text then, or else
/// why it did not become ready. Kept data needs only a leader: a member may have been removed or
/// damaged.
std::string wait_ready(const State& planned, bool has_data, std::uint32_t wait_ms,
                       Signals& signals) {
  constexpr std::uint64_t kStragglerMs = 5000;
  std::uint64_t serves_since_ms = 0;
  const std::uint64_t end = base::boot_ms() + wait_ms;
  std::uint64_t next_word = base::boot_ms() + 1000;
  std::string why = "the supervisor did not start";
  while (base::boot_ms() < end) {
    if (signals.came()) return "interrupted";
    usleep(50'000);
    const auto state = ask_state(planned.tag, planned.directory);
    if (!state.is_ok()) continue;
    const std::string crash = crash_loop(state.value(), has_data ? planned.nodes.size() - 1 : 0);
    if (!crash.empty()) return crash;
    const auto missing = request(planned.directory, "ready");
    why = missing.is_ok() ? missing.value() : missing.status().detail();
    if (why.empty()) return "";
    if (has_data) {
      const auto lacking = request(planned.directory, "serving");
      if (!lacking.is_ok() || !lacking->empty()) {
        serves_since_ms = 0;
      } else if (serves_since_ms == 0) {
        serves_since_ms = base::boot_ms();
      } else if (base::boot_ms() >= serves_since_ms + kStragglerMs * planned.time_scale) {
        break;
      }
    }
    if (base::boot_ms() < next_word) continue;
    std::fprintf(stderr, "waiting: %s\n", why.c_str());
    next_word = base::boot_ms() + 2000;
  }
  if (serves_since_ms == 0)
    return "not ready after " + std::to_string(wait_ms / 1000) + " s: " + why;
  ctl::note("playground up: warning: the cluster serves, but " + why +
            ". To give a member a new data directory, run `" +
            command_for("membership NAME", planned.tag) + "`, and then `" +
            command_for("heal", planned.tag) + "`");
  return "";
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

std::string greeting(const State& state, const ClusterStatus& cluster, const std::string& page) {
  std::string text = simple_of(state, cluster);
  text += "\n";
  if (!page.empty()) text += "See it at:      " + page + "\n";
  text += "Reach it with:  eval \"$(" + command_for("env", state.tag) + ")\", or add " +
          flag_for(state.tag) + " to a command\n";
  text += "End it with:    " + command_for("down", state.tag) +
          (state.keep_data ? ", which keeps its data\n" : ", which deletes its data\n");
  return text;
}

/// Kept settings stay until a flag replaces them.
std::string how_to_protect(const ClusterStatus& cluster) {
  auto off = protections_off(cluster);
  std::string flags =
      off.erase("stall-reactions") > 0 ? " --server-flag=--stall-reactions=true" : "";
  if (!off.empty()) flags += " --no-shedding=false";
  return ". To switch them on, give the next `up`" + flags;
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
  if (ended && asked) print(stderr, farewell(state) + "\n", kExitOk);
  return ended ? kExitOk : kExitFailure;
}

constexpr char kUpNotes[] =
    R"(Data and logs are below ~/.local/state/holdfast/playground/, or $XDG_STATE_HOME.
- `up`: `down` deletes them.
- `up --keep`: `down` keeps them, and `up` comes back with its settings. `down --delete`
  deletes.
- `up --data DIR`: nothing deletes them. Come back with --data DIR and the same flags.
- `up --data DIR --keep`: `up` alone comes back, unless the tag has kept data of its own.
  `down --delete` only forgets DIR.

A flag that you give replaces that kept setting, such as --secure=false, --page=false,
--beside '', or a --server-flag of the same name. The number of members is fixed. Each port stays
unless another program has taken it.

Kept data comes up as long as somebody leads. The faults bit-flip, truncate, wipe, lose-volume
and old-copy are refused there, unless they spare a healthy majority.)";

class UpVerb final : public PlaygroundVerb {
 public:
  explicit UpVerb(CLI::App& app) : PlaygroundVerb(app) {
    app.add_option("--nodes", wanted_.nodes, "3 (default), 5 or 7; 1 works too")
        ->check(CLI::IsMember({1, 3, 5, 7}));
    app.add_option("--learners", wanted_.learners,
                   "further members, which have all data and no vote (default 0)")
        ->check(CLI::Range(0, 20));
    app.add_flag("--detach", detach_, "return once it is ready; it runs on until `down`");
    app.add_option("--data", wanted_.data,
                   "keep data and logs in this directory, which is never deleted");
    app.add_flag("--keep", wanted_.keep,
                 "keep data and settings for each later `up`, until `down --delete`");
    app.add_flag_function(
        "--secure", [this](std::int64_t on) { wanted_.secure = on > 0; },
        "make certificates for all, and use TLS everywhere");
    app.add_flag_function(
        "--shared", [this](std::int64_t on) { wanted_.shared = on > 0; },
        "serve all accounts of this machine, and not only yours and root");
    app.add_option("--port-base", wanted_.port_base, "use ports from here on; default: free ones");
    app.add_flag_function(
        "--page", [this](std::int64_t on) { wanted_.page = on > 0; },
        "also serve a page that shows the cluster, and print its address");
    app.add_option_function<std::string>(
        "--beside", [this](const std::string& path) { wanted_.etcd = path; },
        "the path of etcd: run an etcd cluster of the same size, give it the same kills, pauses "
        "and hangs, and show the writes of both on the page");
    app.add_flag("--slow-motion", wanted_.slow_motion,
                 "ten times slower timers, so that one can follow an election; not kept");
    add_duration(app, "--wait", wait_ms_, "how long to wait until it is ready (default 30s)");
    app.add_flag(
        "--no-shedding", [this](std::int64_t on) { protections_off_ = on > 0 ? "shedding" : ""; },
        "members queue all calls under overload, to show a cascading failure");
    app.add_option("--server-flag", wanted_.server_flags,
                   "passed to every node, as --server-flag=--time-scale=5");
    app.footer(kUpNotes);
  }

 private:
  int run_at(const Global& global, const std::string& directory) override {
    const Format format = global.format;
    const std::string what = "playground up";
    if (protections_off_)
      wanted_.server_flags.insert(wanted_.server_flags.end(),
                                  {"--protections-off", *protections_off_});
    forget_slow_motion();
    Signals signals;
    State state;
    lab::ProcessId supervisor;
    bool has_data = false;
    {
      auto lock = Lock::take(directory);
      if (!lock.is_ok()) return report(what, lock.status(), format);
      if (!lock.value().has_value())
        return report(
            what,
            bad("\"" + tag() + "\" is up already; add " + flag_for(tag()) +
                " to a command to reach it, or end it with `" + command_for("down", tag()) + "`"),
            format);
      clear_stale(directory);
      auto planned = plan(wanted_, tag(), directory);
      if (!planned.is_ok()) {
        remove_if_empty(directory);
        return report(what, planned.status(), format);
      }
      state = std::move(planned).value();
      has_data = ::access((state.data + "/cluster.json").c_str(), F_OK) == 0;
      auto written = write_plan(state);
      if (written.is_ok() && wanted_.keep && state.is_users_folder)
        written = base::write_file(directory + "/kept-in", state.data);
      if (!written.is_ok()) return report(what, written, format);
      lock.value()->inherit();
      auto started = lab::spawn({{lab::self_path(), kSuperviseVerb, state.directory,
                                  std::to_string(lock.value()->descriptor())},
                                 state.log_path("supervisor"),
                                 !detach_,
                                 detach_});
      if (!started.is_ok()) return report(what, started.status(), format);
      supervisor = started.value();
    }
    const std::string why =
        wait_ready(state, has_data, wait_ms_ != 0 ? wait_ms_ : kWaitMs * state.time_scale, signals);
    if (!why.empty()) return give_up(state, why, global.format);
    if (const base::Status kept = remember(state); !kept.is_ok())
      return give_up(state, kept.detail(), format);
    auto running = ask_state(state.tag, state.directory);
    if (running.is_ok()) state = std::move(running).value();
    net::Loop loop;
    const ClusterStatus cluster = combine(ask_members(loop, state.endpoints(), kMemberMs));
    if (has_data) ctl::note(what + ": it has resumed the data in " + state.data);
    if (const std::string off = describe_protections(cluster); !off.empty())
      ctl::note(what + ": warning: " + off + (state.keep_data ? how_to_protect(cluster) : ""));
    std::string page;
    if (state.serves_page) {
      const auto address = request(state.directory, "page", kOrderSeconds);
      if (!address.is_ok()) return give_up(state, address.status().detail(), global.format);
      page = address.value();
    }
    const bool json = format == Format::kJson;
    const int printed = print(
        stdout, json ? json_of(state, cluster, page) : greeting(state, cluster, page), kExitOk);
    return detach_ ? printed : std::max(printed, stay(state, supervisor.pid, signals));
  }

  Wanted wanted_;
  bool detach_ = false;
  std::optional<std::string> protections_off_;
  static constexpr std::uint32_t kWaitMs = 30'000;
  std::uint32_t wait_ms_ = 0;  // 0: not given
};

}  // namespace

void add_up(Verbs& to) {
  to.add<UpVerb>("up", "start a cluster and wait until it is ready");
}

}  // namespace client::ctl::playground
