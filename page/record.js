// What was done to the cluster, and scenario files (lab/scenario.h), which repeat it. Draws nothing.
"use strict";

class Record {
  constructor() {
    this.steps = []; // what was done, as [time, line, whether it hit the leader]
  }

  /// `words` were carried out. `line` is what somebody typed, if that is more. It may reach several
  /// members, which are then told one after the other.
  came(at, words, line, led) {
    const is_told = line !== words && this.steps.at(-1)?.[1] === line;
    if (!is_told) this.steps.push([at, line, led]);
  }
}

/// A run that is repeated begins half a second before its first step.
const ms_after = (first, at) => 500 + Math.round((at - first) / 1000);

/// The steps of a Record as a file, which `holdfast playground run` repeats. It names members, and
/// not roles: who wins an election differs each time, and after some faults nobody leads.
function write_scenario(members, steps) {
  const first = steps[0]?.[0] ?? 0;
  // A member may tell late when its fault began. No line may be earlier than the one above it.
  let last = first;
  const lines = steps.map(([at, order, led]) => {
    last = Math.max(last, at);
    return `${ms_after(first, last)}ms  ${order}${led ? "  # it led" : ""}`;
  });
  return [
    "# Made on the page of Holdfast.",
    ...(members > 1 ? [`nodes ${members}`] : []),
    ...lines,
    `${ms_after(first, last) + 3000}ms  end`,
    "",
  ].join("\n");
}

const UNITS = { ms: 1000, s: 1e6, m: 60e6, h: 3600e6 };

/// Reads any scenario file. Returns {steps, goodput}, or {wrong}: why the file cannot be played.
/// Whoever carries out the orders finds out whether they make sense.
function read_scenario(text) {
  const steps = [];
  for (const [i, line] of text.split("\n").entries()) {
    const [time, ...words] = line.replace(/(^|\s)#.*/, "").match(/\S+/g) ?? [];
    if (!time || time === "nodes" || time === "expect" || words[0] === "end") continue;
    const [, amount, unit = "s"] = time.match(/^(\d+(?:\.\d+)?)(ms|s|m|h)?$/) ?? [];
    if (amount === undefined || !words.length)
      return { wrong: `Line ${i + 1} is no step such as “500ms hang-disk leader”: ${line}` };
    steps.push([Number(amount) * UNITS[unit], words.join(" ")]);
  }
  if (!steps.length) return { wrong: "It has no step such as “500ms hang-disk leader”." };
  return { steps, goodput: read_goodput(text, steps) };
}

/// What a scenario with one `load` expects of it: {percent, after}, in seconds of that load.
function read_goodput(text, steps) {
  const loads = steps.filter(([, order]) => order.split(" ")[0] === "load");
  if (loads.length !== 1) return [];
  const line = /^\s*expect\s+goodput\s+at\s+least\s+(\d+)%\s+after\s+([\d.]+)(ms|s|m|h)?(?!\S)/gm;
  return [...text.matchAll(line)].map(([, percent, amount, unit = "s"]) => ({
    percent: Number(percent),
    after: Math.max(0, Math.ceil((Number(amount) * UNITS[unit] - loads[0][0]) / 1e6)),
  }));
}
