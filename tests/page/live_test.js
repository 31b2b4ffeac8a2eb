// Tries the page of a playground in a real browser: real processes, broken by clicks. Called by
// `scripts/page`. With PICTURES=FOLDER it also saves screenshots there.
"use strict";
const assert = require("node:assert/strict");
const { execFileSync, spawn } = require("node:child_process");
const { once } = require("node:events");
const { mkdtempSync, rmSync, writeFileSync } = require("node:fs");
const { join } = require("node:path");
const { after, afterEach, before, test } = require("node:test");
const { DESKTOP, LAPTOP, PHONE, draw, launch, picture, says, tab_to, take_lessons, tells, watch } =
  require("./browser.js");
const { note_deaths } = require("./lateness.js");
const { fits, is_in_view, is_legible, is_spoken } = require("./look.js");

const HOLDFAST = join(__dirname, "../../build/release/bin/holdfast");
let browser, home, address;

function holdfast(...words) {
  const env = { ...process.env, XDG_STATE_HOME: home };
  return execFileSync(HOLDFAST, words, { env, encoding: "utf8" });
}
/// What `holdfast why` tells now.
function why() {
  const { nodes } = JSON.parse(holdfast("-w", "json", "playground", "status"));
  const endpoints = nodes.map(({ endpoint }) => endpoint).join(",");
  return {
    json: JSON.parse(holdfast("--endpoints", endpoints, "-w", "json", "why")),
    text: holdfast("--endpoints", endpoints, "why"),
  };
}

before(async () => {
  home = mkdtempSync(join(__dirname, "../../build/live-"));
  const up = holdfast("-w", "json", "playground", "up", "--nodes", "3", "--page", "--detach");
  address = JSON.parse(up).page;
  browser = await launch();
});
after(async () => {
  await browser?.close();
  if (home) {
    note_deaths(() => holdfast("-w", "json", "playground", "status"));
    holdfast("playground", "down");
  }
  rmSync(home, { recursive: true, force: true });
});
// A test that fails leaves its faults behind. Then each later test would wait in vain until all is
// well.
afterEach(() => holdfast("playground", "heal"));

async function open(t, options) {
  const page = await watch(t, browser, options);
  await page.goto(address);
  return page;
}

test("a real disk hangs, and the page gives the times of `holdfast why`", async (t) => {
  const page = await open(t);
  await page.locator(".member.leads").waitFor();
  const shown_ms = await page.evaluate(() => Math.round(performance.now()));
  t.diagnostic(`the cluster was there ${shown_ms} ms after the page was asked for`);
  await says(page, /All is well. n\d leads/);
  await picture(page, "live-calm");
  const first = await page.locator(".member.leads").getAttribute("data-member");
  await page.locator(".member.leads").click();
  await says(page, new RegExp(`Writes go on. n\\d took over from ${first}, whose disk hangs.`));
  await tells(page, `${first} notices that it cannot store writes`);
  await tells(page, /The longest pause was \d+ ms/);
  await picture(page, "live-disk-hangs");

  const told = why();
  const time_of = (words) =>
    page.locator("#story li").filter({ hasText: words }).locator("time small").textContent();
  const line_of = (kind) => {
    const at = told.json.findLastIndex((each) => each.kind === kind);
    return { ...told.json[at], time: told.text.split("\n")[at].match(/^[\d:.]+/)[0] };
  };
  const fault = line_of("fault"),
    change = line_of("leader-change");
  assert.equal(fault.member, first);
  assert.equal(await time_of(`You made the disk of ${first} hang`), fault.time);
  assert.equal(await time_of(`${change.member} leads now`), change.time);
  await tells(page, `Nobody led for ${change.took_ms} ms.`);
  assert.equal(await page.locator("#lost").textContent(), "0");

  // A page that is loaded anew tells the same. The story may still grow, because the other members
  // find the hung disk a little later. So both pages are read until they agree.
  const second = await open(t);
  await says(second, `took over from ${first}, whose disk hangs.`);
  const stories = () =>
    Promise.all([page, second].map((each) => each.locator("#story").innerText()));
  let [old, fresh] = await stories();
  for (let tries = 0; tries < 50 && old !== fresh; ++tries) {
    await page.waitForTimeout(200);
    [old, fresh] = await stories();
  }
  assert.equal(fresh, old);

  await page.getByRole("button", { name: "Heal everything" }).click();
  await says(page, "All is well again.");
});

test("what is done in a terminal shows on the page, also on a phone", async (t) => {
  const page = await open(t, { ...PHONE, colorScheme: "dark" });
  await says(page, "All is well");
  holdfast("playground", "skew-clock", "n2");
  await tells(page, "You set the clock of n2 wrong");
  holdfast("playground", "kill", "n3");
  await tells(page, "You crashed n3");
  await page.locator(".member.trouble", { hasText: /n2.*wrong clock/ }).waitFor();
  await page.locator(".member.trouble", { hasText: /n3.*crashed/ }).waitFor();
  await picture(page, "live-phone");
  const { width } = PHONE.viewport;
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width);
  holdfast("playground", "heal");
  await says(page, "All is well again.");
});

