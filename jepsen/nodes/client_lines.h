// The lines that the user's client reads and writes (docs/jepsen.md). Unlike in the history of a
// run, the key has a field of its own there, and null stands for no value. Pure; any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "jepsen/history/event.h"

namespace jepsen {

std::string line_of_call(const Event& invocation);
/// The end of that call. `reads_lists`: a transaction reads lists, and not registers. Errors:
/// kCorrupt, with what the line should have been.
base::Result<Event> read_answer(const Event& invocation, std::string_view line, bool reads_lists);

}  // namespace jepsen
