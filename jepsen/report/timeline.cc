#include "jepsen/report/timeline.h"

#include <algorithm>
#include <map>

#include "base/excerpt.h"
#include "jepsen/check/finding.h"
#include "jepsen/report/page.h"

namespace jepsen {
namespace {

std::string attribute(const char* name, std::size_t pixels) {
  return std::string(" ") + name + "=" + std::to_string(pixels);
}

}  // namespace

/// The inner svg cuts off a text that is longer than its bar.
std::string draw_bar(const History& history, const Operation& operation, const std::string& box,
                     bool is_marked, const std::string& before) {
  const End told = told_end(history, operation);
  const bool is_ok = told == End::kOk, has_failed = told == End::kFail;
  const std::string colour = is_marked ? "bad" : is_ok ? "ok" : has_failed ? "fail" : "info";
  const std::string end = is_ok ? "" : has_failed ? "failed: " : "unknown: ";
  return "<svg" + box + "><title>" + escaped(describe(history, operation)) +
         "</title><rect width=100% height=100% rx=3 fill-opacity=.3 fill=\"var(--" + colour +
         ")\"/><text class=ink x=5 y=15>" +
         escaped(before + end + describe_call(history, operation)) + "</text></svg>\n";
}

std::string legend_of_bars(bool has_marks) {
  return std::string("<p class=faint>Each bar is a call, from its beginning to its end. ") +
         (has_marks
              ? "<b style=\"color:var(--bad)\">This colour</b> marks what cannot be explained. "
              : "") +
         "Calls that did not succeed say \"failed\" or \"unknown\".</p>\n";
}

std::map<std::uint32_t, std::size_t> columns_of(const History& history,
                                                const std::vector<std::uint32_t>& operations) {
  std::map<std::uint32_t, std::size_t> columns;
  for (const std::uint32_t number : operations)
    columns[history.operations[number].invoked] = columns[history.operations[number].returned] = 0;
  std::size_t next = 0;
  for (auto& [place, column] : columns) column = next++;
  return columns;
}

std::string draw_timeline(const History& history, const std::vector<std::uint32_t>& operations,
                          const std::vector<std::uint32_t>& marked) {
  constexpr std::size_t kRow = 30, kBar = 22, kMargin = 10, kNames = 120, kNameBytes = 10;
  constexpr std::size_t kRoom = 900, kLeastStep = 70;
  if (operations.empty()) return "";
  std::map<std::uint32_t, std::size_t> columns = columns_of(history, operations), rows;
  for (const std::uint32_t number : operations)
    rows.emplace(history.operations[number].process, rows.size());
  const std::size_t step = std::max(kLeastStep, kRoom / columns.size());
  std::string svg;
  for (const auto& [process, row] : rows) {
    svg += "<text x=6" + attribute("y", kMargin + row * kRow + 15) + ">process " +
           escaped(base::excerpt(history.process_name(process), kNameBytes)) + "</text>\n";
  }
  for (const std::uint32_t number : operations) {
    const Operation& operation = history.operations[number];
    const std::size_t from = columns[operation.invoked], to = columns[operation.returned];
    const std::string box = attribute("x", kNames + from * step) +
                            attribute("y", kMargin + rows[operation.process] * kRow) +
                            attribute("width", (to + 1 - from) * step - kMargin) +
                            attribute("height", kBar);
    svg += draw_bar(history, operation, box, std::ranges::count(marked, number) > 0);
  }
  return "<svg class=timeline" + attribute("width", kNames + columns.size() * step) +
         attribute("height", rows.size() * kRow + kMargin) + " role=img aria-label=timeline>\n" +
         svg + "</svg>\n" + legend_of_bars(!marked.empty());
}

}  // namespace jepsen
