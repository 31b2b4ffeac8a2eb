// What the page knows of the cluster. Takes the frames of source.js. How healthy the members are,
// only the verdict in the frames says. Draws nothing.
// Times are microseconds, since 1970.
"use strict";

const SECOND = 1e6;
const BUCKET = SECOND / 10; // each column of the chart
const SPAN = 20 * SECOND; // how far back the chart goes at most
/// Clients write all the time, so a pause that is longer than this has a reason.
const LONG_PAUSE = 0.12 * SECOND;
/// Writes count as slow until most have been fast for so long.
const STAYS_SLOW = 2 * SECOND;
/// A log whose commit index has not moved for so long stands still.
const STANDS = 0.6 * SECOND;
/// Conditions that a member has for lack of the others.
const LONELY = ["no-leader", "no-quorum", "isolated"];

/// Since when leader and faults have been the same, and whether writes are slow with them.
/// `fast`: by how many the fast writes since `slow_at` outnumber the slow ones.
const new_pace = (stamp, since) =>
  ({ stamp, since, is_slow: false, slow_at: 0, fast: 0, paused_at: -Infinity });

class Model {
  constructor({ members, names, clients, read_only = false, time_scale = 1 }) {
    this.time_scale = time_scale; // members and clients are so many times slower
    this.read_only = read_only; // the page has no clients of its own, and gives no orders
    this.clients = clients;
    this.names = names ?? Array.from({ length: members }, (_, i) => `n${i + 1}`);
    /// What the cluster has found out: see cli/playground/page_verdict.h.
    this.verdict = { healthy: false, writes: "unknown", out: [], conditions: [] };
    this.story = []; // entries as in cli/playground/story/words.h, in the order of their times
    this.gone = 0; // so many older entries are not kept
    this.last_day = []; // what `holdfast why` tells, as such entries
    this.story_version = 0; // counts the changes of these two
    this.faults = new Map(); // what was done to a member, and lasts: {verb, at, led}
    this.cuts = new Map(); // links that are cut now, by the order that cut them: {links, leader}
    /// Every fault, for the chart: {key, member, verb, from, to}. Links have no member.
    this.bands = [];
    this.offer = null; // the open load of this incident: see cli/playground/story/burst.h
    this.lessons = []; // the names of those that were played
    this.can_save = false;
    this.is_busy = false; // a scenario or a load goes on
    this.buckets = [];
    this.now = 0;
    this.begun = null; // the time of the first frame
    this.leader = null; // of the highest term
    this.old_leader = null; // another member that still leads
    /// What each member has last told of its log (log.js). `is_old`: it is silent or down now.
    /// `stands`: its commit index has been the same since `moved_at`.
    this.logs = new Map();
    /// The last time that a member's wall clock went back: {name, at, before, after}. The last two
    /// are its `clocks`. `after` is the first that has a newer timestamp, and null until then.
    this.jump = null;
    this.last_write = 0; // when the last answer came
    this.pause = this.pause_beside = 0; // the longest time without an answer since all was well
    this.pace = new_pace("", 0);
    this.healed_at = -Infinity;
    this.wrong = "";
    this.is_lost = false; // no frames come
    // When etcd, which may run beside a playground, last answered; null: there is none.
    this.beside = null;
    /// As the newest frame has them: {name, runs, role, term, voted_for, commit, log, clocks,
    /// silent, membership}.
    /// `membership` is missing if nobody can come or go; else "voter", "learner" or "removed".
    this.members = this.names.map((name) => ({ name, runs: false }));
  }

  // ---- What comes in ----

  frame(frame) {
    const { at, verdict, members, clients, wrong, offer, lessons = [], can_save, is_busy } = frame;
    // The relief begins when the cluster has recovered, too.
    const is_recovering = !this.verdict.healthy || this.pace.is_slow;
    if (!this.is_well() || (is_recovering && this.healed_at > -Infinity)) this.healed_at = at;
    const bucket = this.bucket(at);
    this.count_revisions(frame);
    this.take_clocks(frame);
    Object.assign(this, { now: at, verdict, members, clients, wrong, offer, lessons, can_save, is_busy });
    this.is_lost = false;
    this.begun ??= at;
    this.pause = (frame.pause_ms ?? 0) * 1000;
    this.pause_beside = (frame.pause_beside_ms ?? 0) * 1000;
    // The page may be opened in the middle of a pause.
    this.last_write ||= verdict.writes === "stopped" ? at - this.pause : at;
    this.take_leaders(frame);
    this.take_faults(frame);
    this.take_story(frame);
    this.take_logs(frame);
    this.take_writes(frame, bucket);
    for (const { name, runs } of members) {
      const { kind, leads } = this.state(name);
      const shown = kind === "trouble" && leads ? "leads troubled" : kind;
      bucket.members[name] = runs || this.read_only || this.faults.has(name) ? shown : "off";
    }
  }

