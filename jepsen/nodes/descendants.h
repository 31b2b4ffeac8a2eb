// Finds and signals all processes below one process. Any thread.
#pragma once

#include <cstddef>
#include <filesystem>
#include <vector>

#include "lab/process.h"

namespace jepsen {

struct Descendant {
  lab::ProcessId id;
  char state = 0;  // as in ps

  std::filesystem::path folder() const { return "/proc/" + std::to_string(id.pid); }
};

/// Without zombies.
std::vector<Descendant> descendants_of(pid_t root);
void signal_descendants(pid_t root, int signal);
/// Sends SIGSTOP to all. Returns how many there are.
std::size_t stop_descendants(pid_t root);
/// Whether none of its threads runs, or is within a system call.
bool stands_still(const Descendant& process);

/// What a folder below /proc holds. A process that ends meanwhile is no error.
std::vector<std::filesystem::path> entries_of(const std::filesystem::path& folder);
/// Whether this process may not see its descriptors, as after a change of the user.
bool hides_descriptors(const Descendant& process);

}  // namespace jepsen
