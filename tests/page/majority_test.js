// Takes the majority of five real members away, and reads what the page and `status` say then. Called
// by `scripts/page`. With PICTURES=FOLDER it also saves screenshots there.
/* global element, record, source, write_scenario */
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

test("a refused election stays refused, and a pause keeps its length", async (t) => {
  const [page, leader, followers] = await open(t);
  holdfast("playground", "kill", followers[0], followers[1]);
  holdfast("playground", "kill", leader);
  await says(page, "Writes have stopped. Two of five work, three are needed.");
  await margin(page, "At least one member must be healed.");
  await tells(page, "Too few members agree");
  await picture(page, "lost-majority", false);
  holdfast("playground", "kill", followers[2]);
  await margin(page, "At least two members must be healed.");
  assert.equal(status().to_heal, 2);
  // The playground stops its clients and forgets its frames after five seconds without a viewer.
  await page.goto("about:blank");
  const back_at = Date.now() + 7000;
  await page.waitForFunction((time) => Date.now() > time, back_at);
  await page.goto(address);
  await says(page, "Writes have stopped.");
  assert.ok((await page.evaluate(() => model.pause)) > 7e6);
  // The story is told anew from the journals, so it may name the other of the two that were left.
  await tells(page, "Too few members agree");
  const refusal = () => page.evaluate(() => model.story.entries.find((it) => /^Too few/.test(it.text)));
  const refused = await refusal();
  assert.ok(refused.at < back_at * 1000 - 5e6, "the refusal from before the reload is lost");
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
  const from = await page.evaluate(() => record.steps.length);
  await page.locator("#faults").getByText("Crash", { exact: true }).click();
  const killed = [];
  for (let i = 0; i < 3; ++i) {
    killed.push(await page.locator(".member.leads").getAttribute("data-member"));
    await page.locator(`[data-member=${killed[i]}]`).click();
    await page.locator(`[data-member=${killed[i]}].trouble`).waitFor();
  }
  await page.locator("#load").getByText("0", { exact: true }).click();
  await tells(page, "No client writes now");
  await page.getByRole("button", { name: "Send a burst" }).click();
  await tells(page, "You narrowed the network");
  await heal(page); // before the load of the lesson begins
  await page.waitForFunction(() => model.is_well() && model.clients === 0 && !source.timers.length);
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Save" }).click(),
  ]);
  const saved = readFileSync(await download.path(), "utf8");
  assert.match(saved, new RegExp(`${killed.map((name) => `kill ${name} `).join(".*")}.*narrow`, "s"));
  const path = join(home, "a.scenario");
  const kills = (first) => write_scenario(5, record.steps.slice(first, first + 3));
  writeFileSync(path, await page.evaluate(kills, from));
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
});
