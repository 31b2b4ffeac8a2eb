// Reads what is piped into a command.
#pragma once

#include <cstddef>
#include <string>

#include "base/status.h"

namespace client::ctl {

/// On a terminal, says that the command waits for `what`.
void prompt_for(const std::string& what);

/// Reads stdin to its end. `what` is what it holds, for errors. Errors: kTooLarge if there are more
/// than `most` bytes; kInvalidArgument if stdin cannot be read.
base::Result<std::string> read_stdin(std::size_t most, const std::string& what);

}  // namespace client::ctl
