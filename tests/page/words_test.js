// Tries what the page makes of frames and clicks, without a browser. Called by
// `scripts/page`.
"use strict";
const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");
const { join } = require("node:path");
const { test } = require("node:test");
const vm = require("node:vm");

/// The page's scripts share their names, as in a browser.
const names = ["faults", "log", "model", "verdict", "guide"];
const scripts = names.map((name) =>
  readFileSync(join(__dirname, `../../page/${name}.js`), "utf8").replace('"use strict";', ""),
);
const page = vm.createContext({});
vm.runInContext(
  `${scripts.join("\n")}
  Object.assign(globalThis, { Model, about_of, margin_of, member_lines, orders_that_cut, refusals,
    sentence_of, LESSONS, LogAxis });`,
  page,
);
const plain = (value) => JSON.parse(JSON.stringify(value));

const FIVE = ["n1", "n2", "n3", "n4", "n5"];
const CLUSTER = { members: 5, clients: 16 };
const cut = (...links) =>
  plain(
    page.orders_that_cut(
      links.map((link) => link.split("-")),
      FIVE,
    ),
  );

test("a line across links is as few orders as possible", () => {
  assert.deepEqual(cut("n1-n3"), ["cut n1 n3"]);
  assert.deepEqual(cut("n1-n3", "n1-n4"), ["cut n1 n3", "cut n1 n4"]);
  assert.deepEqual(cut("n1-n2", "n2-n3", "n2-n4", "n2-n5"), ["isolate n2"]);
  const parted = ["n1-n3", "n1-n4", "n1-n5", "n2-n3", "n2-n4", "n2-n5"];
  assert.deepEqual(cut(...parted), ["partition n1,n2/n3,n4,n5"]);
  assert.deepEqual(
    cut(...parted, "n3-n4"),
    [...parted, "n3-n4"].map((link) => `cut ${link.replace("-", " ")}`),
  );
});

