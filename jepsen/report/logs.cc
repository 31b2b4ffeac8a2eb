#include "jepsen/report/logs.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <set>
#include <vector>

#include "base/duration.h"
#include "base/excerpt.h"
#include "jepsen/report/page.h"

namespace jepsen {
namespace {

namespace fs = std::filesystem;

/// A line begins with its time: 2026-11-30T17:17:05.647Z.
std::optional<std::uint64_t> moment_of(const std::string& line) {
  constexpr std::size_t kMoment = 24;
  if (line.size() < kMoment || line[kMoment - 1] != 'Z') return std::nullopt;
  // Without its milliseconds, the time has the form that parse_moment_ms() understands.
  const auto moment = base::parse_moment_ms(line.substr(0, 19) + "Z", 0);
  std::uint64_t ms = 0;
  const auto [at, error] = std::from_chars(line.data() + 20, line.data() + 23, ms);
  if (!moment.is_ok() || error != std::errc() || at != line.data() + 23) return std::nullopt;
  return moment.value() + ms;
}

}  // namespace

std::vector<LogLine> read_logs(const std::string& folder, const History& history) {
  const auto about = history.about.find("started_wall_ms");
  const double start_ms =
      about == history.about.end() ? 0 : std::strtod(about->second.c_str(), nullptr);
  std::vector<LogLine> lines;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder + "/logs", error)) {
    std::ifstream file(entry.path());
    double at_s = 0;
    for (std::string line; std::getline(file, line);) {
      // A line without a time belongs to the line before it.
      const auto moment = moment_of(line);
      if (moment) at_s = (static_cast<double>(*moment) - start_ms) / 1000;
      constexpr std::size_t kMoment = 25;
      lines.push_back({at_s, entry.path().stem().string(), moment ? line.substr(kMoment) : line});
    }
  }
  std::stable_sort(lines.begin(), lines.end(),
                   [](const LogLine& a, const LogLine& b) { return a.at_s < b.at_s; });
  return lines;
}

std::string links_to_logs(const std::string& folder) {
  std::set<std::string> names;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder + "/logs", error))
    if (entry.file_size(error) > 0) names.insert(escaped(entry.path().filename().string()));
  std::string links;
  for (const std::string& name : names) links += " <a href=\"logs/" + name + "\">" + name + "</a>";
  return links.empty() ? "" : "<p>The whole logs:" + links + "</p>\n";
}

std::string html_of(const std::vector<LogLine>& lines) {
  constexpr std::size_t kLines = 800;
  if (lines.empty()) return "";
  std::string html =
      "<h2>Member logs</h2>\n<details><summary>" + std::to_string(lines.size()) + " lines" +
      (lines.size() > kLines ? ", the last " + std::to_string(kLines) + " here" : "") +
      "</summary><div class=wide><table class=logs>\n";
  for (std::size_t i = lines.size() - std::min(lines.size(), kLines); i < lines.size(); ++i) {
    const LogLine& line = lines[i];
    html += "<tr><td class=number>" + short_number(line.at_s) + "</td><td style=\"color: var(--" +
            escaped(line.node) + ")\">" + escaped(line.node) + "</td><td>" +
            escaped(base::excerpt(line.text, 240)) + "</td></tr>\n";
  }
  return html + "</table></div></details>\n";
}

}  // namespace jepsen
