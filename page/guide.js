// Five lessons, one for each chapter of docs/failures.md. Each begins with a cluster that is well,
// and tells what came of its fault. The fault lasts until the visitor heals it.
"use strict";

/// `steps`: those of the shipped scenario `name`, without its healing.
/// `more`: what else to try.
const LESSONS = [
  {
    name: "crash",
    button: "Crash the leader",
    about: "All writes go through the leader. What if it crashes?",
    steps: ["500ms kill leader"],
    taught:
      "Its connections closed, so the others elected a leader at once, without waiting for a " +
      "timeout. The new entries have a new term.",
  },
  {
    name: "split-brain",
    button: "Cut the leader off",
    about: "It runs on, and does not know that the others elect a new one. Whose writes count?",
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
    taught:
      "A hybrid logical clock never runs backwards, so the timestamps stayed in order. The leader " +
      "found that its clock differs from the majority’s, and handed over.",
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
  },
  {
    name: "gray-failure",
    button: "Let the leader get stuck",
    about: "It still sends heartbeats, but finishes no work. Who notices?",
    steps: ["500ms stall leader --thread apply"],
    taught:
      "Heartbeats prove only that a member runs. The leader noticed that it applies no entry, " +
      "and handed over.",
  },
];

const BEGIN = "Five failures to try, at your own pace.";
const HEAL = "It stays broken until you click “Heal everything”, or the next lesson.";
const END = (most_clients) =>
  `Now it is your turn. Crash one member too many, or let ${most_clients} clients write.`;

function refusals({ offered }) {
  const count = offered.reduce((all, { refused }) => all + refused, 0);
  return count
    ? `To prevent that, the members refused ${count} attempts that would have been too late.`
    : "Members prevent that by refusing writes that would be too late, but these refused none.";
}

class Guide {
  /// `play(steps)` does the lines of a scenario to the cluster, and `heal()` mends it.
  /// `most_clients`: the largest load that the page offers. `slower`: how to slow time down.
  constructor(root, { play, heal, most_clients, slower }) {
    this.root = root;
    this.end = END(most_clients);
    this.play = play;
    this.heal = heal;
    this.slower = slower;
    this.next = 0; // the lesson that comes next; -1: all are done
    this.done = new Set();
    this.chosen = null; // what the visitor chose to try, until the cluster is well
    this.shown = null; // the lesson whose end the visitor may read
    this.victim = null; // who led when it began
    this.has_begun = false; // whether its members are broken already
    this.taught_of = null; // the members that were broken when it ended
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
    this.shown = this.taught_of = null;
  }

  /// To be called with each frame.
  go_on(model) {
    if (this.chosen === null || !model.is_well() || !model.verdict.healthy || model.waiting())
      return;
    this.shown = this.chosen;
    this.victim = model.leader;
    this.has_begun = false;
    this.done.add(this.chosen);
    this.next = LESSONS.findIndex((_, i) => !this.done.has(i));
    this.chosen = null;
    this.play(LESSONS[this.shown].steps);
  }

  has_load() {
    return LESSONS[this.shown]?.steps.some((step) => step.includes(" load "));
  }
  /// Whether what the lesson teaches has happened.
  is_over(model) {
    if (this.shown === null || model.is_well()) return false;
    if (this.has_load()) return model.story.told.has("offer") && !model.is_offering;
    return model.has_settled() && model.leader !== this.victim;
  }

  show(model) {
    // The lessons are about others that take over.
    this.root.hidden = model.voters().length < 3;
    // What was taught counts until the visitor heals the members, or breaks something else.
    const broken = model.broken().join();
    if (this.is_over(model)) this.taught_of ??= broken;
    const is_healed = this.has_begun && !broken;
    if (is_healed || (this.taught_of !== null && this.taught_of !== broken))
      this.shown = this.taught_of = null;
    this.has_begun = broken !== "";
    const { taught, more } = LESSONS[this.shown] ?? {};
    // Only an election that waits for a timeout gets slower.
    const words = [taught, more, this.shown === 1 && this.slower, this.has_load() && refusals(model)];
    write(this.taught, this.taught_of === null ? "" : words.filter(Boolean).join(" "));
    const next = LESSONS[this.next] ? `Next: ${LESSONS[this.next].about}` : this.end;
    const about = this.shown === null ? next : HEAL;
    write(this.about, model.story.entries.length ? about : BEGIN);
    this.buttons.forEach((button, i) => {
      button.className = this.done.has(i) ? "done" : i === this.next ? "next" : "";
      write(button.firstChild, this.done.has(i) ? "✓" : String(i + 1));
    });
  }
}
