// Tries page/index.html with the simulator in a real browser, as a visitor would. Called by
// `scripts/page --test`. With PICTURES=FOLDER it also saves screenshots there.
"use strict";
const assert = require("node:assert/strict");
const { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");
const { after, before, test } = require("node:test");
const { pathToFileURL } = require("node:url");
const {
  DESKTOP,
  PATIENCE_MS,
  PHONE,
  draw,
  launch,
  picture,
  says,
  tab_to,
  take_lessons,
  tells,
  watch,
} = require("./browser.js");
const { fits, is_legible, is_spoken } = require("./look.js");

const ADDRESS = pathToFileURL(join(__dirname, "../../page/index.html")).href;

let browser;
before(async () => {
  browser = await launch();
});
after(() => browser?.close());

/// Opens the page and waits for a leader.
async function open(t, options) {
  const page = await watch(t, browser, options);
  await page.goto(ADDRESS);
  await says(page, /n\d leads/);
  return page;
}
const leader = (page) => page.locator(".member.leads").getAttribute("data-member");
/// The orders that were carried out.
const done = (page) => page.evaluate(() => record.steps.map((step) => step[1]));

test("the disk of the leader hangs, and another member takes over", async (t) => {
  const page = await open(t);
  await picture(page, "calm");
  const first = await leader(page);
  await page.locator(".member.leads").click();
  await says(page, new RegExp(`Writes go on. n\\d took over from ${first}, whose disk hangs.`));
  await tells(page, `You made the disk of ${first} hang`);
  await tells(page, `${first} notices that it cannot store writes`);
  await tells(page, /n\d leads now/);
  await tells(page, /The longest pause was \d+ ms/);
  await tells(page, `${first} cannot store writes`);
  assert.notEqual(await leader(page), first);
  await picture(page, "disk-hangs");
  await page.getByRole("button", { name: "Heal everything" }).click();
  await says(page, "All is well again.");
  await page.locator(".member.follows").nth(3).waitFor();
});

test("five lessons, and each stays until the visitor heals it", async (t) => {
  const page = await open(t);
  await picture(page, "first-minute");
  await take_lessons(page, "simulated");
  await page.locator("#faults").getByText("Crash", { exact: true }).click();
  for (const name of ["n1", "n2", "n3"]) await page.locator(`[data-member=${name}]`).click();
  await says(page, "Writes wait. Two of five work, three are needed.");
  await picture(page, "too-many");
  await page.locator("[data-log=n1].old", { hasText: "last known" }).waitFor();
  await page.locator(".member.trouble").first().click(); // heals it
  await says(page, /Writes go on/);
  assert.equal(await page.locator("#lost").textContent(), "0");
  assert.ok(await page.locator("#key").isHidden());
});

test("a lesson keeps the pace, and its text belongs to its own failure", async (t) => {
  const page = await open(t);
  await page.getByText("10× slower", { exact: true }).click();
  await page.locator("#guide button").first().click();
  await page.locator(".member.trouble").waitFor();
  assert.ok(await page.getByLabel("10× slower").isChecked());
  // The visitor heals the leader before anybody has noticed, and breaks something else.
  await page.getByRole("button", { name: "Heal everything" }).click();
  await page.getByText("Real time", { exact: true }).click();
  await says(page, /All is well/);
  await page.locator(".member.follows").first().click();
  await says(page, /Writes go on without n\d, whose disk hangs/);
  await page.waitForFunction(() => model.has_settled());
  await page.locator("#guide", { hasText: "Next:" }).waitFor();
  assert.doesNotMatch(await page.locator("#guide").innerText(), /noticed the silence/);
});

test("a slider sets how bad a fault is", async (t) => {
  const page = await open(t);
  const slider = page.getByRole("slider", { name: "How bad" });
  assert.equal(await slider.count(), 0, "a disk hangs or does not");
  const steps = [
    ["Slow disk", "n1", "End", "Storing takes 1500ms longer.", "slow-disk n1 --delay 1500ms"],
    ["Slow network", "n2", "Home", "Messages take 1ms longer", "slow-link n2 --delay 1ms"],
    ["Narrow network", "n3", "Home", "Each link carries 10MB/s.", "narrow-link n3 --rate 10MB/s"],
    ["Lose messages", "n4", "Home", "1% of the packets get lost.", "lossy n4 --loss 1%"],
    ["Little CPU", "n5", "Home", "It gets 75% of a CPU.", "starve n5 --share 75"],
  ];
  for (const [button, member, key, means] of steps) {
    await page.getByText(button, { exact: true }).click();
    await slider.press(key);
    await page.locator("#how-bad", { hasText: means }).waitFor();
    await page.locator(`[data-member=${member}]`).click();
    await tells(page, means);
  }
  const orders = steps.map((step) => step.at(-1));
  assert.deepEqual(await done(page), orders);
  // Healing a member heals its links, so the faults of the other ends are made again, as they were.
  await page.locator("[data-member=n1]").click();
  await page.locator("[data-member=n1]:not(.trouble)").waitFor();
  assert.deepEqual((await done(page)).slice(5), ["heal n1", ...orders.slice(1, 4)]);
  // These faults are all mild.
  const healed = await page.evaluate(() => model.now);
  await page.waitForFunction((time) => model.last_write > time + 2e6, healed);
  await page.getByText("Slow disk", { exact: true }).click();
  await page.locator("#how-bad", { hasText: "1500ms" }).waitFor();
  await is_spoken(page);
  await fits(page, 320);
});

test("a line across links cuts them", async (t) => {
  const page = await open(t);
  assert.equal(await leader(page), "n5", "seed 5 elects n5, on the left");
  // From the left side, below n5 and above n4, to the right side, below n2: three are parted.
  await draw(page, [2, 62], [98, 62]);
  await tells(page, "You cut 6 links");
  await says(page, /Writes go on/);
  await picture(page, "links-cut");
  assert.deepEqual(await done(page), ["partition n3,n4/n1,n2,n5"]);
  await page.locator(".member.trouble").nth(1).waitFor(); // once the cluster has found out
  assert.equal(await page.locator(".member.trouble").count(), 2);
  await page.getByRole("button", { name: "Heal everything" }).click();
  await says(page, "All is well again.");
  await draw(page, [30, 12], [42, 24]); // only the link between n1 and n5
  await tells(page, "You cut the link n1–n5");
  // Whoever heals a member mends its links, too.
  await page.locator("#faults").getByText("Crash", { exact: true }).click();
  await page.locator("[data-member=n1]").click();
  await page.locator("[data-member=n1].trouble").waitFor();
  await page.locator("[data-member=n1]").click();
  await says(page, "All is well again.");
  assert.deepEqual((await done(page)).slice(-3), ["cut n1 n5", "kill n1", "heal n1"]);
});

test("a shared link repeats the run, event by event", async (t) => {
  const page = await open(t);
  await page.locator(".member.leads").click();
  await says(page, "took over");
  await draw(page, [62, 32], [72, 16]);
  await tells(page, "You cut the link n1–n2");
  await page.getByText("Stop", { exact: true }).click();
  await page.waitForTimeout(500); // for the last frame
  await page.setViewportSize({ width: 320, height: 900 });
  await page.locator("#share").click();
  await page.locator("#share:not(:text-is('Share'))").waitFor();
  await fits(page, 320);
  await page.locator("#share:text-is('Share')").waitFor();
  const seen = () => [model.now, model.trace, document.getElementById("story").innerText];
  const [until, ...shown] = await page.evaluate(seen);
  const other = await browser.newPage({ viewport: DESKTOP });
  t.after(() => other.close());
  await other.goto(page.url());
  await other.waitForFunction((time) => model.now === time, until, { timeout: PATIENCE_MS });
  await says(other, "took over");
  assert.deepEqual((await other.evaluate(seen)).slice(1), shown);
});

test("stepping back leads to another future, and to the same one again", async (t) => {
  const page = await open(t);
  const first = await leader(page);
  const last_trace = () => page.evaluate(() => [record.steps.at(-1)[0], model.trace]);
  await page.locator(".member.leads").click();
  await says(page, "took over");
  await page.getByRole("button", { name: "Undo" }).click();
  await says(page, `All is well. ${first} leads`);
  const [at, trace] = await page.evaluate(() => [model.now, model.trace]);
  await page.locator("#faults").getByText("Crash", { exact: true }).click();
  await page.locator(".member.leads").click();
  await page.getByText("Real time", { exact: true }).click();
  await says(page, `took over from ${first}, which crashed`);
  assert.equal((await last_trace())[0], at);
  await page.getByRole("button", { name: "Undo" }).click();
  await says(page, `All is well. ${first} leads`);
  assert.deepEqual(await page.evaluate(() => [model.now, model.trace]), [at, trace]);
});

test("a saved run can be opened again, and is a scenario for real processes", async (t) => {
  const page = await open(t);
  await page.locator(".member.leads").click();
  await says(page, "took over");
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Save" }).click(),
  ]);
  const path = await download.path();
  const text = readFileSync(path, "utf8");
  assert.match(
    text,
    /^# .*\n# This run: #5\/\S+\nnodes 5\n500ms {2}hang-disk leader\n3500ms {2}end\n$/,
  );
  const story = () => page.locator("#story li").first().innerText();
  const told = await story();
  await page.getByRole("button", { name: "Heal everything" }).click();
  await page.locator("#file").setInputFiles(path);
  await says(page, /^All is well\. n\d leads/);
  await says(page, "took over");
  assert.equal(await story(), told);
  const scenario = { name: "a.scenario", mimeType: "text/plain", buffer: Buffer.from("soon heal") };
  await page.locator("#file").setInputFiles(scenario);
  await tells(page, "a.scenario cannot be played");
});

