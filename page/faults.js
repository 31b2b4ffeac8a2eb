// What a visitor can do to a member or a link, in the order of the buttons. The keys are acts of
// `holdfast playground`. Draws nothing.
"use strict";

/// options: what follows the member in the order.
/// strength: the option that says how bad it is, its values from mild to severe, the one that the
///   act has without the option, and what a value means.
/// links: the act changes links of the member.
/// between: the act is done to the link between two members.
const FAULTS = {
  "hang-disk": {
    button: "Hang disk",
    is: "disk hangs",
    whose: "whose disk hangs",
    about: "The disk accepts what is written, and never finishes.",
    did: (member) => `You made the disk of ${member} hang`,
  },
  "hang-volume": {
    button: "Hang volume",
    is: "volume hangs",
    whose: "whose volume hangs",
    about: "The whole disk stops answering: reads, too.",
    did: (member) => `You made the volume of ${member} hang`,
  },
  kill: {
    button: "Crash",
    is: "crashed",
    whose: "which crashed",
    about: "The program ends at once. Its disk keeps what was stored.",
    did: (member) => `You crashed ${member}`,
  },
  pause: {
    button: "Freeze",
    is: "frozen",
    whose: "which is frozen",
    about: "The program stands still, as if its computer had far too much to do.",
    did: (member) => `You froze ${member}`,
  },
  isolate: {
    button: "Cut off",
    is: "cut off",
    whose: "which is cut off",
    links: true,
    about: "The member runs, but no message passes between it and the others.",
    did: (member) => `You cut ${member} off from the others`,
  },
  cut: {
    button: "Cut links",
    is: "out of reach",
    whose: "which is out of reach",
    between: true,
    about: "Draw a line across links to cut them, or click the two members at the ends of a link.",
    did: (member) => `You cut a link of ${member} in one direction`, // only a terminal can do that
  },
  "slow-disk": {
    button: "Slow disk",
    is: "slow disk",
    whose: "whose disk is slow",
    about: "Storing takes longer. Nothing has failed.",
    strength: {
      option: "--delay",
      values: ["3ms", "10ms", "30ms", "100ms", "300ms", "700ms", "1500ms"],
      usual: "100ms",
      means: (value) => `Storing takes ${value} longer.`,
    },
    did: (member) => `You slowed the disk of ${member}`,
  },
  "slow-link": {
    button: "Slow network",
    is: "slow network",
    whose: "whose network is slow",
    links: true,
    about: "Messages from and to the member take longer.",
    strength: {
      option: "--delay",
      values: ["1ms", "3ms", "10ms", "40ms", "100ms", "200ms"],
      usual: "100ms",
      means: (value) => `Messages take ${value} longer each way.`,
    },
    did: (member) => `You slowed the network of ${member}`,
  },
  "narrow-link": {
    button: "Narrow network",
    is: "narrow network",
    whose: "whose network is narrow",
    links: true,
    about: "Few bytes a second pass from and to the member.",
    strength: {
      option: "--rate",
      values: ["10MB/s", "1MB/s", "300kB/s", "100kB/s", "30kB/s", "10kB/s"],
      usual: "100kB/s",
      means: (value) => `Each link carries ${value}.`,
    },
    did: (member) => `You narrowed the network of ${member}`,
  },
  lossy: {
    button: "Lose messages",
    is: "loses messages",
    whose: "which loses messages",
    links: true,
    about: "Packets from and to the member get lost.",
    strength: {
      option: "--loss",
      values: ["1%", "5%", "15%", "30%", "50%"],
      usual: "30%",
      means: (value) => `${value} of the packets get lost.`,
    },
    did: (member) => `You made the network of ${member} lose messages`,
  },
  starve: {
    button: "Little CPU",
    is: "little CPU",
    whose: "which gets little CPU",
    about: "The program runs only for a part of the time.",
    strength: {
      option: "--share",
      values: ["75", "50", "25", "10", "5", "1"],
      usual: "5",
      means: (value) => `It gets ${value}% of a CPU.`,
    },
    did: (member) => `You left ${member} little CPU`,
  },
  stall: {
    button: "Get stuck",
    options: "--thread apply",
    is: "stuck",
    whose: "which is stuck",
    about: "The program still talks to the others, but finishes no work.",
    did: (member) => `You made ${member} get stuck`,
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
    did: (member) => `You set the clock of ${member} wrong`,
  },
};

