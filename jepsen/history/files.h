// Reads histories from files, and writes them in the formats of other checkers. Any thread.
#pragma once

#include <istream>
#include <optional>
#include <string>

#include "base/status.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// Reads what read_events() reads. A file that is cut off gives a history with a doubt. `keyed`
/// says whether values are [key value]; if it is not set, the first events tell. Errors: kIo;
/// kCorrupt, naming file and line.
base::Result<History> read_history(const std::string& path, std::optional<bool> keyed = {});
/// The same for a file that is open.
base::Result<History> read_history(const std::string& path, std::istream& file,
                                   std::optional<bool> keyed = {});

/// Writes these files into the folder of `path`, which is a history of JSON lines:
/// - history.edn, which Knossos and Elle read;
/// - keys/KEY.edn for each register, without the reads that accept whatever a single member has;
/// - calls.jsonl, with a line for each operation, for checkers that want client, input, call,
///   output and return.
/// Returns how many files it wrote. Errors: those of read_history().
base::Result<std::size_t> export_history(const std::string& path);

}  // namespace jepsen
