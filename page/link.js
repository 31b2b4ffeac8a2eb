// A run as a link, and as a scenario file. Draws nothing.
//
// The link has the seed, what the visitor did and when, and how far the run had come. Whoever opens
// it sees the same, event by event, and time stands still where the link ends:
// #5/4250000.hang-disk.n5/6100000.heal/9000000
// Protections that are off stand behind the seed: #5!stall-reactions/9000000
"use strict";

/// So much has happened before the visitor sees the cluster, in microseconds.
const WARM_UP = 4_000_000;

const packed = (word) => encodeURIComponent(word).replaceAll("%2C", ",").replaceAll(".", "%2E");

/// `steps`: [time, order, …].
function write_link({ cluster, steps, until }) {
  const parts = steps.map(([at, order]) => [at, ...order.split(" ").map(packed)].join("."));
  return `#${[[cluster.seed, ...(cluster.off ?? [])].join("!"), ...parts, until].join("/")}`;
}

/// Returns null if the text is no link of ours.
function read_link(text, cluster) {
  const [, seed, off, steps, until] =
    text.match(/^#(\d{1,9})((?:![a-z-]+)*)((?:\/\d{1,12}(?:\.[\w,%-]+)+)*)\/(\d{1,12})$/) ?? [];
  if (!seed) return null;
  const step = (part) => {
    const [at, ...words] = part.split(".");
    return [Number(at), words.map(decodeURIComponent).join(" ")];
  };
  try {
    return {
      cluster: { ...cluster, seed: Number(seed), off: off.split("!").slice(1) },
      steps: steps.split("/").slice(1).map(step),
      until: Number(until),
      pace: 0,
    };
  } catch {
    return null; // a percent sign without a letter behind it
  }
}

/// A run that is repeated begins half a second before its first step.
const ms_after = (first, at) => 500 + Math.round((at - first) / 1000);

/// The run as a scenario file, which `holdfast playground run` repeats on real processes. Another
/// member may lead there, so `steps` name members by their roles: [time, order, order with roles].
/// The page repeats the very same run, because the file also has its link.
function write_scenario({ cluster, steps }) {
  const first = steps[0]?.[0] ?? 0;
  // A real member may tell late when its fault began. No line may be earlier than the one above it.
  let last = first;
  const lines = steps.map(([at, , order]) => {
    last = Math.max(last, at);
    return `${ms_after(first, last)}ms  ${order}`;
  });
  return [
    "# Made on the page of Holdfast.",
    ...(cluster.seed === undefined
      ? []
      : [`# This run: ${write_link({ cluster, steps, until: last })}`]),
    ...(cluster.members > 1 ? [`nodes ${cluster.members}`] : []),
    ...lines,
    `${ms_after(first, last) + 3000}ms  end`,
    "",
  ].join("\n");
}

const UNITS = { ms: 1000, s: 1e6, m: 60e6, h: 3600e6 };

/// Reads any scenario file (lab/scenario.h). Returns {run}, which begins anew, or {wrong}: why the
/// file cannot be played. Whoever carries out the orders finds out whether they make sense.
function read_scenario(text, cluster) {
  const link = text.match(/^# This run: (#\S+)$/m)?.[1] ?? "";
  // Real processes have no seed. There the roles count, and not the names that the link has.
  const same = cluster.seed === undefined ? null : read_link(link, cluster);
  if (same) return { run: { ...same, until: WARM_UP, pace: 1 } };
  const steps = [];
  for (const [i, line] of text.split("\n").entries()) {
    const [time, ...words] = line.replace(/(^|\s)#.*/, "").match(/\S+/g) ?? [];
    if (!time || time === "nodes" || time === "expect" || words[0] === "end") continue;
    const [, amount, unit = "s"] = time.match(/^(\d+(?:\.\d+)?)(ms|s|m|h)?$/) ?? [];
    if (amount === undefined || !words.length)
      return { wrong: `Line ${i + 1} is no step such as “500ms hang-disk leader”: ${line}` };
    steps.push([WARM_UP + Number(amount) * UNITS[unit], words.join(" ")]);
  }
  if (!steps.length) return { wrong: "It has no step such as “500ms hang-disk leader”." };
  return { run: { cluster, steps, until: WARM_UP, pace: 1, goodput: read_goodput(text, steps) } };
}

/// What a scenario with one `load` expects of it: {percent, after}, in seconds of that load.
function read_goodput(text, steps) {
  const loads = steps.filter(([, order]) => order.split(" ")[0] === "load");
  if (loads.length !== 1) return [];
  const line = /^\s*expect\s+goodput\s+at\s+least\s+(\d+)%\s+after\s+([\d.]+)(ms|s|m|h)?(?!\S)/gm;
  return [...text.matchAll(line)].map(([, percent, amount, unit = "s"]) => ({
    percent: Number(percent),
    after: Math.max(0, Math.ceil((WARM_UP + Number(amount) * UNITS[unit] - loads[0][0]) / 1e6)),
  }));
}
