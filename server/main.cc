// The program holdfastd. It reads the command line, starts the threads of one member
// (server/node.h), waits for SIGTERM or SIGINT, and shuts down in
// order. Commands that run no member, such as `recover`, go to server/offline/. All threads of the
// server are made here, but for the one that writes log lines, and those of libraries.
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/cause.h"
#include "base/command/output.h"
#include "base/commit.h"
#include "base/core_dumps.h"
#include "base/open_files.h"
#include "base/text.h"
#include "base/variables.h"
#include "net/accounts.h"
#include "server/node.h"
#include "server/offline/offline.h"
#include "server/process/certificates.h"
#include "server/process/config.h"
#include "server/process/fault_plane.h"
#include "server/process/log_sink.h"
#include "server/process/notify_socket.h"
#include "server/process/preflight.h"
#include "server/status/shared.h"
#include "server/threads/watchdog.h"

/// The allocator, jemalloc, reads its settings from this name before main() begins.
extern "C" {
const char* malloc_conf =
    // Free memory goes back to the system within about a second, also while the member is idle.
    // Otherwise the member would keep what a burst of clients has needed.
    "dirty_decay_ms:1000,max_background_threads:1,"
    // With these two, a member takes no more memory on a machine with many cores or huge pages.
    "narenas:2,thp:never";
/// Null in a build without jemalloc.
[[gnu::weak]] int mallctl(const char*, void*, std::size_t*, void*, std::size_t);
}

namespace {

constexpr std::uint32_t kDrainMs = 2000;
constexpr std::uint32_t kStopMs = 2000;
/// How long an end without the destructors waits until the last log lines are written.
constexpr std::uint32_t kLastLinesMs = 200;
constexpr int kExitWrongSetting = 2;  // the systemd unit does not restart a member then

/// Not by malloc_conf: that early, a static C library still asks for an executable stack, which
/// MemoryDenyWriteExecute= of the systemd unit refuses.
void start_allocator_thread() {
  bool on = true;
  if (mallctl != nullptr) mallctl("background_thread", nullptr, nullptr, &on, sizeof on);
}

/// Blocks SIGTERM, SIGINT, SIGHUP, SIGUSR1 and SIGUSR2 in this thread and in all threads that it
/// starts, so that only wait_for_end() receives them, and EndWhileOpening before it. Ignores
/// SIGPIPE: a write to a broken connection then returns an error instead of ending the process.
sigset_t block_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGHUP);
  sigaddset(&signals, SIGUSR1);
  sigaddset(&signals, SIGUSR2);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  signal(SIGPIPE, SIG_IGN);
  return signals;
}

/// Waits for SIGTERM or SIGINT, and returns which one came. Meanwhile it looks for new
/// certificates. SIGHUP comes when a terminal closes, or from somebody who expects the
/// configuration to be read again. Tools that rotate logs send SIGUSR1 or SIGUSR2. None of that is
/// a reason to end a member, so it is only logged.
int wait_for_end(const sigset_t& signals, server::LogSink& lines) {
  constexpr timespec kLookAgain{.tv_sec = 5, .tv_nsec = 0};
  for (;;) {
    const int number = sigtimedwait(&signals, nullptr, &kLookAgain);
    if (number == SIGTERM || number == SIGINT) return number;
    server::refresh_certificates(lines);
    if (number == SIGHUP) {
      lines.write(
          server::LogLevel::kInfo, "SIGHUP ignored",
          {{"reason", "flags are read at start only, and new certificates are found without it"}});
    } else if (number == SIGUSR1 || number == SIGUSR2) {
      lines.write(server::LogLevel::kInfo,
                  number == SIGUSR1 ? "SIGUSR1 ignored" : "SIGUSR2 ignored",
                  {{"reason", "a member logs to stderr, and has no file to open again"}});
    }
  }
}

/// Ends the process if SIGTERM or SIGINT comes while the data directory is being opened. That may
/// take minutes, and nothing is served yet. What is half done then is as after a crash.
class EndWhileOpening {
 public:
  explicit EndWhileOpening(server::LogSink& lines) : thread_([&lines] { wait(lines); }) {}
  /// A signal to the thread itself says that the directory is open.
  ~EndWhileOpening() {
    pthread_kill(thread_.native_handle(), SIGTERM);
    thread_.join();
  }

 private:
  static void wait(server::LogSink& lines) {
    sigset_t ends;
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    siginfo_t info{};
    while (sigwaitinfo(&ends, &info) < 0) {
    }
    if (info.si_pid == ::getpid()) return;
    lines.write(server::LogLevel::kInfo, "stopped while the data directory was being opened",
                {{"signal", static_cast<std::uint64_t>(info.si_signo)}});
    lines.wait_until_written(kLastLinesMs);
    ::_exit(0);
  }