test("a scenario may mean all members, and have acts without a button", async (t) => {
  const page = await open(t);
  const lines = ["500ms slow-disk all --delay 50ms", "600ms slow-disk all --delay soon"];
  const text = [...lines, "1s one-way-out 2", "2s heal all"].join("\n");
  const file = { name: "a.scenario", mimeType: "text/plain", buffer: Buffer.from(text) };
  await page.locator("#file").setInputFiles(file);
  await tells(page, "delay=soon is not understood");
  await tells(page, "You slowed the disk of n1, n2, n3, n4 and n5");
  await tells(page, "“one-way-out” was done to n2: no other member hears it");
  await says(page, "All is well again.");
  assert.equal(await page.locator(".member.trouble").count(), 0);
});

test("a page without its simulator says so until there is one", async (t) => {
  const page = await open(t);
  await page.locator(".member.leads").click();
  await says(page, "took over");
  await page.evaluate(() => source.send({ nonsense: 1 })); // as if the simulator had ended
  await says(page, "The simulation has failed");
  // This draws the page anew.
  await page.locator("#faults").getByText("Crash", { exact: true }).click();
  await says(page, "The simulation has failed");
  await page.getByRole("button", { name: "Undo" }).click();
  await says(page, "All is well.");

  const folder = mkdtempSync(join(tmpdir(), "page-"));
  t.after(() => rmSync(folder, { recursive: true }));
  cpSync(join(__dirname, "../../page"), folder, { recursive: true });
  writeFileSync(join(folder, "cluster.js"), "");
  const other = await watch(t, browser);
  await other.goto(pathToFileURL(join(folder, "index.html")).href);
  await says(other, "There is no cluster: the simulator is not built yet");
  await other.locator(".member").first().click();
  await says(other, "There is no cluster");
});

