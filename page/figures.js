// Draws what two of the lessons have measured, below the story: the writes of an open load, and the
// timestamps around a clock that was set back.
"use strict";

const FEWEST_SECONDS = 12;

/// Two bars for each second: the writes that were offered, and those that succeeded in time.
function draw_burst(figure, model) {
  const seconds = model.offer?.seconds ?? [];
  figure.hidden = !seconds.length;
  if (!seconds.length) return;
  const svg = figure.querySelector("svg");
  const step = svg.clientWidth / Math.max(FEWEST_SECONDS, seconds.length);
  const [top, bottom] = [13, svg.clientHeight - 14];
  const most = Math.max(1, ...seconds.flatMap(({ offered, goodput }) => [offered, goodput]));
  const y = (count) => bottom - ((bottom - top) * count) / most;
  const bar = (name, x, count) =>
    shape("rect", { class: name, x, y: y(count), width: 0.4 * step, height: bottom - y(count) });
  const parts = seconds.flatMap(({ second, offered, goodput }, i) => {
    const middle = (i + 0.5) * step;
    const label = (at, text) => shape("text", { x: middle, y: at }, text);
    return [
      bar("offered", middle - 0.4 * step, offered),
      bar("successful", middle, goodput),
      label(bottom + 12, i === 0 ? `${second} s` : second),
      // The offered rate is written where it changes, which gives the scale.
      ...(offered === seconds[i - 1]?.offered
        ? []
        : [label(y(Math.max(offered, goodput)) - 3, offered)]),
    ];
  });
  svg.replaceChildren(...parts);
  const told = seconds.map(({ offered, goodput }) => `${goodput} of ${offered}`);
  svg.ariaLabel = `Successful writes in each second: ${told.join(", ")}`;
}

/// A member's wall clock beside the timestamp of the newest write, which never goes back.
function draw_clocks(table, model) {
  const readings = model.clock_readings();
  table.hidden = !readings.length;
  if (!readings.length) return;
  const row = (kind, ...texts) => make("tr", {}, ...texts.map((text) => make(kind, {}, text)));
  const time = (ms) => clock_time(ms * 1000);
  table.replaceChildren(
    row("th", "", `Clock of ${model.jump.name}`, "Newest timestamp, counter"),
    ...readings.map(([title, { wall_ms, hlc_ms, hlc_counter }]) =>
      row("td", title, time(wall_ms), `${time(hlc_ms)}, ${hlc_counter}`),
    ),
  );
}
