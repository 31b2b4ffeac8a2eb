// Starts processes that end together with the process that started them, and names processes in a
// way that never means another one. Any thread, but spawn() only on the main thread (see below).
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"

namespace lab {

/// Names one process for ever. The kernel may give a pid to another process later, but not with the
/// same start time (clock ticks since boot, from /proc/PID/stat).
struct ProcessId {
  pid_t pid = 0;
  std::uint64_t start_time = 0;
  explicit operator bool() const { return pid > 0; }
  bool operator==(const ProcessId&) const = default;
};

/// The process that has this pid now. Nothing if there is none, or if it is a zombie.
std::optional<ProcessId> find_process(pid_t pid);
bool is_alive(const ProcessId& process);
/// Signals exactly this process, and never another one with the same pid. Returns whether it was
/// there.
bool send_signal(const ProcessId& process, int signal);

struct Spawn {
  std::vector<std::string> argv;  // argv[0]: the program's path
  std::string log_path;  // stdout and stderr are appended to this file; empty: they are inherited
  bool dies_with_parent = true;  // the kernel kills it when this process ends, even by kill -9
  bool own_session = false;      // true: a session of its own; false: only a process group
  std::string launcher = "";     // the program that calls run_child(); empty: this one
};
/// Starts a program. With dies_with_parent, the kernel kills the program when the *thread* that
/// called spawn() ends. So that thread must live as long as this process, and only the main thread
/// does. Errors: kIo, naming the program.
base::Result<ProcessId> spawn(const Spawn& how);

/// Carries out `holdfast lab-child PARENT_PID PROGRAM ARGUMENT…`, which spawn() starts for
/// dies_with_parent. It asks the kernel to be killed when its parent ends, and then turns into the
/// program. Returns an exit code only if that fails. Each program that calls spawn() must hand this
/// verb on to this function.
int run_child(int argc, char** argv);
inline constexpr char kChildVerb[] = "lab-child";

/// The path of the running program.
std::string self_path();
/// The path of holdfastd: what the environment variable HOLDFASTD names, or else `holdfastd` in the
/// folder of this program. Errors: kInvalidArgument, which says where it was looked for.
base::Result<std::string> find_server_program();

/// Reads a whole file, or stops soon after `enough` bytes. Errors: kIo, naming the path, also if
/// the file is missing.
base::Result<std::string> read_file(const std::string& path, std::size_t enough = SIZE_MAX);

}  // namespace lab
