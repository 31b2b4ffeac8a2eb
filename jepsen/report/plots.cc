#include "jepsen/report/plots.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>

#include "jepsen/report/page.h"

namespace jepsen {
namespace {

constexpr double kWidth = 1000, kLeft = 46, kRight = 10;

std::string n(double number) {
  char text[32];
  std::snprintf(text, sizeof text, "%.1f", number);
  return text;
}

std::string whole(double number) {
  return std::to_string(static_cast<long>(number));
}

double in_seconds(std::uint64_t ns) {
  return static_cast<double>(ns) / 1e9;
}

/// A drawing whose width is the time of the run.
class Drawing {
 public:
  Drawing(const History& history, double height)
      : begin_ns_(history.begin_ns()),
        end_s_(std::max(since_begin_s(history.end_ns), 0.001)),
        height_(height) {}

  double since_begin_s(std::uint64_t ns) const { return in_seconds(ns - std::min(ns, begin_ns_)); }
  double x(double s) const { return kLeft + s / end_s_ * (kWidth - kLeft - kRight); }
  double end_s() const { return end_s_; }
  double height() const { return height_; }
  void add(const std::string& svg) { svg_ += svg; }
  void text(double at_x, double at_y, const std::string& text, const char* more = "") {
    svg_ += "<text x=\"" + n(at_x) + "\" y=\"" + n(at_y) + "\" " + more + ">" + escaped(text) +
            "</text>\n";
  }
  void rect(double at_x, double at_y, double width, double height, const std::string& fill,
            const std::string& title = "") {
    svg_ += "<rect x=\"" + n(at_x) + "\" y=\"" + n(at_y) + "\" width=\"" + n(std::max(width, 0.5)) +
            "\" height=\"" + n(height) + "\" fill=\"" + fill + "\">" +
            (title.empty() ? "" : "<title>" + escaped(title) + "</title>") + "</rect>\n";
  }
  void line(double x1, double y1, double x2, double y2) {
    svg_ += "<line x1=\"" + n(x1) + "\" y1=\"" + n(y1) + "\" x2=\"" + n(x2) + "\" y2=\"" + n(y2) +
            "\" stroke=\"var(--line)\"/>\n";
  }
  void bands(const std::vector<Episode>& episodes, double bottom) {
    for (const Episode& episode : episodes) {
      const double from = x(since_begin_s(episode.begin_ns)), to = x(since_begin_s(episode.end_ns));
      rect(from, 0, to - from, bottom, "var(--band)",
           episode.fault + " of " + episode.targets + ", " + n(since_begin_s(episode.begin_ns)) +
               " to " + n(since_begin_s(episode.end_ns)) + " s");
      const std::string both = episode.fault + " " + episode.targets;
      constexpr double kLetter = 5.5;
      text(from + 2, 11,
           kLetter * static_cast<double>(both.size()) < to - from + 40 ? both : episode.fault);
    }
  }
  /// Marks where the damage in each proof was done.
  void anomalies(const History& history, const Findings& findings, double bottom) {
    double label_y = bottom - 6;
    for (const Finding& each : findings) {
      if (each.culprits.empty() || each.is_allowed) continue;
      const double at = x(
          since_begin_s(history.operations[each.cause.value_or(each.culprits.back())].invoked_ns));
      rect(at - 1, 14, 2, bottom - 14, "var(--bad)", each.why);
      const bool is_left = at > kWidth / 2;
      text(at + (is_left ? -4 : 4), label_y, anomaly_of(each),
           is_left ? "class=\"ink halo\" text-anchor=end" : "class=\"ink halo\"");
      label_y -= 13;
    }
  }
  void time_axis(double bottom) {
    double step = end_s_ > 100 ? 20 : end_s_ > 40 ? 10 : end_s_ > 15 ? 5 : 1;
    while (end_s_ > 20 * step) step *= 5;
    for (double s = 0; s <= end_s_; s += step) {
      line(x(s), bottom, x(s), bottom + 4);
      text(x(s), bottom + 15, whole(s) + " s", "text-anchor=middle");
    }
  }
  std::string svg(const std::string& name) const {
    return "<svg viewBox=\"0 0 " + n(kWidth) + " " + n(height_) + "\" role=img aria-label=\"" +
           name + "\">\n" + svg_ + "</svg>\n";
  }

