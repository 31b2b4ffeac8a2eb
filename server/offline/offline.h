// The commands of holdfastd that run no member, but work on files: `snapshot status`, `snapshot
// restore` and `recover`. Users call them by `holdfast`, which starts holdfastd for them
// (cli/backup/server_program.h). Such a command is part of holdfastd because only holdfastd knows
// the formats of the files.
#pragma once

#include <functional>
#include <optional>

namespace server {

/// Runs the command that the command line names, and returns the exit code. Returns nullopt if it
/// names none of them. Data goes to stdout, everything else to stderr. `getenv`: as for
/// parse_command_line.
std::optional<int> run_offline(int argc, const char* const* argv,
                               const std::function<const char*(const char*)>& getenv);

}  // namespace server
