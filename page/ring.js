// The ring: the members with the links between them, and the clients in its middle. Draws what the
// model knows. A line that somebody draws across links is reported, and cuts nothing by itself.
"use strict";

/// Whether the lines a–b and c–d cross.
function do_cross(a, b, c, d) {
  const side = (from, to, point) =>
    Math.sign((to.x - from.x) * (point.y - from.y) - (to.y - from.y) * (point.x - from.x));
  return side(a, b, c) !== side(a, b, d) && side(c, d, a) !== side(c, d, b);
}

class Ring {
  /// `on`: click(name), and cut(links) with the links that a line has crossed, as pairs of members.
  constructor(root, { names }, on) {
    this.root = root;
    root.classList.toggle("many", names.length > 7);
    this.svg = root.firstElementChild;
    this.links = []; // {base, flow, a, b, from, to}; from the clients `a` is null
    this.buttons = new Map();
    this.line = []; // what somebody is drawing, as points in percent of the width and the height
    const places = this.places(names.length);
    names.forEach((a, i) =>
      names.slice(i + 1).forEach((b, j) => this.connect(a, b, places[i], places[i + 1 + j])),
    );
    names.forEach((name, i) => this.connect(null, name, this.middle, places[i]));
    this.drawn = shape("polyline", { class: "drawn", "vector-effect": "non-scaling-stroke" });
    this.svg.append(this.drawn);
    this.clients = make("div", { className: "clients" }, make("b"), make("span"));
    this.clients.style.cssText = `left: ${this.middle.x}%; top: ${this.middle.y}%`;
    root.append(this.clients);
    names.forEach((name, i) => this.add_member(name, places[i], on.click));
    this.listen(on.cut);
  }

  /// In percent of the ring's width and height. A ring of three is stretched, so that its lowest
  /// members stand where those of five do.
  places(count) {
    const radius = 74 / (1 + Math.max(0.5, Math.cos(Math.PI / count)));
    const width = count > 7 ? 39 : 36; // the boxes of many members are narrower
    this.middle = { x: 50, y: 11 + radius };
    return Array.from({ length: count }, (_, i) => {
      const angle = (2 * Math.PI * i) / count - Math.PI / 2;
      return { x: 50 + width * Math.cos(angle), y: this.middle.y + radius * Math.sin(angle) };
    });
  }

  connect(a, b, from, to) {
    const ends = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
    const line = () => shape("line", { ...ends, "vector-effect": "non-scaling-stroke" });
    const link = { base: line(), flow: line(), a, b, from, to };
    this.svg.append(link.base, link.flow);
    this.links.push(link);
  }

  add_member(name, place, click) {
    const [role, vote, state] = [make("span"), make("span"), make("span")];
    const button = make("button", { type: "button" }, make("b", {}, name), role, vote, state);
    button.dataset.member = name;
    button.style.cssText = `left: ${place.x}%; top: ${place.y}%`;
    button.onclick = () => click(name);
    this.buttons.set(name, { button, role, vote, state });
    this.root.append(button);
  }

  // ---- Drawing a line across links ----

  listen(cut) {
    const { root } = this;
    const point = (event) => {
      const box = root.getBoundingClientRect();
      return {
        x: (100 * (event.clientX - box.left)) / box.width,
        y: (100 * (event.clientY - box.top)) / box.height,
      };
    };
    const draw = (points) => {
      this.line = points;
      this.drawn.setAttribute("points", points.map(({ x, y }) => `${x},${y}`).join(" "));
      for (const link of this.links) link.base.classList.toggle("crossed", this.is_crossed(link));
    };
    root.onpointerdown = (event) => {
      if (event.target.closest("button") || event.button !== 0) return;
      root.setPointerCapture(event.pointerId);
      draw([point(event)]);
    };
    root.onpointermove = (event) => {
      if (this.line.length) draw([...this.line, point(event)]);
    };
    root.onpointerup = () => {
      const crossed = this.links.filter((link) => this.is_crossed(link));
      draw([]);
      if (crossed.length) cut(crossed.map(({ a, b }) => [a, b]));
    };
    // A finger that scrolls the page draws nothing.
    root.onpointercancel = () => draw([]);
  }

  is_crossed({ a, from, to }) {
    const cross = (end, i) => i > 0 && do_cross(this.line[i - 1], end, from, to);
    return a !== null && this.line.some(cross);
  }

  // ---- What the model knows ----

  /// `action`: what a click on a member would do, in words. `end`: a member that was clicked to cut
  /// one of its links; null: none was.
  show(model, action, end) {
    const out = model.out(),
      waiting = model.clients !== 0 && model.waiting() && !model.is_slow() && !model.is_lost;
    this.clients.classList.toggle("wait", waiting);
    write(this.clients.firstChild, model.is_lost ? "?" : String(model.clients ?? "your"));
    const [who, wait] = model.clients === 1 ? ["client", "waits"] : ["clients", "wait"];
    write(this.clients.lastChild, waiting ? `${who} ${wait}` : who);
    for (const [name, { button, role, vote, state }] of this.buttons) {
      const { kind, is, leads, works } = model.state(name);
      button.className = `member ${kind} ${leads ? "led" : ""} ${name === end ? "end" : ""}`;
      button.classList.toggle("works", works === true);
      write(role, model.role_and_term(name));
      write(vote, model.vote(name));
      write(state, kind === "trouble" || !role.textContent ? is : "");
      const words = [name, role.textContent, vote.textContent, state.textContent].filter(Boolean);
      const label = `${words.join(", ")}. ${action(name)}`;
      if (button.ariaLabel !== label) button.ariaLabel = label;
    }
    const is_off = (name) => ["isolate", "kill"].includes(model.faults.get(name)?.verb);
    for (const link of this.links) {
      const { base, flow, a, b } = link;
      const is_found = model.found_links().some(({ condition, member, other }) => {
        return condition !== "slow-link" && [member, other].every((end) => end === a || end === b);
      });
      const is_cut = a && (is_off(a) || is_off(b) || model.is_cut(a, b) || is_found);
      const other = a === model.leader ? b : a;
      const copies = a && (a === model.leader || b === model.leader) && !out.includes(other);
      const flows = !waiting && model.clients !== 0 && !is_cut && (a ? copies : b === model.leader);
      const to_clients = b === model.leader ? "to-leader" : "none";
      const kind = !a ? to_clients : is_cut ? "cut" : flows ? "copies" : "";
      base.setAttribute("class", this.is_crossed(link) ? `${kind} crossed` : kind);
      flow.setAttribute("class", flows ? `flow ${a && b === model.leader ? "back" : ""}` : "none");
    }
  }
}