test("everybody can use it, and a line across links cuts them", async (t) => {
  const page = await open(t);
  await says(page, "All is well");
  await draw(page, [2, 62], [98, 62]); // n1 is above this line, n2 and n3 are below it
  await tells(page, "You cut n1 off from the others");
  await page.locator(".member.trouble", { hasText: /n1.*cut off/ }).waitFor();
  await is_spoken(page);
  for (const width of [320, 390, 768, 1024, 1440, 2560]) await fits(page, width);
  for (const scheme of ["light", "dark"]) await is_legible(page, scheme);
  await page.getByRole("button", { name: "Heal everything" }).click();
  await says(page, "All is well again.");
});

test("the keyboard alone is enough, and so is a finger", async (t) => {
  const page = await open(t);
  await says(page, "All is well");
  const press_at = async (selector, ...keys) => {
    await page.evaluate(() => document.activeElement.blur());
    await tab_to(page, selector);
    for (const key of keys) await page.keyboard.press(key);
  };
  await press_at("[name=fault]", ...Array(5).fill("ArrowRight"));
  for (const end of ["n2", "n3"]) await press_at(`[data-member=${end}]`, "Enter");
  await tells(page, "You cut the link n2–n3");
  await press_at("#heal", "Enter");
  await says(page, "All is well again.");
  const phone = await open(t, PHONE);
  await says(phone, "All is well");
  await phone.locator(".member.leads").tap();
  await says(phone, "took over");
});

test("a saved run is repeated on real processes", async (t) => {
  const page = await open(t);
  await says(page, "All is well");
  await page.getByText("Cut links", { exact: true }).click();
  for (const end of ["n2", "n3"]) await page.locator(`[data-member=${end}]`).click();
  await tells(page, "You cut the link n2–n3");
  await page.locator("#load").getByText("128", { exact: true }).click();
  await tells(page, "128 clients write now");
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Save" }).click(),
  ]);
  const path = await download.path();
  assert.match(holdfast("playground", "run", path), /128 clients: \d+ writes were acknowledged/);
  await page.getByRole("button", { name: "Heal everything" }).click();
  await says(page, "All is well again.");
  await page.locator("#file").setInputFiles(path);
  await tells(page, "You cut the link");
  await page.getByRole("button", { name: "Heal everything" }).click();
  await says(page, "All is well again.");
});

test("a slider sets how bad a real fault is", async (t) => {
  const page = await open(t);
  await says(page, "All is well");
  for (const [button, order] of [
    ["Slow disk", "slow-disk n1 --delay 3ms"],
    ["Slow network", "slow-link n1 --delay 1ms"],
    ["Narrow network", "narrow-link n1 --rate 10MB/s"],
    ["Lose messages", "lossy n1 --loss 1%"],
    ["Little CPU", "starve n1 --share 75"],
  ]) {
    await page.getByText(button, { exact: true }).click();
    await page.getByRole("slider", { name: "How bad" }).press("Home");
    await page.locator("[data-member=n1]").click();
    await tells(page, order); // as the playground tells it
    await page.getByRole("button", { name: "Heal everything" }).click();
    await page.locator("[data-member=n1]:not(.trouble)").waitFor();
  }
});

test("one page can send more orders than a browser has connections", async (t) => {
  const page = await open(t);
  await says(page, "All is well");
  await page.getByText("Freeze", { exact: true }).click();
  // A member can look troubled by an earlier freeze. Only its label says what a click does.
  const n1 = (action) => page.locator(`[data-member=n1][aria-label$="${action}"]`);
  for (let i = 0; i < 5; ++i) {
    await n1("Freeze").click();
    await n1("Heal it").click();
  }
  // Nobody can tell a frozen member to cut a link. That must not hold up what comes next.
  await n1("Freeze").click();
  await n1("Heal it").waitFor();
  await page.evaluate(() => act("cut n1 n2"));
  await tells(page, "n1 stands still, and so nobody can tell it of a fault");
  await page.getByRole("button", { name: "Heal everything" }).click();
  await says(page, "All is well again.");
});

test("five lessons, and each stays until the visitor heals it", async (t) => {
  const page = await open(t);
  await says(page, "All is well");
  await take_lessons(page, "real");
  const hint = await page.getByText("Now it is your turn").textContent();
  const [, clients] = hint.match(/(\d+) clients write/);
  assert.equal(await page.locator("#load").getByText(clients, { exact: true }).count(), 1);
});

test("markup in a file, a member's name or a reason stays text", async (t) => {
  const page = await open(t);
  await says(page, "All is well");
  const file = { name: "<u>a.scenario", mimeType: "text/plain", buffer: Buffer.from("<u>b\n") };
  await page.locator("#file").setInputFiles(file);
  await tells(page, "a.scenario cannot be played");
  const [story, sentence, marked] = await page.evaluate(() => {
    const entry = { at_ms: model.now / 1000, kind: "found", text: "<u>name", more: "<u>reason" };
    model.take_story({ story: [entry], gone: 0 });
    failed("<u>failure");
    const text = (id) => element(id).textContent;
    return [text("story"), text("sentence"), document.querySelectorAll("u").length];
  });
  assert.equal(marked, 0);
  for (const words of ["<u>a.scenario", "<u>name", "<u>reason"])
    assert.ok(story.includes(words), story);
  assert.equal(sentence, "<u>failure");
});

