"""The map as one SVG: a panel for each fault and place, and in it a curve for each store."""
from html import escape

from curves import ETCD, FAULTS, HOLDFAST, MIN_SHARE, PLACES, Point, Results

COLUMNS = len(FAULTS)
LEFT, TOP, PANEL_WIDTH, PANEL_HEIGHT, PLOT_WIDTH, PLOT_HEIGHT = 40, 74, 143, 168, 128, 96
MAX_SHARE = 1.25
# It has no background, and these colors are readable on white and on black.
GRAY, OTHER = "#768390", "#a371f7"
COLORS = {HOLDFAST: "#2f81f7", ETCD: "#db6d28"}
DASHES = {HOLDFAST: "none", ETCD: "5 3"}


def text(x: float, y: float, words: str, more: str = "") -> str:
    return f'<text x="{x:g}" y="{y:g}" {more}>{escape(words)}</text>'


def y_of(share: float) -> float:
    return round(PLOT_HEIGHT * (1 - min(share, MAX_SHARE) / MAX_SHARE), 1)


def curve(store: str, places: list[tuple[float, float]], dots: list[tuple[float, float]]) -> str:
    color, corners = COLORS.get(store, OTHER), " ".join(f"{x:g},{y:g}" for x, y in places)
    return (f'<polyline points="{corners}" fill="none" stroke="{color}" stroke-width="2" '
            f'stroke-dasharray="{DASHES.get(store, "2 2")}"/>'
            + "".join(f'<circle cx="{x:g}" cy="{y:g}" r="3" fill="{color}"/>' for x, y in dots))


def panel(results: Results, points: list[Point], stores: list[str], has_scale: bool) -> list[str]:
    fault = FAULTS[points[0].fault]
    strengths = sorted({each.strength for each in points}, reverse=fault.strengths[0] > fault.strengths[-1])
    x_of = {each: round(PLOT_WIDTH * (i + 0.5) / len(strengths), 1) for i, each in enumerate(strengths)}
    parts = [text(0, -21, fault.title, 'font-weight="600"'), text(0, -7, f"at {points[0].where}"),
             f'<rect width="{PLOT_WIDTH}" height="{PLOT_HEIGHT}" fill="{GRAY}" fill-opacity="0.1"/>',
             f'<path d="M0 {y_of(1)}h{PLOT_WIDTH}" stroke="{GRAY}" stroke-opacity="0.4"/>']
    if points[0].reference:
        parts.append(f'<path d="M0 {y_of(MIN_SHARE)}h{PLOT_WIDTH}" stroke="{GRAY}" stroke-dasharray="2 2"/>')
    if has_scale:
        parts += [text(-6, y_of(share) + 4, f"{share:g}", 'text-anchor="end"') for share in (0, MIN_SHARE, 1)]
    for strength, x in x_of.items():
        unit = f" {fault.unit}" if strength == strengths[-1] else ""
        parts.append(text(x, PLOT_HEIGHT + 15, f"{strength:g}{unit}", 'text-anchor="middle" font-size="11"'))
    for store in reversed(stores):
        if places := sorted((x_of[each.strength], y_of(results.share(each))) for each in points if each.store == store):
            parts.append(curve(store, places, places))
    return parts


def draw(results: Results) -> str:
    panels: dict[tuple[bool, int, bool, int, int], list[Point]] = {}
    for point in results.runs:
        if point.fault in FAULTS:
            order = (point.members != 3 or point.fresh, PLACES.index(point.place), point.fresh, point.members,
                     list(FAULTS).index(point.fault))
            panels.setdefault(order, []).append(point)
    stores = sorted({point.store for point in results.runs}, key=lambda name: (name != HOLDFAST, name != ETCD, name))
    parts = [text(LEFT, 18, "Share of the write throughput that is left, from 3 s after a fault began",
                  'font-size="15" font-weight="600"')]
    x = LEFT
    for store in stores:
        parts += [curve(store, [(x, 33), (x + 28, 33)], [(x + 14, 33)]), text(x + 34, 37, store)]
        x += 54 + 7 * len(store)
    parts.append(text(x, 37, "1 is the lower of two rates: no fault, and that member killed. "
                             f"The goal is {MIN_SHARE}. The scale ends at {MAX_SHARE}."))
    for i, order in enumerate(sorted(panels)):
        row, column = divmod(i, COLUMNS)
        parts += [f'<g transform="translate({LEFT + column * PANEL_WIDTH} {TOP + 12 + row * PANEL_HEIGHT})">',
                  *panel(results, panels[order], stores, has_scale=column == 0), "</g>"]
    width, height = LEFT + COLUMNS * PANEL_WIDTH, TOP - 24 + -(-len(panels) // COLUMNS) * PANEL_HEIGHT
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
                      f'viewBox="0 0 {width} {height}" font-family="Helvetica, Arial, sans-serif" font-size="12" '
                      f'fill="{GRAY}">', *parts, "</svg>\n"])
