// What the page says about the cluster: the sentence at the top, how many members may still fail,
// and what the members are for. Reads the model, and draws nothing.
"use strict";

/// After all was healed, the page says so for this long.
const RELIEF = 4 * SECOND;

const NUMBERS = ["none", "one", "two", "three", "four", "five", "six", "seven"];
const in_letters = (number) => NUMBERS[number] ?? String(number);
const capital = (text) => text[0].toUpperCase() + text.slice(1);
const list = (names) =>
  names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
const in_words = (ms) => (ms >= 995 ? `${(ms / 1000).toFixed(1)} s` : `${Math.round(ms)} ms`);
const number_of_members = (count) =>
  `${capital(in_letters(count))} member${count === 1 ? "" : "s"}`;

/// The sentence, as pieces of [text, "good" | "bad" | undefined].
function sentence_of(model) {
  const { names } = model;
  if (model.begun === null)
    return [[`${number_of_members(names.length)} ${names.length > 1 ? "are" : "is"} starting.`]];
  if (model.wrong) return [["A check has failed: ", "bad"], [model.wrong]];
  if (model.read_only && !model.members.some(({ runs }) => runs))
    return [["No member answers.", "bad"]];
  if (model.old_leader) return two_leaders(model);
  const out = model.out();
  const leader = out.includes(model.leader) ? null : model.leader;
  const is_whole = model.is_well() && model.verdict.healthy && !out.length;
  const is_slow = model.is_slow();
  if (!is_slow && (model.waiting() || !model.leader)) return why_writes_wait(model);
  if (is_whole && model.verdict.overloaded) return overload_of(model);
  if (is_slow) return why_writes_are_slow(model);
  if (is_whole) {
    const is_relief = model.now - model.healed_at < RELIEF;
    const copied = names.length > 1 ? "every write is copied" : "every write is stored";
    return [
      [is_relief ? "All is well again. " : "All is well. "],
      [`${leader} leads`, "good"],
      [`, and ${copied}.`],
    ];
  }
  return what_is_broken(model, out, leader);
}

function two_leaders(model) {
  const leads = (name) => `leads term ${model.member(name).term}`;
  return [
    ["Two leaders. "],
    [`${model.leader} ${leads(model.leader)}`, "good"],
    [". "],
    [`${model.old_leader} still ${leads(model.old_leader)}`, "bad"],
    [", but cannot commit."],
  ];
}

function overload_of(model) {
  const { bottleneck, calls_per_second } = model.verdict.overloaded;
  const limits = { network: "Its links", disk: "Its disks", cpu: "Its processors" };
  const who = bottleneck === "apply" ? "Its state machines" : (limits[bottleneck] ?? "Its members");
  return [
    ["The cluster is overloaded. ", "bad"],
    [`${who} manage ${calls_per_second} calls a second.`],
  ];
}

/// What is wrong with each member, if it is the same fault.
function common_fault({ names, faults }) {
  const verbs = new Set([...faults.values()].map(({ verb }) => verb));
  const is_common = names.length > 1 && faults.size === names.length && verbs.size === 1;
  return is_common ? fault_of([...verbs][0]).is : null;
}

/// It names no condition, since those come and go while writes are slow.
function why_writes_are_slow(model) {
  const { leader, faults } = model;
  const slow = ["Writes are slow. ", "bad"];
  if (common_fault(model)) return [slow, [`All members have a fault: ${common_fault(model)}.`]];
  if (faults.has(leader)) return [slow, [`The leader is ${leader}, ${model.trouble(leader).whose}.`]];
  return [slow, [`${leader} leads.`]];
}

/// `out`: the members that store nothing. `leader`: null if nobody leads who can.
function what_is_broken(model, out, leader) {
  const { names, faults, cuts } = model;
  const trouble = (name) => [model.trouble(name).whose, "bad"];
  if (common_fault(model))
    return [["Writes go on, although all members have a fault: "], [common_fault(model), "bad"], ["."]];
  // The newest fault comes last.
  const fallen =
    [...faults.keys()].findLast((name) => faults.get(name).led) ??
    [...cuts.values()].map((cut) => cut.leader).findLast((name) => out.includes(name));
  if (fallen && leader && leader !== fallen) {
    const took_over = [`${leader} took over`, "good"];
    return [["Writes go on. "], took_over, [` from ${fallen}, `], trouble(fallen), ["."]];
  }
  if (fallen === model.leader && (model.verdict.healthy || out.includes(fallen)))
    return [[`The leader is ${fallen}, `], trouble(fallen), [". Who notices?"]];
  const troubled = names.filter((name) => model.is_troubled(name));
  if (!troubled.length) {
    const links = model.found_links().map(({ member, other }) => `${member}–${other}`);
    const found = links.length ? `links are bad: ${list(links)}` : "the cluster is degraded";
    return [["Writes go on, although "], [cuts.size ? "links are cut" : found, "bad"], ["."]];
  }
  if (troubled.length === 1) {
    const how = out.length ? "without" : "with";
    return [[`Writes go on ${how} ${troubled[0]}, `], trouble(troubled[0]), ["."]];
  }
  const is_cut = troubled.every((name) => model.trouble(name) === FAULTS.cut);
  const are = is_cut ? "are out of reach" : "are in trouble";
  return [["Writes go on, although "], [`${list(troubled)} ${are}`, "bad"], ["."]];
}

