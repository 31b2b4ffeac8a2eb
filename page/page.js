// Connects the page: what the visitor does goes to the cluster, and what comes back is shown.
"use strict";

const LOADS = [0, 16, 128, 512];

const element = (id) => document.getElementById(id);
/// Makes an element with a text, or with children.
function make(name, properties = {}, ...children) {
  const made = Object.assign(document.createElement(name), properties);
  made.append(...children);
  return made;
}
/// Changes a text only if it differs, so that a screen reader says it once.
function write(target, text) {
  if (target.textContent !== text) target.textContent = text;
}
/// One of several choices, as a radio button that looks like a button.
function choice(name, value, text, is_chosen, title = "") {
  const input = make("input", { type: "radio", name, value, defaultChecked: is_chosen });
  return make("label", { title }, input, text);
}

const model = new Model(PLAYGROUND);
const record = new Record();
let failure = ""; // why the cluster cannot be reached any more
let first_end = null; // of the link that the visitor is about to cut
let usual_clients = LOADS.includes(model.clients) ? model.clients : LOADS[1];
let wants_last_day = false; // in the place of the newest incident
const strengths = new Map(); // what the visitor has set, by fault

// ---- What the visitor does ----

const chosen = () => new FormData(element("faults")).get("fault");
/// How bad the chosen fault is to be; undefined: it has no strengths.
function strength() {
  return strengths.get(chosen()) ?? FAULTS[chosen()].strength?.usual;
}

/// The visitor does something to the cluster, all at one moment.
function act(...orders) {
  if (!model.read_only) source.act(...orders);
}

/// Whether a click on the member heals it.
const is_down = (name) =>
  model.faults.has(name) || (model.begun !== null && !model.member(name).runs);
function click_member(name) {
  if (is_down(name)) return heal_member(name);
  if (chosen() !== "cut") return act(order_of(chosen(), name, strength()));
  const other = first_end;
  first_end = other ? null : name;
  if (other && other !== name) cut_links([[other, name]]);
  show();
}
/// What a click on the member would do.
function action(name) {
  if (model.read_only) return "";
  if (is_down(name)) return "Heal it";
  if (chosen() !== "cut") return FAULTS[chosen()].button;
  if (name === first_end) return "Cut no link";
  return first_end ? `Cut the link to ${first_end}` : "Cut a link that ends here";
}

function cut_links(links) {
  first_end = null; // a line was drawn instead
  const uncut = links.filter(([a, b]) => !model.is_cut(a, b));
  if (uncut.length) act(...orders_that_cut(uncut, model.names));
}

function heal_member(name) {
  // This also ends a partition, which must stay. Other members keep their own cuts.
  const stay = [...model.cuts.keys()].filter((it) => !model.names.includes(model.cuts.get(it).end));
  act(`heal ${name}`, ...stay);
}

/// Whether something was done to a member, or one has ended by itself.
const is_broken = () => !model.is_well() || model.out().length > 0;
function heal_everything() {
  // An order of the scenario may be on its way.
  if (is_broken() || source.timers.length) act("heal");
  source.stop();
  // A lesson may have left its number of clients.
  if (!LOADS.includes(model.clients)) act(`clients ${usual_clients}`);
}

/// It was done, or `wrong` says why not. Only now it is part of the story. `order`: the whole line,
/// if somebody typed it; `what` explains its act.
function acted({ at, words, wrong, led, what, order = words }) {
  if (wrong) {
    model.story.add(model.now, "found", `This could not be done: ${words}`, wrong);
    return show();
  }
  const [verb, name] = plain_words(words);
  model.did(words, at, led ? name : model.leader, what, strength_in(order));
  record.came(at, words, verb === "heal" && model.is_well() ? "heal" : order, led);
  if (LOADS.includes(model.clients)) usual_clients = model.clients;
  show_load();
  show();
}

function begin({ steps, goodput }) {
  model.expected_goodput = goodput;
  source.play(steps);
}

// ---- Runs that are kept ----

