// Five lessons, one for each chapter of docs/failures.md. Each begins with a cluster that is well,
// and tells what came of its fault. The fault lasts until the visitor heals it.
"use strict";

/// `steps`: those of the shipped scenario `name`, without its healing.
/// `taught`: what holds in each run. `came`: what has happened in this one.
/// `more`: what else to try.
const LESSONS = [
  {
    name: "crash",
    button: "Crash the leader",
    about: "All writes go through the leader. What if it crashes?",
    steps: ["500ms kill leader"],
    taught: "Its connections closed, so the others did not have to wait for a timeout.",
    came: ({ leader }) => `They elected ${leader}, and the new entries have a new term.`,
  },
  {
    name: "split-brain",
    button: "Cut the leader off",
    about: "The leader runs on, and does not know that the others elect a new one. Whose writes count?",
    steps: ["500ms isolate leader"],
    taught:
      "Only a majority commits, so the old leader confirmed nothing. When it returns, the new " +
      "leader’s entries replace those that it could not commit: watch the logs.",
    more: "Before that, try “Put” and both kinds of get at the old leader.",
  },
  {
    name: "clock-skew",
    button: "Set its clock back",
    about: "The leader gives each write its timestamp. What if its clock is an hour behind?",
    steps: ["500ms skew-clock leader --by -1h"],
    taught: "A hybrid logical clock never runs backwards, so the timestamps stayed in order.",
    came: (model) => succession(model, "found that its clock differs from the majority’s"),
  },
  {
    name: "cascading-failure",
    button: "Send a burst",
    about: "Clients ask for three times what the links carry, and retry. Does the store recover?",
    steps: [
      "0s clients 1",
      "0s narrow-link all --rate 500kB/s",
      "1s load --value-size 10kB --rate 30 --burst-rate 150 --duration 12s",
      "expect goodput at least 70% after 9s",
    ],
    taught: "Retries can keep a store down long after a burst.",
    came: refusals,
  },
  {
    name: "gray-failure",
    button: "Let the leader get stuck",
    about: "The leader still sends heartbeats, but finishes no work. Who notices?",
    steps: ["500ms stall leader --thread apply"],
    taught: "Heartbeats prove only that a member runs.",
    came: (model) => succession(model, "noticed that it applies no entry"),
  },
];

const BEGIN = "Five failures to try, at your own pace.";
const HEAL = "It stays broken until you click “Heal everything”, or the next lesson.";
const END = (most_clients) =>
  `Now it is your turn. Crash one member too many, or let ${most_clients} clients write.`;

function succession(model, noticed) {
  return model.incident().some(({ what }) => what === "handed-over")
    ? `The leader ${noticed}, and handed over.`
    : `The leader did not hand over, so the others elected ${model.leader}.`;
}

function refusals({ offer: { refused, is_met } }) {
  const what = `${refused} attempts that would have been too late`;
  if (!is_met) return `The members refused ${what}, but in this run too few writes were in time.`;
  if (refused) return `To prevent that, the members refused ${what}.`;
  return "In this run the store recovered, although the members refused no write.";
}

class Guide {
  /// `play(lesson)` does its steps to the cluster, and `heal()` mends it.
  /// `most_clients`: the largest load that the page offers. `slower`: how to slow time down.
  constructor(root, { play, heal, most_clients, slower }) {
    this.root = root;
    this.end = END(most_clients);
    this.play = play;
    this.heal = heal;
    this.slower = slower;
    this.chosen = null; // what the visitor chose to try, until the cluster is well
    this.shown = null; // the lesson whose end the visitor may read
    this.victim = null; // who led when it began
    this.has_begun = false; // whether its members are broken already
    this.result = null; // {words, faults}: what came of it, and what was broken then
    this.taught = make("p");
    this.about = make("p", { className: "soft" });
    this.buttons = LESSONS.map(({ button, about }, i) => {
      const parts = [make("i", { ariaHidden: "true" }), make("b", {}, button)];
      const onclick = () => this.choose(i);
      return make("button", { type: "button", onclick }, ...parts, make("span", {}, about));
    });
    const items = this.buttons.map((button) => make("li", {}, button));
    root.append(this.taught, this.about, make("ol", {}, ...items));
  }

  choose(i) {
    this.heal();
    this.chosen = i;
    this.shown = this.result = null;
  }

  /// To be called with each frame.
  go_on(model) {
    const is_calm = model.is_well() && model.verdict.healthy && !model.is_busy && !model.offer?.goes_on;
    if (this.chosen === null || !is_calm || model.waiting()) return;
    this.shown = this.chosen;
    this.victim = model.leader;
    this.has_begun = false;
    this.chosen = null;
    this.play(LESSONS[this.shown]);
  }

  has_load() {
    return LESSONS[this.shown]?.steps.some((step) => step.includes(" load "));
  }
  /// Whether what the lesson teaches has happened.
  is_over(model) {
    if (this.shown === null || model.is_well()) return false;
    if (this.has_load()) return typeof model.offer?.is_met === "boolean";
    return model.has_settled() && model.leader !== this.victim;
  }

  show(model) {
    // The lessons are about others that take over.
    this.root.hidden = model.voters().length < 3;
    // What was taught counts until the visitor heals the members, or breaks something else.
    const faults = [...model.faults.keys(), ...model.cuts.keys()].join();
    if (!this.result && this.is_over(model)) {
      const { taught, came, more } = LESSONS[this.shown];
      // Only an election that waits for a timeout gets slower.
      const words = [taught, came?.(model), more, this.shown === 1 && this.slower];
      this.result = { words: words.filter(Boolean).join(" "), faults };
    }
    if ((this.has_begun && !faults) || (this.result && this.result.faults !== faults))
      this.shown = this.result = null;
    this.has_begun = faults !== "";
    write(this.taught, this.result?.words ?? "");
    const is_done = ({ name }) => model.lessons.includes(name);
    const next = LESSONS.find((lesson) => !is_done(lesson));
    const about = this.shown !== null ? HEAL : next ? `Next: ${next.about}` : this.end;
    write(this.about, model.story.length ? about : BEGIN);
    this.buttons.forEach((button, i) => {
      button.className = is_done(LESSONS[i]) ? "done" : LESSONS[i] === next ? "next" : "";
      write(button.firstChild, is_done(LESSONS[i]) ? "✓" : String(i + 1));
    });
  }
}
