// Where the page gets its cluster from: real processes, which `holdfast playground` runs or
// `holdfast page` asks. It calls these functions of the page, in `on`:
// - frame: how things stand. cli/playground/page_feed.h and page_frames.h describe it.
// - failed: no frames come. A sentence that says why.
"use strict";

/// After so many milliseconds without a frame, what the page shows is old.
const OLD_AFTER = 3000;

class Source {
  constructor(on) {
    this.on = on;
    this.sent = Promise.resolve();
  }
  listen(who) {
    const frames = new EventSource("frames");
    let is_lost = false;
    let timer;
    const await_frame = () => {
      const since = new Date().toTimeString().slice(0, 8);
      clearTimeout(timer);
      const words = `${who} has sent nothing since ${since}. What you see is old.`;
      timer = setTimeout(this.on.failed, OLD_AFTER, words);
    };
    await_frame();
    frames.onmessage = ({ data }) => {
      await_frame();
      const frame = JSON.parse(data);
      this.on.frame({ ...frame, at: frame.at_ms * 1000 });
    };
    frames.onopen = () => is_lost && location.reload();
    frames.onerror = () => {
      is_lost = true;
      clearTimeout(timer);
      this.on.failed(`${who} does not answer. Has it ended?`);
    };
  }

  /// Does what the orders say, one after the other. The story tells what came of them.
  act(...orders) {
    for (const words of orders) this.send("order", { "Holdfast-Order": words });
  }
  /// Plays a scenario. `kind` is "lesson" or "file".
  play(kind, name, body) {
    this.send("play", { "Holdfast-Play": `${kind} ${encodeURIComponent(name.toWellFormed())}` }, body);
  }
  /// Ends the scenario, and its load.
  stop() {
    this.send("play", { "Holdfast-Play": "stop" });
  }
  /// No other web page can send these headers.
  send(path, headers, body) {
    this.sent = this.sent
      .then(() => fetch(path, { method: "POST", headers, body }))
      // An answer that is not read holds its connection, and a browser has only six.
      .then(async (answer) => void (await answer.text()))
      // The playground has gone, which `frames` notices, too.
      .catch(() => {});
  }
}
