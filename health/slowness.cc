#include "health/slowness.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace health {
namespace {

/// A write that takes so long is slow, even if nobody does better.
constexpr double kSlowAnywhereMs = 100;
constexpr std::uint64_t kLoadBytes = 1000;  // a second; probes alone log less
constexpr double kFewMessagesMs = 15;

/// The stage that costs most above `other`. But the CPU is blamed if two pauses of the event loop,
/// which can fall into any stage, explain the difference.
BadRound blame(const WriteCost& own, double paused_ms, const Estimate& other) {
  const Stage worst = own.worst_beside(other.peak);
  if (2 * (paused_ms - other.peak[Stage::kCpu]) >= own[worst] - other.peak[worst])
    return {Stage::kCpu, paused_ms, other.usual[Stage::kCpu]};
  return {worst, own[worst], other.usual[worst]};
}

/// All verdicts use this comparison. Returns nothing unless `own` is clearly worse than `other`.
std::optional<BadRound> compare(const Samples& samples, const WriteCost& own,
                                const std::optional<Estimate>& other) {
  if (!other) return std::nullopt;
  double above_peaks_ms = 0;
  for (std::size_t i = 0; i < kStages; ++i)
    above_peaks_ms += std::max(0.0, own.stages_ms[i] - other->peak.stages_ms[i]);
  const double contention_ms =
      kLoopWaits * other->usual[Stage::kCpu] + kApplyWaits * other->usual[Stage::kApply];
  const double by_ms = kWorseByMs * samples.timeouts.time_scale, usual_ms = other->usual.total_ms();
  if (own.total_ms() <= std::max(kTimesWorse * usual_ms, usual_ms + by_ms) ||
      above_peaks_ms <= std::max(by_ms, contention_ms))
    return std::nullopt;
  return blame(own, pause_ms(samples.own), *other);
}

/// Whether a stage is so slow that no load explains it: the others log and apply the same entries.
bool is_grave(Stage stage, const WriteCost& own, const Estimate& other) {
  return (stage == Stage::kDisk || stage == Stage::kApply) &&
         own[stage] > 2 * other.peak[stage] + kSlowAnywhereMs;
}

/// Some writes take two fsyncs, such as one that truncates the log. Where all disks are slow, that
/// alone gives a second of bad rounds, so only a much slower disk counts.
bool may_be_two_fsyncs(const BadRound& bad, const WriteCost& own, const Estimate& other) {
  return bad.stage == Stage::kDisk && bad.best_ms > kSlowAnywhereMs &&
         !is_grave(bad.stage, own, other);
}

/// Whether both members wait for the CPU, and that explains why `own` is worse. A wait that is
/// shorter than a tick is no pause of the loop, so it looks like time on the network. A leader has
/// more to do, and so waits longer. The limits were measured under overload on two shared cores.
bool both_lack_cpu(const Samples& samples, Stage stage, const WriteCost& own,
                   const Estimate& other) {
  constexpr double kOwnWait = 1.0 / 3, kOtherWait = 1.0 / 6, kExplainedMs = 20;
  // The CPU does not explain lost packets, however little they cost.
  const auto loses = [](const LinkView& link) { return link.possible_loss_ms > 0; };
  if (stage == Stage::kNetwork && std::ranges::any_of(samples.own.links, loses)) return false;
  return (stage == Stage::kNetwork || stage == Stage::kCpu) && samples.own.cpu_wait >= kOwnWait &&
         other.cpu_wait >= kOtherWait && own.total_ms() < other.usual.total_ms() + kExplainedMs;
}

/// How late health reports are on most links of this member. For a leader that sends appends, the
/// latest link is enough: its appends have already shown that most links are slow.
double late_reports_ms(const Samples& samples, bool sends_appends) {
  std::vector<double> trips_ms;
  for (const base::MemberId id : samples.voters) {
    if (const auto link = samples.link(samples.own, id)) trips_ms.push_back(link->trip_ms);
  }
  if (trips_ms.size() < 2) return 0;
  std::ranges::sort(trips_ms);
  const bool feeds_all = sends_appends && trips_ms.size() + 1 == samples.voters.size();
  return feeds_all ? trips_ms.back() : trips_ms[(trips_ms.size() - 1) / 2];
}

/// How late appends reach this follower, if they reach all sound followers so many times sooner.
double late_appends_ms(const Samples& samples, double times) {
  const Row* leader = samples.leader();
  // If the leader's own link is slow, its connections share that unevenly. A follower that gets
  // less is then not to blame.
  const auto is_slow_network = [](const Condition& each) {
    return each.kind == ConditionKind::kSlow && each.stage == Stage::kNetwork;
  };
  if (leader == nullptr || std::ranges::any_of(leader->conditions, is_slow_network)) return 0;
  std::optional<double> others_ms;
  double others_loss_ms = 0;
  for (const base::MemberId id : samples.voters) {
    const auto link = samples.link(*leader, id);
    if (!link || id == samples.own.observer) continue;
    const Row& row = *samples.row(id);
    if (row.has(ConditionKind::kSlow) || !hindering(row.conditions, id, Purpose::kWrite).empty())
      continue;
    others_ms = std::max(others_ms.value_or(0), link->worst_ms);
    others_loss_ms = std::max(others_loss_ms, link->possible_loss_ms);
  }
  const auto own = samples.link(*leader, samples.own.observer);
  if (!own || !others_ms) return 0;
  // If other links lose packets too, the leader may be lossy, and this link only unlucky.
  const double own_ms = own->append_ms > times * others_loss_ms
                            ? own->append_ms
                            : std::min(own->append_ms, own->usual_append_ms);
  return own_ms > times * *others_ms ? own_ms : 0;
}

/// Whether even the idle links of this follower are late, and the others take the same load easily.
bool is_delayed_alone(const Samples& samples) {
  return late_reports_ms(samples, false) > kSlowAnywhereMs / 2 &&
         late_appends_ms(samples, 10) > 0 && !samples.own.has(ConditionKind::kCatchingUp);
}

}  // namespace

