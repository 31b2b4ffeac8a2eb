// Takes the majority of five real members away, and reads what the page and `status` say then. Called
// by `scripts/page`. With PICTURES=FOLDER it also saves screenshots there.
/* global element */
"use strict";
const assert = require("node:assert/strict");
const { execFileSync, spawnSync } = require("node:child_process");
const { mkdtempSync, readFileSync, rmSync, writeFileSync } = require("node:fs");
const { join } = require("node:path");
const { after, afterEach, before, test } = require("node:test");
const { LAPTOP, launch, picture, says, tells, watch } = require("./browser.js");

const HOLDFAST = join(__dirname, "../../build/release/bin/holdfast");
let browser, home, address;

const options = () => ({ env: { ...process.env, XDG_STATE_HOME: home }, encoding: "utf8" });
const holdfast = (...words) => execFileSync(HOLDFAST, words, options());
const status = () =>
  JSON.parse(spawnSync(HOLDFAST, ["status", "--playground", "-w", "json"], options()).stdout);

before(async () => {
  home = mkdtempSync(join(__dirname, "../../build/live-"));
  const up = holdfast("-w", "json", "playground", "up", "--nodes", "5", "--page", "--detach");
  address = JSON.parse(up).page;
  browser = await launch();
});
after(async () => {
  await browser?.close();
  spawnSync(HOLDFAST, ["playground", "down"], options());
  rmSync(home, { recursive: true, force: true });
});
afterEach(() => spawnSync(HOLDFAST, ["playground", "heal"], options()));

/// Returns the page, the leader and the followers.
async function open(t) {
  const page = await watch(t, browser, { viewport: LAPTOP });
  await page.goto(address);
  await page.waitForFunction(() => model.now > Date.now() * 1000 - 1e6);
  await says(page, /All is well.* n\d leads/);
  const leader = await page.evaluate(() => model.leader);
  return [page, leader, ["n1", "n2", "n3", "n4", "n5"].filter((name) => name !== leader)];
}
const margin = (page, words) => page.locator("#margin").filter({ hasText: words }).waitFor();
const dots = (page, count) =>
  page.waitForFunction((full) => element("pips").textContent.split("●").length === full + 1, count);
const heal = (page) => page.getByRole("button", { name: "Heal everything" }).click();

async function save(page) {
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Save" }).click(),
  ]);
  return readFileSync(await download.path(), "utf8");
}
/// Clicks on the leader, three times. Returns who that was.
async function crash_three_leaders(page) {
  await page.locator("#faults").getByText("Crash", { exact: true }).click();
  const killed = [];
  for (let i = 0; i < 3; ++i) {
    killed.push(await page.locator(".member.leads").getAttribute("data-member"));
    await page.locator(`[data-member=${killed[i]}]`).click();
    await page.locator(`[data-member=${killed[i]}].trouble`).waitFor();
  }
  return killed;
}

test("story and saved file are the same after the frames have rolled over", async (t) => {
  const [page] = await open(t);
  const killed = await crash_three_leaders(page);
  await tells(page, "Too few members agree");
  assert.match(await page.locator("#story .cause").innerText(), new RegExp(`crashed ${killed[2]}`));
  assert.equal(await page.locator("#story .election").count(), 0, "that leader is dead");
  const saved = await save(page);
  const crashed_at = await page.evaluate(() => model.now);
  await page.waitForFunction((at) => model.now > at + 80e6, crashed_at);
  const story = await page.locator("#story").innerText();
  assert.equal(story.match(/leads now/g).length, 2);
  await page.reload();
  await tells(page, "Too few members agree");
  assert.ok((await page.evaluate(() => model.begun)) > crashed_at, "the old frames are gone");
  assert.equal(await page.locator("#story").innerText(), story);
  assert.equal(await save(page), saved);
});

test("what happens while no page is open is part of the story", async (t) => {
  const [page] = await open(t);
  await page.goto("about:blank");
  const written = () => holdfast("get", "holdfast-playground/page/1", "--playground");
  // The page's clients end once the playground has noticed that nobody watches.
  for (let tries = 0, before; before !== (before = written()); await page.waitForTimeout(1000))
    assert.ok(++tries < 100, "the clients go on");
  for (let i = 0; i < 2; ++i) {
    holdfast("playground", "kill", "leader");
    holdfast("put", "led", "again", "--playground");
  }
  await page.goto(address);
  await page.locator("#story li", { hasText: "leads now" }).nth(1).waitFor();
  assert.equal((await page.locator("#story").innerText()).match(/was the leader/g).length, 2);
});

test("with slow disks, the headline changes at most twice in 20 s", async (t) => {
  const [page] = await open(t);
  await page.evaluate(() => {
    window.said = [];
    const note = () => window.said.push(element("sentence").textContent);
    new MutationObserver(note).observe(element("sentence"), { childList: true });
  });
  await page.locator("#sentence").filter({ hasText: "All is well." }).waitFor();
  await page.evaluate(() => (window.said = []));
  holdfast("playground", "slow-disk", "all", "--delay", "300ms");
  await page.waitForFunction(() => model.now > model.faults.get("n1")?.at + 20e6);
  const said = await page.evaluate(() => window.said);
  assert.ok(said.length <= 2, said.join("\n"));
  assert.match(said.at(-1), /^Writes are slow/);
});

