// Tells what happened and why: what the visitor did, what the members found out and did about it,
// and what the clients felt. It reads the events that the members have written down. Draws nothing.
"use strict";

/// What members find wrong with each other, by the names of base/wire_names.h.
const FINDINGS = {
  stalled: "cannot store writes",
  dead: "is silent",
  unreachable: "does not answer",
  unserved: "serves no clients",
  "catching-up": "catches up",
  stopped: "was shut down",
  "time-ahead": "leads a store whose time is ahead of the clocks",
  gray: "answers, but does no work",
  slow: "is slow",
  "all-slow": "leads slowly, and nobody would do better",
  isolated: "hears too few others",
  partial: "is out of reach for some",
  "one-way": "hears members that do not hear it",
  "slow-link": "is at the end of a slow connection",
  "no-quorum": "hears too few others to decide anything",
  stuck: "stands still",
  full: "has no space left on its disk",
  clock: "has a wrong clock",
  quarantined: "has lost data, and does not count until it is repaired",
  draining: "is shutting down",
  "no-member": "is no member of the cluster",
  "needs-snapshot": "waits for a snapshot",
  "log-failed": "could not write its log",
  "no-leader": "has no leader that serves",
  "apply-behind": "applies writes late",
  "no-agreed-time": "finds no time that most clocks agree on",
  "nearly-full": "has nearly used up its quota",
  "at-limit": "has reached a limit",
  exposed: "is open to other machines, without TLS",
  certificate: "has a certificate that expires soon",
  suspected: "answers no ping",
  moved: "runs at a new address",
  copied: "has a copy that runs beside it",
  diverged: "has another state than the majority",
  "states-differ": "finds that the states differ",
  unheard: "answers clients, but no member hears it",
  "split-brain": "leads a second cluster",
};
/// A newer member may know more of them.
function finding_of(condition, stage) {
  if (condition === "stalled" && stage === "apply") return "applies no writes";
  return FINDINGS[condition] ?? `has the condition “${condition}”`;
}

/// A line of `holdfast why` as an entry of a story.
function entry_of_why({ at_ms, kind, member, condition, stage, reason, took_ms, cleared }) {
  const at = at_ms * 1000;
  if (kind === "condition")
    return { at, kind: "found", text: `${member} ${finding_of(condition, stage)}`, more: reason };
  const sign = kind === "fault" && !cleared ? "fault" : "step";
  if (kind !== "leader-change") return { at, kind: sign, text: member, more: reason };
  const [first, ...rest] = reason.split(". ");
  return { at, kind: "good", text: `${member} ${first}`, more: rest.join(". "), took_ms };
}

const list = (names) =>
  names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
const in_words = (ms) => (ms >= 995 ? `${(ms / 1000).toFixed(1)} s` : `${Math.round(ms)} ms`);
const by_number = (a, b) => a.localeCompare(b, "en", { numeric: true }); // n2 before n10
const quote = (words) => words && `“${words}”`;

/// Whether an event begins a story, although the visitor has done nothing.
const is_news = ({ what }) => ["finds", "stalled", "stepped-down", "became-leader"].includes(what);

/// What is done within this time was one gesture, in microseconds.
const ONE_GESTURE = 200_000;
/// A new leader may pause once more, for so many microseconds.
const SETTLES = 2_000_000;

/// An entry keeps its meaning. Only a count in it may grow.
class Story {
  constructor() {
    /// {at, kind: "fault" | "found" | "step" | "good", text, more, is_election}, the
    /// oldest first.
    this.entries = [];
    this.begun = null; // when somebody broke something while all was well, in microseconds
    this.told = new Map(); // entries that may still be added to, by what they are about
    this.votes = new Map(); // who voted, by term
    this.waits_for_write = false; // somebody leads anew, and no write has been answered since
    this.went_on = null; // when it was told that writes go on, and after which pause: {at, pause_ms}
  }

