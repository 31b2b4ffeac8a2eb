// Where the page gets its cluster from: the simulator, in a worker of this page, or real processes,
// which `holdfast playground` runs. Both call the same functions of the page, in `on`:
// - frame: how things stand, and what has happened since the frame before; see Model.frame().
// - acted: somebody did something to the cluster: {at, words}. `wrong` says why it was not done.
// - failed: there is no cluster, or not any more. A sentence that says why.
"use strict";

/// An event of a member's journal, real or simulated.
function read_event({ at_ms, by, what, term, peer, reason, took_ms, condition, stage, member }) {
  const event = { at: Math.round(at_ms * 1000), who: by, what, why: reason };
  if (what !== "condition") return { ...event, term, peer, took_ms };
  const why = reason.slice(`${condition}: `.length);
  return { ...event, what: "finds", about: member, kind: condition, stage, why };
}

class SimulatorSource {
  /// `run`: {cluster: {seed, members, clients}, steps, until, pace}; see worker.js.
  static async start(run, on) {
    if (typeof SIMULATOR === "undefined") throw "the simulator is not built yet; run scripts/page";
    const source = new SimulatorSource();
    const code = new Blob([SIMULATOR.worker], { type: "text/javascript" });
    source.worker = new Worker(URL.createObjectURL(code));
    source.era = 0;
    const heard = {
      ...on,
      frame: (frame) => on.frame({ ...frame, events: frame.events.map(read_event) }),
    };
    source.worker.onmessage = ({ data: { era, ...told } }) => {
      if (era !== source.era) return; // it is about a run that has ended
      for (const [name, value] of Object.entries(told)) heard[name](value);
    };
    source.worker.onerror = (event) => on.failed(`There is no simulator: ${event.message}.`);
    const packed = Uint8Array.from(atob(SIMULATOR.wasm), (letter) => letter.charCodeAt(0));
    const stream = new Blob([packed]).stream().pipeThrough(new DecompressionStream("gzip"));
    const wasm = await new Response(stream).arrayBuffer();
    source.worker.postMessage({ era: 0, wasm, begin: run }, [wasm]);
    return source;
  }
  send(call) {
    this.worker.postMessage({ era: this.era, ...call });
  }
  /// Does what the orders say, in the language of `holdfast playground`, all at one moment.
  act(...orders) {
    this.send({ act: orders });
  }
  /// 1: as fast as real time; 0.1: ten times slower; 0: time stands still.
  pace(factor) {
    this.send({ pace: factor });
  }
  /// Another run takes the place of this one.
  begin(run) {
    ++this.era;
    this.send({ begin: run });
  }
  /// Time stands still there. `steps`: what was done before that moment.
  go_back(to, steps) {
    ++this.era;
    this.send({ go_back: { to, steps } });
  }
}

/// Times are microseconds since 1970. The playground describes its frames in page_feed.h.
class PlaygroundSource {
  static async start(run, on) {
    const source = new PlaygroundSource();
    source.on = on;
    source.clients = run.cluster.clients;
    source.faults = new Map(); // what is wrong, by what it is wrong with: see place_of()
    const frames = new EventSource("frames");
    let is_lost = false;
    frames.onmessage = ({ data }) => source.take(JSON.parse(data));
    frames.onopen = () => is_lost && location.reload();
    frames.onerror = () => {
      is_lost = true;
      const who = run.cluster.read_only ? "“holdfast page”" : "The playground";
      on.failed(`${who} does not answer. Has it ended?`);
    };
    return source;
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

  /// Does what the orders say, one after the other.
  async act(...orders) {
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
  /// Does the steps of this run to the cluster as it is now, at the same distances of time.
  begin({ steps }) {
    const first = steps[0][0];
    this.timers?.forEach((timer) => clearTimeout(timer));
    const later = ([at, words]) => setTimeout(() => this.act(words), (at - first) / 1000);
    this.timers = steps.map(later);
  }
  /// Real time has one pace.
  pace() {}
}