test("healing one member is one step, and leaves a partition", async (t) => {
  const [page] = await open(t);
  const faults = () => JSON.parse(holdfast("-w", "json", "playground", "status")).faults;
  const parts = async () => {
    await page.locator("#status").filter({ hasText: /partitioned into .*n1,n2\b(?!,)/ }).waitFor();
    const put = ["put", "k", "v", "--pinned", "--timeout", "1s", "--endpoints", status().members[0].endpoint];
    assert.notEqual(spawnSync(HOLDFAST, put, options()).status, 0, "n1 reaches the majority");
    assert.deepEqual(faults(), ["partition n1,n2/n3,n4,n5"]);
  };
  holdfast("playground", "partition", "n1,n2/n3,n4,n5");
  for (const act of ["pause", "kill"]) {
    holdfast("playground", act, "n1");
    await page.locator("[data-member=n1][aria-label$='Heal it']").click();
    await page.waitForFunction(() => !model.faults.size);
    await tells(page, "The partition stays.");
    await parts();
  }
  const steps = (await save(page)).match(/(?<=ms {2})[a-z]+/g).slice(-6);
  assert.deepEqual(steps, ["partition", "pause", "heal", "kill", "heal", "end"]);
  holdfast("playground", "cut", "n1", "n2");
  holdfast("playground", "heal", "n3,n4,n5");
  assert.deepEqual(faults(), ["cut n1 n2"], "a whole side was healed");
  await says(page, /links are bad: n1–n2|links are cut/);
  await page.waitForFunction(() => model.found_links().length === 1 && !model.out().length);
});

test("a refused election stays refused, and a pause keeps its length", async (t) => {
  const [page, leader, followers] = await open(t);
  holdfast("playground", "kill", followers[0], followers[1]);
  holdfast("playground", "kill", leader);
  await says(page, "Writes have stopped. Two of five work, three are needed.");
  await margin(page, /At least one of n\d, n\d and n\d must be healed./);
  await tells(page, "Too few members agree");
  await picture(page, "lost-majority", false);
  holdfast("playground", "kill", followers[2]);
  await margin(page, /At least two of .* must be healed./);
  assert.equal(status().to_heal, 2);
  // The playground stops its clients and forgets its frames after five seconds without a viewer.
  await page.goto("about:blank");
  const back_at = Date.now() + 7000;
  await page.waitForFunction((time) => Date.now() > time, back_at);
  await page.goto(address);
  await says(page, "Writes have stopped.");
  assert.ok((await page.evaluate(() => model.pause)) > 7e6);
  await tells(page, "Too few members agree");
  const refusal = () => page.evaluate(() => model.incident().find((it) => /^Too few/.test(it.text)));
  const refused = await refusal();
  assert.ok(refused.at_ms < back_at - 5000, "the refusal from before the reload is lost");
  await heal(page);
  await says(page, "All is well again.");
  await tells(page, /The longest pause was ([7-9]|\d\d+)\.\d s/);
  assert.deepEqual(await refusal(), refused);
  const [, ms] = holdfast("why", "--playground").match(/.*Nobody led for (\d+) ms/s);
  assert.ok(Number(ms) > 7000, ms);
});

test("stuck followers stop no write, and a stuck leader among them stops all", async (t) => {
  const [page, leader, followers] = await open(t);
  holdfast("playground", "stall", followers.slice(0, 3).join(), "--thread", "apply");
  await margin(page, "Enough members still store the leader’s entries.");
  await says(page, "Writes go on");
  assert.doesNotMatch(await page.locator("#story").innerText(), /cannot store writes/);
  assert.deepEqual([status().writes, status().tolerates], ["go-on", 0]);
  await heal(page);
  await says(page, "All is well again.");
  const together = [...followers.slice(0, 2), leader].join();
  holdfast("playground", "stall", together, "--thread", "apply");
  await says(page, "Writes have stopped.");
  await dots(page, 2);
  assert.deepEqual([status().writes, status().to_heal], ["stopped", 1]);
  await picture(page, "stuck-majority", false);
});

test("of a cluster in four parts, the largest is counted", async (t) => {
  const [page, , followers] = await open(t);
  holdfast("playground", "isolate", followers.slice(0, 3).join());
  await says(page, "Writes have stopped. Two of five work");
  await page.locator("#status").filter({ hasText: "only 2 of 5 members can be reached" }).waitFor();
  await dots(page, 2);
});

test("a saved run has every click, and hits the same members each time", async (t) => {
  const [page] = await open(t);
  const killed = await crash_three_leaders(page);
  await page.locator("#load").getByText("0", { exact: true }).click();
  await tells(page, "No client writes now");
  await page.getByRole("button", { name: "Send a burst" }).click();
  await tells(page, "You narrowed the network");
  await heal(page); // before the load of the lesson begins
  await page.waitForFunction(() => model.is_well() && model.clients === 0 && !model.is_busy);
  const saved = await save(page);
  assert.match(saved, new RegExp(`${killed.map((name) => `kill ${name} `).join(".*")}.*narrow`, "s"));
  const path = join(home, "a.scenario");
  const kills = saved.match(/^\d+ms {2}kill .*/gm).slice(-3);
  const from_start = (line) => line.replace(/^\d+/, (ms) => ms - parseInt(kills[0]) + 500);
  writeFileSync(path, kills.map(from_start).join("\n"));
  await page.locator("#load").getByText("16", { exact: true }).click();
  for (let i = 0; i < 2; ++i) {
    await says(page, "All is well");
    const told = holdfast("playground", "run", path);
    assert.deepEqual(told.match(/n\d(?=: its process is killed)/g), killed);
    holdfast("playground", "heal");
  }
});

test("a playground that is down has no leader", async () => {
  const page = await browser.newPage({ viewport: LAPTOP }); // its console tells of the lost stream
  await page.goto(address);
  await page.locator(".member.leads").waitFor();
  holdfast("playground", "down");
  await says(page, "The playground does not answer.");
  assert.equal(await page.locator(".member.leads, .member.led").count(), 0);
  assert.equal(await page.locator("#rate").textContent(), "–");
  assert.doesNotMatch(await page.locator(".stage").innerText(), /clients wait|Now click/);
});