test("a saved run heals the member that it has broken", async (t) => {
  const page = await open(t);
  const first = await leader(page);
  await page.locator(".member.leads").click();
  await says(page, "took over");
  await page.locator("#faults").getByText("Crash", { exact: true }).click();
  await page.locator(".member.follows").first().click();
  await page.locator(".member.trouble").nth(1).waitFor();
  await page.locator(`[data-member=${first}]`).click();
  await page.locator(`[data-member=${first}]:not(.trouble)`).waitFor();
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Save" }).click(),
  ]);
  const text = readFileSync(await download.path(), "utf8");
  assert.match(text, /hang-disk leader\n\d+ms {2}kill healthy\d?\n\d+ms {2}heal broken\n/);
  // Without its link the file is played by its roles.
  const buffer = Buffer.from(text.replace(/^# This run.*$/m, ""));
  await page.locator("#file").setInputFiles({ name: "a.scenario", mimeType: "text/plain", buffer });
  await tells(page, "You healed n");
  const hung = await page.locator("#story li").first().locator("b").innerText();
  await tells(page, `You healed ${hung.match(/n\d/)[0]}`);
  // Its peers list its condition for a moment longer.
  await page.locator(`[data-member=${hung.match(/n\d/)[0]}]:not(.trouble)`).waitFor();
  assert.equal(await page.locator(".member.trouble").count(), 1);
});