struct Slowness::Moment {
  const Samples& samples;
  const Workload& load;
  const Cooldown& cooldown;
  WriteCost own, majority;
  std::optional<Estimate> best;  // of the other voters
  std::uint64_t log_bytes;       // in the last second
};

LeaderRound Slowness::round(const WriteCosts& costs, const Workload& load,
                            const std::optional<Estimate>& successor, const Cooldown& cooldown) {
  if (std::exchange(led_term_, cooldown.led_term()) != cooldown.led_term()) {
    leader_ = {};
    log_bytes_.clear();
  }
  log_bytes_.push_back(load.links.log_bytes);
  if (log_bytes_.size() > SlowScore::kSlowRounds) log_bytes_.pop_front();
  const auto bytes = std::accumulate(log_bytes_.begin(), log_bytes_.end(), std::uint64_t{0});
  const Moment now{costs.samples(),    load, cooldown, costs.own(), costs.of_majority(),
                   costs.best_other(), bytes};
  for (std::size_t i = 0; i < kStages; ++i) {
    double& ms = average_.stages_ms[i];
    ms += (now.own.stages_ms[i] - ms) / SlowScore::kSlowRounds;
  }
  disks_.round(bytes, now.own[Stage::kDisk], now.best ? now.best->usual[Stage::kDisk] : 0);
  links_.round(costs.with_slowest_appends(load.links),
               now.best && compare(now.samples, now.own, now.best) &&
                   now.own.worst_beside(now.best->peak) == Stage::kNetwork);

  // Appends show a leader's bad links sooner than health reports do. Once the reports confirm it,
  // the rounds in which only appends were late count, too.
  const std::optional<BadRound> bad = fault(now);
  const bool agree = bad && bad->stage == Stage::kNetwork && leader_.last &&
                     leader_.last->blamed.stage == Stage::kNetwork &&
                     leader_.outdone.bad_rounds() >= SlowScore::kSlowRounds - 1;
  slow_.round(bad, agree ? SlowScore::kSlowRounds : load.rounds);
  if (led_term_ == 0) return {};
  const bool is_worse = follow_successor(now, successor);
  leader_.outdone.round(leader_.last.has_value(), load.rounds);
  follow_all_slow(now);
  return {is_worse, load.busy, bytes};
}

void Slowness::forget() {
  slow_.forget();
  leader_.outdone = {};
}

std::optional<Outdone> Slowness::outdone() const {
  return leader_.outdone.bad_rounds() >= SlowScore::kSlowRounds ? leader_.last : std::nullopt;
}

