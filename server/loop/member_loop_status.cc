// The status that a turn of the loop publishes, and what follows from it for a volume that fills.
#include <algorithm>
#include <utility>

#include "server/loop/member_loop.h"

namespace server {

/// With `observes`, the observer first judges this member and the others. If the core reacts to
/// that, the next status shows it.
void MemberLoop::publish(bool observes) {
  const bool is_news = std::exchange(has_news_, false);
  LoopStatus status;
  status.replica = replica_.status();
  if (observes) {
    observe(status.replica);
    relieve_pressure(status.replica);
  } else {
    observer_.look_at_self(now_.now_us, status.replica);
  }
  status.observer = observer_.report(now_.now_us);
  refuse_stores_for_others(status);
  follow_readiness(status.observer.conditions);
  status.unready_since_ms = unready_since_ms_;
  ports_.member->publish(std::move(status), is_news);
}

void MemberLoop::observe(const ReplicaStatus& status) {
  OwnReading own = ports_.readings->read_self(status, now_ms());
  own.times.loop_cpu_wait_us = cpu_wait_us_;
  if (long_work_.explains(own.unserved_since_ms)) {
    own.unserved.clear();
    own.unserved_since_ms = 0;
  }
  if (const auto reason = pressure_.take_report(status.position))
    ports_.member->compacted_for_room(*reason, status.position.term);
  ports_.member->note_history(pressure_.old_bytes(), pressure_.is_due(status.position, now_.room));
  own.low_space = pressure_.judge(status.position, now_.room);
  observer_.observe(now_.now_us, status, std::move(own));
}

void MemberLoop::relieve_pressure(const ReplicaStatus& status) {
  if (pressure_.begins_sample(status.position, now_.room, now_ms()))
    ports_.member->sample_history();
  const auto needed = observer_.needed_compaction(now_.now_us, status);
  if (!needed) return;
  if (const auto to = pressure_.propose(status.position.compacted, needed->to,
                                        name_of(needed->asked_by), now_ms()))
    replica_.compact(*to);
}

/// Refuses writes that store something while the members with room are no majority. What others say
/// of themselves counts at once, because a condition that stands is some rounds old. In that time a
/// disk can fill up.
void MemberLoop::refuse_stores_for_others(LoopStatus& status) {
  std::vector<health::Condition>& listed = status.observer.conditions;
  std::vector<health::Condition> said = listed;
  for (const SeenRow& seen : status.observer.rows)
    said.insert(said.end(), seen.row.conditions.begin(), seen.row.conditions.end());
  std::string why = why_others_are_full(status.replica.core.configuration, said, self_);
  replica_.refuse_stores_for_others(why);
  if (why.empty() || status.replica.core.role != raft::Role::kLeader) {
    const auto ended = std::exchange(full_for_others_, std::nullopt);
    if (ended && !own_full_stands_) ports_.member->condition_changed(*ended, false);
    return;
  }
  // Whoever asks this leader must hear that it refuses writes. The other members must not hear it
  // in a row: they would refuse writes because this one does, and this one because they do.
  const bool begins = !full_for_others_;
  const health::Condition full{health::ConditionKind::kFull, self_, base::MemberId(),
                               std::move(why), begins ? now_ms() : full_for_others_->since_ms};
  full_for_others_ = full;
  if (begins && !own_full_stands_) ports_.member->condition_changed(full, true);
  if (std::ranges::none_of(listed, [&](const auto& each) { return each.same_as(full); }))
    listed.insert(listed.begin(), full);
}

/// The journal has one cause of `full` at a time. This member's own volume goes before those of the
/// others.
void MemberLoop::condition_changed(const health::Condition& condition, bool stands) {
  has_news_ = true;
  const bool is_own_full =
      condition.kind == health::ConditionKind::kFull && condition.subject == self_;
  const bool takes_turns = is_own_full && std::exchange(own_full_stands_, stands) != stands &&
                           full_for_others_.has_value();
  if (takes_turns && stands) ports_.member->condition_changed(*full_for_others_, false);
  ports_.member->condition_changed(condition, stands);
  if (takes_turns && !stands) {
    full_for_others_->since_ms = now_ms();
    ports_.member->condition_changed(*full_for_others_, true);
  }
}

/// A member with a full disk still takes in what a leader sends, and so does one that fails to
/// serve its own calls as a client.
void MemberLoop::follow_readiness(const std::vector<health::Condition>& conditions) {
  const auto hindering = health::hindering(conditions, self_, health::Purpose::kWrite);
  const bool follows = std::ranges::all_of(hindering, [](const health::Condition& each) {
    return each.kind == health::ConditionKind::kFull ||
           each.kind == health::ConditionKind::kUnserved;
  });
  if (follows) {
    unready_since_ms_ = 0;
  } else if (unready_since_ms_ == 0) {
    unready_since_ms_ = now_ms();
  }
}

}  // namespace server
