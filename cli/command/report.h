// Writes what a command has to say, and returns its exit code.
#pragma once

#include <cstdio>
#include <string>

#include "base/status.h"
#include "cli/command/global.h"
#include "client/outcome.h"

namespace client::ctl {

/// Writes the whole text and returns `exit_code`. If the text cannot be written (a closed pipe, a
/// full disk), this says so on stderr, and kExitOk becomes kExitFailure. Then stderr also says that
/// nothing else has failed. A pipe or a file on stdout gets the exact bytes. A terminal and stderr
/// get base::printable_lines() of them.
int print(std::FILE* to, const std::string& text, int exit_code);

/// Writes "holdfast: " and the text to stderr, on one line.
void note(const std::string& text);
/// The same for people only: if stderr is a terminal, and no JSON is asked for.
void hint(const std::string& text, Format format);
/// Warns on stderr if the command `what` has read a state that a restart has set back.
void warn_of_old_state(const std::string& what, const Header& header);

/// Prints to stderr that the command `what` has failed, and returns the exit code of the error.
int fail(const std::string& what, const base::Status& status, Format format);
/// The same with an exit code of its own, and with a detail that is the whole message.
/// `applied`: for JSON, if the command has had an effect: "yes" or "in part".
int fail_with(int exit_code, const std::string& what, const base::Status& status, Format format,
              const std::string& applied = "");
/// The same for a call. This also prints the id of its trace.
int fail(const std::string& what, const Outcome& outcome, Format format);

/// "holdfast: put: no leader is known: …", followed by what one can do about it. Or the same as
/// JSON, with the session and the sequence for `holdfast resolve` if the outcome is unknown.
std::string failure(const std::string& what, const Outcome& outcome, Format format);

}  // namespace client::ctl
