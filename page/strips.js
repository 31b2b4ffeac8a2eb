// Draws each member's log as a strip. The strips are aligned by index, on the axis of log.js.
"use strict";

const TERM_COLOURS = 4; // page.css has them
const with_commas = (number) => number.toLocaleString("en");
const entries_in_words = (count) => `${with_commas(count)} ${count === 1 ? "entry" : "entries"}`;

/// Puts an element on the axis, from one place to another, in percent.
function placed(made, from, to = from) {
  made.style.cssText = `left: ${from}%; width: ${to - from}%`;
  return made;
}

/// The longest label that fits into so many pixels.
function label_of({ term, first, last, is_committed }, pixels) {
  const count = with_commas(last - first + 1);
  const labels = is_committed
    ? [`term ${term}`, `${term}`]
    : [`term ${term}: ${count} not committed`, `term ${term}`, `${term}`];
  return labels.find((label) => 7.5 * label.length + 2 < pixels) ?? "";
}

function strip_of(log, axis, width) {
  const strip = make("div", { className: "strip" });
  for (const run of runs_of(log, axis.begin)) {
    const [from, to] = [axis.at(run.first), axis.at(run.last + 1)];
    const state = run.is_committed ? "committed" : "not committed";
    const className = `run term${run.term % TERM_COLOURS} ${run.is_committed ? "" : "open"}`;
    const title = `${run.first} to ${run.last}: term ${run.term}, ${state}`;
    const label = make("span", {}, label_of(run, ((to - from) * width) / 100));
    const drawn = make("div", { className, title, role: "img", ariaLabel: title }, label);
    Object.assign(drawn.dataset, { term: run.term, first: run.first, last: run.last });
    strip.append(placed(drawn, from, to));
  }
  for (const index of axis.single_entries())
    if (term_at(log, index) !== undefined) strip.append(placed(make("i"), axis.at(index)));
  for (const index of axis.partings)
    strip.append(placed(make("i", { className: "parting" }), axis.at(index)));
  return strip;
}

/// The indexes of the marks, as far as there is room. Where logs part comes first.
function indexes_of(axis, width) {
  const taken = [];
  const labels = [...new Set([...axis.partings, ...axis.marks])].flatMap((index) => {
    const is_parting = axis.partings.includes(index);
    const text = `${is_parting ? "logs part at " : ""}${with_commas(index)}`;
    const size = 7 * text.length + 10;
    const left = Math.max(0, Math.min((axis.at(index) * width) / 100, width - size));
    if (taken.some(([from, to]) => left < to && left + size > from)) return [];
    taken.push([left, left + size]);
    const label = make("span", { className: is_parting ? "bad" : "" }, text);
    return placed(label, (100 * left) / width);
  });
  return make("div", { className: "indexes" }, ...labels);
}

function draw_logs(root, model) {
  const logs = [...model.logs.values()].filter(({ terms }) => terms.length);
  root.parentElement.hidden = !logs.length;
  if (!logs.length) return;
  if (!root.firstChild) root.append(make("div", { className: "log" }, make("b"), make("div")));
  const width = root.firstChild.children[1].clientWidth;
  const axis = new LogAxis(logs, model.entries_a_second());
  const stamp = JSON.stringify([width, axis.cuts, [...model.logs]]);
  if (root.dataset.stamp === stamp) return;
  root.dataset.stamp = stamp;
  const row = (name) => {
    const log = model.logs.get(name);
    const className = `log ${log?.is_old ? "old" : ""}`;
    const figures = log && `last ${with_commas(log.last)}, commit ${with_commas(log.commit)}`;
    const text = log ? `${log.is_old ? "was: " : ""}${figures}` : "not known";
    const strip = log ? strip_of(log, axis, width) : make("div");
    const made = make("div", { className }, make("b", {}, name), strip, make("p", {}, text));
    made.dataset.log = name;
    return made;
  };
  const head = make("div", { className: "log" }, make("b"), indexes_of(axis, width));
  root.replaceChildren(head, ...model.names.map(row));
}
