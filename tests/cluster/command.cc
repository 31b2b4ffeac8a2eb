#include "tests/cluster/command.h"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/clock.h"
#include "lab/process.h"
#include "tests/cluster/lateness.h"
#include "tests/runner/paths.h"

namespace cluster {

std::uint32_t time_scale() {
  const char* value = std::getenv("HOLDFAST_TIME_SCALE");
  const int scale = value == nullptr ? 1 : std::atoi(value);
  return scale < 1 ? 1 : static_cast<std::uint32_t>(scale);
}

std::uint64_t now_ms() {
  return base::boot_ms();
}

bool wait_until(const std::function<bool()>& holds) {
  return note_wait(wait_until(kPatienceMs * time_scale(), holds));
}

bool wait_until(std::uint64_t timeout_ms, const std::function<bool()>& holds) {
  const std::uint64_t end = now_ms() + timeout_ms;
  while (!holds()) {
    if (now_ms() >= end) return false;
    usleep(10'000);
  }
  return true;
}

std::string holdfast_path() {
  return paths::programs() + "/holdfast";
}
std::string holdfastd_path() {
  return paths::programs() + "/holdfastd";
}

Scratch::Scratch() {
  // The directory is made beside the binaries. Temporary folders are often in memory, where a sync
  // does nothing.
  path_ = paths::programs() + "/cluster-XXXXXX";
  if (mkdtemp(path_.data()) == nullptr) ADD_FAILURE() << "cannot make " << path_;
}
Scratch::~Scratch() {
  std::error_code error;
  std::filesystem::remove_all(path_, error);
}

std::string read_file(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path, std::ios::binary).rdbuf();
  return std::move(text).str();
}

Ended run(const std::vector<std::string>& argv, const std::vector<std::string>& environment,
          std::uint64_t timeout_ms, const std::string& input) {
  const Scratch scratch;
  const std::string in = scratch.path() + "/in", out = scratch.path() + "/out",
                    err = scratch.path() + "/err";
  std::ofstream(in, std::ios::binary) << input;
  // A shell redirects input and output, and then replaces itself by the program. So the pid is the
  // program's.
  std::vector<std::string> words = {"/bin/sh", "-c",
                                    "exec env \"$@\" <\"$0\" >\"$0.out\" 2>\"$0.err\"", in};
  words.insert(words.end(), environment.begin(), environment.end());
  words.insert(words.end(), argv.begin(), argv.end());
  Ended ended;
  const std::uint64_t started = now_ms();
  const auto process = lab::spawn({words, "", false, false});
  if (!process.is_ok()) {
    ended.err = process.status().to_string();
    return ended;
  }
  const pid_t pid = process.value().pid;
  int status = 0;
  const bool in_time =
      wait_until(timeout_ms, [&] { return waitpid(pid, &status, WNOHANG) == pid; });
  if (!note_wait(in_time)) {
    kill(pid, SIGKILL);
    waitpid(pid, &status, 0);
  } else {
    ended.exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  }
  ended.took_ms = now_ms() - started;
  ended.out = read_file(in + ".out");
  ended.err = read_file(in + ".err");
  return ended;
}

std::uint64_t resident_bytes(pid_t pid) {
  std::ifstream file("/proc/" + std::to_string(pid) + "/statm");
  std::uint64_t size = 0, resident = 0;
  file >> size >> resident;
  return resident * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

}  // namespace cluster
