// The process from which all processes of a node or client descend. It kills them when the run ends
// in any way. For a node, it also writes the log, and answers the trapped system calls.
#pragma once

#include <csignal>
#include <cstdint>
#include <string>
#include <vector>

namespace jepsen {

/// What a keeper is told.
inline constexpr int kKillAll = SIGTERM, kAskAll = SIGUSR1, kLookAtDisk = SIGUSR2;

/// How a command is connected. -1 is no descriptor.
struct Wiring {
  int input = -1, output = -1;  // in the place of /dev/null and of the log
  int disk = -1;                // of a Disk
  /// When the run began, by base::boot_us(). 0: the lines of the log get no times.
  std::uint64_t began_us = 0;
};

/// The command line of a keeper for this shell command, whose parent is this process.
std::vector<std::string> keeper_words(const std::string& line, const Wiring& wiring);
/// Carries it out. Returns the exit code of the command, as a shell tells it.
int run_keeper(int argc, char** argv);
inline constexpr char kKeeperVerb[] = "keeper";

}  // namespace jepsen