  take_leaders({ members }) {
    const leaders = members.filter(({ role }) => role === "leader").sort((a, b) => b.term - a.term);
    this.leader = leaders[0]?.name ?? null;
    // An answer from before the election proves no second leader.
    const [newest, old] = leaders.filter(({ silent }) => !silent);
    const is_second = old?.term < newest?.term && !old.predates_leader;
    this.old_leader = is_second && newest.name === this.leader ? old.name : null;
  }

  /// The newest fault of a member counts. Several orders may cut links.
  take_faults({ at, faults = [] }) {
    this.faults.clear();
    this.cuts.clear();
    const standing = new Set();
    for (const { act: verb, order, member, at_ms, leader, links } of faults) {
      const from = at_ms * 1000;
      const key = `${from} ${links.length ? order : member}`;
      if (links.length) this.cuts.set(order, { links, leader });
      else this.faults.set(member, { verb, at: from, led: member === leader });
      if (!this.bands.some((band) => band.key === key))
        this.bands.push({ key, member: links.length ? null : member, verb, from, to: Infinity });
      standing.add(key);
    }
    for (const band of this.bands) if (!standing.has(band.key)) band.to = Math.min(band.to, at);
    this.bands = this.bands.filter((band) => band.to > at - SPAN);
  }

  take_story({ story, gone, last_day }) {
    if (story || last_day) ++this.story_version;
    this.last_day = last_day ?? this.last_day;
    if (!story) return;
    // A member may tell something late.
    this.story = this.story.slice(gone - this.gone).concat(story).sort((a, b) => a.at_ms - b.at_ms);
    this.gone = gone;
  }

  take_writes({ at, writes = [], beside = [] }, bucket) {
    const stamp = [this.leader, ...this.faults.keys()].join();
    if (stamp !== this.pace.stamp) this.pace = new_pace(stamp, at);
    for (const [answered_at, took] of writes) this.answered(answered_at, took);
    if (this.clients === 0 || this.read_only) this.last_write = at; // nobody waits
    this.waited(at, bucket);
    this.pace.is_slow &&= at - this.pace.slow_at < STAYS_SLOW * this.time_scale;
    for (const [answered_at] of beside) ++this.bucket_of((this.beside = answered_at)).beside;
  }

  /// No frames come, so what they have said is old.
  lose() {
    this.leader = this.old_leader = null;
    this.members = this.members.map((member) => ({ ...member, silent: true }));
    for (const log of this.logs.values()) log.is_old = true;
    this.is_lost = true;
  }

  take_clocks({ at, members }) {
    for (const { name, clocks } of members) {
      const before = this.member(name)?.clocks;
      if (!clocks || !before) continue;
      if (clocks.wall_ms < before.wall_ms) this.jump = { name, at, before, after: null };
      if (this.jump?.name !== name || this.jump.after) continue;
      const is_newer = ["hlc_ms", "hlc_counter"].some((it) => clocks[it] !== before[it]);
      if (is_newer && at > this.jump.at) this.jump.after = clocks;
    }
  }

  take_logs({ at, members }) {
    for (const { name, runs, silent, log } of members) {
      const before = this.logs.get(name);
      const now = log ?? before;
      if (!now) continue;
      const moved_at = before?.commit === now.commit ? before.moved_at : at;
      const is_old = !log || !runs || silent === true;
      this.logs.set(name, { ...now, is_old, moved_at, stands: is_old || at - moved_at > STANDS });
    }
  }

