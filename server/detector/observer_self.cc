// What an observer finds of its own member: whether its clock is right, and every other condition
// of itself.
#include <algorithm>
#include <utility>

#include "server/detector/observer.h"

namespace server {
namespace {

using base::MemberId;
using health::ClockState;
using health::Condition;
using health::ConditionKind;

constexpr std::uint64_t kNoTimeMs = 10'000;  // a member may be without an agreed time for so long

}  // namespace

// ---- The clock ----

void Observer::follow_clock(std::uint64_t now_us) {
  clock_.agree(options_.self, voters_, now_us, clock_ms_ * 1000);
  const ClockState state = clock().state;
  // After a partition, the first samples need a moment.
  if (state != clock_state_ || clock_since_us_ == 0 || !hears_majority(now_us))
    clock_since_us_ = now_us;
  clock_state_ = state;
}

bool Observer::another_knows_time(std::uint64_t now_us) const {
  for (const auto& [id, known] : matrix_.rows()) {
    const bool counts = id != options_.self && is_fresh(known, now_us);
    if (counts && known.row.clock == ClockState::kAgreed) return true;
  }
  return false;
}

bool Observer::hears_majority(std::uint64_t now_us) const {
  const std::uint64_t silent_us = std::uint64_t{timeouts_.overdue_ms} * 1000;
  const auto heard = std::count_if(voters_.begin(), voters_.end(), [&](MemberId id) {
    const auto peer = peers_.find(id);
    if (peer == peers_.end()) return id == options_.self;
    return now_us - peer->second.heard_us <= silent_us;
  });
  return static_cast<std::size_t>(heard) > voters_.size() / 2;
}

/// Those of the named members that are voters, and that this one does not hear.
std::vector<MemberId> Observer::unheard(const std::vector<std::string>& names) const {
  const std::uint64_t silent_us = std::uint64_t{timeouts_.overdue_ms} * 1000;
  std::vector<MemberId> found;
  for (const MemberId id : voters_) {
    const auto peer = peers_.find(id);
    const bool heard = peer == peers_.end() || turned_us_ - peer->second.heard_us <= silent_us;
    const bool named = std::find(names.begin(), names.end(), port_.name_of(id)) != names.end();
    if (named && !heard) found.push_back(id);
  }
  return found;
}

/// Members show each other certificates, which are valid for a time. So a member whose clock is far
/// off connects with nobody, and nobody can compare clocks with it. But if this member and a
/// majority agree on the time, it can tell what is wrong: the clock of whoever refuses a valid
/// certificate, or a certificate that is not valid.
std::vector<Condition> Observer::judge_times() const {
  std::vector<Condition> found;
  if (clock_state_ != ClockState::kAgreed) return found;
  for (const MemberId id : unheard(own_.of_another_time))
    found.push_back({ConditionKind::kClock, id, MemberId(),
                     "its clock is far off: it takes valid certificates for expired, or for not "
                     "valid yet"});
  for (const MemberId id : unheard(own_.expired))
    found.push_back({ConditionKind::kCertificate, id, MemberId(),
                     "its certificate is not valid now: renew it"});
  return found;
}

/// A member that does not know the time cannot tell whether its clock is wrong, or the certificates
/// of others have expired. If that concerns a majority, it does not lead: its clock may be wrong.
void Observer::doubt_own_time(SelfReading& reading) const {
  if (clock_state_ == ClockState::kAgreed) return;
  std::vector<std::string> named = own_.of_another_time;
  named.insert(named.end(), own_.expired.begin(), own_.expired.end());
  const std::vector<MemberId> others = unheard(named);
  if (others.empty()) return;
  std::string names;
  for (const MemberId id : others) names += (names.empty() ? "" : ", ") + port_.name_of(id);
  if (others.size() <= voters_.size() / 2) {
    reading.certificate = "it does not connect with " + names +
                          ": one of their clocks is far off, or a certificate has expired";
  } else if (reading.clock.empty()) {
    reading.clock = "its clock is far off, or the certificates of " + names + " have expired";
  }
}

// ---- This member itself ----

/// A voter that is not heard excuses nobody, and no member excuses itself.
std::uint64_t Observer::shared_late_ms(std::uint64_t now_us) const {
  std::vector<std::uint64_t> all_ms;
  for (const MemberId id : voters_) {
    if (id == options_.self) continue;
    const auto known = matrix_.rows().find(id);
    const bool counts = known != matrix_.rows().end() && is_fresh(known->second, now_us);
    all_ms.push_back(counts ? known->second.row.late_call_ms : 0);
  }
  std::ranges::sort(all_ms);
  return all_ms.empty() ? 0 : all_ms[std::min(voters_.size() / 2, all_ms.size() - 1)];
}

SelfReading Observer::read_self(std::uint64_t now_us) const {
  SelfReading reading;
  reading.self = options_.self;
  reading.name = port_.name_of(options_.self);
  reading.auto_join = options_.auto_join;
  reading.awaits_restore = options_.awaits_restore;
  reading.pinned = options_.pinned;
  reading.original = own_.original;
  reading.nearly_full = own_.nearly_full;
  reading.at_limit = own_.at_limit;
  reading.exposed = own_.exposed;
  reading.certificate = own_.certificate;
  reading.slow = policy_.judge().slow().reason();
  reading.all_slow = policy_.judge().why_all_slow();
  reading.slow_stage = policy_.judge().slow().stage();
  reading.all_slow_stage = policy_.judge().all_slow_stage();
  // Probes that failed while something else hindered writes say nothing new. But a member that was
  // unserved before stays so until its probes succeed, also while the leadership changes.
  const bool was_unserved =
      std::any_of(own_conditions_.begin(), own_conditions_.end(),
                  [](const Condition& each) { return each.kind == ConditionKind::kUnserved; });
  if (was_unserved || own_.unserved_since_ms > hindered_ms_) reading.unserved = own_.unserved;
  const std::uint64_t unknown_us = now_us - clock_since_us_;
  if (clock_state_ == ClockState::kFar) {
    reading.clock = health::describe_off(clock().off_us);
  } else if (clock_state_ == ClockState::kUnknown && unknown_us >= scaled_us(kNoTimeMs) &&
             hears_majority(now_us)) {
    // Whoever hears too few others cannot compare its clock with theirs. It may be right.
    if (another_knows_time(now_us)) {
      reading.clock = "others agree on a time, and its clock is not among theirs";
    } else {
      reading.no_time = "it hears a majority, but no majority of clocks agrees for " +
                        std::to_string(unknown_us / 1'000'000) +
                        " s: new entries get the last timestamp plus one";
    }
  }
  doubt_own_time(reading);
  return reading;
}

void Observer::look_at_self(std::uint64_t now_us, const ReplicaStatus& status) {
  const std::uint64_t now_ms = now_us / 1000;
  bool hindered = standing(ConditionKind::kGray, options_.self) != nullptr;
  SelfReading reading = read_self(now_us);
  reading.hung_call =
      disk_.hung_call().empty() && status.core.stalled ? disk_.late_call() : disk_.hung_call();
  const raft::CoreStatus& core = status.core;
  const MemberId source = core.incoming ? core.incoming->from : core.leader;
  reading.receiving = copy_.follow(now_ms, core, source ? port_.name_of(source) : "");
  if (answers_rows_ && !peers_.empty()) reading.restored = port_.name_of(peers_.begin()->first);
  if (!hindered && led_term(status.core) == 0) {
    const bool was_behind =
        std::ranges::count(own_conditions_, ConditionKind::kCatchingUp, &Condition::kind) > 0;
    reading.behind = lag_.why_behind(status.core.last, was_behind);
  }
  std::vector<Condition> now = own_conditions(status, reading, options_.limits);
  for (Condition& each : now) {
    const auto before = std::find_if(own_conditions_.begin(), own_conditions_.end(),
                                     [&](const Condition& one) { return one.same_as(each); });
    each.since_ms = before == own_conditions_.end() ? now_ms : before->since_ms;
    hindered |=
        each.kind != ConditionKind::kUnserved && hinders(each.kind, health::Purpose::kWrite);
  }
  if (hindered) hindered_ms_ = now_ms;
  own_conditions_ = std::move(now);
}

/// Tells the Raft core when this member becomes slow or barred from leading, and when that
/// ends. The texts are not compared, because they hold figures that change all the time.
void Observer::assess(std::uint64_t now_us) {
  const auto can_lead = [&](MemberId id) {
    const auto known = matrix_.rows().find(id);
    return known != matrix_.rows().end() && is_fresh(known->second, now_us) &&
           std::ranges::all_of(known->second.row.conditions, [](const Condition& each) {
             return part_of(each.kind) == health::Part::kLeads;
           });
  };
  const Condition* clock = standing(ConditionKind::kClock, options_.self);
  raft::SelfAssessment now{true, "", !policy_.judge().slow().reason().empty(),
                           clock == nullptr ? "" : clock->reason};
  // While its log and its apply thread work, it must still vote, and is a better leader than none.
  if (!disk_.hung_call().empty() && std::ranges::any_of(voters_, can_lead))
    now.barred = disk_.hung_call();
  if (now.barred.empty() == assessed_.barred.empty() && now.slow == assessed_.slow) return;
  assessed_ = now;
  port_.assess(now);
}

}  // namespace server
