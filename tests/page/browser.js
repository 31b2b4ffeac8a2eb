// What the tests of the page share: a browser, and how a visitor reads the page.
"use strict";
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { join } = require("node:path");
const { chromium } = require("playwright-core");
const { note_broken } = require("./lateness.js");

/// A busy machine makes the time of the simulation pass slowly.
const PATIENCE_MS = 120_000;
const DESKTOP = { width: 1440, height: 960 };
const PHONE = {
  viewport: { width: 390, height: 844 },
  hasTouch: true,
  isMobile: true,
  deviceScaleFactor: 2,
};

function launch() {
  const executablePath = execFileSync("sh", ["-c", "command -v chromium"], {
    encoding: "utf8",
  }).trim();
  return chromium.launch({
    executablePath,
    args: [
      "--disable-gpu",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
    ],
  });
}

/// Opens an empty page. After the test, nothing may stand in its console.
async function watch(t, browser, options = {}) {
  const page = await browser.newPage({ viewport: DESKTOP, ...options });
  const complaints = [];
  page.on("console", (message) => {
    // The browser notes each order that was refused. The page tells why.
    const is_refusal = message.text().endsWith("409 (Conflict)");
    if (message.type() !== "log" && !is_refusal) complaints.push(message.text());
  });
  page.on("pageerror", (error) => complaints.push(String(error)));
  page.setDefaultTimeout(PATIENCE_MS);
  t.after(async () => {
    // If the test has failed already, nobody hears of an assertion here.
    const wrong = await page.evaluate("IS_REAL && model.wrong").catch(() => "");
    if (wrong || complaints.length) note_broken(wrong || complaints[0]);
    await page.close();
    assert.deepEqual(complaints, []);
  });
  return page;
}

const says = (page, words) => page.locator("#sentence").filter({ hasText: words }).waitFor();
const tells = (page, words) =>
  page.locator("#story li").filter({ hasText: words }).first().waitFor();
/// Draws a line between two points of the ring, which are given in percent of its size.
async function draw(page, ...points) {
  const { x, y, width, height } = await page.locator("#ring").boundingBox();
  const at = (point) => [x + (width * point[0]) / 100, y + (height * point[1]) / 100];
  await page.mouse.move(...at(points[0]));
  await page.mouse.down();
  for (const point of points.slice(1)) await page.mouse.move(...at(point), { steps: 8 });
  await page.mouse.up();
}
/// Presses Tab until the focus is on an element that matches.
async function tab_to(page, selector) {
  for (let i = 0; i < 40; ++i) {
    await page.keyboard.press("Tab");
    if (await page.evaluate((wanted) => document.activeElement.matches(wanted), selector)) return;
  }
  assert.fail(`Tab does not reach ${selector}`);
}
/// Clicks through the lessons. Each must leave its fault, and name only what the page has.
async function take_lessons(page) {
  for (const { button, taught } of await page.evaluate("LESSONS")) {
    await page.locator("#guide .next").filter({ hasText: button }).click();
    await page.locator("#guide", { hasText: taught }).waitFor();
    assert.equal(await page.evaluate("model.is_well()"), false, button);
    for (const [, name] of (await page.locator("#guide").innerText()).matchAll(/“(.*?)”/g))
      assert.ok(await page.getByText(name, { exact: true }).isVisible(), name);
    assert.doesNotMatch(await page.locator("#story").innerText(), /could not be done/);
    if (button === "Send a burst") await tells(page, "Writes are in time, as expected");
    await picture(page, `lesson-${button.replaceAll(" ", "-")}`);
  }
  await page.getByRole("button", { name: "Heal everything" }).click();
  await says(page, "All is well");
  await page.locator("#guide", { hasText: "Now it is your turn" }).waitFor();
}
const picture = async (page, name) => {
  if (process.env.PICTURES)
    await page.screenshot({ path: join(process.env.PICTURES, `${name}.png`), fullPage: true });
};

module.exports = {
  ...{ DESKTOP, PATIENCE_MS, PHONE },
  ...{ draw, launch, picture, says, tab_to, take_lessons, tells, watch },
};