 private:
  const std::uint64_t begin_ns_;
  const double end_s_, height_;
  std::string svg_;
};

const char* colour_of(End end) {
  return end == End::kOk ? "var(--ok)" : end == End::kFail ? "var(--fail)" : "var(--info)";
}

void legend(Drawing& drawing, double y) {
  constexpr std::array<std::pair<End, const char*>, 3> kEnds = {
      {{End::kOk, "ok"}, {End::kFail, "fail"}, {End::kUnknown, "info"}}};
  double at = kWidth - 230;
  for (const auto& [end, name] : kEnds) {
    drawing.rect(at, y - 8, 9, 9, colour_of(end));
    drawing.text(at + 13, y, name);
    at += 75;
  }
}

}  // namespace

std::string draw_rate(const History& history, const std::vector<Episode>& episodes,
                      const Findings& findings) {
  constexpr double kMostBuckets = 2000, kHeight = 190, kBottom = 165, kTop = 22;
  Drawing drawing(history, kHeight);
  const double bucket_s = std::max(0.25, drawing.end_s() / kMostBuckets);
  const auto buckets = static_cast<std::size_t>(drawing.end_s() / bucket_s) + 1;
  std::array<std::vector<double>, 3> counts;
  for (auto& each : counts) each.resize(buckets);
  for (const Operation& operation : history.operations) {
    if (operation.returned_ns == 0) continue;
    const auto bucket =
        static_cast<std::size_t>(drawing.since_begin_s(operation.returned_ns) / bucket_s);
    counts[static_cast<std::size_t>(told_end(history, operation))][std::min(bucket, buckets - 1)] +=
        1 / bucket_s;
  }
  double most = 1;
  for (const auto& each : counts)
    most = std::max(most, *std::max_element(each.begin(), each.end()));
  drawing.bands(episodes, kBottom);
  const auto y = [&](double rate) { return kBottom - rate / most * (kBottom - kTop); };
  for (const double part : {0.0, 0.5, 1.0}) {
    drawing.line(kLeft, y(most * part), kWidth - kRight, y(most * part));
    drawing.text(kLeft - 4, y(most * part) + 4, whole(most * part) + "/s", "text-anchor=end");
  }
  for (std::size_t kind = 0; kind < counts.size(); ++kind) {
    std::string points;
    for (std::size_t i = 0; i < buckets; ++i)
      points += n(drawing.x(static_cast<double>(i) * bucket_s)) + "," + n(y(counts[kind][i])) + " ";
    drawing.add("<polyline fill=none stroke-width=1.6 stroke=\"" +
                std::string(colour_of(static_cast<End>(kind))) + "\" points=\"" + points +
                "\"/>\n");
  }
  drawing.anomalies(history, findings, kBottom);
  drawing.time_axis(kBottom);
  legend(drawing, 32);
  return drawing.svg("calls a second");
}

std::string draw_latency(const History& history, const std::vector<Episode>& episodes,
                         const Findings& findings) {
  constexpr double kHeight = 230, kBottom = 205, kTop = 22;
  constexpr double kLowMs = 0.1, kDecades = 5;  // up to 10 s
  constexpr std::size_t kPoints = 4000;
  Drawing drawing(history, kHeight);
  drawing.bands(episodes, kBottom);
  const auto y = [&](double ms) {
    const double part = std::log10(std::max(ms, kLowMs) / kLowMs) / kDecades;
    return kBottom - std::min(part, 1.0) * (kBottom - kTop);
  };
  for (const double ms : {0.1, 1.0, 10.0, 100.0, 1000.0, 10000.0}) {
    drawing.line(kLeft, y(ms), kWidth - kRight, y(ms));
    drawing.text(kLeft - 4, y(ms) + 4,
                 ms >= 1000 ? whole(ms / 1000) + " s"
                 : ms < 1   ? n(ms) + " ms"
                            : whole(ms) + " ms",
                 "text-anchor=end");
  }
  const std::size_t every = history.size() / kPoints + 1;
  for (std::size_t i = 0; i < history.size(); ++i) {
    const Operation& operation = history.operations[i];
    // Calls that did not succeed are all shown.
    if (operation.returned_ns == 0 || (operation.end == End::kOk && i % every != 0)) continue;
    if (operation.returned_ns < operation.invoked_ns) continue;
    const double ms = static_cast<double>(operation.returned_ns - operation.invoked_ns) / 1e6;
    drawing.add("<circle cx=\"" + n(drawing.x(drawing.since_begin_s(operation.invoked_ns))) +
                "\" cy=\"" + n(y(ms)) + "\" r=1.4 fill=\"" +
                colour_of(told_end(history, operation)) + "\"/>\n");
  }
  drawing.anomalies(history, findings, kBottom);
  drawing.time_axis(kBottom);
  legend(drawing, 32);
  return drawing.svg("how long calls took");
}

std::string draw_leaders(const History& history, const std::vector<Episode>& episodes,
                         const std::vector<Reign>& reigns) {
  constexpr double kHeight = 62, kBottom = 40, kTop = 16, kRoomForText = 60;
  Drawing drawing(history, kHeight);
  drawing.bands(episodes, kBottom);
  for (const Reign& reign : reigns) {
    const double from = drawing.x(reign.begin_s), to = drawing.x(reign.end_s);
    const std::string term = std::to_string(reign.term);
    drawing.rect(from, kTop, to - from, kBottom - kTop - 4, "var(--" + reign.node + ")",
                 reign.node + " leads in term " + term + ", " + n(reign.begin_s) + " to " +
                     n(reign.end_s) + " s");
    if (to - from > kRoomForText)
      drawing.text(from + 4, kTop + 14, reign.node + ", term " + term,
                   "style=\"fill: var(--panel)\"");
  }
  drawing.time_axis(kBottom);
  return drawing.svg("who led");
}

}  // namespace jepsen