function save() {
  const text = write_scenario(model.names.length, record.steps);
  const file = new Blob([text], { type: "text/plain" });
  make("a", { href: URL.createObjectURL(file), download: "run.scenario" }).click();
}
async function open_file() {
  const [file] = element("file").files;
  const read = read_scenario(await file.text());
  element("file").value = ""; // so that the same file may be opened again
  if (read.steps) return begin(read);
  model.story.add(model.now, "found", `${file.name} cannot be played`, read.wrong);
  show();
}
/// A lesson of one step hits the leader that the visitor sees.
function play(lines) {
  const played = read_scenario(lines.join("\n"));
  if (played.steps.length > 1) return begin(played);
  act(played.steps[0][1].replace("leader", model.leader));
}

// ---- What is shown ----

/// There is no cluster, or not any more.
function failed(why) {
  failure = why;
  model.lose();
  show();
}

function show_sentence() {
  const pieces = failure ? [[failure]] : sentence_of(model),
    text = pieces.map(([words]) => words).join("");
  if (element("sentence").textContent !== text) {
    element("sentence").replaceChildren(
      ...pieces.map(([words, kind]) => (kind ? make("span", { className: kind }, words) : words)),
    );
  }
  write(element("margin"), failure ? "" : margin_of(model));
  const { summary, headline, details = [] } = model.verdict;
  const lines = [headline, ...details].join("\n- ");
  write(element("status"), summary && !failure ? `holdfast status: ${lines}` : "");
  write(element("addresses"), model.read_only && !failure ? member_lines(model.members) : "");
  const out = new Set(model.out());
  const pips = model.voters().map((name) => (out.has(name) ? "○" : "●"));
  write(element("pips"), failure ? "" : pips.join(""));
  write(element("rate"), failure ? "–" : String(model.recent("writes")));
  write(element("pause"), model.pause ? in_words(model.pause / 1000) : "–");
  write(element("lost"), model.wrong ? "?" : "0");
}

const SIGNS = { fault: "✕", found: "!", step: "→", good: "✓" };
const MOST_ENTRIES = 30;
/// "23:08:47.646", as `holdfast why` prints it.
function clock_time(at) {
  const time = new Date(at / 1000);
  return `${time.toTimeString().slice(0, 8)}.${String(time.getMilliseconds()).padStart(3, "0")}`;
}

