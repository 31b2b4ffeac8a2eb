"""The page with the results: one file, which needs nothing else. The plots are SVG."""
import html
import math
import statistics

from figures import Results, figure_table, ratio_table, words_of

STYLE = """
:root { color-scheme: light dark; --ground: #fbfbf9; --ink: #1d1f21; --faint: #6a6f76; --line: #d9dbd7; --panel: #fff;
  --c0: #2463a8; --c1: #b8641b; --c2: #2f7d5b; --c3: #7a4fa3; --c4: #8a6d1f; }
@media (prefers-color-scheme: dark) { :root { --ground: #16181b; --ink: #e6e7e8; --faint: #9aa0a6; --line: #34383d;
  --panel: #1e2125; --c0: #79b0ea; --c1: #eba667; --c2: #76c7a1; --c3: #bf9be3; --c4: #d7bd68; } }
* { box-sizing: border-box; }
body { margin: 0 auto; max-width: 1080px; padding: 20px 16px 60px; background: var(--ground); color: var(--ink);
  font: 15px/1.5 system-ui, sans-serif; }
h1 { font-size: 22px; margin: 0 0 8px; } h2 { font-size: 17px; margin: 30px 0 4px; } p { margin: 4px 0; }
h3 { font-size: 15px; margin: 20px 0 4px; } .faint { color: var(--faint); } .wide { overflow-x: auto; }
.panels { display: grid; grid-template-columns: repeat(auto-fit, minmax(300px, 1fr)); gap: 12px; margin: 10px 0; }
svg { display: block; width: 100%; height: auto; background: var(--panel); border: 1px solid var(--line); }
svg text { fill: var(--faint); font: 11px system-ui, sans-serif; } svg .ink { fill: var(--ink); }
svg .grid { stroke: var(--line); } svg .one { stroke: var(--faint); stroke-dasharray: 3 3; }
table { border-collapse: collapse; font-size: 13px; min-width: 100%; }
th { text-align: left; font-weight: 600; color: var(--faint); }
th, td { padding: 4px 14px 4px 0; border-bottom: 1px solid var(--line); white-space: nowrap; }
td { font-variant-numeric: tabular-nums; }
"""
PERCENTILES = ("50", "90", "99", "99.9")


WIDTH = 340  # of a plot
PAIRS = 3  # the color of the first pair. The colors before it are those of systems.


def color(i):
    return f"var(--c{i % 5})"


def words(x, y, content, more=""):
    return f'<text x="{x}" y="{y}" {more}>{html.escape(content)}</text>'


def short(value):
    return f"{value:,.0f}" if value >= 10 else f"{value:.2g}"


class LogScale:
    """Places values between two pixels. Equal ratios have equal lengths."""

    def __init__(self, low, high, first, last):
        self.low, self.high, self.first, self.last = low, high, first, last

    def __call__(self, value):
        value = min(max(value, self.low), self.high)
        part = math.log(value / self.low) / math.log(self.high / self.low)
        return round(self.first + part * (self.last - self.first), 1)

    def ticks(self, base):
        """The powers of `base` that are in the plot."""
        powers = range(math.ceil(math.log(self.low, base) - 1e-9), math.floor(math.log(self.high, base) + 1e-9) + 1)
        return [float(base) ** power for power in powers]


def legend(names, first=0):
    """The names with their colors."""
    return "<p>" + " &nbsp; ".join(f'<span style="color:{color(i)}">●</span> {html.escape(name)}'
                                   for i, name in enumerate(names, first)) + "</p>"


def ratio_plot(results, figure, heading):
    """A line for each case and pair: from the lowest to the highest ratio, and a dot at the median."""
    rows = [(case, i, values) for case in results.cases() for i, pair in enumerate(results.pairs)
            if (values := results.ratios(pair, case, figure))]
    if not rows:
        return ""
    every = [value for _, _, values in rows for value in values]
    scale = LogScale(min(0.5, *every) / 1.1, max(2, *every) * 1.1, 74, WIDTH - 40)
    height = 44 + 20 * len(rows)
    parts = [words(10, 18, heading, 'class="ink" font-weight="600"')]
    for tick in scale.ticks(2):
        kind = "one" if tick == 1 else "grid"
        parts.append(f'<line class="{kind}" x1="{scale(tick)}" x2="{scale(tick)}" y1="28" y2="{height - 16}"/>')
        parts.append(words(scale(tick), height - 4, f"{tick:g}", 'text-anchor="middle"'))
    before = None
    for line, (case, i, values) in enumerate(rows):
        y, middle = 38 + 20 * line, statistics.median(values)
        if case != before:
            parts.append(words(10, y + 4, f"{case[0]} {case[1]:,}"))
        before = case
        parts.append(f"<g><title>{html.escape(' / '.join(results.pairs[i]))}: {min(values):.2f} to {max(values):.2f}"
                     f'</title><line x1="{scale(min(values))}" x2="{scale(max(values))}" y1="{y}" y2="{y}" '
                     f'stroke="{color(PAIRS + i)}" stroke-width="3" stroke-linecap="round" opacity=".5"/>'
                     f'<circle cx="{scale(middle)}" cy="{y}" r="4.5" fill="{color(PAIRS + i)}"/></g>')
        parts.append(words(WIDTH - 8, y + 4, f"{middle:.2f}", 'class="ink" text-anchor="end"'))
    return f'<svg viewBox="0 0 {WIDTH} {height}" role="img" aria-label="{html.escape(heading)}">{"".join(parts)}</svg>'


