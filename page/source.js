// Where the page gets its cluster from: real processes, which `holdfast playground` runs or
// `holdfast page` asks. It calls these functions of the page, in `on`:
// - frame: how things stand, and what has happened since the frame before; see Model.frame().
// - acted: somebody did something to the cluster: {at, words}. `wrong` says why it was not done.
// - failed: there is no cluster, or not any more. A sentence that says why.
"use strict";

/// An event of a member's journal.
function read_event({ at_ms, by, what, term, peer, reason, took_ms, condition, stage, member }) {
  const event = { at: Math.round(at_ms * 1000), who: by, what, why: reason };
  if (what !== "condition") return { ...event, term, peer, took_ms, stage };
  const why = reason.slice(`${condition}: `.length);
  return { ...event, what: "finds", about: member, kind: condition, stage, why };
}

/// Times are microseconds since 1970. The playground describes its frames in page_feed.h.
class PlaygroundSource {
  constructor({ clients }, on) {
    this.on = on;
    this.clients = clients;
    this.faults = new Map(); // what is wrong, by what it is wrong with: see place_of()
    this.sent = Promise.resolve();
    this.timers = []; // of the steps that are still to be played
  }
  listen(who) {
    const frames = new EventSource("frames");
    let is_lost = false;
    frames.onmessage = ({ data }) => this.take(JSON.parse(data));
    frames.onopen = () => is_lost && location.reload();
    frames.onerror = () => {
      is_lost = true;
      this.on.failed(`${who} does not answer. Has it ended?`);
    };
  }

  take({ at_ms, faults = [], writes = [], clients, events, ...frame }) {
    const at = at_ms * 1000;
    if (clients !== this.clients) this.on.acted({ at, words: `clients ${clients}` });
    this.clients = clients;
    this.names = frame.members.map(({ name }) => name);
    // The newest fault of a member counts. Several orders may cut links.
    this.compare(new Map(faults.map((fault) => [this.place_of(fault), fault])), at);
    for (const { at: began, second, order } of frame.offered ?? [])
      if (second === 0) this.on.acted({ at: began, words: order });
    const why = events.filter(({ what }) => what === "why");
    const news = events.filter(({ what }) => what !== "why");
    this.on.frame({ ...frame, at, writes, why, events: news.map(read_event) });
  }
  place_of({ order, member }) {
    return links_cut_by(order, this.names) ? order : member;
  }
  /// Others break things, too: in a terminal, or on another page. So what the playground says
  /// counts, and not what was clicked here.
  compare(faults, at) {
    const before = this.faults;
    this.faults = faults;
    const healed = new Set();
    for (const [place, { member }] of before) if (!faults.has(place)) healed.add(member);
    if (healed.size && !faults.size) this.on.acted({ at, words: "heal" });
    else for (const member of healed) this.on.acted({ at, words: `heal ${member}` });
    for (const [place, { act, member, at_ms, ...more }] of faults) {
      const is_link = place !== member;
      const is_known = is_link ? !healed.has(member) : before.get(place)?.at_ms === at_ms;
      if (before.has(place) && is_known) continue;
      const words = is_link ? more.order : `${act} ${member}`;
      // A fault that outlives another one of its member is told again. That must not seem to be
      // older than what was told before.
      const is_old = before.get(place)?.at_ms >= at_ms;
      this.on.acted({ at: is_old ? at : at_ms * 1000, words, ...more });
    }
  }

  /// Does what the orders say, one after the other, and after all earlier ones.
  act(...orders) {
    this.sent = this.sent.then(() => this.send(orders));
  }
  async send(orders) {
    for (const words of orders) {
      // No other web page can send this header.
      const order = { method: "POST", headers: { "Holdfast-Order": words } };
      try {
        const answer = await fetch("order", order);
        // An answer that is not read holds its connection, and a browser has only six.
        const told = await answer.text();
        if (!answer.ok) this.on.acted({ words, wrong: told.trim() });
      } catch {
        // The playground has gone, which `frames` notices, too.
      }
    }
  }
  /// Does these steps to the cluster as it is now, at the same distances of time.
  play(steps) {
    const first = steps[0][0];
    this.stop();
    const next = (words) => {
      this.timers.shift();
      this.act(words);
    };
    this.timers = steps.map(([at, words]) => setTimeout(next, (at - first) / 1000, words));
  }
  stop() {
    for (const timer of this.timers.splice(0)) clearTimeout(timer);
  }
}