function show_story() {
  const begun = model.story.begun ?? model.story.entries[0]?.at;
  // The first election is no news.
  const is_calm = !model.story.entries.length;
  const is_day = model.read_only || (is_calm ? model.last_day.length > 1 : wants_last_day);
  element("last-day").hidden = model.read_only || is_calm || !model.last_day.length;
  write(element("last-day"), is_day ? "Newest incident" : "Last day");
  element("story").classList.toggle("last-day", is_day);
  const shown = is_day ? model.last_day : model.story.newest(MOST_ENTRIES);
  const stamp = shown.map((entry) => entry.at + entry.text + entry.more).join("\n");
  if (element("story").dataset.stamp === stamp) return;
  element("story").dataset.stamp = stamp;
  const since = (at) => (at === begun ? "0 ms" : `+${in_words((at - begun) / 1000)}`);
  const time = is_day ? (at) => new Date(at / 1000).toDateString().slice(4, 10) : since;
  const election = shown.findLast((entry) => entry.is_election);
  element("story").replaceChildren(
    ...shown.map((entry) =>
      make(
        "li",
        { className: entry === election ? `${entry.kind} election` : entry.kind },
        make("time", {}, time(entry.at), make("small", {}, clock_time(entry.at))),
        make("i", { ariaHidden: "true" }, SIGNS[entry.kind]),
        make("div", {}, make("b", {}, entry.text), make("span", {}, entry.more)),
      ),
    ),
  );
}
/// The list ends with its newest entry, also when the text below it takes more room than before.
function show_newest() {
  const story = element("story");
  const size = `${story.clientHeight} ${story.scrollHeight}`;
  if (story.dataset.size === size) return;
  story.style.setProperty("--cause", `${story.firstChild?.offsetHeight ?? 0}px`);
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

/// Others may have changed it.
function show_load() {
  for (const input of element("load").querySelectorAll("input"))
    input.checked = Number(input.value) === model.clients;
}

function show_strength() {
  const { values, means } = FAULTS[chosen()].strength ?? {};
  element("how-bad").classList.toggle("unused", !values);
  if (!values) return;
  const slider = element("strength");
  slider.max = values.length - 1;
  slider.value = values.indexOf(strength());
  slider.ariaValueText = means(strength());
  write(element("strength-means"), means(strength()));
}

function hint() {
  const { about, between } = FAULTS[chosen()];
  if (first_end) return `Now click another member. That cuts the link between it and ${first_end}.`;
  if (between) return about;
  return `${about} ${model.faults.size ? "Click a broken member to heal it." : "Now click a member."}`;
}

function show() {
  if (chosen() !== "cut") first_end = null;
  show_sentence();
  show_members();
  ring.show(model, action, first_end);
  show_story();
  draw_burst(element("burst"), model);
  draw_clocks(element("clocks"), model);
  guide.show(model);
  show_newest();
  draw_logs(element("logs"), model);
  draw_chart(element("chart"), model);
  write(element("hint"), hint());
  show_strength();
  element("heal").disabled = !is_broken() && !source.timers.length;
  element("save").disabled = !record.steps.length;
}

// ---- The beginning ----

function introduce() {
  const pace = model.time_scale > 1 ? `, with ${model.time_scale}× slower timers` : "";
  write(element("about"), `Your playground: real processes on this computer${pace}.`);
  if (!model.read_only) return offer_key(element("key"), model);
  document.body.classList.add("read-only");
  write(element("about"), "Your cluster. This page changes nothing.");
}
/// Its members may come and go.
function show_members() {
  const [title, about] = about_of(model);
  write(element("stage-title"), title);
  write(element("stage-about"), about);
}

function how_to_slow_down() {
  return model.time_scale > 1 ? "" : "Too fast to see? Start the playground with --slow-motion.";
}

function build_controls() {
  Object.entries(FAULTS).forEach(([verb, { button, between, about }], i) => {
    const title = `${about} In a terminal: holdfast playground ${verb} NODE${between ? " OTHER" : ""}`;
    const label = choice("fault", verb, button, i === 0, title);
    document.querySelector("#faults .chips").append(label);
  });
  for (const count of LOADS)
    document
      .querySelector("#load fieldset")
      .append(choice("load", count, String(count), count === model.clients));
  element("load").onchange = ({ target }) => act(`clients ${target.value}`);
  element("faults").onchange = show;
  element("strength").oninput = ({ target }) => {
    strengths.set(chosen(), FAULTS[chosen()].strength.values[target.value]);
    show();
  };
  element("heal").onclick = heal_everything;
  element("last-day").onclick = () => {
    wants_last_day = !wants_last_day;
    show();
  };
  element("save").onclick = save;
  element("open").onclick = () => element("file").click();
  element("file").onchange = open_file;
  element("theme").onclick = () => {
    const scheme = getComputedStyle(document.documentElement).colorScheme;
    const is_dark =
      scheme === "dark" ||
      (scheme !== "light" && matchMedia("(prefers-color-scheme: dark)").matches);
    document.documentElement.style.colorScheme = is_dark ? "light" : "dark";
  };
}

build_controls();
introduce();
const ring = new Ring(element("ring"), model, { click: click_member, cut: cut_links });
const guide = new Guide(element("guide"), {
  most_clients: LOADS.at(-1),
  slower: how_to_slow_down(),
  play,
  heal: heal_everything,
});
let is_due = false;
const source = new PlaygroundSource(PLAYGROUND, {
  frame(frame) {
    // Members have come or gone.
    if (frame.members.map(({ name }) => name).join() !== model.names.join())
      return location.reload();
    model.frame(frame);
    guide.go_on(model);
    if (is_due) return;
    is_due = true;
    requestAnimationFrame(() => {
      is_due = false;
      show();
    });
  },
  acted,
  failed,
});
source.listen(model.read_only ? "“holdfast page”" : "The playground");