  bucket(at) {
    const begin = Math.floor(at / BUCKET) * BUCKET;
    // Frames may be further apart than columns.
    const next = this.buckets.length ? this.buckets.at(-1).at + BUCKET : begin;
    for (let each = Math.max(next, begin - SPAN); each <= begin; each += BUCKET) {
      const members = { ...this.buckets.at(-1)?.members };
      this.buckets.push({ at: each, writes: 0, slowest: 0, beside: 0, members });
    }
    while (this.buckets[0].at < at - SPAN - BUCKET) this.buckets.shift();
    return this.buckets.at(-1);
  }

  /// Spreads the new revisions over the columns since the frame before. A member that comes, or that
  /// catches up without a leader, brings revisions that were written earlier.
  count_revisions({ verdict, members }) {
    const stayed = members.filter((it) => it.revision && this.member(it.name).revision);
    if (!stayed.length || verdict.writes !== "go-on" || this.verdict.writes !== "go-on") return;
    const newest = (all) => Math.max(...all.map(({ revision }) => revision));
    const count = newest(stayed) - newest(this.members.filter(({ revision }) => revision));
    const columns = this.buckets.filter(({ at }) => at > this.now);
    for (const column of columns) column.writes += Math.max(0, count) / columns.length;
  }
  bucket_of(at) {
    return this.buckets.findLast((each) => each.at <= at) ?? this.buckets[0];
  }
  answered(at, took) {
    const bucket = this.bucket_of(at);
    ++bucket.writes;
    bucket.slowest = Math.max(bucket.slowest, took);
    if (this.waited(at, bucket)) this.pace.paused_at = at;
    this.pace.fast += took > this.long_pause / 2 ? -1 : 1;
    if (this.pace.fast < 0) Object.assign(this.pace, { slow_at: at, fast: 0 });
    this.last_write = at;
  }
  /// Returns whether the pause is long with the present leader and faults. A single such pause does
  /// not make writes slow, unless a fault explains it.
  waited(at, bucket) {
    const { pace, last_write, long_pause } = this;
    if (at - last_write > long_pause) bucket.slowest = Math.max(bucket.slowest, at - last_write);
    if (at - Math.max(last_write, pace.since) <= long_pause) return false;
    Object.assign(pace, { slow_at: at, fast: 0 });
    pace.is_slow ||= this.is_slowed() || at - pace.paused_at < STAYS_SLOW * this.time_scale;
    return true;
  }

  // ---- What follows from that ----