  /// The visitor did `verb` to a member. If several got the same at once, one entry tells it.
  broke(at, member, verb, led, is_first, strength) {
    const last = this.entries.at(-1);
    const is_alike = last?.verb === verb && last.strength === strength;
    const is_same = !is_first && is_alike && at - last.at < ONE_GESTURE;
    const entry = is_same ? last : this.did(at, "", "", is_first);
    entry.verb = verb;
    entry.strength = strength;
    entry.members = [...(entry.members ?? []), member].sort(by_number);
    entry.leader ??= led ? member : undefined;
    entry.text = FAULTS[verb].did(list(entry.members));
    entry.more = entry.leader
      ? `${entry.leader} was the leader.`
      : `${entry.members.length === 1 ? `${member} was not` : "None of them was"} the leader.`;
    if (strength) entry.more += ` ${FAULTS[verb].strength.means(strength)}`;
  }
  /// The visitor did something. `is_first`: all was well before.
  did(at, text, more, is_first) {
    if (is_first) {
      this.entries = [];
      this.told.clear();
      this.went_on = null;
      this.begun = at;
    }
    return this.add(at, "fault", text, more);
  }
  /// The same for links, as pairs of members. One line may cut several of them.
  cut(at, links, is_first) {
    const last = this.entries.at(-1);
    const is_same = !is_first && last?.links && at - last.at < ONE_GESTURE;
    const entry = is_same ? last : this.did(at, "", "", is_first);
    entry.links = [...(entry.links ?? []), ...links];
    const count = entry.links.length;
    entry.text = count === 1 ? `You cut the link ${links[0].join("–")}` : `You cut ${count} links`;
    const which = count === 1 ? "" : `${list(entry.links.map((pair) => pair.join("–")))}. `;
    entry.more = `${which}Nothing passes there, and no member is told.`;
  }
  /// From now on so many clients write.
  loaded(at, clients, before, is_first) {
    const change = clients > before ? "more" : "fewer";
    const who = ["No client writes", "One client writes"][clients] ?? `${clients} clients write`;
    const entry = this.did(at, `${who} now`, "", is_first);
    entry.more = `That is ${change} than the ${before} before.`;
    entry.kind = "step";
  }
  /// An open load begins. Its clients do not slow down with the cluster.
  offer(at, order, is_first) {
    const text = "New writes come at a fixed rate, and those that time out are tried again";
    this.told.set("offer", this.did(at, text, quote(order), is_first));
  }
  offered(seconds) {
    const entry = this.told.get("offer");
    const sum = (what) => seconds.reduce((all, second) => all + second[what], 0);
    if (entry) entry.more = `${sum("goodput")} of ${sum("offered")} have succeeded in time.`;
  }
  /// What the scenario expects of the load, `after` so many of its seconds.
  expected(at, percent, after, goodput, offered) {
    const is_met = offered > 0 && goodput * 100 >= offered * percent;
    const text = is_met ? "Writes are in time, as expected" : "Too few writes are in time";
    const more =
      `The scenario expects ${percent}% of the writes to succeed after ${after} s. ` +
      `${offered} were offered then, and ${goodput} succeeded` +
      (goodput > offered ? ", among them some that were offered earlier." : ".");
    this.add(at, is_met ? "good" : "fault", text, more);
  }
  /// The members have too much to do.
  refused(at) {
    if (this.begun === null) return;
    const more = "Clients ask for more than gets done. Those that are refused try again later.";
    this.once("refused", at, "found", "The members refuse some writes", more);
  }
  /// etcd runs beside the playground, and the same was done to it.
  etcd_goes_on(at, pause_ms) {
    if (this.begun === null) return;
    this.add(at, "step", "etcd goes on, too", `Its longest pause was ${in_words(pause_ms)}.`);
  }
  /// Each is {name, term}.
  two_leaders(at, old, newest) {
    if (this.begun === null) return;
    const text = `Two leaders: ${old.name} in term ${old.term}, ${newest.name} in term ${newest.term}`;
    const more = `${old.name} has not heard of the election. A majority has, so it cannot commit.`;
    this.once(`two leaders ${newest.term}`, at, "found", text, more);
  }
  /// The member may have added entries since it was last asked. So `count` is a lower bound.
  replaced(at, member, { first, count }) {
    this.begun ??= at;
    const [entries, were] = count === 1 ? ["entry", "It was"] : ["entries", "They were"];
    const text = `The leader replaces at least ${count} ${entries} of ${member}`;
    const more = `From index ${first} on. ${were} never committed, so no confirmed write is lost.`;
    this.add(at, "step", text, more);
  }
  /// `members`: null if all were meant.
  healed(at, verb, members) {
    const did = { heal: "healed", restart: "restarted", resume: "resumed" }[verb];
    const whom = members ? list(members) : verb === "heal" ? "everything" : "all members";
    this.add(at, "good", `You ${did} ${whom}`, "Whoever missed writes gets them now.");
    this.told.delete("asks");
    this.told.delete("too few");
  }

