// What the tests of the page share: a browser, and how a visitor reads the page.
"use strict";
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { join } = require("node:path");
const { chromium } = require("playwright-core");
const { fits, is_in_view } = require("./look.js");
const { note_broken } = require("./lateness.js");

const PATIENCE_MS = 120_000;
const DESKTOP = { width: 1440, height: 960 };
const LAPTOP = { width: 1366, height: 650 };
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
    const wrong = await page.evaluate("model.wrong").catch(() => "");
    if (wrong || complaints.length) note_broken(wrong || complaints[0]);
    await page.close();
    assert.deepEqual(complaints, []);
  });
  return page;
}

async function says(page, words) {
  try {
    await page.locator("#sentence").filter({ hasText: words }).waitFor();
  } catch (error) {
    error.sentence = await page.locator("#sentence").textContent();
    throw error;
  }
}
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
/// What each lesson must have shown when it ends.
const SHOWN = {
  async election(page) {
    const { leader, needed } = await page.evaluate("({ leader: model.leader, needed: model.needed })");
    await tells(page, `${leader} leads now`);
    await page.locator(`[data-member=${leader}]`, { hasText: "voted for itself" }).waitFor();
    const voters = page.locator(".member", { hasText: `voted for ${leader}` });
    await voters.nth(needed - 2).waitFor();
    await is_in_view(page, "#story .cause, #story .election");
  },
  async "clock-skew"(page) {
    await SHOWN.election(page);
    await page.locator("#clocks tr").nth(3).waitFor();
    const [before, after] = (await page.evaluate("model.clock_readings()")).map((row) => row[1]);
    assert.ok(before.wall_ms - after.wall_ms > 3_500_000, "the clock went back by an hour");
    assert.ok((after.hlc_ms - before.hlc_ms || after.hlc_counter - before.hlc_counter) > 0);
    await is_in_view(page, "#clocks");
  },
  async "cascading-failure"(page) {
    await tells(page, /Writes are in time, as expected|Too few writes are in time/);
    assert.match(await page.locator("#story").innerText(), /Writes are in time, as expected/);
    await tells(page, "The members refuse some writes");
    assert.match(await page.locator("#guide").innerText(), /refused \d+ attempts/);
    for (const bars of [".offered", ".successful"])
      assert.equal(await page.locator(`#burst svg ${bars}`).count(), 12);
    await is_in_view(page, "#burst");
  },
};
/// Clicks through the lessons on a laptop. Each must leave its fault, name only what the page has,
/// and need no scrolling.
async function take_lessons(page, title) {
  await page.setViewportSize(LAPTOP);
  await is_in_view(page, "#guide button");
  for (const { name, button, taught } of await page.evaluate("LESSONS")) {
    await page.locator("#guide .next").filter({ hasText: button }).click();
    await page.locator("#guide", { hasText: taught }).waitFor();
    assert.equal(await page.evaluate("model.is_well()"), false, button);
    for (const [, name] of (await page.locator("#guide").innerText()).matchAll(/“(.*?)”/g))
      assert.ok(await page.getByText(name, { exact: true }).isVisible(), name);
    assert.doesNotMatch(await page.locator("#story").innerText(), /could not be done/);
    assert.doesNotMatch(await page.locator("body").innerText(), /\b1\s+clients/);
    await (SHOWN[name] ?? SHOWN.election)(page);
    await is_in_view(page, ".member, [data-log], #story, #guide button, #heal");
    for (const width of [390, LAPTOP.width]) {
      await fits(page, width, LAPTOP.height);
      for (const colorScheme of process.env.PICTURES ? ["dark", "light"] : []) {
        await page.emulateMedia({ colorScheme });
        await picture(page, `lesson-${title}-${name}-${width}-${colorScheme}`, width === 390);
      }
    }
  }
  await page.getByRole("button", { name: "Heal everything" }).click();
  await says(page, "All is well");
  await page.locator("#guide", { hasText: "Now it is your turn" }).waitFor();
}
const picture = async (page, name, fullPage = true) => {
  if (process.env.PICTURES)
    await page.screenshot({ path: join(process.env.PICTURES, `${name}.png`), fullPage });
};

module.exports = {
  ...{ DESKTOP, LAPTOP, PATIENCE_MS, PHONE },
  ...{ draw, launch, picture, says, tab_to, take_lessons, tells, watch },
};
