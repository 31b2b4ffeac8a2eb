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
let failure = ""; // why no frames come
let first_end = null; // of the link that the visitor is about to cut
let usual_clients = LOADS.includes(model.clients) ? model.clients : LOADS[1];
let view = null; // one of VIEWS, in the place of the newest incident
let acted_at = -Infinity; // when the visitor last did something, by performance.now()
const strengths = new Map(); // what the visitor has set, by fault

// ---- What the visitor does ----

const chosen = () => new FormData(element("faults")).get("fault");
/// How bad the chosen fault is to be; undefined: it has no strengths.
function strength() {
  return strengths.get(chosen()) ?? FAULTS[chosen()].strength?.usual;
}

/// The visitor does something to the cluster, all at one moment.
function act(...orders) {
  acted_at = performance.now();
  if (!model.read_only) source.act(...orders);
}

/// Whether a click on the member heals it.
const is_down = (name) =>
  model.faults.has(name) || (model.begun !== null && !model.member(name).runs);
function click_member(name) {
  if (is_down(name)) return act(`heal ${name}`);
  if (chosen() !== "cut") return act(order_of(chosen(), name, strength()));
  const other = first_end;
  first_end = other ? null : name;
  if (other && other !== name) cut_links([[other, name]]);
  show();
}
/// What a click on the member would do.
function action(name) {
  if (model.read_only || failure) return "";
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

/// Whether something was done to a member, one has ended by itself, or a scenario goes on.
const is_broken = () => !model.is_well() || model.out().length > 0 || model.is_busy;
function heal_everything() {
  source.stop();
  // The frames may not show the newest order yet.
  if (is_broken() || performance.now() < acted_at + 1000) act("heal");
  // A lesson may have left its number of clients.
  if (!LOADS.includes(model.clients)) act(`clients ${usual_clients}`);
}

function play(kind, name, scenario) {
  acted_at = performance.now();
  source.play(kind, name, scenario);
}
async function open_file() {
  const [file] = element("file").files;
  // The playground refuses more than 4 MiB, so one more byte is enough.
  play("file", file.name, await file.slice(0, 2 ** 22 + 1).arrayBuffer());
  element("file").value = ""; // so that the same file may be opened again
}

// ---- What is shown ----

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
  write(element("addresses"), model.read_only && !failure ? member_lines(model) : "");
  const out = new Set(model.out());
  const pips = model.voters().map((name) => (out.has(name) ? "○" : "●"));
  write(element("pips"), failure ? "" : pips.join(""));
  write(element("rate"), failure ? "–" : String(model.recent("writes")));
  write(element("pause"), model.pause ? in_words(model.pause / 1000) : "–");
  write(element("lost"), model.wrong ? "?" : "0");
}

/// Others may have changed it.
function show_load() {
  if (element("load").dataset.clients === String(model.clients)) return;
  element("load").dataset.clients = model.clients;
  if (LOADS.includes(model.clients)) usual_clients = model.clients;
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
  if (failure) return "";
  if (first_end) return `Now click another member. That cuts the link between it and ${first_end}.`;
  if (between) return about;
  return `${about} ${model.faults.size ? "Click a broken member to heal it." : "Now click a member."}`;
}

function show() {
  if (chosen() !== "cut") first_end = null;
  show_sentence();
  show_members();
  ring.show(model, action, first_end);
  show_story(model, view);
  show_load();
  draw_burst(element("burst"), model);
  draw_clocks(element("clocks"), model);
  guide.show(model);
  show_newest();
  draw_logs(element("logs"), model);
  draw_chart(element("chart"), model);
  write(element("hint"), hint());
  show_strength();
  element("heal").disabled = model.is_lost || !is_broken();
  element("save").disabled = model.is_lost || !model.can_save;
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
  for (const id of VIEWS)
    element(id).onclick = () => {
      view = view === id ? null : id;
      show();
    };
  element("save").onclick = () => make("a", { href: "run.scenario", download: "run.scenario" }).click();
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
  play: ({ name, steps }) => play("lesson", name, steps.join("\n")),
  heal: heal_everything,
});
let is_due = false;
const source = new Source({
  frame(frame) {
    // Members have come or gone.
    if (frame.members.map(({ name }) => name).join() !== model.names.join())
      return location.reload();
    failure = "";
    model.frame(frame);
    guide.go_on(model);
    if (is_due) return;
    is_due = true;
    requestAnimationFrame(() => {
      is_due = false;
      show();
    });
  },
  failed,
});
source.listen(model.read_only ? "“holdfast page”" : "The playground");
