#include "health/leadership.h"

#include <algorithm>
#include <numeric>
#include <tuple>

namespace health {
namespace {

constexpr double kTimesWorse = 1.5;
constexpr double kWorseByMs = 2;
/// A write that takes so long is slow, even if nobody does better.
constexpr double kSlowAnywhereMs = 100;
constexpr std::size_t kSecondRounds = SlowScore::kSlowRounds;
constexpr std::uint64_t kTrialMs = 15'000;
constexpr std::size_t kLinkTrialSeconds = 5;
constexpr int kMaxSteps = 4;  // a trial then lasts an hour
constexpr int kStepsOfPassing = 3;
constexpr std::uint64_t kLullMs = 3000;
constexpr std::uint64_t kForgetMs = 3'600'000;
/// A member stays slow for up to 5 s after its last bad round (SlowScore).
constexpr std::uint64_t kStaysSlowMs = 12'000;
/// The share of its predecessor's load that a successor must carry.
constexpr double kSameLoad = 0.6;
constexpr std::uint64_t kLoadBytes = 1000;  // a second; probes alone log less
constexpr double kRoundWeight = 0.1;        // in the average

/// Whether a stage is so slow that no load explains it: the others log and apply the same entries.
bool is_grave(Stage stage, const WriteCost& own, const Estimate& other) {
  return (stage == Stage::kDisk || stage == Stage::kApply) &&
         own[stage] > 2 * other.peak[stage] + kSlowAnywhereMs;
}

/// Whether this stage alone is clearly slower. A write that truncates the log takes two fsyncs, and
/// on slow disks that fills a second of rounds.
bool stands_out(Stage stage, const WriteCost& own, const Estimate& other) {
  if (stage == Stage::kDisk && other.usual[stage] > kSlowAnywhereMs)
    return is_grave(stage, own, other);
  return own[stage] > kTimesWorse * other.usual[stage];
}

}  // namespace

const Candidate* cheapest(const std::vector<Candidate>& candidates) {
  // The id only decides between equals, so that the order of the candidates does not matter.
  const auto best = std::min_element(
      candidates.begin(), candidates.end(), [](const Candidate& a, const Candidate& b) {
        return std::tuple(a.cost.peak.total_ms(), a.id) < std::tuple(b.cost.peak.total_ms(), b.id);
      });
  return best == candidates.end() ? nullptr : &*best;
}

bool Leadership::is_worse(const WriteCost& own, const Estimate& other) const {
  double above_peaks_ms = 0;
  for (std::size_t i = 0; i < kStages; ++i) {
    above_peaks_ms += std::max(0.0, own.stages_ms[i] - other.peak.stages_ms[i]);
  }
  const double contention_ms =
      kLoopWaits * other.usual[Stage::kCpu] + kApplyWaits * other.usual[Stage::kApply];
  const double by_ms = kWorseByMs * time_scale_, usual_ms = other.usual.total_ms();
  return own.total_ms() > std::max(kTimesWorse * usual_ms, usual_ms + by_ms) &&
         above_peaks_ms > std::max(by_ms, contention_ms);
}

/// Whether the load explains that this stage is slow.
bool Leadership::is_excused(Stage stage, const WriteCost& own, const Estimate& other,
                            const LeadershipRound& round) const {
  if (stage == Stage::kDisk && disks_.is_loaded()) return true;
  if (is_grave(stage, own, other)) return false;
  return round.busy || is_on_trial(stage, round.now_ms) ||
         ((round.sends_snapshot || links_.is_loaded()) && stage == Stage::kNetwork);
}

bool Leadership::is_on_trial(Stage stage, std::uint64_t now_ms) const {
  if (!trial_) return false;
  const int steps = trial_->before.in_vain - (trial_->passed ? kStepsOfPassing : 0);
  if (steps < 0 || (trial_->before.stage != stage && (steps == 0 || trial_->passed))) return false;
  return now_ms < trial_->began_ms + (kTrialMs << (2 * std::min(steps, kMaxSteps))) * time_scale_;
}

std::uint64_t Leadership::log_bytes() const {
  return std::accumulate(log_bytes_.begin(), log_bytes_.end(), std::uint64_t{0});
}

void Leadership::round(const WriteCosts& costs, const LeadershipRound& round,
                       const NameOf& name_of) {
  follow_term(round.led_term);
  log_bytes_.push_back(round.log_bytes);
  if (log_bytes_.size() > kSecondRounds) log_bytes_.pop_front();
  const WriteCost own = costs.own();
  for (std::size_t i = 0; i < kStages; ++i) {
    average_.stages_ms[i] += (own.stages_ms[i] - average_.stages_ms[i]) * kRoundWeight;
  }
  follow_load(costs, round);
  judge_self(costs, round);
  if (led_term_ == 0) return;
  judge_leader(costs, round, name_of);
  judge_all(costs, round);
}

void Leadership::follow_load(const WriteCosts& costs, const LeadershipRound& round) {
  LinkRound links = costs.slowest_appends();
  links.log_bytes = round.log_bytes;
  links.bytes = led_term_ == 0 ? round.log_bytes : round.link_bytes;
  links.feeds_returned_member = round.feeds_returned_member;
  links.idle_share = round.idle_share;
  const WriteCost own = costs.own();
  const std::optional<Estimate> other = costs.best_other();
  disks_.round(log_bytes(), own[Stage::kDisk], other ? other->usual[Stage::kDisk] : 0);
  links_.round(links,
               other && is_worse(own, *other) && own.worst_beside(other->peak) == Stage::kNetwork);
}

/// Whether the links are full, at a rate that has filled those of no earlier leader.
bool Leadership::tries_other_links(const LeadershipRound& round) {
  const auto rate = links_.full_rate();
  if (!rate || round.busy || round.sends_snapshot) return false;
  // Only the successor knows how the trial went. A later leader may be the narrow one again.
  const bool remembers = trial_ || round.now_ms < tried_ms_ + 4 * kTrialMs * time_scale_;
  if (remembers && *rate > tried_.log_bytes / 2 && *rate < 2 * tried_.log_bytes) return false;
  slow_load_ = *rate;
  return !is_on_trial(Stage::kNetwork, round.now_ms);
}

void Leadership::follow_term(std::uint64_t led_term) {
  if (led_term == led_term_) return;
  led_term_ = led_term;
  chosen_ = heard_ = false;
  log_bytes_.clear();
  slow_load_ = 0;
  trial_.reset();
  move_.reset();
  outdone_ = all_slow_ = SlowScore();
  why_all_slow_.clear();
}

void Leadership::heard_of(const Transfer& transfer, std::uint64_t led_term, std::uint64_t now_ms) {
  follow_term(led_term);
  if (transfer.stage == Stage::kNetwork && transfer.term > tried_.term &&
      transfer.term != led_term) {
    tried_ = transfer;
    tried_ms_ = now_ms;
  }
  if (heard_ || led_term == 0 || transfer.term != led_term - 1) return;
  heard_ = true;
  if (!transfer.stage) {
    chosen_ = true;
    return;
  }
  trial_ = Trial{transfer, now_ms, now_ms};
}

void Leadership::operator_chose(std::uint64_t led_term) {
  follow_term(led_term);
  if (led_term == 0) return;
  chosen_ = true;  // the operator may have named this very member
  transfer_ = Transfer{led_term, std::nullopt};
}

void Leadership::forget() {
  slow_.forget();
  outdone_ = SlowScore();
  move_.reset();
}

void Leadership::judge_self(const WriteCosts& costs, const LeadershipRound& round) {
  WriteCost own = costs.own_share(log_bytes() >= kLoadBytes);
  const std::optional<Estimate> other = costs.best_other();
  std::optional<BadRound> bad;
  if (other && is_worse(own, *other)) {
    const Stage stage = costs.blame(own, other->peak);
    if (stands_out(stage, own, *other) && !is_excused(stage, own, *other, round))
      bad = {stage, own[stage], other->usual[stage]};
  }
  // Appends show a leader's bad links sooner than reports. Once these confirm it, those rounds
  // count.
  const bool confirms = bad && bad->stage == Stage::kNetwork && move_ &&
                        move_stage_ == Stage::kNetwork &&
                        outdone_.bad_rounds() >= SlowScore::kSlowRounds - 1;
  slow_.round(bad, confirms ? SlowScore::kSlowRounds : round.count);
}

void Leadership::judge_leader(const WriteCosts& costs, const LeadershipRound& round,
                              const NameOf& name_of) {
  const WriteCost own = costs.own();
  const Candidate* best = cheapest(round.candidates);
  bool worse = best != nullptr && is_worse(own, best->cost);
  // A predecessor of 0.1.0 would not tell that an operator has asked.
  if (worse && (chosen_ || !costs.are_complete())) {
    worse = is_worse(own, best->cost.at_distance(own.distance_ms));
  }
  // Every leader waits for the disks of a majority, and so does the election.
  worse = worse && kTimesWorse * own.total_ms() > costs.majority_disk_ms();
  follow_trial(worse, round);
  // The bytes of a burst are logged before its bad rounds.
  if (worse) worse_ms_ = round.now_ms;
  slow_load_ =
      std::max(log_bytes(), round.now_ms > worse_ms_ + kLullMs * time_scale_ ? 0 : slow_load_);
  move_.reset();
  WriteCost shown = own;
  const Stage stage = worse ? costs.blame(shown, best->cost.peak) : Stage::kDisk;
  if (worse && !is_excused(stage, own, best->cost, round)) {
    move_stage_ = stage;
    move_ =
        Move{best->id,
             "slow: " + describe(shown, move_stage_) + "; a write costs " + in_ms(own.total_ms()) +
                 " here, and " + in_ms(best->cost.usual.total_ms()) + " at " + name_of(best->id),
             own.total_ms()};
  } else if (worse && stage == Stage::kNetwork && tries_other_links(round)) {
    move_stage_ = stage;
    move_ = Move{best->id,
                 "its links are full at " + std::to_string(slow_load_ / 1000) +
                     " kB/s of writes; those of " + name_of(best->id) + " may carry more",
                 own.total_ms(), true};
  }
  outdone_.round(move_.has_value(), round.count);
}

void Leadership::follow_trial(bool bad, const LeadershipRound& round) {
  if (!trial_) return;
  Trial& trial = *trial_;
  const bool same_load =
      static_cast<double>(log_bytes()) >= kSameLoad * static_cast<double>(trial.before.log_bytes);
  const bool counts = !bad && !round.busy && (same_load || trial.good_rounds > 0);
  trial.good_rounds = counts ? trial.good_rounds + 1 : 0;
  // A link that loses packets has good seconds.
  const std::size_t seconds = trial.before.stage == Stage::kNetwork ? kLinkTrialSeconds : 1;
  trial.passed = trial.passed || trial.good_rounds >= seconds * kSecondRounds;
  if (trial.passed) tried_.log_bytes = 0;
  if (bad) trial.bad_ms = round.now_ms;
  const std::uint64_t quiet_ms = round.predecessor_is_slow ? kStaysSlowMs : kForgetMs;
  if (round.now_ms >= trial.bad_ms + quiet_ms * time_scale_) trial_.reset();
}

void Leadership::judge_all(const WriteCosts& costs, const LeadershipRound& round) {
  WriteCost cost = costs.own();
  cost[Stage::kDisk] = costs.majority_disk_ms();
  if (links_.is_loaded()) cost[Stage::kNetwork] = cost.distance_ms;
  const bool bad = cost.total_ms() >= kSlowAnywhereMs * time_scale_ && !move_ && !round.busy;
  all_slow_.round(bad, round.count);
  // A disk that all members share has its hiccups, so this takes two seconds to begin.
  const int needed = why_all_slow_.empty() ? 2 * SlowScore::kSlowRounds : SlowScore::kSlowRounds;
  if (all_slow_.bad_rounds() < needed) {
    why_all_slow_.clear();
  } else if (bad) {
    Stage stage = cost.worst_beside(WriteCost());
    std::string cause = stage == Stage::kDisk ? "disk: a majority needs " + in_ms(cost[stage]) +
                                                    " for a log sync or a read"
                                              : describe(cost, stage);
    // A process that stands still is late in every stage.
    if (const double still_ms = costs.majority_standstill_ms();
        kStandstills * still_ms >= cost[stage]) {
      stage = Stage::kCpu;
      cause = "cpu: a majority needs a member whose loop stands still for " + in_ms(still_ms);
    }
    all_slow_stage_ = stage;
    why_all_slow_ = "a write takes " + in_ms(cost.total_ms()) +
                    (is_on_trial(stage, round.now_ms) ? ", and the last leader was slow, too; "
                                                      : ", and no member would do better; ") +
                    cause;
  }
}

std::optional<Leadership::Move> Leadership::move() {
  if (!move_ || outdone_.bad_rounds() < SlowScore::kSlowRounds) return std::nullopt;
  const bool again = trial_ && (!trial_->passed || trial_->before.stage == move_stage_);
  const int in_vain = again ? std::min(trial_->before.in_vain + 1, kMaxSteps + kStepsOfPassing) : 0;
  transfer_ = Transfer{led_term_, move_stage_, slow_load_, static_cast<std::uint8_t>(in_vain)};
  return move_;
}

}  // namespace health
