// The first minute: three things to try, one after the other. Each begins with a cluster that is
// well, and ends when the page tells what came of it.
"use strict";

const LESSONS = [
  {
    button: "Crash the leader",
    about: "All writes go through the leader. What if it crashes?",
    victims: 1,
    verb: "kill",
    taught:
      "The others noticed the silence, and voted for a new leader. Nobody had to help. " +
      "Too fast to see? Choose “10× slower”, and try it again.",
  },
  {
    button: "Hang the leader’s disk",
    about: "The leader still talks, but cannot store writes. Who notices?",
    victims: 1,
    verb: "hang-disk",
    taught:
      "The others stored each write, so nobody had to wait. The leader noticed that its disk " +
      "hangs, and handed over to a member that can store.",
  },
  {
    button: "Crash one too many",
    about: (most, all) => `${capital(most)} of ${all} crash at the same moment. Is anything lost?`,
    victims: null, // too_many()
    verb: "kill",
    taught:
      "Too few are left to keep a new write safe, so clients have to wait. Nothing is lost: heal " +
      "one member, and writes go on.",
  },
];

/// How many members must fail until nobody can write.
const too_many = (model) => model.voters().length - model.needed + 1;

const BEGIN = "Three things to try. They take a minute.";
const END = (most_clients) =>
  `Now it is your turn. Let the leader get stuck, for example, or let ${most_clients} clients write.`;
const WITHOUT = "Then untick a protection: the same happens again without it.";

class Guide {
  /// `act(orders)` does something to the cluster, and `heal()` mends it. `can_switch`: the visitor
  /// can switch off protections. `most_clients`: the largest load that the page offers.
  constructor(root, { act, heal, can_switch, most_clients }) {
    this.root = root;
    this.end = can_switch ? `${END(most_clients)} ${WITHOUT}` : END(most_clients);
    this.act = act;
    this.heal = heal;
    this.next = 0; // the lesson that comes next
    this.chosen = null; // what the visitor chose to try, until the cluster is well
    this.shown = null; // the lesson whose end the visitor may read
    this.has_begun = false; // whether its members are broken already
    this.taught_of = null; // the members that were broken when it ended
    this.taught = make("p");
    this.about = make("p", { className: "soft" });
    this.buttons = LESSONS.map((lesson, i) =>
      make("button", { type: "button", onclick: () => this.choose(i) }),
    );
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
    if (this.chosen === null || !model.is_well() || !model.leader || model.waiting()) return;
    const { victims, verb } = LESSONS[this.chosen],
      voters = model.voters();
    this.shown = this.chosen;
    this.has_begun = false;
    this.next = Math.max(this.next, this.chosen + 1);
    this.chosen = null;
    const others = voters.filter((name) => name !== model.leader);
    const most = victims ?? too_many(model);
    // The leader comes last: when the run is repeated, somebody must lead until all are found.
    const hit = [...others.slice(0, most - 1), model.leader];
    this.act(hit.map((name) => `${verb} ${name}`));
  }

  show(model) {
    // The lessons are about others that take over.
    this.root.hidden = model.voters().length < 3;
    // What was taught counts until the visitor heals the members, or breaks something else.
    const broken = model.broken().join();
    const is_over = this.shown !== null && !model.is_well() && model.has_settled();
    if (is_over) this.taught_of ??= broken;
    const is_healed = this.has_begun && !broken;
    if (is_healed || (this.taught_of !== null && this.taught_of !== broken))
      this.shown = this.taught_of = null;
    this.has_begun = broken !== "";
    const taught = is_over && this.shown !== null ? LESSONS[this.shown].taught : "";
    const next =
      this.next < LESSONS.length ? `Next: ${this.about_lesson(this.next, model)}` : this.end;
    const is_first = !model.story.entries.length;
    write(this.taught, taught);
    write(this.about, is_first ? BEGIN : next);
    this.buttons.forEach((button, i) => this.show_button(button, i, model));
  }
  about_lesson(i, model) {
    const { about } = LESSONS[i];
    if (!(about instanceof Function)) return about;
    return about(in_letters(too_many(model)), in_letters(model.voters().length));
  }
  show_button(button, i, model) {
    const { button: name } = LESSONS[i];
    const is_done = i < this.next;
    button.className = is_done ? "done" : i === this.next ? "next" : "";
    const text = this.about_lesson(i, model);
    const parts = [is_done ? "✓" : String(i + 1), name, text];
    if (button.textContent === parts.join("")) return;
    button.replaceChildren(
      make("i", { ariaHidden: "true" }, parts[0]),
      make("b", {}, name),
      make("span", {}, text),
    );
  }
}
