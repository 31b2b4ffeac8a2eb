// Reads the events of a file, in any form in which programs and editors save them. Any thread.
#pragma once

#include <functional>
#include <istream>
#include <string>

#include "base/status.h"
#include "jepsen/history/event.h"

namespace jepsen {

using TakeEvent = std::function<base::Status(Event event, std::size_t line)>;

/// Reads EDN or JSON, whichever the beginning of the text is: maps one after the other, or one
/// vector of them. The text is UTF-8. It never seeks, so `file`
/// may be a pipe. Events in JSON are never held as a whole. The maps may also be calls
/// (call_lines.h).
///
/// Returns how JSON is cut off, in words; empty: it is not. A run that dies leaves such a file.
/// Errors: kIo; kCorrupt, naming `path` and the line; those of `take`, as they are.
base::Result<std::string> read_events(const std::string& path, std::istream& file,
                                      const TakeEvent& take);

/// The same failure, with its place in front.
base::Status at_line(const std::string& path, std::size_t line, const base::Status& status);

}  // namespace jepsen