  std::thread thread_;
};

void tell_systemd(const char* state, server::LogSink& lines) {
  const base::Status status = server::notify_systemd(state);
  if (status.is_ok()) return;
  lines.write(server::LogLevel::kWarn, "cannot notify systemd",
              {{"state", std::string(state)}, {"reason", status.to_string()}});
}

/// Feeds the watchdog of systemd, but only if the loop and the door have both turned since the last
/// time. It has a thread that reads no file: a restart would not help against a disk that hangs.
class SystemdWatchdog {
 public:
  SystemdWatchdog(const server::Activities& activities, server::LogSink& lines) {
    if (const std::uint64_t limit_ms = server::systemd_watchdog_ms(); limit_ms != 0) {
      const std::chrono::milliseconds pause(std::clamp<std::uint64_t>(limit_ms / 4, 1, 5000));
      thread_ = std::thread([&activities, &lines, pause, ended = end_.get_future()] {
        pthread_setname_np(pthread_self(), "systemd");
        std::uint64_t loop_ms = 0, door_ms = 0;
        while (ended.wait_for(pause) == std::future_status::timeout) {
          const std::uint64_t loop = activities.loop.at_ms, door = activities.door.at_ms;
          if (loop <= loop_ms || door <= door_ms) continue;
          loop_ms = loop;
          door_ms = door;
          tell_systemd("WATCHDOG=1", lines);
        }
      });
    }
  }
  ~SystemdWatchdog() {
    end_.set_value();
    if (thread_.joinable()) thread_.join();
  }

 private:
  std::promise<void> end_;
  std::thread thread_;
};

/// Logs a warning if the limit of open files restricts this member. Returns false if the limit is
/// too low to run at all.
bool check_open_files(server::LogSink& lines) {
  const base::OpenFiles files = base::open_files();
  if (files.limit < base::kFewestOpenFiles) {
    lines.write(server::LogLevel::kError, "cannot start",
                {{"reason", "this process may open " + std::to_string(files.limit) +
                                " files, a member needs " + std::to_string(base::kFewestOpenFiles) +
                                ": raise the limit (ulimit -n, LimitNOFILE= of systemd)"}});
    return false;
  }
  if (files.limit < base::kEnoughOpenFiles) {
    lines.write(server::LogLevel::kWarn, "few open files allowed",
                {{"limit", files.limit},
                 {"wanted", base::kEnoughOpenFiles},
                 {"effect", "fewer clients can connect"},
                 {"advice", "raise the limit (ulimit -n, LimitNOFILE= of systemd)"}});
  }
  return true;
}

/// Logs a warning for each setting that is most likely a slip. None keeps the member from starting.
void warn_of_slips(const server::Config& config, server::LogSink& lines) {
  for (const auto& [name, meant] : base::unknown_variables(environ, server::environment_names())) {
    lines.write(
        server::LogLevel::kWarn, "unknown environment variable",
        {{"name", name},
         {"effect", std::string("it is ignored")},
         {"advice", meant.empty() ? "see holdfastd --help" : "did you mean " + meant + "?"}});
  }
  for (const auto& [flag, value] :
       {std::pair{"--name", config.name}, std::pair{"--data-dir", config.data_dir},
        std::pair{"--cluster-token", config.cluster_token}}) {
    if (base::trimmed(value) == value) continue;
    lines.write(server::LogLevel::kWarn, "a value begins or ends with white space",
                {{"flag", std::string(flag)},
                 {"value", value},
                 {"effect", std::string("the white space is part of the value")}});
  }
}

/// Only a playground sets this variable.
void serve_only_owners() {
  const char* listed = std::getenv(net::kOwnersVariable);
  std::vector<uid_t> owners;
  for (const std::string& each : base::split_list(listed == nullptr ? "" : listed))
    owners.push_back(static_cast<uid_t>(std::strtoul(each.c_str(), nullptr, 10)));
  net::serve_only_accounts(std::move(owners));
}

void start(std::vector<std::thread>& threads, server::Node& node) {
  for (auto& role : node.roles()) {
    threads.emplace_back([role = std::move(role)] {
      pthread_setname_np(pthread_self(), role.name.c_str());
      role.run();
    });
  }
}

/// Ends the threads. Returns false if one of them hangs in a call to the disk. The process can end
/// without that thread, because no answer was given that depends on its unfinished work.
bool stop(server::Node& node, std::vector<std::thread>& threads) {
  node.stop();
  if (!node.wait_until_stopped(kStopMs)) return false;
  for (auto& thread : threads) thread.join();
  return true;
}

