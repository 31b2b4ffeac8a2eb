// Tries what the page makes of frames, orders and scenario files, without a browser. Called by
// `scripts/page`.
"use strict";
const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");
const { join } = require("node:path");
const { test } = require("node:test");
const vm = require("node:vm");

/// The page's scripts share their names, as in a browser.
const names = ["source", "faults", "story", "log", "model", "verdict", "record", "guide"];
const scripts = names.map((name) =>
  readFileSync(join(__dirname, `../../page/${name}.js`), "utf8").replace('"use strict";', ""),
);
const page = vm.createContext({});
vm.runInContext(
  `${scripts.join("\n")}
  Object.assign(globalThis, { Model, PlaygroundSource, Record, about_of, links_cut_by, margin_of,
    orders_that_cut, read_scenario, sentence_of,
    write_scenario, LESSONS, LogAxis, replaced_in });`,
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
    const unhealed = file.replace(/^\S+ +(heal|clients 16)$/gm, "");
    const [played, shipped] = [steps.join("\n"), unhealed].map((it) => page.read_scenario(it));
    assert.deepEqual(plain(played), plain(shipped), name);
  }
});

/// `terms`: the first index of the terms 1, 2, …; 0: the log lacks that term.
const log = (last, commit, ...terms) => ({
  ...{ last, commit },
  terms: terms.map((first, i) => ({ term: i + 1, first })).filter(({ first }) => first),
});