test("without a protection, the same failure stops all writes", async (t) => {
  const page = await open(t);
  await page.getByText("Get stuck", { exact: true }).click();
  await page.locator(".member.leads").click();
  await says(page, /took over from n\d, which is stuck/);
  await page.getByLabel("Stuck members stop leading").click();
  assert.equal(await page.locator("#story-title").innerText(), "The same again, without a protection");
  // What is still to come is repeated, too.
  for (let i = 0; i < 2; ++i) await page.getByLabel("Too many writes are refused").click();
  await says(page, "Writes wait. The leader gets nothing done, and stays");
  await page.waitForFunction(() => model.now - model.last_write > 3e6);
  await picture(page, "without-protection");
  await page.getByLabel("Stuck members stop leading").click();
  await says(page, /took over from n\d, which is stuck/);
});

test("too many clients: the members refuse some writes, or collapse", async (t) => {
  const page = await open(t);
  const rate = () => page.evaluate(() => model.recent("writes"));
  const calm = await rate();
  await page.locator("#load").getByText("256", { exact: true }).click();
  await tells(page, "256 clients write now");
  await says(page, "256 clients ask for too much. The members refuse some writes");
  await page.waitForFunction((least) => model.recent("writes") > least, calm);
  // One member fewer makes no difference.
  await page.locator("#faults").getByText("Crash", { exact: true }).click();
  await page.locator(".member.leads").click();
  await tells(page, "The longest pause was");
  await page.waitForFunction((least) => model.recent("writes") > least, calm);
  await picture(page, "overload");
  await page.getByLabel("Too many writes are refused").click();
  await says(page, "The cluster has collapsed.");
  await page.locator(".clients.wait").waitFor();
  await page.waitForFunction((most) => model.recent("writes") < most, calm / 2);
  await picture(page, "collapse");
});

test("the cascading failure ends with its burst only if the members shed load", async (t) => {
  const page = await open(t);
  await page.getByRole("button", { name: "Send a burst" }).click();
  await tells(page, "Writes are in time, as expected");
  await picture(page, "cascade");
  await page.getByLabel("Too many writes are refused").click();
  await tells(page, "Too few writes are in time");
  await picture(page, "cascade-without-shedding");
  const collapse_s = await page.evaluate(
    () => (model.story.told.get("collapsed").at - model.story.begun) / 1e6,
  );
  assert.ok(collapse_s > 3, "fewer clients are no collapse, and the burst begins after 3 s");
});

test("a finger is enough, on a phone", async (t) => {
  const page = await open(t, PHONE);
  await page.locator(".member.leads").tap();
  await says(page, "took over");
  await picture(page, "phone");
});

test("everybody can use it", async (t) => {
  const page = await open(t);
  await page.locator(".member.leads").click();
  await says(page, "took over");
  await is_spoken(page);
  for (const width of [320, 390, 768, 1024, 1440, 2560]) await fits(page, width);
  for (const scheme of ["light", "dark"]) await is_legible(page, scheme);
});

test("the keyboard alone is enough", async (t) => {
  const page = await open(t, { colorScheme: "dark" });
  await tab_to(page, "[name=fault]");
  for (let i = 0; i < 2; ++i) await page.keyboard.press("ArrowRight");
  assert.equal(await page.evaluate(() => document.activeElement.value), "kill");
  const member = await leader(page);
  await page.evaluate(() => document.activeElement.blur());
  await tab_to(page, `[data-member=${member}]`);
  await page.keyboard.press("Enter");
  await says(page, `took over from ${member}, which crashed`);
  await picture(page, "dark");
  await tab_to(page, "#heal");
  await page.keyboard.press("Enter");
  await says(page, "All is well again.");
  // A link is cut by its two ends.
  await page.evaluate(() => document.activeElement.blur());
  await tab_to(page, "[name=fault]");
  for (let i = 0; i < 3; ++i) await page.keyboard.press("ArrowRight");
  assert.equal(await page.evaluate(() => document.activeElement.value), "cut");
  for (const end of ["n2", "n3"]) {
    await tab_to(page, `[data-member=${end}]`);
    await page.keyboard.press("Enter");
    await page.evaluate(() => document.activeElement.blur());
  }
  await tells(page, "You cut the link n2–n3");
  // Behind the cut link nobody could take over from n1 below.
  await tab_to(page, "#heal");
  await page.keyboard.press("Enter");
  await tab_to(page, "#guide .next");
  await page.keyboard.press("Enter");
  await says(page, /took over from n\d, which crashed/);
  await tab_to(page, "[name=load]");
  await page.keyboard.press("ArrowRight");
  await tells(page, "64 clients write now");
  await tab_to(page, "#protections input");
  await page.keyboard.press("Space");
  await page.waitForFunction(() => model.off.includes("stall-reactions"));
});
