#include "cli/command/child.h"

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>

#include "base/check.h"

extern char** environ;

namespace client::ctl {
namespace {

std::vector<std::string> environment_with(const Variables& variables) {
  std::vector<std::string> environment;
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string text = *each;
    bool replaced = text.starts_with("HOLDFAST_PASSWORD=");  // it is for this program only
    for (const auto& [name, value] : variables) replaced = replaced || text.starts_with(name + "=");
    if (!replaced) environment.push_back(text);
  }
  for (const auto& [name, value] : variables) environment.push_back(name + "=" + value);
  return environment;
}

/// The form in which the system takes words. It points into `words`.
std::vector<char*> pointers_to(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  return pointers;
}

base::Status cannot_run(const std::vector<std::string>& command, int error) {
  return {base::Code::kInvalidArgument,
          "cannot run \"" + command.front() + "\": " + std::strerror(error)};
}

}  // namespace

base::Status become(const std::vector<std::string>& command, const Variables& variables) {
  std::vector<std::string> words = command, environment = environment_with(variables);
  // A program inherits which signals are ignored, and main() ignores this one.
  const auto before = std::signal(SIGPIPE, SIG_DFL);
  ::execvpe(words.front().c_str(), pointers_to(words).data(), pointers_to(environment).data());
  const int error = errno;
  (void)std::signal(SIGPIPE, before);
  return cannot_run(command, error);
}

Child::~Child() {
  if (!runs()) return;
  signal(SIGKILL);
  (void)wait();
}

base::Status Child::start(const std::vector<std::string>& command, const Variables& variables,
                          Group group) {
  CHECK(pid_ == 0 && !command.empty(), "a child is started once");
  std::vector<std::string> words = command, environment = environment_with(variables);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  sigset_t defaults;
  sigemptyset(&defaults);
  for (const int each : {SIGINT, SIGTERM, SIGPIPE}) sigaddset(&defaults, each);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setsigdefault(&attributes, &defaults);
  group_ = group;
  const int own_group = group == Group::kOwn ? POSIX_SPAWN_SETPGROUP : 0;
  posix_spawnattr_setflags(
      &attributes, static_cast<short>(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | own_group));
  const int error = posix_spawnp(&pid_, words.front().c_str(), nullptr, &attributes,
                                 pointers_to(words).data(), pointers_to(environment).data());
  posix_spawnattr_destroy(&attributes);
  if (error == 0) return base::Status::ok();
  pid_ = 0;
  return cannot_run(command, error);
}

int Child::ended(int status) {
  was_killed_ = WIFSIGNALED(status);
  exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  return exit_code_;
}

int Child::poll() {
  if (pid_ <= 0 || exit_code_ >= 0) return exit_code_;
  int status = 0;
  return waitpid(pid_, &status, WNOHANG) == pid_ ? ended(status) : -1;
}

int Child::wait() {
  if (pid_ <= 0 || exit_code_ >= 0) return exit_code_;
  int status = 0;
  pid_t got = 0;
  while ((got = waitpid(pid_, &status, 0)) < 0 && errno == EINTR) {
  }
  return got == pid_ ? ended(status) : exit_code_;
}

bool Child::group_runs() {
  if (runs()) return true;
  if (pid_ <= 0) return false;
  const pid_t any_of_it = group_ == Group::kOwn ? -pid_ : 0;
  pid_t got = 0;
  while ((got = waitpid(any_of_it, nullptr, WNOHANG)) > 0) {
  }
  return got == 0;
}

void Child::signal(int signal) const {
  if (pid_ <= 0) return;
  if (group_ == Group::kOwn) {
    ::kill(-pid_, signal);
  } else if (exit_code_ < 0) {
    ::kill(pid_, signal);
  }
}

}  // namespace client::ctl
