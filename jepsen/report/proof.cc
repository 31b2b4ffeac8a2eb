#include "jepsen/report/proof.h"

#include <algorithm>
#include <map>

#include "jepsen/report/page.h"
#include "jepsen/report/timeline.h"

namespace jepsen {
namespace {

constexpr double kProofBar = 22, kProofMargin = 12;

/// Its sides are in percent of the width, and its top is in pixels.
struct Box {
  double left, width, top;
};

std::string in_pixels(const char* name, double number) {
  return std::string(" ") + name + "=" + std::to_string(static_cast<int>(number));
}
std::string in_percent(const char* name, double number) {
  return std::string(" ") + name + "=" + short_number(number) + "%";
}

/// Arrows that lead down keep to the right of the bars, and those that lead up to the left. So the
/// two of a short cycle do not cover each other.
std::string draw_arrow(const Box& from, const Box& to, const std::string& label) {
  const bool leads_down = from.top < to.top;
  const double part = leads_down ? 0.8 : 0.15, along = leads_down ? 0.4 : 0.3;
  const double x1 = from.left + part * from.width, x2 = to.left + part * to.width;
  const double y1 = from.top + (leads_down ? kProofBar : 0),
               y2 = to.top + (leads_down ? 0 : kProofBar);
  return "<line class=arrow" + in_percent("x1", x1) + in_pixels("y1", y1) + in_percent("x2", x2) +
         in_pixels("y2", y2) +
         " marker-end=\"url(#head)\"/><text class=\"ink halo\" text-anchor=middle" +
         in_percent("x", x1 + along * (x2 - x1)) + in_pixels("y", y1 + along * (y2 - y1) + 4) +
         ">" + escaped(label) + "</text>\n";
}

}  // namespace

std::string draw_proof(const History& history, const Finding& finding) {
  if (finding.witness.empty()) return "";
  const double row = finding.arrows.empty() ? 30 : 90;
  const auto columns = columns_of(history, finding.witness);
  const double step = 98 / static_cast<double>(columns.size());
  std::map<std::uint32_t, Box> boxes;
  std::string svg =
      "<marker id=head viewBox=\"0 0 8 8\" refX=8 refY=4 markerWidth=7 markerHeight=7 orient=auto>"
      "<path class=ink d=\"M0 0L8 4L0 8z\"/></marker>\n";
  double top = kProofMargin;
  for (const std::uint32_t number : finding.witness) {
    const Operation& call = history.operations[number];
    const auto from = static_cast<double>(columns.at(call.invoked));
    const auto to = static_cast<double>(columns.at(call.returned));
    const Box& box = boxes[number] = {1.5 + from * step, (to + 1 - from) * step - 1, top};
    svg += draw_bar(history, call,
                    in_percent("x", box.left) + in_pixels("y", top) +
                        in_percent("width", box.width) + in_pixels("height", kProofBar),
                    std::ranges::count(finding.culprits, number) > 0,
                    "process " + history.process_name(call.process) + " ");
    top += row;
  }
  for (const ProofArrow& arrow : finding.arrows)
    svg += draw_arrow(boxes.at(arrow.from), boxes.at(arrow.to), arrow.label);
  return "<svg class=proof width=100%" + in_pixels("height", top - row + kProofBar + kProofMargin) +
         " role=img aria-label=\"the anomaly\">\n" + svg + "</svg>\n" +
         legend_of_bars(!finding.culprits.empty()) +
         (finding.arrows.empty() ? ""
                                 : "<p class=faint>An arrow leads to a call that must come later. "
                                   "They form a cycle, so no order is possible.</p>\n");
}

}  // namespace jepsen