/// Runs the member until SIGTERM or SIGINT. Returns the exit code.
int serve(const server::Config& config, server::Node& node, server::LogSink& lines,
          const sigset_t& signals) {
  const base::Status status = node.wait_until_listening();
  if (!status.is_ok()) {
    lines.write(server::LogLevel::kError, "cannot listen",
                {{"reason", base::cause_of(status)},
                 {"advice", server::listening_advice(config, status.detail())}});
    return 1;
  }
  lines.write(server::LogLevel::kInfo, "listening",
              {{"client", config.listen_client.to_string()},
               {"peer", config.listen_peer.to_string()},
               {"http", config.listen_http.to_string()},
               {"etcd", config.etcd_address()},
               {"version", std::string(HOLDFAST_VERSION)},
               {"pid", static_cast<std::uint64_t>(::getpid())},
               {"commit", std::string(base::commit())}});
  // Not only once there is a leader: whoever starts the members one by one would wait for ever.
  tell_systemd("READY=1", lines);
  const SystemdWatchdog watchdog(node.shared().activities, lines);
  const int signal_number = wait_for_end(signals, lines);
  tell_systemd("STOPPING=1", lines);
  lines.write(server::LogLevel::kInfo, "shutting down",
              {{"signal", static_cast<std::uint64_t>(signal_number)}});
  const bool drained = node.drain(kDrainMs);
  lines.write(server::LogLevel::kInfo, "drained", {{"complete", drained}});
  return 0;
}

/// The second half of --print-config. Returns the exit code.
int check_printed(const server::Config& config) {
  std::fflush(stdout);
  base::forbid_core_dumps();
  std::vector<std::string> warnings;
  const base::Status status = server::preflight(config, warnings);
  if (!status.is_ok() && !config.overridden.empty()) warnings.push_back(config.overridden);
  for (const std::string& each : warnings)
    std::fprintf(stderr, "holdfastd: warning: %s\n", base::printable(each).c_str());
  if (status.is_ok()) return 0;
  std::fprintf(stderr, "holdfastd: %s\n", base::printable(status.detail()).c_str());
  return kExitWrongSetting;
}

int run(const server::Config& config, const sigset_t& signals) {
  // Both are on the heap, so that they can be left to threads that hang (see the end of this
  // function).
  auto faults = std::make_unique<server::FaultPlane>();
  auto lines = std::make_unique<server::LogSink>(server::LogOptions{
      .node = config.name,
      .format = config.log_format,
      .level = config.log_level,
      .blocked = &faults->process().block_lines,
      .priorities = server::is_journal(STDERR_FILENO, std::getenv("JOURNAL_STREAM"))});
  warn_of_slips(config, *lines);
  if (!check_open_files(*lines)) return 1;
  const auto refuse = [&](const base::Status& status) {
    lines->write(server::LogLevel::kError, "cannot start",
                 {{"reason", base::cause_of(status)}, {"note", config.overridden}});
    return server::is_wrong_setting(status) ? kExitWrongSetting : 1;
  };
  if (const base::Status status = server::check_ports_and_paths(config); !status.is_ok())
    return refuse(status);
  if (const base::Status status = server::check_parent_directory(config); !status.is_ok())
    return refuse(status);
  if (const base::Status status = server::use_certificates(config, *faults); !status.is_ok())
    return refuse(status);
  auto opened = [&] {
    const EndWhileOpening listening(*lines);
    return server::Node::open(config, *lines, *faults, server::end_process);
  }();
  if (!opened) return refuse(opened.status());
  server::Node& node = *opened.value();
  std::vector<std::thread> threads;
  start(threads, node);
  const int exit_code = serve(config, node, *lines, signals);
  const bool stopped = stop(node, threads);
  lines->write(server::LogLevel::kInfo, "stopped", {{"clean", stopped}});
  if (stopped) return exit_code;
  lines->wait_until_written(kLastLinesMs);
  lines.release();  // the threads that hang still use both
  faults.release();
  ::_exit(exit_code);
}

}  // namespace

int main(int argc, char** argv) {
  serve_only_owners();
  const auto getenv = [](const char* name) -> const char* { return std::getenv(name); };
  start_allocator_thread();
  base::raise_open_files_limit();
  if (const auto exit_code = server::run_offline(argc, argv, getenv)) return *exit_code;
  const sigset_t signals = block_signals();
  server::CommandLine line = server::parse_command_line(argc, argv, getenv);
  if (!line.config) {
    std::fputs(line.text.c_str(), line.exit_code == 0 ? stdout : stderr);
    return base::flush_output("holdfastd",
                              line.printed ? check_printed(*line.printed) : line.exit_code);
  }
  if (!line.config->certs.empty()) base::forbid_core_dumps();
  line.config->join |= server::is_marked_as_waiting(line.config->data_dir);
  return run(*line.config, signals);
}
