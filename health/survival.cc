#include "health/survival.h"

#include <algorithm>
#include <array>
#include <bit>

namespace health {
namespace {

using base::MemberId;

/// A set of voters: bit i stands for the voter at place i.
using Set = std::uint32_t;

/// The voters as sets, so that a choice is judged in a few steps.
class Voters {
 public:
  explicit Voters(const std::vector<Voter>& voters) : count_(voters.size()) {
    for (std::size_t i = 0; i < count_; ++i) {
      const Set bit = Set{1} << i;
      const Voter& voter = voters[i];
      if (voter.incoming) incoming_ |= bit;
      if (voter.outgoing) outgoing_ |= bit;
      if (voter.part != Part::kNone) acknowledging_ |= bit;
      if (voter.part == Part::kLeads) leading_ |= bit;
      if (voter.stores) storing_ |= bit;
      if (voter.leads) in_office_ |= bit;
      linked_[i] = bit;
      for (std::size_t j = 0; j < count_; ++j) {
        if (hears(voter, voters[j]) && hears(voters[j], voter)) linked_[i] |= Set{1} << j;
      }
    }
  }

  Set all() const { return (Set{1} << count_) - 1; }
  /// Whether the voter at this place reaches a majority in both directions.
  bool reaches_majority(std::size_t place) const { return is_majority(linked_[place]); }
  /// Whether one of `running` can lead, and commit with the acknowledgements of the others.
  bool can_write(Set running) const {
    for (std::size_t i = 0; i < count_; ++i) {
      const bool may_lead = ((running & leading_) >> i & 1) != 0;
      const Set helping = acknowledging_ | ((in_office_ >> i & 1) != 0 ? storing_ : 0);
      if (may_lead && is_majority(linked_[i] & running & helping)) return true;
    }
    return false;
  }

 private:
  static bool hears(const Voter& voter, const Voter& other) {
    return std::find(voter.hears.begin(), voter.hears.end(), other.id) != voter.hears.end();
  }
  /// During a change of the members, a majority of both configurations is needed.
  bool is_majority(Set voters) const {
    const auto is_most = [voters](Set of) {
      return 2 * std::popcount(voters & of) > std::popcount(of);
    };
    return is_most(incoming_) && (outgoing_ == 0 || is_most(outgoing_));
  }

  const std::size_t count_;
  Set incoming_ = 0, outgoing_ = 0, acknowledging_ = 0, leading_ = 0, storing_ = 0, in_office_ = 0;
  std::array<Set, kMostVoters> linked_{};  // whom each one reaches in both directions, and itself
};

}  // namespace

std::optional<std::uint32_t> stops_to_outage(const std::vector<Voter>& voters, MemberId self) {
  const auto own = std::find_if(voters.begin(), voters.end(),
                                [&](const Voter& voter) { return voter.id == self; });
  if (own == voters.end() || voters.size() > kMostVoters) return std::nullopt;
  const Voters all(voters);
  if (!all.reaches_majority(static_cast<std::size_t>(own - voters.begin()))) return std::nullopt;
  int least = std::popcount(all.all());  // once all have stopped, nobody can write
  for (Set stopped = 0; stopped < all.all(); ++stopped) {
    const int count = std::popcount(stopped);
    if (count < least && !all.can_write(all.all() & ~stopped)) least = count;
  }
  return static_cast<std::uint32_t>(least);
}

void look_at_voters(std::vector<Voter>& voters, const Matrix& matrix,
                    const std::vector<Condition>& conditions, std::uint64_t now_ms,
                    const Timeouts& timeouts) {
  for (Voter& voter : voters) {
    voter.part = Part::kNone;
    voter.stores = voter.leads = false;
    voter.hears.clear();
    const auto known = matrix.rows().find(voter.id);
    if (known == matrix.rows().end()) continue;
    const std::uint64_t age_ms = known->second.age_ms(now_ms);
    if (age_ms > timeouts.fresh_ms) continue;
    voter.part = Part::kLeads;
    voter.stores = true;
    voter.leads = known->second.row.leads;
    const auto lower = [&](const Condition& condition) {
      voter.part = std::min(voter.part, part_of(condition.kind));
      if (part_of(condition.kind) == Part::kNone && !still_stores(condition.kind, condition.stage))
        voter.stores = false;
    };
    for (const Condition& each : known->second.row.conditions) lower(each);
    for (const Condition& each : conditions) {
      if (each.subject == voter.id) lower(each);
    }
    for (const LinkView& link : known->second.row.links) {
      if (link.silent_ms + age_ms <= timeouts.fresh_ms) voter.hears.push_back(link.peer);
    }
  }
}

}  // namespace health
