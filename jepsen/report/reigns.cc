#include "jepsen/report/reigns.h"

#include <cstdlib>

#include "base/wire_names.h"

namespace jepsen {
namespace {

/// "info n3: became-leader term=4 index=9" of node n3 has the message "became-leader".
bool says(const LogLine& line, const std::string& message) {
  return line.text.find(" " + line.node + ": " + message + " ") != std::string::npos;
}

std::uint64_t term_of(const LogLine& line) {
  constexpr std::string_view kField = " term=";
  const std::size_t at = line.text.find(kField);
  return at == std::string::npos
             ? 0
             : std::strtoull(line.text.c_str() + at + kField.size(), nullptr, 10);
}

/// When each process ended, in the order of time.
std::vector<std::pair<double, std::string>> ends_of(const History& history) {
  std::vector<std::pair<double, std::string>> ends;
  for (const Event& note : history.notes)
    if (note.f == "process-ended")
      ends.emplace_back(static_cast<double>(note.time_ns) / 1e9, note.value.text);
  return ends;
}

}  // namespace

std::vector<Reign> reigns_of(const std::vector<LogLine>& lines, const History& history) {
  std::vector<Reign> reigns;
  bool open = false;  // whether the last reign still goes on
  const auto close = [&](double at_s) {
    if (open) reigns.back().end_s = at_s;
    open = false;
  };
  const auto ends = ends_of(history);
  auto end = ends.begin();
  const auto close_what_died_before = [&](double at_s) {
    for (; end != ends.end() && end->first <= at_s; ++end)
      if (open && reigns.back().node == end->second) close(end->first);
  };
  for (const LogLine& line : lines) {
    close_what_died_before(line.at_s);
    if (says(line, base::event::kBecameLeader)) {
      close(line.at_s);
      reigns.push_back({line.node, term_of(line), line.at_s, line.at_s});
      open = true;
    } else if (says(line, base::event::kSteppedDown) && open && reigns.back().node == line.node) {
      close(line.at_s);
    }
  }
  const double over_s = static_cast<double>(history.end_ns) / 1e9;
  close_what_died_before(over_s);
  close(over_s);
  return reigns;
}

}  // namespace jepsen
