#include "jepsen/report/logs.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/duration.h"
#include "base/excerpt.h"
#include "base/text.h"
#include "jepsen/nodes/timed_log.h"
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

/// A line without a node is one of the run itself.
std::string table_of_lines(std::span<const LogLine> lines) {
  std::string html = "<div class=wide><table class=logs>\n";
  for (const LogLine& line : lines) {
    const std::string text = escaped(base::printable(base::excerpt(line.text, 240)));
    html += "<tr><td class=number>" +
            seconds(static_cast<std::uint64_t>(std::max(line.at_s, 0.0) * 1e9)) +
            "</td><td style=\"color: var(--" + escaped(line.node) + ")\">" + escaped(line.node) +
            "</td><td>" + (line.node.empty() ? "<b>" + text + "</b>" : text) + "</td></tr>\n";
  }
  return html + "</table></div>";
}

}  // namespace

std::vector<LogLine> read_logs(const std::string& folder, const History& history) {
  const auto about = history.about.find("started_wall_ms");
  const double start_ms =
      about == history.about.end() ? 0 : std::strtod(about->second.c_str(), nullptr);
  const bool is_own = history.about.contains("own_store");
  std::vector<LogLine> lines;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder + "/logs", error)) {
    const std::string node = entry.path().stem();
    if (is_own && !node.starts_with('n')) continue;
    std::ifstream file(entry.path());
    double at_s = 0, burst_s = 0;
    std::size_t burst = 0;
    for (std::string line; std::getline(file, line);) {
      // A line without a time belongs to the line before it.
      std::string_view text = line;
      if (is_own) {
        at_s = take_time(text).value_or(at_s);
      } else if (const auto moment = moment_of(line)) {
        constexpr std::size_t kMoment = 25;
        at_s = (static_cast<double>(*moment) - start_ms) / 1000;
        text.remove_prefix(std::min(kMoment, text.size()));
      }
      // Nobody reads a flood on the page, and it would take gigabytes.
      constexpr std::size_t kMostASecond = 2000;
      if (at_s >= burst_s + 1) burst_s = at_s, burst = 0;
      if (is_own && ++burst > kMostASecond) continue;
      if (burst == kMostASecond) text = "… only its file has the rest of this second";
      lines.push_back({at_s, node, base::excerpt(text, 1000)});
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
  return "<h2>Logs</h2>\n<details><summary>" + std::to_string(lines.size()) + " lines" +
         (lines.size() > kLines ? ", the last " + std::to_string(kLines) + " here" : "") +
         "</summary>" + table_of_lines(std::span(lines).last(std::min(lines.size(), kLines))) +
         "</details>\n";
}

std::string lines_around(const std::vector<LogLine>& lines, const History& history,
                         const Finding& finding) {
  // The damage follows the first call, and may show only much later.
  constexpr std::size_t kBefore = 3, kAfter = 10;
  if (lines.empty() || finding.until_ns == 0) return "";
  const auto in_s = [](std::uint64_t ns) { return static_cast<double>(ns) / 1e9; };
  std::vector<LogLine> shown;
  std::vector<double> moments = {in_s(finding.from_ns), in_s(finding.until_ns)};
  if (finding.cause) moments.push_back(in_s(history.operations[*finding.cause].invoked_ns));
  for (const std::uint32_t number : finding.witness) {
    const Operation& call = history.operations[number];
    shown.push_back(
        {in_s(call.invoked_ns), "",
         "process " + history.process_name(call.process) + " " + describe_call(history, call)});
  }
  std::set<const LogLine*> chosen;
  for (const double at_s : moments) {
    const auto next = std::ranges::lower_bound(lines, at_s, {}, &LogLine::at_s);
    std::map<std::string, std::size_t> before, after;
    for (auto at = std::make_reverse_iterator(next); at != lines.rend(); ++at)
      if (++before[at->node] <= kBefore) chosen.insert(&*at);
    const std::size_t most = at_s == moments[1] ? kBefore : kAfter;
    for (auto at = next; at != lines.end(); ++at)
      if (++after[at->node] <= most) chosen.insert(&*at);
  }
  std::map<std::string, std::size_t> left_out;
  for (const LogLine* line = *chosen.begin(); line <= *chosen.rbegin(); ++line) {
    if (!chosen.contains(line)) {
      if (left_out.contains(line->node)) ++left_out[line->node];
      continue;
    }
    if (const std::size_t count = std::exchange(left_out[line->node], 0); count > 0)
      shown.push_back({line->at_s, line->node, "… after " + count_of(count, "more line") + ":"});
    shown.push_back(*line);
  }
  std::ranges::stable_sort(shown, {}, &LogLine::at_s);
  return "<details open><summary>What the nodes printed around these calls</summary>" +
         table_of_lines(shown) + "</details>\n";
}

}  // namespace jepsen
