// Tries the page of a playground in slow motion: two real leaders, their logs, the visitor's key, and
// the lessons. Called by `scripts/page`. With PICTURES=FOLDER it also saves screenshots.
"use strict";
const assert = require("node:assert/strict");
const { execFileSync, spawnSync } = require("node:child_process");
const { mkdtempSync, rmSync } = require("node:fs");
const { join } = require("node:path");
const { after, before, test } = require("node:test");
const { LAPTOP, PATIENCE_MS, launch, picture, says, take_lessons, tells, watch } =
  require("./browser.js");
const { fits, is_legible, is_spoken } = require("./look.js");

const HOLDFAST = join(__dirname, "../../build/release/bin/holdfast");
let browser, home;

const options = () => ({ env: { ...process.env, XDG_STATE_HOME: home }, encoding: "utf8" });
const holdfast = (...words) => execFileSync(HOLDFAST, words, options());
/// The exit code of `status` is not 0 under a fault.
const status = () =>
  JSON.parse(spawnSync(HOLDFAST, ["status", "--playground", "-w", "json"], options()).stdout);

before(async () => {
  home = mkdtempSync(join(__dirname, "../../build/live-"));
  browser = await launch();
});
after(async () => {
  await browser?.close();
  rmSync(home, { recursive: true, force: true });
});

async function open(t, nodes) {
  const flags = ["--nodes", nodes, "--slow-motion", "--page", "--detach"];
  const { page: address } = JSON.parse(holdfast("-w", "json", "playground", "up", ...flags));
  const page = await watch(t, browser, { viewport: LAPTOP });
  t.after(() => holdfast("playground", "down"));
  await page.goto(address);
  await says(page, /All is well. n\d leads/);
  return [page, await page.locator(".member.leads").getAttribute("data-member")];
}

/// Clicks a button of the visitor's key, and returns the answer.
async function call(page, member, button, value) {
  await page.getByLabel("At member").selectOption(member);
  if (value !== undefined) await page.getByLabel("Value").fill(value);
  await page.getByRole("button", { name: button, exact: true }).click();
  return page.locator("#key li:first-child b:is(.good, .bad)").textContent();
}

/// What is drawn of each log, as "term first last" and "open" for what is not committed.
const drawn = (page) =>
  page.locator("[data-log]").evaluateAll((rows) =>
    rows.map((row) =>
      [...row.querySelectorAll(".run")].map(({ dataset: { term, first, last }, classList }) =>
        [term, first, last, classList.contains("open") ? "open" : "committed"].join(" "),
      ),
    ),
  );
/// The same from `status -w json`, entry by entry.
function told() {
  return status().members.map(({ terms, last, commit }) => {
    const runs = [];
    for (let index = terms[0].first; index <= last; ++index) {
      const { term } = terms.findLast(({ first }) => first <= index);
      const state = index <= commit ? "committed" : "open";
      if (runs.at(-1)?.[0] === term && runs.at(-1)[3] === state) runs.at(-1)[2] = index;
      else runs.push([term, index, index, state]);
    }
    return runs.map((run) => run.join(" "));
  });
}
/// Waits until the strips are what `status` tells, and `holds` for them.
async function strips(page, holds) {
  for (const end = Date.now() + PATIENCE_MS; ; await page.waitForTimeout(100)) {
    const [shown, real] = [await drawn(page), told()];
    if (JSON.stringify(shown) === JSON.stringify(real) && holds(shown)) return shown;
    assert.ok(Date.now() < end, JSON.stringify({ shown, real }));
  }
}

async function look_at(page, name) {
  await is_spoken(page);
  for (const width of [390, 1366])
    for (const scheme of ["dark", "light"]) {
      await fits(page, width, 768);
      await is_legible(page, scheme);
      await picture(page, `${name}-${width}-${scheme}`);
    }
}

