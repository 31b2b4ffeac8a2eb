// Shows the page of a playground frames that no real one would send within a test: of many members,
// of members without a vote, and of members that were removed. Called by `scripts/page`.
"use strict";
const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");
const { createServer } = require("node:http");
const { join } = require("node:path");
const { after, before, test } = require("node:test");
const { launch, picture, says, watch } = require("./browser.js");
const { fits } = require("./look.js");

const TYPES = { css: "text/css", html: "text/html", js: "text/javascript" };
let browser;
before(async () => {
  browser = await launch();
});
after(() => browser?.close());

/// Opens a page of `members`, as its frames name them.
async function show(t, members) {
  const page = await watch(t, browser); // it is closed before the server
  const server = createServer(({ url }, answer) => {
    const name = url.slice(1) || "index.html";
    answer.setHeader("Content-Type", TYPES[name.split(".")[1]] ?? "text/event-stream");
    if (name === "cluster.js")
      return answer.end(`const PLAYGROUND = { members: ${members.length}, clients: 16 };`);
    if (name !== "frames") return answer.end(readFileSync(join(__dirname, "../../page", name)));
    const tell = () => {
      const at_ms = Date.now();
      const voters = members.filter(({ membership }) => membership === "voter").length;
      const tolerates = Math.ceil(voters / 2) - 1;
      const verdict = { healthy: true, writes: "go-on", tolerates, out: [], conditions: [] };
      const frame = { at_ms, members, verdict, faults: [], clients: 16, wrong: "" };
      answer.write(`data: ${JSON.stringify({ ...frame, writes: [[at_ms * 1000, 2000]] })}\n\n`);
    };
    const timer = setInterval(tell, 50);
    answer.on("close", () => clearInterval(timer));
  });
  await new Promise((listens) => server.listen(0, "127.0.0.1", listens));
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  await page.goto(`http://127.0.0.1:${server.address().port}/`);
  return page;
}
const member = (i, membership = "voter") => ({
  ...{ name: `n${i + 1}`, runs: true, membership, term: 1, commit: 1 },
  role: i === 0 ? "leader" : "follower",
});

test("ten members fit on every screen, and only those with a vote count", async (t) => {
  const members = Array.from({ length: 10 }, (_, i) => member(i, i < 3 ? "voter" : "learner"));
  const page = await show(t, members);
  await says(page, "All is well. n1 leads");
  const margin = await page.locator("#margin").textContent();
  assert.equal(margin, "Three members have a vote. Two are enough, so any one may fail.");
  const title = await page.locator("#stage-title").textContent();
  assert.equal(title, "10 members that keep the same data");
  await picture(page, "many");
  for (const width of [320, 390, 768, 1024, 1440]) await fits(page, width);
});

test("who was removed is no member any more, and one member has nobody to take over", async (t) => {
  const page = await show(t, [member(0), member(1), member(2, "removed")]);
  await says(page, "Writes go on without n3, which was removed from the cluster.");
  const margin = await page.locator("#margin").textContent();
  assert.equal(margin, "Two members have a vote. All of them are needed, so none may fail.");
  const alone = await show(t, [member(0)]);
  await says(alone, "All is well. n1 leads, and every write is stored.");
  assert.ok(await alone.locator("#guide").isHidden());
});
