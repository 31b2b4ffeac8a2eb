#include "jepsen/nemesis.h"

#include <algorithm>
#include <sstream>

#include "base/suggestion.h"
#include "lab/upgrades.h"

namespace jepsen {

using base::Status;

namespace {

std::string joined(const lab::Cluster& cluster, const std::vector<std::size_t>& members) {
  std::string text;
  for (const std::size_t i : members) text += (text.empty() ? "" : ",") + cluster.name(i);
  return text;
}

/// The members that the target means now. Errors: kNoLeader.
base::Result<std::vector<std::size_t>> victims_of(lab::Scene& scene, Target target) {
  constexpr int kTries = 300;
  lab::Cluster& cluster = scene.cluster;
  if (target == Target::kAll) return cluster.all();
  if (target == Target::kRandom)
    return std::vector<std::size_t>{scene.random.below(cluster.size())};
  std::optional<std::size_t> leader;
  for (int i = 0; i < kTries && !leader; ++i) {
    if (i > 0) cluster.sleep_ms(100);
    leader = lab::leader_of(cluster.statuses());
  }
  if (!leader) return Status(base::Code::kNoLeader, "nobody leads");
  if (target == Target::kLeader) return std::vector<std::size_t>{*leader};
  return std::vector<std::size_t>{(*leader + 1 + scene.random.below(cluster.size() - 1)) %
                                  cluster.size()};
}

/// The leader, if one is wanted and there is one. Beside another fault it may never come.
std::size_t second_victim(lab::Scene& scene, Target target, std::size_t spared) {
  const auto leader = lab::leader_of(scene.cluster.statuses());
  if (target != Target::kFollower && leader && leader != spared) return *leader;
  return (spared + 1 + scene.random.below(scene.cluster.size() - 1)) % scene.cluster.size();
}

/// These acts touch only their victim, and need no leader to begin or end.
bool may_overlap(const Strike& strike) {
  constexpr const char* kActs[] = {"kill",        "pause",       "stall",      "isolate",
                                   "one-way-in",  "one-way-out", "hang-disk",  "slow-disk",
                                   "hang-volume", "slow-volume", "power-loss", "skew-clock"};
  return strike.target != Target::kAll &&
         std::ranges::any_of(kActs, [&](const char* name) { return strike.order.act->is(name); });
}

/// The target of this act: `wanted`, unless the act itself demands another one.
Target allowed(const lab::Act& act, Target wanted) {
  if (act.reach == lab::Reach::kCluster) return Target::kAll;
  if (&act == &users_fault() && wanted == Target::kAll) return Target::kRandom;
  return act.reach == lab::Reach::kFollower ? Target::kFollower : wanted;
}

/// How long writes may fail during this act; 0: for as long as it lasts. `wanted_ms` replaces the
/// bound of the act, unless it is 0.
std::uint64_t bound_of(const lab::Act& act, Target target, std::uint64_t wanted_ms) {
  // An act that is meant for one member has no bound if it hits all of them.
  const bool hits_too_many = target == Target::kAll && act.reach != lab::Reach::kCluster;
  if (act.bound_ms == 0 || hits_too_many) return 0;
  return wanted_ms != 0 ? wanted_ms : act.bound_ms;
}

/// The act, with options that are chosen at random where it allows several.
lab::Order draw_order(const lab::Act& act, base::Random& random) {
  lab::Order order{&act, {}};
  for (const lab::Option& option : act.more)
    if (!option.drawn.empty())
      order.said.emplace_back(option.name, option.drawn[random.below(option.drawn.size())]);
  return order;
}

/// In a playground `partition` takes groups. A run chooses them, as `halves` does.
const lab::Act* find_nemesis(const std::string& name) {
  static const lab::Act kPartition = [] {
    lab::Act act = *lab::find_act("halves");
    act.name = "partition";
    return act;
  }();
  for (const lab::Act& each : lab::upgrade_acts())
    if (name == each.name) return &each;
  return name == kPartition.name ? &kPartition : lab::find_act(name);
}

/// Waits until `end_ms`. Meanwhile the act goes on as often as it asks for.
void let_last(lab::Scene& scene, lab::Effect& effect, std::uint64_t end_ms) {
  std::uint64_t wait_ms = effect.go_on(scene);
  for (;;) {
    const std::uint64_t now_ms = lab::Cluster::now_ms();
    if (now_ms >= end_ms) return;
    const std::uint64_t left_ms = end_ms - now_ms;
    scene.cluster.sleep_ms(wait_ms == 0 ? left_ms : std::min(wait_ms, left_ms));
    if (wait_ms != 0 && wait_ms < left_ms) wait_ms = effect.go_on(scene);
  }
}

/// People try the names of the chapters in docs/failures/. Empty: nothing is close.
std::string suggestion_for(const std::string& name) {
  std::vector<std::string> names;
  for (const lab::Act& act : lab::acts())
    if (act.suits_runs()) names.emplace_back(act.name);
  std::string meant = base::closest(name, names);
  for (const auto& [failure, nemesis] : {std::pair{"crash", "kill"},
                                         {"split-brain", "isolate"},
                                         {"clock-skew", "skew-clock"},
                                         {"cascading-failure", "narrow-link"},
                                         {"gray-failure", "stall"}}) {
    if (name == failure) meant = nemesis;
  }
  return meant.empty() ? "" : "did you mean `" + meant + "`? ";
}

}  // namespace

const char* name_of(Target target) {
  constexpr const char* kNames[] = {"leader", "follower", "random", "all"};
  return kNames[static_cast<std::size_t>(target)];
}

base::Result<std::vector<const lab::Act*>> acts_of(const std::string& nemesis) {
  std::vector<const lab::Act*> acts;
  std::istringstream stream(nemesis);
  for (std::string name; std::getline(stream, name, '+');) {
    if (name == "none") continue;
    const lab::Act* act = find_nemesis(name);
    if (act == nullptr || !act->suits_runs())
      return Status(base::Code::kInvalidArgument, "there is no nemesis \"" + name + "\"; " +
                                                      suggestion_for(name) +
                                                      "`holdfast-jepsen list` names them");
    acts.push_back(act);
  }
  return acts;
}

const lab::Act& users_fault() {
  static const lab::Act kFault = *lab::find_act("pause");
  return kFault;
}

bool swaps_programs(const std::string& nemesis) {
  const auto acts = acts_of(nemesis).value();
  return std::any_of(lab::upgrade_acts().begin(), lab::upgrade_acts().end(), [&](const auto& act) {
    return std::find(acts.begin(), acts.end(), &act) != acts.end();
  });
}

std::vector<Strike> make_plan(const std::string& nemesis, const std::string& target,
                              std::uint64_t duration_ms, std::uint64_t seed, std::uint64_t bound_ms,
                              std::size_t users_faults) {
  constexpr std::uint64_t kCalmMinMs = 1500, kCalmMaxMs = 3000, kForMinMs = 2000, kForMaxMs = 5000;
  // All members may have to start, and then to elect a leader.
  constexpr std::uint64_t kRecoveryMs = 5000;
  std::vector<const lab::Act*> acts = acts_of(nemesis).value();
  acts.insert(acts.end(), users_faults, &users_fault());
  std::vector<Strike> plan;
  base::Random random(seed);
  std::uint64_t at_ms = 0;
  for (std::size_t i = 0; !acts.empty(); ++i) {
    Strike strike;
    const lab::Act& act = *acts[i < acts.size() ? i : random.below(acts.size())];
    strike.calm_ms = random.between(kCalmMinMs, kCalmMaxMs);
    strike.for_ms = random.between(kForMinMs, kForMaxMs);
    // Every second act hits the leader.
    strike.target = i % 2 == 0         ? Target::kLeader
                    : random.chance(2) ? Target::kFollower
                                       : Target::kRandom;
    for (const Target one : {Target::kLeader, Target::kFollower, Target::kRandom, Target::kAll})
      if (target == name_of(one)) strike.target = one;
    strike.target = allowed(act, strike.target);
    strike.bound_ms = bound_of(act, strike.target, bound_ms);
    strike.recovery_bound_ms = std::max(kRecoveryMs, bound_ms);
    // The last tenth of the time is for looking at the victims (carry_out), so a quarter is added.
    strike.for_ms = std::max(strike.for_ms, strike.bound_ms * 5 / 4);
    strike.order = draw_order(act, random);
    at_ms += strike.calm_ms + strike.for_ms;
    // The first entries are the acts in the order in which they were named. So each of them happens
    // at least once, however short the run is.
    strike.is_repetition = i >= acts.size();
    if (at_ms > duration_ms && strike.is_repetition) break;
    plan.push_back(strike);
  }
  if (swaps_programs(nemesis)) {
    const lab::Act& last = lab::finalize_act();
    plan.push_back(
        {{&last, {}}, Target::kAll, kCalmMinMs, kForMinMs, bound_of(last, Target::kAll, bound_ms)});
    plan.back().for_ms = std::max(kForMinMs, plan.back().bound_ms * 5 / 4);
  }
  return plan;
}

bool let_overlap(std::vector<Strike>& plan, std::size_t nodes, bool from_outside) {
  for (std::size_t i = 1; i < plan.size(); ++i) {
    const bool hits_two = may_overlap(plan[i - 1]) && may_overlap(plan[i]);
    const bool spares_some = plan[i - 1].target != Target::kAll && plan[i].target != Target::kAll;
    if (plan[i - 1].overlaps || !(from_outside ? spares_some : hits_two)) continue;
    plan[i].overlaps = true;
    // The first bound holds until the second strike begins. The pair ends with the first strike.
    const bool has_bound =
        hits_two && nodes >= 5 && plan[i - 1].bound_ms != 0 && plan[i].bound_ms != 0;
    plan[i].bound_ms = has_bound ? std::max(plan[i - 1].bound_ms, plan[i].bound_ms) : 0;
    plan[i].recovery_bound_ms = plan[i].failover_ms = 0;
  }
  return std::ranges::any_of(plan, &Strike::overlaps);
}

void FaultNotes::begin(const Strike& strike, const std::string& fault, const std::string& targets,
                       bool is_bound_assumed) {
  Value value = about();
  value.set("fault", Value::text_of(fault))
      .set("order", Value::text_of(fault == strike.order.act->name ? strike.order.text() : fault))
      .set("targets", Value::text_of(targets))
      .set("target", Value::word(name_of(strike.target)))
      .set("bound_ms", Value::of_count(strike.bound_ms))
      .set("recovery_bound_ms", Value::of_count(strike.recovery_bound_ms));
  if (strike.failover_ms != 0) value.set("failover_ms", Value::of_count(strike.failover_ms));
  if (is_bound_assumed) value.set("assumed", Value::of(1));
  if (strike.overlaps) value.set("overlaps", Value::of(1));
  recorder_.note("nemesis", "begin", std::move(value));
}

void FaultNotes::proof(const std::string& text) {
  recorder_.note("nemesis", "proof", about().set("text", Value::text_of(text)));
}

void FaultNotes::skipped(const std::string& fault, const std::string& why) {
  recorder_.note("nemesis", "skipped",
                 about().set("fault", Value::text_of(fault)).set("text", Value::text_of(why)));
}

void FaultNotes::end() {
  recorder_.note("nemesis", "end", about());
}

void carry_out(lab::Scene& scene, Recorder& recorder, const Strike& strike, std::uint64_t number,
               std::optional<std::size_t> spared, const Meanwhile& meanwhile) {
  const lab::Act& act = *strike.order.act;
  const auto victims = spared ? std::vector{second_victim(scene, strike.target, *spared)}
                              : victims_of(scene, strike.target);
  FaultNotes notes(recorder, number);
  if (!victims.is_ok()) return notes.skipped(act.name, victims.status().to_string());
  notes.begin(strike, act.name, joined(scene.cluster, victims.value()));
  const auto effect =
      lab::make_effect(strike.order, {scene.cluster.names(), victims.value(), "all", {}});
  const Status begun = effect->begin(scene);
  if (!begun.is_ok()) {
    notes.skipped(act.name, begun.to_string());
  } else {
    // The last tenth of the time is for looking at the victims, while the act still lasts.
    const std::uint64_t for_ms = strike.for_ms * scene.cluster.time_scale();
    let_last(scene, *effect, lab::Cluster::now_ms() + for_ms - for_ms / 10);
    for (const std::string& proof : effect->prove(scene)) notes.proof(proof);
    if (meanwhile) meanwhile(victims->front());
  }
  const Status ended = effect->end(scene);
  notes.end();
  if (!ended.is_ok())
    recorder.note("nemesis", "wrong",
                  Value::text_of(std::string(act.name) + " did not end: " + ended.to_string()));
}

}  // namespace jepsen