test("a leader that is cut off commits nothing, and its entries are replaced", async (t) => {
  const [page, old] = await open(t, "3");
  const place = Number(old.slice(1)) - 1;
  await page.locator("#load").getByText("0", { exact: true }).click();
  await tells(page, "No client writes now");
  const marked = '<u>grün</u>   "\\';
  assert.equal(await call(page, old, "Put", marked), "OK");
  assert.equal(await call(page, old, "Linearizable get"), `“${marked}”`);
  assert.ok((await page.locator("#key li").first().innerText()).includes(marked));
  assert.equal(await page.locator("u").count(), 0);
  assert.equal(holdfast("get", "holdfast-playground/page/yours", "--playground"), `${marked}\n`);
  await says(page, "All is well.");

  await page.getByRole("button", { name: "Cut the leader off" }).click();
  await page.locator(`[data-member=${old}].trouble`).waitFor();
  assert.equal(await call(page, old, "Put", "lost"), "No OK: the outcome is unknown.");
  assert.doesNotMatch(await page.locator("#key").innerText(), /: \)/);
  await page.locator("#guide", { hasText: "Only a majority commits" }).waitFor();
  const leader = await page.locator(".member.leads").getAttribute("data-member");
  assert.equal(await call(page, leader, "Put", "new"), "OK");
  assert.equal(await call(page, old, "Serializable get"), `“${marked}”`);
  assert.match(await page.locator("#key li").first().innerText(), /It may be old/);
  assert.equal(await call(page, old, "Linearizable get"), "No answer.");
  assert.doesNotMatch(await page.locator("#key").innerText(), /127\.0\.0\.1/);
  assert.equal(await call(page, old, "Put", "late"), "No OK: not applied.");
  const parted = await strips(page, (logs) => logs[place].at(-1).endsWith("open"));
  const [term, first, last] = parted[place].at(-1).split(" ").map(Number);
  assert.equal(term, 1);
  assert.equal(await page.getByText(`logs part at ${first}`).count(), 1);
  await look_at(page, "parted-3");

  await page.getByRole("button", { name: "Heal everything" }).click();
  await tells(page, new RegExp(`at least ${last - first + 1} entr.* of ${old}.*never committed`));
  await strips(page, (logs) => new Set(logs.map(String)).size === 1 && !/open/.test(logs[0]));
  assert.equal(await page.getByText("logs part at").count(), 0);
  assert.equal(await call(page, old, "Linearizable get"), "“new”");

  holdfast("playground", "kill", old);
  await page.locator(`[data-log=${old}].old`, { hasText: "was: last" }).waitFor();
});

test("two leaders are shown while there are two, and their logs part under load", async (t) => {
  const [page, old] = await open(t, "5");
  await page.locator("#load").getByText("128", { exact: true }).click();
  await page.waitForFunction(() => model.now - model.begun > 8e6);
  // The others elect at once, since their connections to the leader break.
  holdfast("playground", "reset-link", old);
  await says(page, new RegExp(`Two leaders. n\\d leads term 2. ${old} still leads term 1`));
  await tells(page, `Two leaders: ${old} in term 1`);
  await page.getByText("logs part at").waitFor();
  assert.match(await page.locator(`[data-member=${old}]`).innerText(), /leader, term\s1/);
  await page.waitForFunction(() => model.now - model.faults.values().next().value.at > 3.5e6);
  assert.match(await page.locator("#margin").textContent(), /so one more may fail/);
  assert.match(await page.locator("#status").textContent(), /tolerates 1 more failure/);
  await picture(page, "two-leaders", false);
  await page.locator("#sentence:not(:has-text('Two leaders'))").waitFor();
  await page.waitForFunction(
    (name) => model.logs.get(model.leader).last > model.logs.get(name).last + 1000,
    old,
  );
  const width_of = (run) => document.querySelector(run).offsetWidth;
  assert.ok((await page.evaluate(width_of, `[data-log=${old}] .open`)) > 20, "it stays in view");
  await look_at(page, "parted-5");
});

test("the five lessons also work in slow motion, with five members", async (t) => {
  const [page] = await open(t, "5");
  await take_lessons(page, "slow");
});
