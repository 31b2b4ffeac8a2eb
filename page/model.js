// What the page knows of the cluster. Takes the frames of source.js, and what was done to the
// members. How healthy they are, only the verdict in the frames says.
// Draws nothing. Times are microseconds, since 1970.
"use strict";

const SECOND = 1e6;
const BUCKET = SECOND / 10; // each column of the chart
const SPAN = 20 * SECOND; // how far back the chart goes at most
/// Clients write all the time, so a pause that is longer than this has a reason.
const LONG_PAUSE = 0.12 * SECOND;
/// A log whose commit index has not moved for so long stands still.
const STANDS = 0.6 * SECOND;
/// Conditions that a member has for lack of the others.
const LONELY = ["no-leader", "no-quorum", "isolated"];

class Model {
  constructor({ members, names, clients, read_only = false, time_scale = 1 }) {
    this.time_scale = time_scale; // members and clients are so many times slower
    this.read_only = read_only; // the page has no clients of its own, and gives no orders
    this.clients = clients;
    this.names = names ?? Array.from({ length: members }, (_, i) => `n${i + 1}`);
    /// What the cluster has found out: see cli/playground/page_verdict.h.
    this.verdict = { healthy: false, writes: "unknown", out: [], conditions: [] };
    this.revision = 0; // of the store, if the frames have no writes
    this.story = new Story();
    this.last_day = []; // what `holdfast why` tells, as entries of a story
    this.faults = new Map(); // what was done to a member, and lasts: {verb, at, led}
    /// Links that are cut now, by the order that cut them: {links, leader, end}. They heal together
    /// with the member `end`.
    this.cuts = new Map();
    /// Every fault, for the chart: {member, verb, from, to}. Links have {order, end} and no member.
    this.bands = [];
    this.offered = []; // the seconds of the newest open load: {second, offered, goodput, refused}
    this.is_offering = false; // that load goes on
    this.expected_goodput = []; // of that load: see read_goodput()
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
    this.pause = 0; // the longest time without an answer since all was well
    this.gap = 0; // the same since the last fault
    this.healed_at = -Infinity;
    this.wrong = "";
    this.is_lost = false; // whoever sends the frames has ended
    // When etcd, which may run beside a playground, last answered; null: there is none.
    this.beside = null;
    this.pause_beside = 0; // like `pause`
    /// As the newest frame has them: {name, runs, role, term, voted_for, commit, log, clocks,
    /// silent, membership}.
    /// `membership` is missing if nobody can come or go; else "voter", "learner" or "removed".
    this.members = this.names.map((name) => ({ name, runs: false }));
  }

  // ---- What comes in ----

  frame(frame) {
    const before = this.now;
    this.now = frame.at;
    // The relief begins when the cluster has recovered, too.
    if (!this.verdict.healthy && this.healed_at > -Infinity) this.healed_at = frame.at;
    this.verdict = frame.verdict;
    this.begun ??= frame.at;
    this.last_write ||= this.last_write_before(frame);
    this.take_clocks(frame);
    this.members = frame.members;
    if (frame.why?.length) this.last_day = frame.why.map(entry_of_why);
    this.wrong = frame.wrong;
    const leaders = frame.members.filter((member) => member.role === "leader");
    leaders.sort((a, b) => b.term - a.term);
    this.leader = leaders[0]?.name ?? null;
    // An answer from before the election proves no second leader.
    const [newest, old] = leaders.filter(({ silent }) => !silent);
    const is_second = old?.term < newest?.term && !old.predates_leader;
    this.old_leader = is_second && newest.name === this.leader ? old.name : null;
    const bucket = this.bucket(frame.at);
    if (frame.revision) this.count_revisions(frame.revision, before);
    // A cluster has faults that the page was not told of.
    this.story.begun ??= frame.events.find(is_news)?.at ?? null;
    this.count_times_without_leader();
    // What was heard and what was answered belong together, in the order of their times.
    const events = [
      ...frame.events.map((event) => [event.at, () => this.story.heard(event)]),
      ...frame.writes.map(([at, took]) => [at, () => this.answered(at, took)]),
    ];
    for (const [, happen] of events.sort(([a], [b]) => a - b)) happen();
    if (this.old_leader) this.story.two_leaders(frame.at, old, newest);
    this.take_logs(frame);
    if (this.clients === 0) this.last_write = frame.at; // nobody waits
    this.waited(frame.at, bucket);
    for (const [at] of frame.beside ?? []) this.answered_beside(at);
    for (const second of frame.offered ?? []) this.offered_for_a_second(second);
    for (const { name, runs } of frame.members) {
      const { kind, leads } = this.state(name);
      const shown = kind === "trouble" && leads ? "leads troubled" : kind;
      bucket.members[name] = runs || this.read_only || this.faults.has(name) ? shown : "off";
    }
  }

