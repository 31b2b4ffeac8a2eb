#include "jepsen/nodes/process_tree.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>
#include <sstream>

namespace jepsen {
namespace {

constexpr int kKillAll = SIGTERM, kAskAll = SIGUSR1;  // what a keeper is told

struct Descendant {
  lab::ProcessId id;
  char state = 0;  // as in ps
};

/// Without zombies.
std::vector<Descendant> descendants_of(pid_t root) {
  std::multimap<pid_t, std::pair<pid_t, char>> children;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc", error)) {
    const auto pid = static_cast<pid_t>(std::strtol(entry.path().filename().c_str(), nullptr, 10));
    if (pid == 0) continue;
    const auto stat = lab::read_file(entry.path() / "stat");
    if (!stat) continue;
    char state = 0;
    pid_t parent = 0;
    if (std::istringstream(stat->substr(stat->rfind(')') + 1)) >> state >> parent)
      children.emplace(parent, std::pair(pid, state));
  }
  std::vector<Descendant> all;
  for (std::vector<pid_t> parents = {root}; !parents.empty();) {
    const pid_t parent = parents.back();
    parents.pop_back();
    while (const auto child = children.extract(parent)) {
      const auto [pid, state] = child.mapped();
      parents.push_back(pid);
      if (const auto id = lab::find_process(pid)) all.push_back({*id, state});
    }
  }
  return all;
}

void signal_descendants(pid_t root, int signal) {
  for (const Descendant& each : descendants_of(root)) lab::send_signal(each.id, signal);
}

/// Looks again until it finds no new one, since a process may fork just before its signal comes.
std::size_t stop_descendants(pid_t root) {
  std::set<pid_t> stopped;
  for (bool has_found = true; has_found;) {
    has_found = false;
    for (const Descendant& each : descendants_of(root)) {
      if (!stopped.contains(each.id.pid) && lab::send_signal(each.id, SIGSTOP))
        has_found = stopped.insert(each.id.pid).second;
    }
  }
  return stopped.size();
}

/// No process sees another one die. One that cannot be killed is left behind after some seconds.
void kill_own_descendants() {
  constexpr int kLooks = 2000, kLookUs = 2000;
  (void)stop_descendants(getpid());
  for (int look = 0; look < kLooks; ++look) {
    signal_descendants(getpid(), SIGKILL);
    usleep(kLookUs);
    pid_t reaped = 0;
    while ((reaped = waitpid(-1, nullptr, WNOHANG)) > 0) continue;
    if (reaped < 0) return;
  }
}

std::vector<std::string> keeper_words(const std::string& line, const std::vector<int>& pipes) {
  std::vector<std::string> words = {lab::self_path(), kKeeperVerb, std::to_string(getpid()), line};
  for (const int each : pipes) words.push_back(std::to_string(each));
  return words;
}

/// Returns the exit code of the command, as a shell tells it.
int keep(pid_t command, const sigset_t& awaited) {
  int exit_code = 0;
  bool is_asked = false;
  for (int signal = 0; signal != kKillAll && (exit_code == 0 || is_asked);) {
    signal = sigwaitinfo(&awaited, nullptr);
    if (signal == kAskAll) {
      is_asked = true;
      signal_descendants(getpid(), SIGTERM);
    }
    int status = 0;
    pid_t reaped = 0;
    while ((reaped = waitpid(-1, &status, WNOHANG)) > 0) {
      if (reaped == command)
        exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    }
    if (reaped < 0) return exit_code;
  }
  kill_own_descendants();
  return exit_code;
}

}  // namespace

ProcessTree::ProcessTree(const std::string& line, const std::vector<std::string>& variables,
                         const std::string& log_path, const std::vector<int>& pipes)
    : log_path_(log_path),
      keeper_(keeper_words(line, pipes), variables, log_path, /*is_bound=*/false, pipes) {}

ProcessTree::~ProcessTree() {
  if (const auto keeper = keeper_.pid()) ::kill(*keeper, kKillAll);
  while (!has_ended()) usleep(500);
}

std::size_t ProcessTree::pause() {
  const auto keeper = keeper_.pid();
  return keeper ? stop_descendants(*keeper) : 0;
}

bool ProcessTree::is_paused() {
  const auto keeper = keeper_.pid();
  // A process waits in the state D if its child of vfork() was stopped.
  return keeper && std::ranges::all_of(descendants_of(*keeper), [](const Descendant& each) {
           return each.state == 'T' || each.state == 't' || each.state == 'D';
         });
}

void ProcessTree::resume() {
  if (const auto keeper = keeper_.pid()) signal_descendants(*keeper, SIGCONT);
}

void ProcessTree::ask_to_end() {
  if (const auto keeper = keeper_.pid()) ::kill(*keeper, kAskAll);
}

bool ProcessTree::has_socket() {
  namespace fs = std::filesystem;
  const auto keeper = keeper_.pid();
  if (!keeper) return false;
  for (const Descendant& each : descendants_of(*keeper)) {
    std::error_code error, gone;
    const fs::path folder = "/proc/" + std::to_string(each.id.pid) + "/fd";
    for (fs::directory_iterator at(folder, error), end; at != end; at.increment(error))
      if (fs::is_socket(at->path(), gone)) return true;
    if (error == std::errc::permission_denied) return true;  // it hides what it has
  }
  return false;
}

std::string ProcessTree::ending() {
  const std::string failure = keeper_.failure();
  return failure.empty() ? "exited with code 0; read " + log_path_ : failure;
}

int run_keeper(int argc, char** argv) {
  constexpr int kParent = 2, kLine = 3, kPipes = 4;
  const auto number = [&](int word) {
    return static_cast<int>(std::strtol(argv[word], nullptr, 10));
  };
  sigset_t awaited, before;
  sigemptyset(&awaited);
  for (const int each : {SIGCHLD, kKillAll, kAskAll}) sigaddset(&awaited, each);
  sigprocmask(SIG_BLOCK, &awaited, &before);
  // With another name, it outlives `killall -9 holdfast-jepsen`.
  if (argc <= kLine || prctl(PR_SET_NAME, "jepsen-keeper") != 0 ||
      prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 || prctl(PR_SET_PDEATHSIG, kKillAll) != 0 ||
      getppid() != number(kParent))
    return 2;
  const pid_t command = fork();
  for (int word = kPipes; word < argc; ++word) {
    if (command == 0) dup2(number(word), word - kPipes);
    close(number(word));
  }
  if (command != 0) return command < 0 ? 1 : keep(command, awaited);
  setsid();
  std::signal(SIGPIPE, SIG_DFL);
  sigprocmask(SIG_SETMASK, &before, nullptr);
  execl("/bin/sh", "sh", "-c", argv[kLine], nullptr);
  _exit(127);
}

}  // namespace jepsen
