#include "health/transfer_policy.h"

#include <algorithm>
#include <array>
#include <bit>
#include <tuple>

#include "base/check.h"

namespace health {
namespace {

constexpr std::uint64_t kFirstBackoffMs = 300;
/// A member that has transferred tells so for this long. It is also the longest backoff.
constexpr std::uint64_t kRestMs = 60'000;
/// A successor has the time of so many writes to catch up.
constexpr double kPatienceWrites = 8, kMaxPatienceMs = 10'000;

/// What speaks against a successor, from the least to the most serious. Successors rank by their
/// most serious drawback, and then by their cost.
enum Drawback : std::uint8_t {
  kHasLittleRoom = 1,  // it bars a transfer for space, and is ignored in the ranking
  kFailsProbes = 2,    // its probes fail, which may be this leader's fault
  kRests = 4,          // it has transferred lately
  kIsSlow = 8,         // it is slower than this leader, or was slow as a leader, too
  kNeedsRoom = 16,     // its volume is nearly full, so it would transfer again
  kHasBacklog = 32,    // behind a saturated link it is nearly idle, so its cost is too low
  kStutters = 64,
};

enum class Reason : std::uint8_t { kFull, kUnserved, kSlow, kFullLinks, kNearlyFull };

struct Rule {
  Reason reason;
  /// The leader waits so long first. If the same cause has hit the others, their health reports
  /// show it by then.
  std::uint64_t wait_ms;
  int ruled_out;  // successors with these drawbacks
  /// If nothing is wrong with the leader, writes go on for so long while the successor catches up.
  std::uint32_t catch_up_ms;
};
/// The most urgent first.
constexpr auto kRules = std::to_array<Rule>({
    {Reason::kFull, 150, kFailsProbes, 0},
    {Reason::kUnserved, 2500, kFailsProbes | kRests, 0},
    {Reason::kSlow, 0, 0, 0},
    {Reason::kFullLinks, 0, 0, 5000},
    {Reason::kNearlyFull, 0, kHasLittleRoom, 5000},
});

struct Successor {
  base::MemberId id;
  Estimate cost;
  std::uint8_t drawbacks = 0;
};

/// Those that can lead, the best first.
std::vector<Successor> rank(const WriteCosts& costs, const TransferRound& round, double own_ms) {
  const Samples& samples = costs.samples();
  const auto bars = [](const Condition& each) { return part_of(each.kind) != Part::kLeads; };
  std::vector<Successor> all;
  for (const base::MemberId id : round.caught_up) {
    CHECK(round.led_term != 0 && id != samples.own.observer, "only a leader has successors");
    const auto cost = costs.of(id);
    const LinkView* link = samples.own.find(id);
    if (!cost || link == nullptr) continue;
    const Row& row = *samples.row(id);
    if (std::ranges::any_of(row.conditions, bars)) continue;
    const bool was_slow_leader = row.transfer && row.transfer->stage;
    const bool is_slower = cost->usual.total_ms() > kTimesWorse * own_ms;
    std::uint8_t& drawbacks = all.emplace_back(Successor{id, *cost}).drawbacks;
    if (row.low_space) drawbacks |= kHasLittleRoom;
    if (row.has(ConditionKind::kUnserved)) drawbacks |= kFailsProbes;
    if (!row.moves_ms.empty()) drawbacks |= kRests;
    if (row.has(ConditionKind::kSlow) && (was_slow_leader || is_slower)) drawbacks |= kIsSlow;
    if (row.low_space && row.low_space->compact_to) drawbacks |= kNeedsRoom;
    if (costs.is_backlogged(id)) drawbacks |= kHasBacklog;
    if (samples.own.is_irregular(*link)) drawbacks |= kStutters;
  }
  std::ranges::sort(all, {}, [](const Successor& each) {
    const unsigned ranked = each.drawbacks & ~unsigned{kHasLittleRoom};
    return std::tuple(std::bit_width(ranked), each.cost.peak.total_ms(), each.id);
  });
  return all;
}

/// What a leader knows of itself.
struct Grounds {
  const Samples& samples;
  std::optional<Outdone> outdone;
  std::uint64_t led_since_ms;
  bool majority_has_room;
};

/// The reason of this rule in words. Empty: it does not apply.
std::string explain(const Rule& rule, const Grounds& grounds, const Estimate& there,
                    const std::string& name) {
  const Samples& samples = grounds.samples;
  const std::optional<Outdone>& outdone = grounds.outdone;
  const auto lasting = [&](ConditionKind kind) -> std::string {
    const auto own = std::ranges::find(samples.own.conditions, kind, &Condition::kind);
    if (own == samples.own.conditions.end()) return "";
    // Only the time as a leader counts: the old leader may have caused this condition before.
    const std::uint64_t since_ms = std::max(own->since_ms, grounds.led_since_ms);
    if (samples.now_ms < since_ms + rule.wait_ms * samples.timeouts.time_scale) return "";
    return to_string(*own) + "; " + name + " is healthy";
  };
  switch (rule.reason) {
    case Reason::kFull:
      return lasting(ConditionKind::kFull);
    case Reason::kUnserved:
      return lasting(ConditionKind::kUnserved);
    case Reason::kSlow:
      if (!outdone || outdone->full_rate) break;
      return "slow: " + describe(outdone->blamed) + "; a write costs " + in_ms(outdone->cost_ms) +
             " here, and " + in_ms(there.usual.total_ms()) + " at " + name;
    case Reason::kFullLinks:
      if (!outdone || !outdone->full_rate) break;
      return "its links are full at " + std::to_string(*outdone->full_rate / 1000) +
             " kB/s of writes; those of " + name + " may carry more";
    case Reason::kNearlyFull:
      if (!samples.own.low_space.value_or(LowSpace()).compact_to || !grounds.majority_has_room)
        break;
      return "its volume is nearly full; " + name + " has room";
  }
  return "";
}

}  // namespace

std::optional<Move> TransferPolicy::round(const WriteCosts& costs, const TransferRound& round,
                                          const NameOf& name_of) {
  const Samples& samples = costs.samples();
  if (round.led_term != cooldown_.led_term()) term_ = {samples.now_ms};
  cooldown_.begin_round(samples, round.led_term);
  const std::vector<Successor> ranked = rank(costs, round, judge_.cost().total_ms());
  const auto best = ranked.empty() ? std::nullopt : std::optional(ranked.front().cost);
  cooldown_.end_round(judge_.round(costs, round.load, best, cooldown_));

  const Grounds grounds{samples, judge_.outdone(), term_.began_ms, round.majority_has_room};
  for (std::size_t i = 0; i < kRules.size(); ++i) {
    const Rule& rule = kRules[i];
    const auto to = std::ranges::find_if(
        ranked, [&](const Successor& each) { return (each.drawbacks & rule.ruled_out) == 0; });
    if (to == ranked.end()) continue;
    const std::string reason = explain(rule, grounds, to->cost, name_of(to->id));
    if (reason.empty()) continue;
    if (!attempts(i, samples.now_ms)) break;
    CHECK(rule.reason != Reason::kSlow || to == ranked.begin(), "the judge compared with another");
    if (const auto& outdone = grounds.outdone) {
      transfer_ = cooldown_.next(outdone->blamed.stage);
      transfer_->log_bytes = outdone->full_rate.value_or(transfer_->log_bytes);
    }
    return Move{to->id, reason, patience_ms(), rule.catch_up_ms * time_scale_};
  }
  return std::nullopt;
}

/// Notes an attempt, unless it is too soon after the last one.
bool TransferPolicy::attempts(std::size_t rule, std::uint64_t now_ms) {
  if (rule < term_.rule) term_ = {term_.began_ms, rule, kFirstBackoffMs};
  if (now_ms < term_.retry_ms) return false;
  CHECK(term_.backoff_ms >= kFirstBackoffMs, "writes must go on between two attempts");
  // The first attempt may be refused at once, so the second follows soon. Later ones also wait
  // until the attempt before them has timed out.
  term_.retry_ms = now_ms + term_.backoff_ms * time_scale_;
  if (term_.backoff_ms > kFirstBackoffMs) term_.retry_ms += patience_ms();
  term_.backoff_ms = std::min(2 * term_.backoff_ms, kRestMs);
  term_.rule = rule;
  moved_ms_ = now_ms;
  return true;
}

std::uint32_t TransferPolicy::patience_ms() const {
  const double write_ms =
      std::max(judge_.outdone().value_or(Outdone()).cost_ms, judge_.cost().total_ms());
  return static_cast<std::uint32_t>(std::min(kPatienceWrites * write_ms, kMaxPatienceMs));
}

void TransferPolicy::tell(Row& row, std::uint64_t now_ms) const {
  row.transfer = transfer_;
  if (moved_ms_ && now_ms - *moved_ms_ < kRestMs * time_scale_)
    row.moves_ms = {static_cast<std::uint32_t>(now_ms - *moved_ms_)};
}

}  // namespace health