  /// The page may be opened in the middle of a pause. That began with the newest entry that a member
  /// has applied, or else with the last fault.
  last_write_before({ at, verdict, members }) {
    if (verdict.writes !== "stopped") return at;
    const stamps = members.flatMap(({ clocks }) => (clocks ? [clocks.hlc_ms * 1000] : []));
    const known = stamps.length ? stamps : this.bands.map(({ from }) => from);
    return known.length ? Math.min(at, Math.max(...known)) : at;
  }
  /// The members also know of pauses that no client of this page has met.
  count_times_without_leader() {
    for (const { at, took_ms = 0 } of this.last_day) {
      if (this.story.begun === null || at <= this.story.begun || at > this.now) continue;
      if (at - took_ms * 1000 >= this.begun) continue;
      this.pause = Math.max(this.pause, took_ms * 1000);
      if (at > Math.max(...this.bands.map(({ from }) => from)))
        this.gap = Math.max(this.gap, took_ms * 1000);
    }
  }
  /// No frames come any more, so what they have said is old.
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
    const told = members.filter(({ log }) => log).map(({ log }) => log);
    for (const { name, runs, silent, log } of members) {
      const before = this.logs.get(name);
      const now = log ?? before;
      if (!now) continue;
      const replaced = before && log && replaced_in(before, log, told);
      if (replaced) this.story.replaced(at, name, replaced);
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

  /// Spreads the new revisions over the columns since the frame before.
  count_revisions(revision, before) {
    const columns = this.buckets.filter(({ at }) => at > before);
    const count = this.revision ? Math.max(0, revision - this.revision) : 0;
    for (const column of columns) column.writes += count / columns.length;
    this.revision = revision;
  }
  bucket_of(at) {
    return this.buckets.findLast((each) => each.at <= at) ?? this.buckets[0];
  }
  answered_beside(at) {
    ++this.bucket_of(at).beside;
    const pause = at - (this.beside ?? at);
    this.beside = at;
    if (!this.is_well()) this.pause_beside = Math.max(this.pause_beside, pause);
    if (pause > 2 * this.long_pause) this.story.etcd_goes_on(at, pause / 1000);
  }
  answered(at, took) {
    const bucket = this.bucket_of(at);
    ++bucket.writes;
    bucket.slowest = Math.max(bucket.slowest, took);
    this.waited(at, bucket);
    this.story.answered(at, this.gap / 1000);
    this.last_write = at;
  }
  waited(at, bucket) {
    const pause = this.last_write ? at - this.last_write : 0;
    if (pause > this.long_pause) bucket.slowest = Math.max(bucket.slowest, pause);
    const is_troubled = !this.is_well() || (!this.verdict.healthy && this.story.begun !== null);
    if (is_troubled) this.pause = Math.max(this.pause, pause);
    this.gap = Math.max(this.gap, pause);
  }

  // ---- What was done ----

  /// An order was carried out. It names members by their names. `leader`: who led then. `what`
  /// explains an act that has no button. `strength`: how bad the fault is.
  did(order, at, leader = this.leader, what = "see `holdfast playground --help`", strength) {
    const [verb, word] = plain_words(order);
    const members = members_in(order) ?? this.names;
    const links = links_cut_by(order, this.names);
    if (verb === "clients") return this.loaded(Number(word), at);
    if (verb === "load") return this.offer(order, at);
    if (links) return this.cut(order, links, at);
    if (is_cure(verb)) return this.healed(members_in(order), at, verb);
    FAULTS[verb] ??= other_fault(verb, what);
    strength ??= strength_in(order);
    for (const member of members)
      if (this.faults.get(member)?.verb !== verb)
        this.broke(member, verb, at, member === leader, strength);
  }
  /// `led`: whether the member was the leader then.
  broke(member, verb, at, led, strength) {
    const is_first = this.begin_trouble();
    this.faults.set(member, { verb, at, led, strength });
    this.bands.push({ member, verb, from: at, to: Infinity });
    this.story.broke(at, member, verb, led, is_first, strength);
  }
  /// `links`: pairs of members.
  cut(order, links, at) {
    if (this.cuts.has(order)) return;
    const is_first = this.begin_trouble();
    const [, end] = plain_words(order);
    this.cuts.set(order, { links, leader: this.leader, end });
    this.bands.push({ order, end, verb: "cut", from: at, to: Infinity });
    this.story.cut(at, links, is_first);
  }
  loaded(clients, at) {
    if (this.clients === clients) return;
    // Right after a healing, the story of that failure stays.
    const is_news = this.is_well() && !this.is_offering && at - this.healed_at > 3 * SECOND;
    this.story.loaded(at, clients, this.clients, is_news);
    this.clients = clients;
  }
  /// An open load begins.
  offer(order, at) {
    this.offered = [];
    this.is_offering = true;
    this.story.offer(at, order, this.is_well());
  }
  /// One of its seconds has ended.
  offered_for_a_second({ at, second, offered, goodput, refused = 0, is_last }) {
    if (second === 0) return;
    this.offered.push({ second, offered, goodput, refused });
    if (refused) this.story.refused(at);
    this.story.offered(this.offered);
    if (!is_last) return;
    this.is_offering = false;
    for (const { percent, after } of this.expected_goodput) {
      const counted = this.offered.filter((each) => each.second > after);
      const sum = (what) => counted.reduce((all, each) => all + each[what], 0);
      this.story.expected(at, percent, after, sum("goodput"), sum("offered"));
    }
  }
  begin_trouble() {
    const is_first = this.is_well() && !this.is_offering;
    if (is_first) this.pause = this.pause_beside = 0;
    this.gap = 0;
    return is_first;
  }
  /// What `verb` ends at these members is over; null: at all of them.
  healed(members, at, verb = "heal") {
    const is_meant = (name) => !members || members.includes(name);
    const is_over = (fault) => !ENDED_BY[verb] || ENDED_BY[verb].includes(fault.verb);
    for (const [name, fault] of this.faults)
      if (is_meant(name) && is_over(fault)) this.faults.delete(name);
    if (!ENDED_BY[verb])
      for (const [order, { end }] of this.cuts) if (is_meant(end)) this.cuts.delete(order);
    // Whoever was down is started. Only a later frame shows it.
    for (const member of this.members) if (is_meant(member.name)) member.runs = true;
    for (const band of this.bands)
      if (!(band.member ? this.faults.has(band.member) : this.cuts.has(band.order)))
        band.to = Math.min(band.to, at);
    this.bands = this.bands.filter((band) => band.to > at - SPAN);
    if (this.is_well()) this.healed_at = at;
    this.story.healed(at, verb, members);
  }

  // ---- What follows from that ----

  /// The members to which something was done, the first one first.
  broken() {
    const standing = this.bands.filter(({ to }) => to === Infinity);
    const at = standing.map(({ member, end }) => member ?? end);
    // An order that parts the cluster is done to all members.
    return [...new Set(at.flatMap((name) => (this.names.includes(name) ? name : this.names)))];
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
    if (fault) return FAULTS[fault.verb];
    if (!runs) return this.read_only ? found_trouble({ condition: "unreachable" }) : ENDED;
    const [found] = this.found(name);
    const is_cut = this.names.some((other) => other !== name && this.is_cut(name, other));
    if (!found && !is_cut && this.verdict.out?.includes(name)) return OUT;
    return !found || (is_cut && found.condition === "dead") ? FAULTS.cut : found_trouble(found);
  }
  get long_pause() {
    return LONG_PAUSE * this.time_scale;
  }
  entries_a_second() {
    return this.recent("writes") + (this.is_offering ? (this.offered.at(-1)?.offered ?? 0) : 0);
  }
  /// How far back the chart goes now. A young run fills it, too.
  span() {
    return Math.min(SPAN, Math.max(3 * SECOND, this.now - this.begun));
  }
  /// What the page's clients meet. Without them, the verdict has to tell.
  waiting() {
    if (this.is_lost) return true;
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
      return { kind: "trouble", is: this.trouble(name).is, leads };
    if (name === this.leader) return { kind: "leads", is: "leader" };
    if (name === this.old_leader) return { kind: "trouble", is: "old leader", leads };
    return { kind: "follows", is: membership === "learner" ? "copy, no vote" : "keeps a copy" };
  }
}