/// Whether the load explains that this stage is slow.
bool Slowness::is_load(const Moment& now, Stage stage, const Estimate& other) const {
  if (stage == Stage::kDisk && disks_.is_loaded()) return true;
  if (stage == Stage::kNetwork && (now.load.sends_snapshot || links_.is_loaded()))
    return !is_delayed_alone(now.samples);
  if (both_lack_cpu(now.samples, stage, now.own, other)) return true;
  return !is_grave(stage, now.own, other) && (now.load.busy || now.cooldown.holds(stage));
}

/// The bad round of this member, if any. A slow link may be the fault of its other end. So network
/// time counts only as far as most links of this member, or its appends alone, are late.
std::optional<BadRound> Slowness::fault(const Moment& now) const {
  const bool has_appends = now.log_bytes >= kLoadBytes;
  double late_ms = std::max(late_reports_ms(now.samples, has_appends && led_term_ != 0),
                            has_appends ? late_appends_ms(now.samples, 2) : 0);
  // On narrow links, a few messages in a row take several times the shortest round trip. So a delay
  // of that size is ignored.
  if (late_ms < std::min(4 * now.own.distance_ms, kFewMessagesMs)) late_ms = 0;
  WriteCost share = now.own;
  share[Stage::kNetwork] = std::min(share[Stage::kNetwork], share.distance_ms + late_ms);
  const auto bad = compare(now.samples, share, now.best);
  if (!bad || !now.best || is_load(now, bad->stage, *now.best)) return std::nullopt;
  return may_be_two_fsyncs(*bad, share, *now.best) ? std::nullopt : bad;
}

/// Returns whether this leader costs clearly more, even if the load explains that.
bool Slowness::follow_successor(const Moment& now, const std::optional<Estimate>& successor) {
  leader_.last.reset();
  const auto bad = compare(now.samples, now.own, successor);
  const double cost_ms = now.own.total_ms();
  // If the disks of a majority are slower still, a transfer gains nothing: each commit and the
  // election itself wait for them.
  if (!bad || !successor || kTimesWorse * cost_ms <= now.majority[Stage::kDisk]) return false;
  if (may_be_two_fsyncs(*bad, now.own, *successor)) return false;
  if (now.cooldown.may_be_chosen() &&
      !compare(now.samples, now.own, successor->at_distance(now.own.distance_ms)))
    return false;
  if (!is_load(now, bad->stage, *successor)) {
    leader_.last = {*bad, cost_ms};
  } else if (bad->stage == Stage::kNetwork && !now.load.busy && !now.load.sends_snapshot) {
    const auto rate = links_.full_rate();
    if (rate && !now.cooldown.holds_full_links(*rate)) leader_.last = {*bad, cost_ms, rate};
  }
  return true;
}

void Slowness::follow_all_slow(const Moment& now) {
  WriteCost cost = now.own;
  cost[Stage::kDisk] = now.majority[Stage::kDisk];
  if (links_.is_loaded()) cost[Stage::kNetwork] = cost.distance_ms;
  const bool is_bad = cost.total_ms() >= kSlowAnywhereMs * now.samples.timeouts.time_scale &&
                      !leader_.last && !now.load.busy;
  leader_.all_slow.round(is_bad, now.load.rounds);
  // A disk that all members share is slow for a moment at times. So `all-slow` needs two bad
  // seconds to begin.
  std::string& why = leader_.why_all_slow;
  if (leader_.all_slow.bad_rounds() < (why.empty() ? 2 : 1) * SlowScore::kSlowRounds)
    return why.clear();
  if (!is_bad) return;
  const BadRound bad = blame(cost, std::max(now.majority[Stage::kCpu], cost[Stage::kCpu]), {});
  leader_.all_slow_stage = bad.stage;
  why = "a write takes " + in_ms(cost.total_ms());
  why += now.cooldown.holds(bad.stage) ? ", and the last leader was slow, too; "
                                       : ", and no member would do better; ";
  if (bad.stage == Stage::kDisk) {
    why += "disk: a majority needs " + in_ms(bad.own_ms) + " for a log sync or a read";
  } else if (bad.stage == Stage::kCpu && bad.own_ms <= now.majority[Stage::kCpu]) {
    why += "cpu: a majority needs a member whose loop stands still for " + in_ms(bad.own_ms);
  } else {
    why += describe(bad);
  }
}

}  // namespace health
