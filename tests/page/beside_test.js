// Tries a playground with an etcd cluster beside it: the disks of both leaders hang, and the page shows
// the writes of both. Called by `scripts/page`. With PICTURES=FOLDER it also
// saves a screenshot there.
"use strict";
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { mkdtempSync, rmSync } = require("node:fs");
const { join } = require("node:path");
const { after, before, test } = require("node:test");
const { launch, picture, says, tells, watch } = require("./browser.js");
const { note_deaths } = require("./lateness.js");

const BUILD = join(__dirname, "../../build");
let browser, home, address;

function playground(...words) {
  const env = { ...process.env, XDG_STATE_HOME: home };
  const program = join(BUILD, "release/bin/holdfast");
  return execFileSync(program, ["-w", "json", "playground", ...words], { env, encoding: "utf8" });
}

before(async () => {
  home = mkdtempSync(join(BUILD, "beside-"));
  const etcd = join(BUILD, "tools/etcd-server/usr/bin/etcd");
  const up = playground("up", "--nodes", "3", "--page", "--detach", "--beside", etcd);
  address = JSON.parse(up).page;
  browser = await launch();
});
after(async () => {
  await browser?.close();
  if (home) {
    note_deaths(() => playground("status"));
    playground("down");
  }
  rmSync(home, { recursive: true, force: true });
});

test("a hung volume stops etcd for longer", async (t) => {
  const page = await watch(t, browser);
  await page.goto(address);
  await says(page, /All is well. n\d leads/);
  await page.waitForFunction(() => model.recent("beside") > 50 && model.now - model.begun > 5e6);
  await page.getByText("Hang volume", { exact: true }).click();
  await page.locator(".member.leads").click();
  await says(page, /took over from n\d, whose volume hangs/);
  await tells(page, "etcd goes on, too");
  await page.waitForFunction(() => model.recent("beside") > 50);
  await picture(page, "beside-etcd");
  const [ours, theirs] = await page.evaluate(() => [model.pause, model.pause_beside]);
  t.diagnostic(`Holdfast: ${ours / 1000} ms without a write; etcd: ${theirs / 1000} ms`);
  assert.ok(theirs > ours);
  // Both go on after all was healed.
  await page.getByRole("button", { name: "Heal everything" }).click();
  await says(page, "All is well again.");
  await page.waitForFunction(() => model.recent("beside") > 50 && model.recent("writes") > 50);
});
