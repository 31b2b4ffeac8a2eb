// Draws the story, which the playground keeps (cli/playground/story/story.h), or the last day.
"use strict";

const SIGNS = { fault: "✕", found: "!", step: "→", good: "✓" };
/// The buttons that show something else than the newest incident, by their ids.
const VIEWS = ["whole-story", "last-day"];

/// "23:08:47.646", as `holdfast why` prints it.
function clock_time(at) {
  const time = new Date(at / 1000);
  return `${time.toTimeString().slice(0, 8)}.${String(time.getMilliseconds()).padStart(3, "0")}`;
}

/// `wanted`: one of VIEWS, or null.
function show_story(model, wanted) {
  // The first election is no news.
  const usual = model.read_only || (!model.story.length && model.last_day.length > 1);
  const view = wanted ?? (usual ? "last-day" : null);
  const incident = model.incident();
  element("whole-story").hidden = incident.length === model.story.length;
  element("last-day").hidden = model.read_only || !model.story.length;
  for (const id of VIEWS) element(id).ariaPressed = String(id === view);
  write(element("gone"), model.gone ? `The oldest ${model.gone} entries are no longer kept.` : "");
  const story = element("story");
  const stamp = `${view} ${model.story_version}`;
  if (story.dataset.stamp === stamp) return;
  story.dataset.stamp = stamp;
  story.replaceChildren();
  const shown = { "whole-story": model.story, "last-day": model.last_day }[view] ?? incident;
  // However much follows, the newest order and the election that it has caused stay in sight.
  const cause = view ? null : shown.findLast(({ what }) => what === "order");
  // The result of an open load needs that room.
  const election = view || model.offer ? null : shown.findLast(({ what }) => what === "became-leader");
  let begun = shown[0]?.at_ms;
  for (const entry of shown) {
    const { at_ms, kind, text, more, begins } = entry;
    if (begins) begun = at_ms;
    const since = begins ? "0 ms" : `+${in_words(at_ms - begun)}`;
    const time = view === "last-day" ? new Date(at_ms).toDateString().slice(4, 10) : since;
    const item = make(
      "li",
      { className: kind },
      make("time", {}, time, make("small", {}, clock_time(at_ms * 1000))),
      make("i", { ariaHidden: "true" }, SIGNS[kind]),
      make("div", {}, make("b", {}, text), make("span", {}, more)),
    );
    item.classList.toggle("begins", begins);
    item.classList.toggle("cause", entry === cause);
    item.classList.toggle("election", entry === election && !(cause?.at_ms > at_ms));
    story.append(item);
  }
}

/// The list ends with its newest entry, also when the text below it takes more room than before.
function show_newest() {
  const story = element("story");
  const size = `${story.clientHeight} ${story.scrollHeight}`;
  if (story.dataset.size === size) return;
  // The entries that stay in sight must leave room for the newest one.
  story.classList.remove("crowded");
  const needed = [...story.querySelectorAll(".cause, .election, li:last-child")];
  const height = needed.reduce((sum, it) => sum + it.clientHeight, 0);
  story.classList.toggle("crowded", height > story.clientHeight);
  story.style.setProperty("--cause", `${story.querySelector(".cause")?.clientHeight ?? 0}px`);
  // The entries that stay in sight must not cover a part of the next one.
  story.style.paddingBottom = "0";
  story.scrollTop = story.scrollHeight;
  const pinned = [...story.children].filter((it) => getComputedStyle(it).position === "sticky");
  let edge = story.getBoundingClientRect().top;
  for (const { top, bottom } of pinned.map((it) => it.getBoundingClientRect()))
    if (top <= edge + 1) edge = bottom;
  for (const entry of story.children) {
    const { top, bottom } = entry.getBoundingClientRect();
    if (pinned.includes(entry) || entry === story.lastChild || top >= edge - 1 || bottom <= edge) continue;
    story.style.paddingBottom = `${bottom - edge}px`;
    story.scrollTop = story.scrollHeight;
    break;
  }
  story.dataset.size = `${story.clientHeight} ${story.scrollHeight}`;
  story.classList.toggle("has-earlier", story.scrollTop > 0);
}