function why_writes_wait(model) {
  const voters = model.voters(),
    works = model.working();
  if (voters.length === 1)
    return [["Writes wait", "bad"], [` for ${voters[0]}. No other member could lead.`]];
  if (model.verdict.writes === "stopped") {
    const how = model.read_only ? `${works === 1 ? "is" : "are"} known to work` : `work${works === 1 ? "s" : ""}`;
    const some = `${capital(in_letters(works))} of ${in_letters(voters.length)} ${how}`;
    const why = `${some}, ${in_letters(model.needed)} are needed.`;
    return [["Writes have stopped. ", "bad"], [works < model.needed ? why : ""]];
  }
  const { leader } = model;
  if (!leader) return [["Writes wait ", "bad"], ["until the members have chosen a new leader."]];
  const which = model.is_troubled(leader) ? model.trouble(leader).whose : "which leads";
  return [["Writes wait ", "bad"], [`for ${leader}, ${which}.`]];
}

/// Members are named only if each that does not work has a fault of its own. Otherwise one may be
/// out for lack of the others, and healing somebody else would help, too.
function what_to_heal(model) {
  const { faults, cuts, verdict } = model;
  const { to_heal } = verdict;
  if (cuts.size && !faults.size) return "The links";
  const names = model.names.filter((name) => verdict.out?.includes(name));
  const has_fault = (name) =>
    !model.member(name).runs || (faults.has(name) && !fault_of(faults.get(name).verb).slows);
  if (cuts.size || !names.length || names.length < to_heal || !names.every(has_fault))
    return `At least ${number_of_members(to_heal).toLowerCase()}`;
  return names.length === to_heal ? list(names) : `At least ${in_letters(to_heal)} of ${list(names)}`;
}

/// The judgement of `holdfast status`: how many members may still fail, or must be healed.
function margin_of(model) {
  const voters = model.voters(),
    total = voters.length,
    works = model.working(),
    { writes, tolerates: spare, out } = model.verdict;
  const needed = capital(in_letters(model.needed));
  if (model.begun === null) return "";
  if (writes === "unknown") return "The members do not know yet whether writes go on.";
  if (writes === "stopped") {
    const heal = `${what_to_heal(model)} must be healed.`;
    return model.read_only ? heal : `${heal} Every write that was confirmed is still there.`;
  }
  if (total - out.length < model.needed)
    return "Enough members still store the leader’s entries. If it fails, too few can elect another.";
  const waits_long = model.waiting() && model.now - model.last_write > SECOND * model.time_scale;
  if (spare > works - model.needed || waits_long) {
    const why = model.read_only ? "Some members do not answer here" : "The members have not noticed";
    return `${why}. By the leader’s count, ${in_letters(spare)} may still fail.`;
  }
  if (spare < works - model.needed)
    return `Not all members can take over for each other, so ${in_letters(spare)} may fail.`;
  // Others only keep a copy.
  const all_vote = total === model.names.length;
  if (works === total) {
    const all = `${number_of_members(total)} ${all_vote ? "keep the same data" : "have a vote"}`;
    if (total === 1) return `Only ${voters[0]} can lead. Writes wait whenever it fails.`;
    if (spare === 0) return `${all}. All of them are needed, so none may fail.`;
    return `${all}. ${needed} are enough, so any ${in_letters(spare)} may fail.`;
  }
  const more = spare === 0 ? "no more" : `${in_letters(spare)} more`;
  const some = `${capital(in_letters(works))} of ${in_letters(total)} members`;
  const work = `${all_vote ? "" : " with a vote"} work${model.cuts.size ? " together" : ""}`;
  return `${some}${work}. ${needed} are needed, so ${more} may fail.`;
}

/// For an operator: the address, the lag and the size of each member. Only a leader that serves
/// knows how far the log goes.
function member_lines({ members, leader, verdict }) {
  const committed = Math.max(...members.map(({ commit }) => commit ?? 0));
  const line = ({ name, address = "an unknown address", applied, state_bytes }) => {
    if (applied === undefined) return `${name} at ${address}: no answer`;
    const lag = Math.max(0, committed - applied);
    const behind = `${lag} ${lag === 1 ? "entry" : "entries"} behind`;
    const place = leader && verdict.writes === "go-on" ? behind : `at entry ${applied}`;
    return `${name} at ${address}: ${place}, ${(state_bytes / 2 ** 20).toFixed(1)} MiB`;
  };
  return members.map(line).join("\n");
}

/// What the members of a playground are for: a title, and some sentences.
function about_of(model) {
  const { names, needed } = model;
  if (names.length === 1)
    return [
      "One member that keeps the data",
      "It is a process, and clients write to it. Nobody has a copy, so nobody can take its place.",
    ];
  const learners = names.filter((name) => model.member(name).membership === "learner");
  const sentences = [
    "Each member is a process. Clients write to the leader.",
    `It copies each write to the others, and confirms it once ${in_letters(needed)}`,
    `${needed === 1 ? "has" : "have"} stored it.`,
    model.voters().length > 1 ? "If the leader fails, the others choose a new one." : "",
    learners.length ? `Without a vote, and so never the leader: ${list(learners)}.` : "",
  ];
  const title = `${number_of_members(names.length)} that keep the same data`;
  return [title, sentences.filter(Boolean).join(" ")];
}
