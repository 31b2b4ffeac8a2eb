// What the search sees of a process. The outline and the sketch decide which states count as alike,
// and so what is searched first and what is never searched. They are a heuristic: with more in them
// the search is more thorough, and gets less far.
#include <algorithm>

#include "base/hash.h"
#include "tests/explore/fields.h"
#include "tests/explore/process.h"

namespace explore {

Facts Process::facts() {
  const raft::Core::Impl& core = *core_->impl_;
  const bool knows_commit = core.log_.knows(core.commit_);
  return {.log = log(),
          .commit = knows_commit ? logs_.tip(core.log_.hash_at(core.commit_)) : Tip(0),
          .synced = disk_.last,
          .state = disk_.state,
          .term = static_cast<std::uint8_t>(core.term().value),
          .epoch = static_cast<std::uint8_t>(epoch_),
          .role = static_cast<raft::Role>(core.role_.index()),
          .quarantined = disk_.quarantined,
          .has_lied = disk_.has_lied,
          .is_slow = is_slow_,
          .has_writes = !writes_.empty(),
          .has_snapshot = snapshot_.has_value(),
          .outline = outline(),
          .sketch = sketch()};
}

std::uint64_t Process::outline() {
  const raft::Core::Impl& core = *core_->impl_;
  Archive all(logs_);
  const auto add = [&all](auto... each) { (all.number(each), ...); };
  add(core.term().value, log(), disk_.last, disk_.marker, is_slow_, disk_.quarantined, epoch_,
      core.is_voter(), core.log_reaches_state_, snapshot_.has_value(), core.forwarded_.size(),
      bool(core.hard_state_.vote), core.repair_.heard.size(), core.repair_.term == core.term());
  // A pre-candidate that has no answer yet is as good as a follower.
  const auto* pre = std::get_if<raft::PreCandidate>(&core.role_);
  if (pre != nullptr && (pre->granted.size() > 1 || pre->pull || pre->forsaken))
    add(1u, pre->granted.size(), pre->pull.has_value(), bool(pre->forsaken));
  if (const auto* candidate = std::get_if<raft::Candidate>(&core.role_))
    add(2u, candidate->granted.size());
  if (const raft::Leader* leader = core.leader()) {
    const auto is_ahead = [&](const auto& each) { return each.second.match() > core.commit_; };
    add(3u, core.commit_.value, leader->reads.waiting_.size(), leader->handover_reason.has_value(),
        std::ranges::count_if(leader->progress, is_ahead));
    if (const auto* round = leader->reads.round()) add(round->ids.size(), round->confirmed.size());
  }
  return base::hash64(all.bytes());
}

std::uint64_t Process::sketch() {
  raft::Core::Impl& core = *core_->impl_;
  Archive all(logs_);
  auto* pre = std::get_if<raft::PreCandidate>(&core.role_);
  all.number(pre != nullptr ? 0 : core.role_.index());
  all.number(log());
  all.number(writes_.size());
  all(slot_, epoch_, core.hard_state_.term, core.hard_state_.vote, core.commit_, disk_.marker,
      disk_.last, disk_.state, is_slow_, disk_.quarantined, snapshot_, core.repair_.heard,
      core.repair_.term, core.repair_.matched_term);
  for (const auto& [id, read] : core.forwarded_) all.number(id);
  if (pre != nullptr && (pre->granted.size() > 1 || pre->pull || pre->forsaken))
    all(pre->granted, pre->pull, pre->forsaken);
  if (auto* candidate = std::get_if<raft::Candidate>(&core.role_)) all(candidate->granted);
  if (raft::Leader* leader = core.leader()) {
    all(leader->reads, leader->handover_reason, leader->requested_successor);
    for (const auto& [id, progress] : leader->progress)
      all.number(progress.match() > core.commit_ ? progress.match().value : 0);
  }
  return base::hash64(all.bytes());
}

}  // namespace explore