test("the lessons are the shipped scenarios, without their healing", () => {
  assert.equal(page.LESSONS.length, 5);
  for (const { name, steps } of page.LESSONS) {
    const file = readFileSync(join(__dirname, `../scenarios/${name}.scenario`), "utf8");
    const left_out = /^(#|nodes|expect (?!goodput)|\S+ +(heal|clients 16|end)$|$)/;
    const shipped = file.split("\n").filter((line) => !left_out.test(line));
    assert.deepEqual(plain(steps), shipped.map((line) => line.replace(/ +/g, " ")), name);
  }
});

/// `terms`: the first index of the terms 1, 2, …; 0: the log lacks that term.
const log = (last, commit, ...terms) => ({
  ...{ last, commit },
  terms: terms.map((first, i) => ({ term: i + 1, first })).filter(({ first }) => first),
});

test("where logs part stays in view, however many entries follow", () => {
  for (const last of [25, 1000, 1e6, 1e12]) {
    const loser = { ...log(24, 21, 1), stands: true };
    const axis = new page.LogAxis([loser, log(last, last - 1, 1, 22)], 30_000);
    assert.deepEqual(plain(axis.partings), [22]);
    assert.ok(axis.at(22) > 5 && axis.at(25) - axis.at(22) > 5, String(last));
    assert.ok(axis.at(last + 1) <= 100);
  }
});

test("a second leader is told only if it leads after the first was seen", () => {
  const second = { role: "leader", term: 2 };
  for (const [old, is_told] of [
    [{}, true],
    [{ silent: true }, false],
    [{ predates_leader: true }, false],
    [{ role: "follower" }, false],
  ]) {
    const model = new page.Model(CLUSTER);
    model.frame(frame(1e6, members(FIVE, "n1", { n1: old, n2: second })));
    assert.equal(sentence(model).startsWith("Two leaders. n2 leads term 2. n1 still"), is_told);
  }
});

test("a member that is down keeps the log that it told last, as an old one", () => {
  const model = new page.Model(CLUSTER);
  model.frame(frame(1e6, members(FIVE, "n1", { n2: { log: log(9, 8, 1) } })));
  model.frame(frame(2e6, members(FIVE, "n1", { n2: { runs: false } }), 3));
  assert.deepEqual([...model.logs.keys()], ["n2"]);
  assert.ok(model.logs.get("n2").is_old && model.logs.get("n2").last === 9);
  assert.match(page.margin_of(model), /^The members have not noticed. By the leader’s count, two/);
});

test("clocks are shown only while one is set back", () => {
  const model = new page.Model(CLUSTER);
  let faults = [];
  const read = (at, wall_ms, hlc_counter) => {
    const clocks = { wall_ms, hlc_ms: 9000, hlc_counter };
    model.frame({ ...frame(at, members(FIVE, "n1", { n1: { clocks } })), faults });
    return plain(model.clock_readings().map(([, each]) => [each.wall_ms, each.hlc_counter]));
  };
  assert.deepEqual(read(1e6, 9000, 0), []);
  faults = [fault("skew-clock", "n1", 1000)];
  read(1.1e6, 4100, 0);
  read(1.2e6, 4200, 7);
  assert.deepEqual(read(1.3e6, 4300, 9).flat(), [9000, 0, 4200, 7, 4300, 9]);
  faults = [];
  assert.deepEqual(read(2e6, 10_000, 9), []);
  faults = [fault("skew-clock", "n1", 9000)];
  assert.deepEqual(read(9e6, 22_000, 9), [], "that jump was an earlier one");
});

/// Members as a frame has them. `others`: what is different from a healthy cluster, by name.
function members(names, leader, others = {}) {
  const role = (name) => (name === leader ? "leader" : "follower");
  return names.map((name) => ({
    ...{ name, runs: true, role: role(name), term: 1, commit: 1 },
    ...others[name],
  }));
}
const found = (condition, member, more) => ({
  ...{ condition, member, other: "", finding: "cannot store writes", hinders_writes: true, ...more },
});
/// It was done while n1 led.
const fault = (act, member, at_ms = 1000, links = []) => ({
  ...{ act, order: act, member, at_ms, leader: "n1", links },
});
const PARTED = ["n1", "n2"].flatMap((a) => ["n3", "n4", "n5"].map((b) => [a, b]));
/// A frame in which a write was answered.
const frame = (at, now, stops = Math.ceil(now.length / 2), ...conditions) => ({
  verdict: {
    ...{ healthy: !conditions.length, writes: "go-on", tolerates: stops - 1, conditions },
    out: conditions.filter((it) => it.hinders_writes).map(({ member }) => member),
  },
  ...{ at, members: now, clients: 16, writes: [[at, 2000]], wrong: "" },
});
const sentence = (model) =>
  page
    .sentence_of(model)
    .map(([words]) => words)
    .join("");

test("who is out of reach is told, and how many may still fail", () => {
  const model = new page.Model(CLUSTER);
  assert.equal(sentence(model), "Five members are starting.");
  model.frame(frame(1e6, members(FIVE, "n1")));
  assert.equal(sentence(model), "All is well. n1 leads, and every write is copied.");
  const faults = [fault("partition", "n1", 1000, PARTED)];
  model.frame({ ...frame(1e6, members(FIVE, "n1")), faults });
  assert.deepEqual(plain(model.out()), [], "nobody has noticed yet");
  const parted = frame(2e6, members(FIVE, "n3"), 1, found("dead", "n1"), found("dead", "n2"));
  model.frame({ ...parted, faults });
  assert.equal(sentence(model), "Writes go on. n3 took over from n1, which is out of reach.");
  assert.match(
    page.margin_of(model),
    /^Three of five members work together. Three are needed, so no more/,
  );
  model.frame(parted);
  assert.ok(model.is_well());
  assert.doesNotMatch(sentence(model), /All is well/, "the cluster has not recovered yet");
  model.frame(frame(9e6, members(FIVE, "n3")));
  assert.match(sentence(model), /^All is well again/);
});

test("a member that `status` does not count is out, also if no condition says so", () => {
  const model = new page.Model(CLUSTER);
  const now = frame(1e6, members(FIVE, "n2"), 2);
  now.verdict.out = ["n1"];
  model.frame(now);
  assert.match(page.margin_of(model), /^Four of five members work. Three are needed, so one more/);
});

test("an overload is told with its bottleneck", () => {
  const model = new page.Model(CLUSTER);
  const loaded = frame(1e6, members(FIVE, "n1"));
  loaded.verdict.overloaded = { bottleneck: "network", calls_per_second: 24 };
  model.frame(loaded);
  assert.equal(sentence(model), "The cluster is overloaded. Its links manage 24 calls a second.");
});

test("what the cluster finds counts, although the page was not told of it", () => {
  const model = new page.Model({ members: 3, clients: 16 });
  const three = members(FIVE.slice(0, 3), "n1");
  model.frame(frame(1e6, three, 1, found("stalled", "n2")));
  assert.equal(sentence(model), "Writes go on without n2, which cannot store writes.");
  assert.match(page.margin_of(model), /no more may fail/);
  model.frame(frame(2e6, three, 1, found("partial", "n2", { other: "n3", hinders_writes: false })));
  assert.equal(sentence(model), "Writes go on, although links are bad: n2–n3.");
  assert.match(page.margin_of(model), /none may fail/);
});

test("a member that has ended by itself does not count as working", () => {
  const model = new page.Model({ members: 3, clients: 16 });
  const three = FIVE.slice(0, 3);
  model.frame(frame(1e6, members(three, "n1", { n2: { runs: false } }), 1));
  assert.equal(sentence(model), "Writes go on without n2, which does not run.");
  assert.match(page.margin_of(model), /^Two of three members work. Two are needed, so no more/);
});

test("only members with a vote count", () => {
  const ten = Array.from({ length: 10 }, (_, i) => `n${i + 1}`);
  const learner = { role: "learner", membership: "learner" };
  const model = new page.Model({ members: 10, clients: 16 });
  const learners = Object.fromEntries(ten.slice(3).map((name) => [name, learner]));
  model.frame(frame(1e6, members(ten, "n1", learners), 2));
  const three = /^Three members have a vote. Two are enough, so any one may fail.$/;
  assert.match(page.margin_of(model), three);
  assert.match(page.about_of(model).join(" "), /^10 members .* once two have stored it/);
  model.frame({ ...frame(1e6, members(ten, "n1", learners), 2), faults: [fault("kill", "n4")] });
  assert.match(page.margin_of(model), three, "n4 has no vote");
  const removed = { n3: { membership: "removed" } };
  model.frame(frame(1.1e6, members(ten, "n1", { ...learners, ...removed }), 1));
  assert.match(page.margin_of(model), /^Two members have a vote. All of them are needed/);

  const all = new page.Model({ members: 10, clients: 16 });
  all.frame(frame(1e6, members(ten, "n1")));
  assert.match(page.margin_of(all), /^10 members keep the same data. Six are enough, so any four/);
  const one = new page.Model({ members: 1, clients: 16 });
  one.frame(frame(1e6, members(["n1"], "n1")));
  const said = [sentence(one), page.margin_of(one), ...page.about_of(one)].join(" ");
  assert.doesNotMatch(said, /members|others/);
});

test("with slow disks the headline is steady, and speaks of no election", () => {
  for (const delay_ms of [100, 130, 300, 700]) {
    const model = new page.Model(CLUSTER);
    const faults = FIVE.map((name) => fault("slow-disk", name));
    const said = [];
    let next = 1000 + delay_ms;
    for (let ms = 1000; ms < 21_000; ms += 50) {
      const writes = next <= ms ? [[next * 1000, 1500 * delay_ms]] : [];
      if (writes.length) next += delay_ms * (1 + (ms % 7 === 0));
      const conditions = ms % 3000 < 1000 ? [found("all-slow", "n1", { hinders_writes: false })] : [];
      model.frame({ ...frame(ms * 1000, members(FIVE, "n1"), 3, ...conditions), faults, writes });
      if (said.at(-1) !== sentence(model)) said.push(sentence(model));
    }
    assert.deepEqual(said, [
      "Writes go on, although all members have a fault: slow disk.",
      "Writes are slow. All members have a fault: slow disk.",
    ]);
  }
});

test("a few slow writes among many fast ones do not keep writes slow", () => {
  const model = new page.Model(CLUSTER);
  const after = (ms, ...took_ms) => {
    const writes = took_ms.map((took) => [ms * 1000, took * 1000]);
    model.frame({ ...frame(ms * 1000, members(FIVE, "n1")), faults: [], writes });
    return sentence(model);
  };
  for (const ms of [1000, 1200, 1400]) after(ms, 200);
  for (let ms = 1450; ms < 5000; ms += 50) assert.match(after(ms, 80, 80, 10), /^Writes are slow/);
  for (let ms = 5000; ms < 7500; ms += 50) after(ms, 80, 10, 10, 10);
  assert.match(sentence(model), /^All is well/);
});

test("an election is announced only while nobody leads", () => {
  const model = new page.Model(CLUSTER);
  const faults = [fault("hang-disk", "n1")];
  const after = (at, leader, writes = []) => {
    model.frame({ ...frame(at, members(FIVE, leader)), faults, writes });
    return sentence(model);
  };
  after(1e6, "n1");
  assert.equal(after(1.5e6, "n1"), "Writes wait for n1, whose disk hangs.");
  assert.equal(after(1.6e6, null), "Writes wait until the members have chosen a new leader.");
  assert.match(after(1.7e6, "n2", [[1.7e6, 700_000]]), /^Writes go on. n2 took over from n1/);
});

test("ring and headline agree on who works, and those are named whose healing helps", () => {
  const model = new page.Model(CLUSTER);
  const stopped = (out, to_heal, ...faults) => {
    const now = frame(2e6, members(FIVE, null));
    const verdict = { ...now.verdict, healthy: false, writes: "stopped", out, to_heal };
    model.frame({ ...now, verdict, faults, writes: [], pause_ms: 1000 });
    return page.margin_of(model).split(".")[0];
  };
  const kills = ["n1", "n2", "n3"].map((name) => fault("kill", name));
  const margin = stopped(["n1", "n2", "n3"], 1, ...kills, fault("stall", "n4"));
  assert.equal(margin, "At least one of n1, n2 and n3 must be healed");
  assert.match(sentence(model), /Two of five work/);
  assert.deepEqual(FIVE.filter((name) => model.state(name).works !== false), ["n4", "n5"]);
  const parted = fault("partition", "n1", 1000, PARTED);
  assert.equal(stopped(["n3", "n4", "n5"], 1, parted, kills[2]), "At least one member must be healed");
  // Of members that are each alone, the verdict may count the one that is cut off.
  const alone = stopped(["n1", "n2", "n3", "n5"], 2, ...kills, fault("isolate", "n4"));
  assert.equal(alone, "At least two members must be healed");
});

test("rates and lags do not jump when members come or go", () => {
  const model = new page.Model({ names: ["n1", "n2", "n3"], read_only: true });
  const show = (second, writes, leader, ...revisions) => {
    const told = (revision) => (revision ? { revision, applied: revision, commit: revision } : {});
    const all = members(model.names, leader).map((it, i) => ({ ...it, ...told(revisions[i]) }));
    const now = frame(second * 1e6, all);
    model.frame({ ...now, writes: [], verdict: { ...now.verdict, writes } });
    return model.recent("writes");
  };
  show(1, "go-on", "n2", 10, 900, 900);
  assert.equal(show(2, "go-on", "n2", 10, 1000, 1000), 90, "the newest column is not counted yet");
  assert.equal(show(3, "go-on", "n2", 10, 1100, 0), 100);
  show(4, "stopped", null, 10, 0, 0);
  assert.match(page.member_lines(model), /^n1 at .*: at entry 10,/);
  show(5, "go-on", "n2", 10, 1100, 1100);
  assert.equal(show(6, "go-on", "n2", 1100, 1100, 1100), 0);
});

test("the lesson of the burst claims no success that its run has missed", () => {
  const said = (refused, is_met) => page.refusals({ offer: { refused, is_met } });
  assert.match(said(9, true), /^To prevent that/);
  assert.match(said(9, false), /too few writes were in time/);
});

test("each condition is told, and in words", () => {
  const source = readFileSync(join(__dirname, "../../base/wire_names.h"), "utf8");
  const kinds = source.match(/^namespace base::kind.*?^}/ms)[0].match(/(?<== ")[a-z-]+/g);
  assert.ok(kinds.includes("stalled"));
  const words = readFileSync(join(__dirname, "../../cli/playground/story/words.cc"), "utf8");
  for (const kind of kinds) assert.ok(words.includes(`{"${kind}", "`), kind);
});