  /// The entries of the story since all was last well.
  incident() {
    return this.story.slice(Math.max(0, this.story.findLastIndex(({ begins }) => begins)));
  }
  /// Whether a fault stands that only makes a member slower.
  is_slowed() {
    return [...this.faults.values()].some(({ verb }) => fault_of(verb).slows);
  }
  /// Whether writes get through, but take long.
  is_slow() {
    const fault = this.faults.get(this.leader);
    if (!this.leader || this.verdict.writes === "stopped" || (fault && !fault_of(fault.verb).slows))
      return false;
    const waits = this.now - this.last_write;
    if (this.clients === 0 || waits > STAYS_SLOW * this.time_scale) return false;
    return this.pace.is_slow || (waits > this.long_pause && this.is_slowed());
  }
  /// Whether nothing that was done to the cluster lasts.
  is_well() {
    return !this.faults.size && !this.cuts.size;
  }
  member(name) {
    return this.members.find((each) => each.name === name);
  }
  /// The members that elect the leader. A write is confirmed once most of them have stored it.
  voters() {
    return this.names.filter((name) => (this.member(name).membership ?? "voter") === "voter");
  }
  /// How many of the voters a write needs.
  get needed() {
    return Math.floor(this.voters().length / 2) + 1;
  }
  is_cut(a, b) {
    const is_it = (pair) => pair.includes(a) && pair.includes(b);
    return [...this.cuts.values()].some(({ links }) => links.some(is_it));
  }
  /// What the cluster finds wrong with this member; first what keeps it from storing writes.
  found(name) {
    return this.verdict.conditions
      .filter((each) => each.member === name && !each.other && !LONELY.includes(each.condition))
      .sort((a, b) => b.hinders_writes - a.hinders_writes);
  }
  found_links() {
    return this.verdict.conditions.filter(({ other }) => other);
  }
  /// The members that do not work, by the verdict, and those that have no process or no place.
  out() {
    if (this.begun === null) return [];
    return this.names.filter((name) => {
      const { runs, membership } = this.member(name);
      return !runs || membership === "removed" || (this.verdict.out ?? this.names).includes(name);
    });
  }
  /// How many voters work.
  working() {
    const out = this.out();
    return this.voters().filter((name) => !out.includes(name)).length;
  }
  /// Why a member does not work as it should, in the words of faults.js.
  trouble(name) {
    const fault = this.faults.get(name);
    const { runs, membership } = this.member(name);
    if (membership === "removed") return REMOVED;
    if (fault) return fault_of(fault.verb);
    if (!runs) return this.read_only ? SILENT : ENDED;
    const [found] = this.found(name);
    const is_cut = this.names.some((other) => other !== name && this.is_cut(name, other));
    if (!found && !is_cut && this.verdict.out?.includes(name)) return OUT;
    return !found || (is_cut && found.condition === "dead") ? FAULTS.cut : found_trouble(found);
  }
  get long_pause() {
    return LONG_PAUSE * this.time_scale;
  }
  entries_a_second() {
    return this.recent("writes") + (this.offer?.goes_on ? (this.offer.seconds.at(-1)?.offered ?? 0) : 0);
  }
  /// How far back the chart goes now. A young run fills it, too.
  span() {
    return Math.min(SPAN, Math.max(3 * SECOND, this.now - this.begun));
  }
  /// What the page's clients meet. Without them, the verdict has to tell.
  waiting() {
    if (this.read_only || this.clients === 0) return this.verdict.writes !== "go-on";
    return this.now - this.last_write > this.long_pause;
  }
  /// Whether the page has told what came of the last fault: writes go on, or wait for long.
  has_settled() {
    const since = Math.max(...this.bands.map((band) => band.from), 0);
    const out = this.out();
    const is_led = this.leader !== null && !out.includes(this.leader);
    const can_write = this.verdict.writes !== "stopped";
    return this.now - since > SECOND && (can_write ? is_led && !this.waiting() : this.waiting());
  }
  /// How many of them there were in the last second. `what`: "writes" or "beside".
  recent(what) {
    const recent = this.buckets.slice(-11, -1);
    const sum = recent.reduce((all, bucket) => all + bucket[what], 0);
    return recent.length ? Math.round((sum * SECOND) / BUCKET / recent.length) : 0;
  }

  is_troubled(name) {
    return this.faults.has(name) || this.out().includes(name) || this.found(name).length > 0;
  }
  /// As the member has told them, such as "follower, term 2". Empty: it has not.
  role_and_term(name) {
    const { role, term, runs, silent } = this.member(name);
    if (!role) return "";
    return `${runs && !silent ? "" : "was "}${role}, term\u00a0${term}`;
  }
  /// Whom it has voted for in that term. Empty if it has not voted, or does not tell.
  vote(name) {
    const { role, voted_for } = this.member(name);
    return role && voted_for ? `voted for ${voted_for === name ? "itself" : voted_for}` : "";
  }
  /// The readings that show what came of setting a clock back, as [title, clocks]. There are none
  /// unless that fault is in force.
  clock_readings() {
    const fault = this.faults.get(this.jump?.name);
    if (fault?.verb !== "skew-clock" || this.jump.at < fault.at - SECOND) return [];
    const { name, before, after } = this.jump;
    const all = [["before", before], ["just after", after], ["now", this.member(name).clocks]];
    return all.filter(([, clocks]) => clocks);
  }
  /// The state of one member in a word or two, and what it means.
  state(name) {
    if (this.begun === null) return { kind: "follows", is: "starts" };
    if (this.is_lost) return { kind: "trouble", is: "not known" };
    const { runs, silent, role, membership } = this.member(name);
    const leads = role === "leader" && runs && !silent;
    if (this.is_troubled(name))
      return { kind: "trouble", is: this.trouble(name).is, leads, works: !this.out().includes(name) };
    if (name === this.leader) return { kind: "leads", is: "leader" };
    if (name === this.old_leader) return { kind: "trouble", is: "old leader", leads };
    return { kind: "follows", is: membership === "learner" ? "copy, no vote" : "keeps a copy" };
  }
}
