// Whether everybody can use the page: on any screen, in light and dark, and with a screen reader.
"use strict";
const assert = require("node:assert/strict");

/// Nothing is cut off at the sides, and no member covers another one.
async function fits(page, width, height = 900) {
  await page.setViewportSize({ width, height });
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width);
  const boxes = await page
    .locator(".member, .clients")
    .evaluateAll((all) => all.map((each) => each.getBoundingClientRect().toJSON()));
  for (const [i, a] of boxes.entries()) {
    assert.ok(a.left >= 0 && a.right <= width, `a member is cut off at ${width} pixels`);
    for (const b of boxes.slice(i + 1))
      assert.ok(
        a.right <= b.left || b.right <= a.left || a.bottom <= b.top || b.bottom <= a.top,
        `two members overlap at ${width} pixels`,
      );
  }
}

/// There is something that matches, and all of it can be seen without scrolling.
async function is_in_view(page, selector) {
  const hidden = await page.evaluate((wanted) => {
    const all = [...document.querySelectorAll(wanted)];
    const is_seen = (each) => {
      const { top, bottom, height } = each.getBoundingClientRect();
      const list = each.closest("#story")?.getBoundingClientRect();
      const is_in_list = !list || (top >= list.top - 1 && bottom <= list.bottom + 1);
      return height > 0 && bottom + scrollY <= innerHeight && is_in_list;
    };
    return all.length ? all.filter((each) => !is_seen(each)).map((it) => it.innerText) : [wanted];
  }, selector);
  assert.deepEqual(hidden, [], "it is not in view");
}

/// Every text stands out from its ground, as WCAG 2.1 asks for (level AA). What cannot be clicked
/// now may be pale.
async function is_legible(page, scheme) {
  await page.emulateMedia({ colorScheme: scheme });
  const pale = await page.evaluate(() => {
    const parts = (color) => color.match(/[\d.]+/g).map(Number);
    const light = (color) => {
      const [r, g, b] = parts(color).map((part) => {
        const share = part / 255;
        return share <= 0.04045 ? share / 12.92 : ((share + 0.055) / 1.055) ** 2.4;
      });
      return 0.2126 * r + 0.7152 * g + 0.0722 * b;
    };
    const ground = (element) => {
      const color = getComputedStyle(element).backgroundColor;
      return parts(color)[3] === 0 && element.parentElement ? ground(element.parentElement) : color;
    };
    const has_text = (element) =>
      [...element.childNodes].some((node) => node.nodeType === 3 && node.data.trim());
    const found = [];
    for (const element of document.querySelectorAll("body *:not(script, noscript, svg *)")) {
      if (!has_text(element) || !element.checkVisibility() || element.closest(":disabled"))
        continue;
      const style = getComputedStyle(element);
      const [high, low] = [light(style.color), light(ground(element))].sort((a, b) => b - a);
      const size = parseFloat(style.fontSize);
      const is_large = size >= 24 || (size >= 18.6 && style.fontWeight >= 700);
      const contrast = (high + 0.05) / (low + 0.05);
      if (contrast < (is_large ? 3 : 4.5))
        found.push(`${element.textContent}: ${contrast.toFixed(1)}`);
    }
    return found;
  });
  assert.deepEqual(pale, [], `too pale in ${scheme} colours`);
}

/// Whoever hears the page knows what each control does, how each member is, and when the sentence
/// changes.
async function is_spoken(page) {
  const heard = await page.locator("body").ariaSnapshot();
  assert.match(heard, /- heading "[^"]+" \[level=1\]/);
  assert.match(heard, /- button "n1, [^"]+\. [^"]+"/);
  assert.match(heard, /- group "Break:"/);
  assert.doesNotMatch(heard, /- (button|radio|checkbox|textbox|img|group)( \[[^\]]*\])*:?$/m);
  assert.equal(await page.locator("h1").getAttribute("aria-live"), "polite");
}

module.exports = { fits, is_in_view, is_legible, is_spoken };
