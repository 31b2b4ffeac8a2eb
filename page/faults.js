// What a visitor can do to a member or a link, in the order of the buttons. The keys are acts of
// `holdfast playground`. Draws nothing.
"use strict";

/// options: what follows the member in the order.
/// strength: the option that says how bad it is, its values from mild to severe, the one that the
///   act has without the option, and what a value means.
/// slows: the act only makes the member slower.
/// between: the act is done to the link between two members.
const FAULTS = {
  "hang-disk": {
    button: "Hang disk",
    is: "disk hangs",
    whose: "whose disk hangs",
    about: "The disk accepts what is written, and never finishes.",
  },
  "hang-volume": {
    button: "Hang volume",
    is: "volume hangs",
    whose: "whose volume hangs",
    about: "The whole disk stops answering: reads, too.",
  },
  kill: {
    button: "Crash",
    is: "crashed",
    whose: "which crashed",
    about: "The program ends at once. Its disk keeps what was stored.",
  },
  pause: {
    button: "Freeze",
    is: "frozen",
    whose: "which is frozen",
    about: "The program stands still, as if its computer had far too much to do.",
  },
  isolate: {
    button: "Cut off",
    is: "cut off",
    whose: "which is cut off",
    about: "The member runs, but no message passes between it and the others.",
  },
  cut: {
    button: "Cut links",
    is: "out of reach",
    whose: "which is out of reach",
    between: true,
    about: "Draw a line across links to cut them, or click the two members at the ends of a link.",
  },
  "slow-disk": {
    button: "Slow disk",
    is: "slow disk",
    slows: true,
    whose: "whose disk is slow",
    about: "Storing takes longer. Nothing has failed.",
    strength: {
      option: "--delay",
      values: ["3ms", "10ms", "30ms", "100ms", "300ms", "700ms", "1500ms"],
      usual: "100ms",
      means: (value) => `Storing takes ${value} longer.`,
    },
  },
  "slow-link": {
    button: "Slow network",
    is: "slow network",
    slows: true,
    whose: "whose network is slow",
    about: "Messages from and to the member take longer.",
    strength: {
      option: "--delay",
      values: ["1ms", "3ms", "10ms", "40ms", "100ms", "200ms"],
      usual: "100ms",
      means: (value) => `Messages take ${value} longer each way.`,
    },
  },
  "narrow-link": {
    button: "Narrow network",
    is: "narrow network",
    slows: true,
    whose: "whose network is narrow",
    about: "Few bytes a second pass from and to the member.",
    strength: {
      option: "--rate",
      values: ["10MB/s", "1MB/s", "300kB/s", "100kB/s", "30kB/s", "10kB/s"],
      usual: "100kB/s",
      means: (value) => `Each link carries ${value}.`,
    },
  },
  lossy: {
    button: "Lose messages",
    is: "loses messages",
    slows: true,
    whose: "which loses messages",
    about: "Packets from and to the member get lost.",
    strength: {
      option: "--loss",
      values: ["1%", "5%", "15%", "30%", "50%"],
      usual: "30%",
      means: (value) => `${value} of the packets get lost.`,
    },
  },
  starve: {
    button: "Little CPU",
    is: "little CPU",
    slows: true,
    whose: "which gets little CPU",
    about: "The program runs only for a part of the time.",
    strength: {
      option: "--share",
      values: ["75", "50", "25", "10", "5", "1"],
      usual: "5",
      means: (value) => `It gets ${value}% of a CPU.`,
    },
  },
  stall: {
    button: "Get stuck",
    options: "--thread apply",
    is: "stuck",
    whose: "which is stuck",
    about: "The program still talks to the others, but finishes no work.",
  },
  "skew-clock": {
    button: "Wrong clock",
    is: "wrong clock",
    whose: "whose clock is wrong",
    about: "The member’s wall clock differs from those of the others.",
    strength: {
      option: "--by",
      values: ["-1h", "-5s", "-100ms", "100ms", "5s", "1h"],
      usual: "5s",
      means: (value) => `Its clock is ${value.replace("-", "")} ${value[0] === "-" ? "behind" : "ahead"}.`,
    },
  },
};

/// What the page says of members that do not work although nobody did anything to them here.
const ENDED = { is: "does not run", whose: "which does not run" };
const SILENT = { is: "unreachable", whose: "which does not answer" };
const OUT = { is: "does no work", whose: "which does no work" };
const REMOVED = { is: "removed", whose: "which was removed from the cluster" };
/// The same for a condition that the cluster has found.
function found_trouble({ condition, stage, finding }) {
  const where = condition === "slow" && stage ? ` (${stage})` : "";
  const is = condition === "dead" ? "silent" : condition.replaceAll("-", " ");
  return { is: is + where, whose: `which ${finding}${where}` };
}

/// The same for any act of `holdfast playground`, also for one without a button.
function fault_of(verb) {
  const other = { is: verb.replaceAll("-", " "), whose: `which has the fault “${verb}”` };
  return FAULTS[verb] ?? { ...other, slows: verb === "slow-volume" };
}

/// The order that gives a member this fault.
function order_of(verb, name, value) {
  const { options, strength } = FAULTS[verb];
  const how = strength && value !== strength.usual && `${strength.option} ${value}`;
  return [verb, name, options, how].filter(Boolean).join(" ");
}

const pairs_of = (names) => names.flatMap((a, i) => names.slice(i + 1).map((b) => [a, b]));

/// Orders that cut these links. If the links part the members into groups, one order is enough.
function orders_that_cut(links, names) {
  const is_cut = (a, b) => links.some((pair) => pair.includes(a) && pair.includes(b));
  let groups = [];
  for (const name of names) {
    const joins = (group) => group.some((other) => !is_cut(name, other));
    const joined = [...groups.filter(joins).flat(), name];
    groups = [...groups.filter((group) => !joins(group)), joined];
  }
  groups.sort((a, b) => a.length - b.length);
  const parting = `partition ${groups.map((group) => group.sort().join(",")).join("/")}`;
  const is_inside = (link) => groups.some((group) => link.every((end) => group.includes(end)));
  if (links.some(is_inside)) return links.map(([a, b]) => `cut ${a} ${b}`);
  return [groups.length === 2 && groups[0].length === 1 ? `isolate ${groups[0][0]}` : parting];
}