/// What the page says of members that do not work although nobody did anything to them here.
const ENDED = { is: "does not run", whose: "which does not run" };
const OUT = { is: "does no work", whose: "which does no work" };
const REMOVED = { is: "removed", whose: "which was removed from the cluster" };
/// The same for a condition that the cluster has found.
function found_trouble({ condition, stage }) {
  const where = condition === "slow" && stage ? ` (${stage})` : "";
  const is = condition === "dead" ? "silent" : condition.replaceAll("-", " ");
  return { is: is + where, whose: `which ${finding_of(condition, stage)}${where}` };
}

/// `heal` ends everything that was done to a member. Two acts end only some of it.
const ENDED_BY = { restart: ["kill", "kill-all", "stop"], resume: ["pause", "starve"] };
const is_cure = (verb) => verb === "heal" || verb in ENDED_BY;

/// What the page says of the other acts of `holdfast playground`, which have no button. `what`: the
/// act's explanation, such as "its wall clock is wrong".
function other_fault(verb, what) {
  return {
    is: verb.replaceAll("-", " "),
    whose: `which has the fault “${verb}”`,
    about: `${what}.`,
    did: (member) => `“${verb}” was done to ${member}: ${what}`,
  };
}

// ---- What an order means ----

/// The words of an order that are no options. People may write `1` for n1.
function plain_words(order) {
  const [verb, ...words] = order.replace(/ --(one-way|\S+=\S+|\S+ \S+)/g, "").split(" ");
  if (verb === "clients") return [verb, ...words];
  return [verb, ...words.map((word) => word.replace(/(?<![^,/])\d+(?![^,/])/g, "n$&"))];
}

/// The members that an order is done to, as in "kill n1,n2" or "kill n1 n2"; null: all.
function members_in(order) {
  const [verb, first = "all", ...more] = plain_words(order);
  if (first === "all") return null;
  const names_other_end = /^(cut|lossy|fault|\w+-link)$/.test(verb);
  return [first, ...(names_other_end ? [] : more)].flatMap((word) => word.split(","));
}

/// How bad the order makes its fault, such as "100ms"; undefined: the fault has no strengths.
function strength_in(order) {
  const { option, usual } = FAULTS[order.split(" ")[0]]?.strength ?? {};
  return option && (order.match(new RegExp(` ${option}[ =](\\S+)`))?.[1] ?? usual);
}
/// The order that gives a member this fault.
function order_of(verb, name, value) {
  const { options, strength } = FAULTS[verb];
  const how = strength && value !== strength.usual && `${strength.option} ${value}`;
  return [verb, name, options, how].filter(Boolean).join(" ");
}

const pairs_of = (names) => names.flatMap((a, i) => names.slice(i + 1).map((b) => [a, b]));

/// The links that an order cuts, as pairs of members; null: it is no order of that kind.
function links_cut_by(order, names) {
  const [verb, first = "", second] = plain_words(order);
  if (verb === "cut" && !order.includes("--one-way")) {
    const is_end = (name) => name === second || second === "all";
    const is_first = (name) => first.split(",").includes(name);
    const is_it = ([a, b]) => (is_first(a) && is_end(b)) || (is_first(b) && is_end(a));
    const links = pairs_of(names).filter(is_it);
    return links.length ? links : null;
  }
  if (verb !== "partition") return null;
  const groups = first.split("/").map((group) => group.split(","));
  const group_of = (name) => groups.find((group) => group.includes(name)) ?? name;
  return pairs_of(names).filter(([a, b]) => group_of(a) !== group_of(b));
}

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
  if (groups.length < 2 || links_cut_by(parting, names).length !== links.length)
    return links.map(([a, b]) => `cut ${a} ${b}`);
  return [groups.length === 2 && groups[0].length === 1 ? `isolate ${groups[0][0]}` : parting];
}