test("entries count as replaced only if another entry has their place", () => {
  const [loser, winner] = [log(24, 21, 1), log(90, 80, 1, 22)];
  for (const [name, before, now, replaced] of [
    ["it still has them", loser, loser, null],
    ["it grows", loser, log(30, 21, 1), null],
    ["it only lagged", log(21, 21, 1), winner, null],
    ["it is wiped", loser, log(0, 0), null],
    ["appends", loser, log(22, 21, 1, 22), { first: 22, count: 3 }],
    ["a snapshot", loser, log(90, 80, 0, 70), { first: 22, count: 3 }],
    ["some were committed", log(24, 18, 1), winner, { first: 22, count: 3 }],
  ])
    assert.deepEqual(plain(page.replaced_in(before, now, [winner, now])), replaced, name);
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

test("the story keeps its elections, however much follows", () => {
  const { story } = new page.Model(CLUSTER);
  story.broke(0, "n1", "isolate", true, true);
  story.heard({ at: 1, who: "n2", what: "became-leader", term: 2 });
  for (let at = 2; at < 100; ++at) story.add(at, "found", `finding ${at}`);
  const texts = plain(story.newest(2).map(({ text }) => text));
  assert.deepEqual(texts.slice(1), ["n2 leads now", "finding 98", "finding 99"]);
});

test("clocks are shown only while one is set back", () => {
  const model = new page.Model(CLUSTER);
  const read = (at, wall_ms, hlc_counter) => {
    const clocks = { wall_ms, hlc_ms: 9000, hlc_counter };
    model.frame(frame(at, members(FIVE, "n1", { n1: { clocks } })));
    return plain(model.clock_readings().map(([, each]) => [each.wall_ms, each.hlc_counter]));
  };
  assert.deepEqual(read(1e6, 9000, 0), []);
  model.did("skew-clock n1 --by -5s", 1e6);
  read(1.1e6, 4100, 0);
  read(1.2e6, 4200, 7);
  assert.deepEqual(read(1.3e6, 4300, 9).flat(), [9000, 0, 4200, 7, 4300, 9]);
  model.did("heal", 2e6);
  assert.deepEqual(read(2e6, 10_000, 9), []);
  model.did("skew-clock n1 --by 5s", 9e6);
  assert.deepEqual(read(9e6, 22_000, 9), [], "that jump was an earlier one");
});

test("a healing does not drop the story of a burst", () => {
  const model = new page.Model(CLUSTER);
  model.did("narrow-link all", 1e6);
  model.did("load --duration 1s", 2e6);
  model.offered_for_a_second({ at: 3e6, second: 1, offered: 9, goodput: 9, is_last: true });
  model.did("heal", 9e6);
  model.did("clients 64", 9.1e6);
  assert.ok(model.story.told.has("offer"));
});

test("the page judges the goodput that a scenario expects", () => {
  const { goodput } = page.read_scenario("1s load\nexpect goodput at least 70% after 3s");
  for (const [counts, text] of [
    [[0, 0, 6, 8], "Writes are in time, as expected"],
    [[10, 10, 6, 7], "Too few writes are in time"],
  ]) {
    const model = new page.Model(CLUSTER);
    model.expected_goodput = goodput;
    model.did("load --rate 10 --duration 4s", 0);
    counts.forEach((count, i) => {
      const second = { at: i + 1, second: i + 1, offered: 10, goodput: count, is_last: i === 3 };
      model.offered_for_a_second(second);
    });
    assert.ok(model.is_well(), "a load is no fault");
    assert.match(model.story.entries[0].more, new RegExp(`^${counts.reduce((a, b) => a + b)} of 40`));
    assert.equal(model.story.entries.at(-1).text, text);
  }
});

test("an order may name several members", () => {
  for (const [order, broken] of [
    ["kill n1,n2", ["n1", "n2"]],
    ["kill 1 2", ["n1", "n2"]],
    ["slow-link n1 n2", ["n1"]],
  ]) {
    const model = new page.Model(CLUSTER);
    model.did(order, 0);
    assert.deepEqual(plain(model.broken()), broken, order);
  }
});

test("orders that cut links are known from others", () => {
  const links = (order) => plain(page.links_cut_by(order, FIVE));
  assert.equal(links("cut n1,n2 n3").length, 2);
  assert.deepEqual(links("cut n3 n1"), [["n1", "n3"]]);
  assert.equal(links("partition n1,n2/n3,n4,n5").length, 6);
  assert.equal(links("partition n1,n2").length, 9, "who is not named is alone");
  assert.deepEqual(links("cut 3 1"), [["n1", "n3"]]);
  assert.equal(links("cut n2 all").length, 4);
  for (const other of ["cut n1 n2 --one-way", "isolate n1", "heal", "cut n1 n9"])
    assert.equal(links(other), null);
});

test("any scenario file can be played", () => {
  const read = (text) => plain(page.read_scenario(text));
  const { steps } = read(
    "# About it.\nnodes 3 5\n500ms kill leader # now\n2s  heal\n3 cut n1 n2\n5s end\nexpect leader stays\n",
  );
  assert.deepEqual(steps, [
    [0.5e6, "kill leader"],
    [2e6, "heal"],
    [3e6, "cut n1 n2"],
  ]);
  assert.match(read("500ms kill leader\nsoon heal").wrong, /^Line 2 is no step.*soon heal/);
  assert.match(read("nodes 3\n").wrong, /no step/);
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
  ...{ condition, member, other: "", reason: "", hinders_writes: true, ...more },
});
/// A frame in which a write was answered.
const frame = (at, now, stops = Math.ceil(now.length / 2), ...conditions) => ({
  verdict: {
    ...{ healthy: !conditions.length, writes: "go-on", tolerates: stops - 1, conditions },
    out: conditions.filter((it) => it.hinders_writes).map(({ member }) => member),
  },
  ...{ at, members: now, events: [], writes: [[at, 2000]], wrong: "" },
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
  model.did("partition n1,n2/n3,n4,n5", 1e6);
  assert.deepEqual(plain(model.out()), [], "nobody has noticed yet");
  model.frame(frame(2e6, members(FIVE, "n3"), 1, found("dead", "n1"), found("dead", "n2")));
  assert.equal(sentence(model), "Writes go on. n3 took over from n1, which is out of reach.");
  assert.match(
    page.margin_of(model),
    /^Three of five members work together. Three are needed, so no more/,
  );
  model.did("heal", 2e6);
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
  model.did("heal n2", 1e6);
  assert.match(sentence(model), /^All is well again/);
  assert.equal(model.state("n2").is, "keeps a copy");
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
  model.did("kill n4", 1e6);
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

test("an order may mean all members, and name them by their numbers", () => {
  const model = new page.Model(CLUSTER);
  model.frame(frame(1e6, members(FIVE, "n1")));
  model.did("slow-disk all --delay 50ms", 1e6);
  assert.deepEqual([...model.faults.keys()], FIVE);
  assert.equal(sentence(model), "Writes go on, although all members have a fault: slow disk.");
  model.did("heal", 1.1e6);
  assert.ok(model.is_well());
  model.did("kill 1", 1.2e6);
  assert.deepEqual([...model.faults.keys()], ["n1"]);
  model.did("pause --one-way 2", 1.2e6);
  model.did("resume all", 1.3e6);
  assert.deepEqual([...model.faults.keys()], ["n1"], "`resume` starts nobody");
  model.did("cut n1 n5", 1.4e6);
  model.did("restart n1", 1.5e6);
  assert.ok(model.faults.size === 0 && model.is_cut("n1", "n5"), "`restart` mends no link");
  model.did("heal n1", 1.6e6);
  assert.ok(model.is_well());
});

test("one line is one step, however many members it reaches", () => {
  const record = new page.Record();
  for (const name of FIVE) record.came(1e6, `slow-disk ${name}`, "slow-disk all");
  record.came(2e6, "stall n1", "stall n1 --thread apply", true);
  assert.match(
    page.write_scenario(5, record.steps),
    /\n500ms {2}slow-disk all\n1500ms {2}stall n1 --thread apply {2}# it led\n4500ms/,
  );
});

test("an election that was refused stays refused, and a finding keeps its words", () => {
  const { story } = new page.Model(CLUSTER);
  story.broke(0, "n1", "kill", true, true);
  const finds = { what: "finds", about: "n1", kind: "dead" };
  story.heard({ at: 1, who: "n2", ...finds, why: "for 800 ms" });
  for (const at of [2, 3]) story.heard({ at, who: "n2", what: "became-pre-candidate" });
  const before = plain(story.entries.slice(2));
  assert.match(before.at(-1).text, /^Too few members agree/);
  story.heard({ at: 4, who: "n3", ...finds, why: "for 8982 ms" });
  story.heard({ at: 5, who: "n2", what: "became-leader", term: 2 });
  assert.deepEqual(plain(story.entries.slice(2, 4)), before);
  assert.equal(story.entries[1].more, "Found by n2 and n3: “for 800 ms”.");
});

test("a page that is opened late tells the whole pause", () => {
  const stopped = new page.Model(CLUSTER);
  stopped.did("kill n1,n2,n3", 1e6);
  const now = frame(90e6, members(FIVE, null, { n4: { clocks: { hlc_ms: 1000 } } }));
  stopped.frame({ ...now, writes: [], verdict: { ...now.verdict, writes: "stopped" } });
  assert.equal(stopped.pause, 89e6);
  const over = new page.Model(CLUSTER);
  over.did("kill n1", 1e6);
  const why = [{ at_ms: 90_000, kind: "leader-change", member: "n2", reason: "", took_ms: 89_000 }];
  over.frame({ ...frame(200e6, members(FIVE, "n2")), why });
  assert.equal(over.pause, 89e6);
});

test("the times of a saved run never go back", () => {
  const told = [];
  const on = { acted: (each) => told.push(each), frame() {} };
  const source = new page.PlaygroundSource(CLUSTER, on);
  const cut = { act: "cut", order: "cut n1 n2", member: "n1", at_ms: 1000 },
    pause = { act: "pause", order: "pause n1", member: "n1", at_ms: 2000 };
  const take = (at_ms, ...faults) =>
    source.take({ at_ms, faults, clients: 16, events: [], members: members(FIVE, "n1") });
  take(1000, cut);
  take(2000, cut, pause);
  take(3000, cut); // n1 goes on, and its link stays cut
  const all = told.map(({ at, words }) => `${at / 1000} ${words}`);
  assert.deepEqual(all, ["1000 cut n1 n2", "2000 pause n1", "3000 heal n1", "3000 cut n1 n2"]);
  // A member that could not be asked tells late when its fault began.
  const steps = [5e6, 9e6, 8e6].map((at) => [at, "kill n1"]);
  const times = page.write_scenario(3, steps).match(/^\d+(?=ms)/gm);
  assert.deepEqual(plain(times), ["500", "4500", "4500", "7500"]);
});

test("each condition is told, and in words", () => {
  const source = readFileSync(join(__dirname, "../../base/wire_names.h"), "utf8");
  const kinds = source.match(/^namespace base::kind.*?^}/ms)[0].match(/(?<== ")[a-z-]+/g);
  assert.ok(kinds.includes("stalled"));
  for (const kind of [...kinds, "of-a-newer-release"]) {
    const { story } = new page.Model(CLUSTER);
    story.begun = 0;
    story.heard({ at: 1, who: "n1", what: "finds", about: "n2", kind, why: "so" });
    assert.equal(story.entries[0].text.includes("has the condition"), !kinds.includes(kind), kind);
  }
});