def latency_plot(results, case, scale):
    """A line for each system: the median of each percentile. A bar shows the lowest and the highest one."""
    bottom = scale.first
    parts = [words(10, 18, words_of(case), 'class="ink" font-weight="600"')]
    for tick in scale.ticks(10):
        parts.append(f'<line class="grid" x1="60" x2="{WIDTH - 10}" y1="{scale(tick)}" y2="{scale(tick)}"/>')
        parts.append(words(54, scale(tick) + 4, f"{tick:g} ms", 'text-anchor="end"'))
    places = {percentile: 92 + 72 * i for i, percentile in enumerate(PERCENTILES)}
    for percentile, x in places.items():
        parts.append(words(x, bottom + 16, f"p{percentile}", 'text-anchor="middle"'))
    for i, system in enumerate(results.systems()):
        runs, points = results.of(system, case).values(), []
        for percentile, x in places.items() if runs else ():
            values = [run.latency_ms[percentile] for run in runs]
            middle = statistics.median(values)
            points.append(f"{x},{scale(middle)}")
            parts.append(f"<g><title>{html.escape(system)}, p{percentile}: {short(middle)} ms "
                         f'({short(min(values))} to {short(max(values))})</title><line x1="{x}" x2="{x}" '
                         f'y1="{scale(min(values))}" y2="{scale(max(values))}" stroke="{color(i)}" stroke-width="3" '
                         f'opacity=".4"/><circle cx="{x}" cy="{scale(middle)}" r="4" fill="{color(i)}"/></g>')
        parts.append(f'<polyline points="{" ".join(points)}" fill="none" stroke="{color(i)}" stroke-width="1.5"/>')
    return (f'<svg viewBox="0 0 {WIDTH} {bottom + 26}" role="img" aria-label="Latency: {words_of(case)}">'
            f'{"".join(parts)}</svg>')


def latency_plots(results):
    every = [value for run in results.runs for value in run.latency_ms.values()]
    scale = LogScale(max(min(every), 0.001) / 1.2, max(every) * 1.2, 190, 34)
    return "".join(latency_plot(results, case, scale) for case in results.cases())


def table(rows):
    cells = ["".join(f"<{tag}>{html.escape(cell)}</{tag}>" for cell in row)
             for row, tag in zip(rows, ["th"] + ["td"] * (len(rows) - 1))]
    return '<div class="wide"><table><tr>' + "</tr><tr>".join(cells) + "</tr></table></div>"


def paragraphs(sentences: list[str]) -> str:
    return "".join(f"<p>{html.escape(each)}</p>" for each in sentences)


def calls_section(results: Results) -> str:
    """Requires: something was measured."""
    ratios = "".join(ratio_plot(results, figure, heading) for figure, heading in (
        ("per_second", "Calls a second: more is better"), ("p99_ms", "p99: less is better"),
        ("server_us", "CPU time of the members: less is better")))
    parts = [f"<h2>{html.escape(results.title)}</h2>", paragraphs(results.about)]
    if ratios:
        parts += ["<h3>Compared</h3>", '<p class="faint">One divided by the other, in the same round. The dot is the '
                  "median of the rounds, the line goes from the lowest to the highest.</p>",
                  legend([" / ".join(pair) for pair in results.pairs], PAIRS), f'<div class="panels">{ratios}</div>',
                  table(ratio_table(results))]
    parts += ["<h3>Latency</h3>", '<p class="faint">Half of the calls take at most p50, and one of a hundred takes '
              "more than p99.</p>", legend(results.systems()), f'<div class="panels">{latency_plots(results)}</div>',
              "<h3>All figures</h3>", table(figure_table(results))]
    return "".join(parts)


def page(title, about, calls, loads):
    """The whole page: a section for each of `calls`, and one for `loads` if there are any."""
    parts = [f"<h1>{html.escape(title)}</h1>", paragraphs(about), *map(calls_section, calls)]
    if loads.figures:
        parts += [f"<h2>{html.escape(loads.title)}</h2>", paragraphs(loads.about), table(loads.table())]
    return (f'<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">'
            f"<title>{html.escape(title)}</title><style>{STYLE}</style>{''.join(parts)}</html>\n")
