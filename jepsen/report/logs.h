// Merges the members' logs by time. Any thread.
#pragma once

#include <string>
#include <vector>

#include "jepsen/check/finding.h"

namespace jepsen {

struct LogLine {
  double at_s = 0;         // since the run began
  std::string node, text;  // the text without its time
};

/// The lines of the nodes' files in FOLDER/logs, in the order of their times.
std::vector<LogLine> read_logs(const std::string& folder, const History& history);
/// The last lines as HTML, at most some hundred.
std::string html_of(const std::vector<LogLine>& lines);
/// The few lines of each node around the calls of a proof, with these calls between them, as HTML.
std::string lines_around(const std::vector<LogLine>& lines, const History& history,
                         const Finding& finding);
/// A paragraph with a link to each log that is not empty.
std::string links_to_logs(const std::string& folder);

}  // namespace jepsen
