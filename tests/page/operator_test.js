// Tries `holdfast page` on a cluster with TLS and users. Called by `scripts/page`. With
// PICTURES=FOLDER it also saves screenshots there.
"use strict";
const assert = require("node:assert/strict");
const { execFileSync, spawn, spawnSync } = require("node:child_process");
const { once } = require("node:events");
const { mkdtempSync, rmSync } = require("node:fs");
const { join } = require("node:path");
const { after, before, test } = require("node:test");
const { LAPTOP, launch, picture, says, tells, watch } = require("./browser.js");

const HOLDFAST = join(__dirname, "../../build/release/bin/holdfast");
let browser, home;

const options = () => ({ env: { ...process.env, XDG_STATE_HOME: home }, encoding: "utf8" });
const holdfast = (...words) => execFileSync(HOLDFAST, words, options());

before(async () => {
  home = mkdtempSync(join(__dirname, "../../build/live-"));
  holdfast("playground", "up", "--nodes", "3", "--secure", "--detach");
  // The certificate of the page is that of `user`, who gets no role.
  for (const name of ["root", "user", "lab"]) holdfast("user", "add", name, "--no-password", "--playground");
  holdfast("user", "grant-role", "lab", "root", "--playground");
  holdfast("auth", "enable", "--playground");
  browser = await launch();
});
after(async () => {
  await browser?.close();
  spawnSync(HOLDFAST, ["playground", "down"], options());
  rmSync(home, { recursive: true, force: true });
});

test("old data looks old, and what nobody can judge has no end", async (t) => {
  const page = await watch(t, browser, { viewport: LAPTOP }); // it is closed before the server
  const server = spawn(HOLDFAST, ["page", "--playground"], options());
  t.after(() => server.kill("SIGKILL"));
  await page.goto(String(await once(server.stdout, "data")).trim());
  await says(page, /All is well. n\d leads/);
  await tells(page, "leads in term");
  assert.doesNotMatch(await page.locator("#story").innerText(), /holdfast init/);
  assert.doesNotMatch(holdfast("why", "--playground"), /holdfast init/);

  holdfast("playground", "kill", "n1");
  await tells(page, /n1 is silent.*ongoing/);
  server.kill("SIGSTOP");
  holdfast("playground", "kill", "n2");
  await says(page, /has sent nothing since [\d:]+. What you see is old./);
  assert.equal(await page.locator(".member.leads, .member.follows").count(), 0);
  await picture(page, "operator-old", false);
  server.kill("SIGCONT");
  await says(page, "Writes have stopped.");
  await tells(page, /n1 is silent.*duration unknown/);
  assert.match(holdfast("why", "--playground"), /n1 {2}dead: .*duration unknown/);
  const hidden = await page.locator("#status").evaluate((it) => it.scrollHeight - it.clientHeight);
  assert.ok(hidden <= 1, "a line of the status is hidden");
  await picture(page, "operator-stopped", false);

  holdfast("playground", "kill", "n3");
  await says(page, "No member answers.");
  const addresses = await page.locator("#addresses").innerText();
  assert.equal(addresses.match(/at 127.0.0.1:\d+: no answer/g).length, 3);
});