  add(at, kind, text, more = "") {
    const entry = { at, kind, text, more };
    this.entries.push(entry);
    return entry;
  }
  /// Tells it once, however often it happens.
  once(key, ...entry) {
    if (!this.told.has(key)) this.told.set(key, this.add(...entry));
    return this.told.get(key);
  }

  /// An event of the member `who`; source.js reads it. `peer`: the other member in it.
  heard({ at, who, what, why, term, peer, about, kind, stage, took_ms }) {
    if (what === "vote-granted" && !why)
      this.votes.set(term, [...(this.votes.get(term) ?? []), who]);
    if (this.begun === null) return;
    switch (what) {
      case "stalled":
        this.once(
          `stalled ${who}`,
          at,
          "found",
          `${who} notices that it ${stage === "apply" ? "applies no" : "cannot store"} writes`,
          `It says: ${quote(why)}`,
        );
        break;
      case "handed-over":
        this.add(
          at,
          "step",
          `${who} asks ${peer} to lead in its place`,
          `${peer} has a copy of every write.`,
        );
        break;
      case "stepped-down":
        if (!this.told.has(`stalled ${who}`))
          this.add(at, "step", `${who} stops leading`, quote(why));
        break;
      case "became-pre-candidate": {
        const entry = this.once(
          "asks",
          at,
          "step",
          `${who} no longer hears the leader, and asks whether it may lead`,
          "The others agree only if they do not hear it, either.",
        );
        entry.who ??= who;
        // It asks again only if too few have agreed.
        if (entry.at !== at && entry.who === who)
          this.once("too few", at, "step", `Too few members agree, so ${who} cannot lead`);
        break;
      }
      case "became-leader": {
        this.told.delete("asks");
        this.told.delete("too few");
        const voters = [...new Set(this.votes.get(term))].sort();
        const more = voters.length
          ? `${list(voters)} voted for it.`
          : `Each leader begins a new term. This is term ${term}.`;
        const gap = took_ms === undefined ? more : `Nobody led for ${in_words(took_ms)}.`;
        this.add(at, "good", `${who} leads now`, gap).is_election = true;
        this.waits_for_write = true;
        break;
      }
      case "finds": {
        const key = `${about} ${kind} ${stage}`;
        const entry = this.once(key, at, "found", `${about} ${finding_of(kind, stage)}`, "");
        entry.by = [...new Set([...(entry.by ?? []), who])].sort();
        const found_by =
          entry.by.length > 2
            ? `${entry.by.length} members`
            : entry.by[0] === about
              ? "itself"
              : list(entry.by);
        // The member may have said why before.
        entry.why ??= kind === "stalled" && this.told.has(`stalled ${about}`) ? "" : `: ${quote(why)}`;
        entry.more = `Found by ${found_by}${entry.why}.`;
        break;
      }
    }
  }

  /// The newest entries, everything that the visitor did, and each election.
  newest(count) {
    const stays = (entry) => entry.kind === "fault" || entry.is_election;
    const kept = this.entries.toReversed().filter((entry) => stays(entry) || count-- > 0);
    // A member may tell something late.
    return kept.toReversed().sort((a, b) => a.at - b.at);
  }

  /// A write was answered. Since the last fault, the longest time in which none was is `pause_ms`.
  answered(at, pause_ms) {
    const is_longer =
      this.went_on && at - this.went_on.at < SETTLES && pause_ms > 1.5 * this.went_on.pause_ms;
    if (!this.waits_for_write && !is_longer) return;
    const text = this.waits_for_write ? "Writes go on" : "Writes go on after another pause";
    this.add(at, "good", text, `The longest pause was ${in_words(pause_ms)}.`);
    this.went_on = { at, pause_ms };
    this.waits_for_write = false;
  }
}