test("a bad step stays in the story of its file", async (t) => {
  const page = await open(t);
  await says(page, "All is well");
  const buffer = Buffer.from("\ufeff0s kill n9\r\n100ms slow-disk n2 --delay 3ms\r\n");
  await page.locator("#file").setInputFiles({ name: "b.scenario", mimeType: "text/plain", buffer });
  await tells(page, "You slowed the disk of n2");
  await tells(page, "This could not be done: kill n9");
});

test("the next lesson ends the burst, and a reload keeps the ticks", async (t) => {
  const page = await open(t);
  await says(page, "All is well");
  await page.getByRole("button", { name: "Send a burst" }).click();
  await page.locator("#burst svg .offered").first().waitFor();
  await page.getByRole("button", { name: "Let the leader get stuck" }).click();
  await page.locator("#guide", { hasText: "Heartbeats prove only" }).waitFor();
  assert.equal(await page.evaluate("model.offer"), null);
  await page.reload();
  await page.locator("#guide .done", { hasText: "Send a burst" }).waitFor();
  await page.getByRole("button", { name: "Whole story" }).click();
  await tells(page, "The load was stopped");
});

test("another web page reaches nothing", async (t) => {
  const page = await browser.newPage({ viewport: DESKTOP });
  t.after(() => page.close());
  await page.goto(`data:text/html,<title>another page</title>`);
  const reached = await page.evaluate(async (root) => {
    const order = { method: "POST", headers: { "Holdfast-Order": "kill-all" } };
    const tries = [fetch(root), fetch(`${root}frames`), fetch(`${root}order`, order)];
    return (await Promise.allSettled(tries)).map(({ status }) => status);
  }, address);
  assert.deepEqual(reached, ["rejected", "rejected", "rejected"]);
});

test("`holdfast page` shows a fault that it was not told of, and changes nothing", async (t) => {
  const { nodes } = JSON.parse(holdfast("-w", "json", "playground", "status"));
  const { name, endpoint } = nodes.find(({ leader }) => !leader);
  const page = await watch(t, browser); // it is closed before the server
  const server = spawn(HOLDFAST, ["--endpoints", endpoint, "page"]);
  t.after(() => server.kill());
  const url = String(await once(server.stdout, "data")).trim();
  await page.goto(url);
  await says(page, /All is well. n\d leads/);
  const line = new RegExp(`${name} at ${endpoint}: \\d+ entr\\w+ behind, [\\d.]+ MiB`);
  assert.match(await page.locator("#addresses").textContent(), line);
  assert.ok(await page.locator("#faults").isHidden());
  const order = { method: "POST", headers: { "Holdfast-Order": "kill all" } };
  assert.equal((await fetch(`${url}order`, order)).status, 405);
  const put = { method: "POST", headers: { "Holdfast-Key": '{"member":0,"put":"x"}' } };
  assert.equal((await fetch(`${url}key`, put)).status, 405);
  assert.ok(await page.locator("#key").isHidden());
  await page.locator(`[data-log=${name}] .run`).first().waitFor();
  holdfast("--endpoints", endpoint, "fault", "hang-log-sync");
  await says(page, `Writes go on without ${name}, which cannot store writes.`);
  await page.locator("#status").filter({ hasText: "tolerates 0 more failures" }).waitFor();
  await tells(page, `${name} cannot store writes`);
  assert.match(await page.locator("#status").innerText(), new RegExp(`\n- ${name}: stalled`));
  await page.setViewportSize(LAPTOP);
  await is_in_view(page, ".member, [data-log]");
  await picture(page, "any-cluster");
  holdfast("playground", "kill", name);
  await says(page, `Writes go on without ${name}, which does not answer.`);
});

test("both pages tell each line of `holdfast why`, also from before they were opened", async (t) => {
  const [own, any] = [await open(t), await watch(t, browser)];
  await says(own, "All is well");
  holdfast("playground", "hang-disk", "leader");
  await says(own, "took over");
  holdfast("playground", "heal");
  await says(own, "All is well again.");
  await own.getByRole("button", { name: "Last day" }).click();
  const env = { ...process.env, XDG_STATE_HOME: home };
  const server = spawn(HOLDFAST, ["page", "--playground"], { env });
  t.after(() => server.kill());
  await any.goto(String(await once(server.stdout, "data")).trim());
  await tells(any, "cannot store writes");
  await any.reload();
  const lines = why().json;
  assert.ok(lines.some(({ condition }) => condition === "stalled"));
  for (const page of [own, any])
    for (const { text } of lines) await tells(page, text.split(". ").at(-1));
  await picture(any, "last-day");
});
