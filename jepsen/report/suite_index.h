// Writes the page that links to the pages of many runs. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"

namespace jepsen {

/// The result of one run, in numbers.
struct CellResult {
  std::string name, verdict, why;
  /// The verdict is unknown, and all checkers but that of coverage are content. That happens, for
  /// example, if the machine stands still for a second before the first fault.
  bool only_lacks_coverage = false;
  std::uint64_t operations = 0, ok = 0, unknown = 0;
  /// `bounded` counts the faults during which writes may fail only for a limited time.
  std::uint64_t faults = 0, bounded = 0;
  std::uint64_t longest_ms = 0;  // the longest time without a write during those
  std::uint64_t took_ms = 0;
};

/// Writes FOLDER/index.html; each run's page is FOLDER/NAME/index.html. Errors: kIo.
base::Status write_suite_index(const std::string& folder, const std::string& title,
                               const std::vector<CellResult>& results);

}  // namespace jepsen
