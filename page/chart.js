// Draws the chart: on one axis of time how many writes were answered, how long the slowest one
// took, and what each member did. Faults are bands through all of it.
"use strict";

/// Makes an SVG element.
function shape(name, attributes = {}, text) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  if (text !== undefined) element.textContent = text;
  return element;
}

/// What is drawn as a curve: a value of each bucket. `most`: the value that reaches the top.
function measures_of(model) {
  const whole = model.buckets.slice(0, -1); // the newest one is still being filled
  const highest = (what, least) => Math.max(least, ...whole.map((bucket) => bucket[what]));
  const count = (name, what, most) => ({
    name,
    now: model.is_lost ? "–" : String(model.recent(what)),
    height: 52,
    most,
    value: (bucket) => bucket[what],
  });
  const writes = 1.1 * Math.max(highest("writes", 20), highest("beside", 0));
  const measures = [count("Writes a second", "writes", writes)];
  if (model.read_only) return measures;
  if (model.beside !== null) {
    measures[0].name = "Holdfast, writes/s";
    measures.push(count("etcd, writes/s", "beside", writes));
  }
  measures.push({
    name: "Slowest write",
    now: in_words((whole.at(-1)?.slowest ?? 0) / 1000),
    height: 34,
    most: highest("slowest", 60_000),
    value: (bucket) => bucket.slowest,
  });
  return measures;
}

function draw_chart(svg, model) {
  const width = svg.clientWidth,
    is_narrow = width < 560;
  const left = is_narrow ? 34 : 128,
    right = width - 2;
  const measures = measures_of(model);
  // Each row is as high as its measure says. On a phone its name stands above it.
  let next = is_narrow ? 22 : 8;
  const tops = measures.map(({ height }) => {
    const top = next;
    next += height + (is_narrow ? 22 : 10);
    return top;
  });
  const lanes = tops.at(-1) + measures.at(-1).height + 8,
    lane = 18,
    bottom = lanes + lane * model.names.length;
  const span = model.span(),
    begin = model.now - span;
  const x = (at) => left + Math.max(0, (at - begin) / span) * (right - left);
  const buckets = model.buckets.filter((bucket) => bucket.at + BUCKET > begin);
  const whole = buckets.slice(0, -1); // the newest one is still being filled
  const hatch = shape("pattern", {
    id: "hatch",
    width: 6,
    height: 6,
    patternUnits: "userSpaceOnUse",
    patternTransform: "rotate(45)",
  });
  hatch.append(
    shape("rect", { width: 6, height: 6, class: "hatch-ground" }),
    shape("rect", { width: 2, height: 6, class: "hatch-line" }),
  );
  // As one group, bands that overlap are no darker than a single one.
  const bands = shape("g", { class: "band" });
  const parts = [hatch, bands];

  for (const band of model.bands) {
    const from = x(band.from),
      to = x(Math.min(band.to, model.now));
    if (to <= Math.max(left, from)) continue;
    bands.append(shape("rect", { x: from, y: 4, width: to - from, height: bottom - 4 }));
    if (from > left)
      parts.push(shape("line", { class: "begin", x1: from, x2: from, y1: 0, y2: bottom }));
  }

  measures.forEach(({ name, now, height, most, value }, i) => {
    const top = tops[i];
    const points = whole.map((bucket) => {
      const share = Math.min(1, value(bucket) / most);
      return `${x(bucket.at + BUCKET / 2).toFixed(1)} ${(top + height * (1 - share)).toFixed(1)}`;
    });
    if (points.length > 1) {
      const from = x(whole[0].at + BUCKET / 2),
        to = x(whole.at(-1).at + BUCKET / 2);
      parts.push(
        shape("path", {
          class: "area",
          d: `M${from} ${top + height}L${points.join("L")}L${to} ${top + height}Z`,
        }),
      );
      parts.push(shape("path", { class: "curve", d: `M${points.join("L")}` }));
    }
    if (is_narrow) {
      parts.push(shape("text", { class: "name", x: left, y: top - 5 }, `${name}: ${now}`));
    } else {
      parts.push(shape("text", { class: "name", x: 0, y: top + 12 }, name));
      parts.push(shape("text", { class: "value", x: 0, y: top + 31 }, now));
    }
  });

  model.names.forEach((name, i) => {
    const y = lanes + i * lane;
    // Names often differ only at their ends.
    const most = is_narrow ? 3 : 14,
      short = name.length > most ? `…${name.slice(1 - most)}` : name;
    parts.push(shape("text", { class: "name", x: left - 8, y: y + 13, "text-anchor": "end" }, short));
    const runs = [];
    for (const bucket of buckets) {
      const kind = bucket.members[name] ?? "off",
        from = Math.max(bucket.at, begin);
      if (runs.at(-1)?.kind === kind) runs.at(-1).to = bucket.at + BUCKET;
      else runs.push({ kind, from, to: bucket.at + BUCKET });
    }
    for (const run of runs) {
      if (run.kind === "off") continue;
      const from = x(run.from),
        to = x(Math.min(run.to, model.now)),
        is_then = (band) => band.from < run.to && band.to > run.from,
        band = model.bands.findLast((each) => each.member === name && is_then(each));
      parts.push(
        shape("rect", {
          class: run.kind,
          x: from,
          // Who leads has a broader bar, so that one need not see colours.
          y: run.kind === "follows" ? y + 6 : y + 2,
          width: Math.max(1, to - from - 1),
          height: run.kind === "follows" ? lane - 12 : lane - 4,
          rx: run.kind === "follows" ? 3 : 4,
        }),
      );
      const trouble = band ? fault_of(band.verb).is : "in trouble";
      const label =
        { leads: "leads", "leads troubled": `leads, ${trouble}`, trouble }[run.kind] ?? "";
      if (label && to - from > 12 + 7 * label.length)
        parts.push(shape("text", { class: `in ${run.kind}`, x: from + 7, y: y + 13 }, label));
    }
  });

  const step = (is_narrow ? 2 : 1) * (span > 12 * SECOND ? 5 : 2);
  for (let ago = 0; ago * SECOND <= span; ago += step) {
    const at = x(model.now - ago * SECOND),
      anchor = ago === 0 ? "end" : at < left + 30 ? "start" : "middle";
    parts.push(
      shape(
        "text",
        { class: "name", x: at, y: bottom + 15, "text-anchor": anchor },
        ago ? `${ago} s ago` : "now",
      ),
    );
  }
  svg.setAttribute("height", bottom + 18);
  svg.replaceChildren(...parts);
}
