// The forms of the events that are no calls of clients. The checkers rely on them. Pure; any
// thread.
#pragma once

#include <string>

#include "jepsen/history/event.h"

namespace jepsen {

/// Whether a checker or a report knows what this note means. All that a nemesis says counts as
/// known.
bool is_known_note(const Event& note);

/// Which field of a known note is missing or has another type, in words. Empty: none.
std::string flaw_of_note(const Event& note);

}  // namespace jepsen
