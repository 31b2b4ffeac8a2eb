#include "server/replica/leader_leases.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace server {

using base::Code;

namespace {
/// How many leases the loop looks up in one tick. All questions together may be about millions, and
/// meanwhile the loop would send no heartbeats.
constexpr std::size_t kLooksInTick = 20'000;
constexpr std::uint64_t kLateCheckMs = 250;
}  // namespace

LeaderLeases::LeaderLeases(Host& host, const raft::Core& core, const kv::Position& position,
                           const std::uint64_t& boot_ms, std::uint32_t tick_ms)
    : host_(host),
      core_(core),
      position_(position),
      boot_ms_(boot_ms),
      tick_ms_(tick_ms),
      renewal_checks_([&host](kv::Transaction check) { host.check_renewal(std::move(check)); }) {}

void LeaderLeases::add_question(Request request, LeaseQuestion question) {
  questions_.emplace(request, Pending{std::move(question), boot_ms_});
}

void LeaderLeases::stop_waiting() {
  waiting_questions_.clear();
  renewing_writes_.clear();
}

void LeaderLeases::change(const std::vector<kv::LeaseChange>& changes) {
  lessor_.change(changes, boot_ms_);
  renewal_checks_.change(changes);
}

void LeaderLeases::checked(Code code) {
  renewal_checks_.checked(code, boot_ms_);
  if (code == Code::kOk && renewal_checks_.is_idle()) answer_questions();
}

/// A round of heartbeats has confirmed that this member leads. The answer to a mere question still
/// waits until the entry at `barrier` is applied. A renewal does not, so that locks are kept while
/// much waits to be applied. It waits only for entries that can grant or end its lease, and for
/// the first check of a lease without an owner.
void LeaderLeases::queue_question(Request request, base::Index barrier) {
  Pending& pending = questions_.at(request);
  pending.barrier = barrier;
  const LeaseQuestion& question = pending.question;
  waiting_questions_.emplace(question.renew ? base::Index() : barrier, question.leases.size(),
                             request);
}

/// Entries of earlier leaders need no note: leases are counted only once those are applied.
void LeaderLeases::note_revokes(const raft::PersistRequest& request) {
  if (core_.summary().role == raft::Role::kLeader) {
    revokes_.append(request.entries);
  } else {
    revokes_ = {};
  }
}

/// nullopt: the lease may be ending. A follower may have applied a revoke, and told a watch of it,
/// before this member has. The lease gets its time all the same, since the revoke may be refused.
std::optional<LeaseTime> LeaderLeases::ask_for_lease(const Pending& pending, base::LeaseId lease) {
  const auto time = lessor_.ask(lease, pending.question.renew, boot_ms_);
  return revokes_.may_end(lease, pending.barrier) ? std::nullopt : time;
}

/// Begins the checks for all leases without an owner that the user wants to renew.
bool LeaderLeases::knows_permissions(const Pending& pending) {
  const LeaseQuestion& question = pending.question;
  if (!question.renew || !question.user) return true;
  bool knows = true;
  for (const base::LeaseId lease : question.leases) {
    if (!lessor_.has_no_owner(lease) ||
        renewal_checks_.is_decided(lease, *question.user, pending.asked_ms))
      continue;
    knows = false;
    // A busy apply thread must not cost a holder its lease. Nothing is confirmed by this.
    if (boot_ms_ >= pending.asked_ms + kLateCheckMs &&
        !renewal_checks_.was_checked(lease, *question.user))
      (void)lessor_.ask(lease, true, boot_ms_);
  }
  return knows;
}

/// Returns whether the answer is complete. If the end of a lease was proposed, its outcome decides
/// the answer. Each lease is looked up once, and later only those whose end was proposed: thousands
/// of questions may wait, each of them about a thousand leases.
bool LeaderLeases::ask_for_leases(Pending& pending) {
  const LeaseQuestion& question = pending.question;
  lease_looks_ += question.leases.size();
  // A follower may have applied the grant, and shown the lease, before this member has.
  const auto may_be_new = [&](base::LeaseId lease) {
    return !lessor_.knows(lease) && revokes_.may_begin(lease, pending.barrier);
  };
  if (std::ranges::any_of(question.leases, may_be_new) || !knows_permissions(pending)) return false;
  if (pending.times.empty()) pending.asked_ms = boot_ms_;
  for (const base::LeaseId lease : std::exchange(pending.question.leases, {})) {
    // Otherwise anybody could keep the locks of a program that has died.
    const bool hidden = question.renew && question.user &&
                        (lessor_.is_of_another(lease, *question.user) ||
                         renewal_checks_.denies(lease, *question.user));
    const LeaseTime none{.lease = lease};
    const auto time = hidden ? none : ask_for_lease(pending, lease);
    if (!time) pending.ending.push_back(pending.times.size());
    pending.times.push_back(time.value_or(none));
  }
  for (; !pending.ending.empty(); pending.ending.pop_back()) {
    ++lease_looks_;
    LeaseTime& last = pending.times[pending.ending.back()];
    const auto time = ask_for_lease(pending, last.lease);
    if (!time) return false;
    last = *time;
  }
  // Some were looked up a while ago, so they have less time left by now.
  const std::uint64_t waited_ms = boot_ms_ - pending.asked_ms;
  for (LeaseTime& each : pending.times) each.left_ms -= std::min(each.left_ms, waited_ms);
  return true;
}

/// Answers what can be answered now. The next tick goes on if there is more than one can do.
void LeaderLeases::answer_questions() {
  revokes_.applied(position_.applied);
  if (waiting_questions_.empty()) return;
  if (std::exchange(lease_looks_ms_, boot_ms_) != boot_ms_) lease_looks_ = 0;
  const auto core = core_.summary();
  const bool leads = core.role == raft::Role::kLeader;
  const bool counts = lessor_.leads() && leases_of_ == core.term;
  for (auto at = waiting_questions_.begin(); at != waiting_questions_.end();) {
    const auto [barrier, size, request] = *at;
    if (!leads) {
      at = waiting_questions_.erase(at);
      host_.fail(request, core.leader ? Code::kNotLeader : Code::kNoLeader, "", core.leader);
      continue;
    }
    if (barrier > position_.applied || !counts || lease_looks_ >= kLooksInTick) break;
    Pending& pending = questions_.at(request);
    if (!ask_for_leases(pending)) {
      ++at;
      continue;
    }
    at = waiting_questions_.erase(at);
    RequestOutcome outcome;
    outcome.leases = std::move(pending.times);
    outcome.is_read = true;
    outcome.header = host_.header(core.term);
    host_.finish(request, std::move(outcome));
  }
}

/// Starts or stops the counting when leadership changes.
void LeaderLeases::follow_leadership() {
  const auto core = core_.summary();
  // A leader counts only once the first entry of its term is applied, since it may not know all
  // leases before. That entry is applied if the last applied entry is of this term.
  const bool leads =
      core.role == raft::Role::kLeader && position_.term == core.term && !host_.has_retired();
  if (!leads) {
    lessor_.follow();
  } else if (!lessor_.leads() || leases_of_ != core.term) {
    leases_of_ = core.term;
    checkpoint_at_ = base::Index();
    lessor_.lead(boot_ms_, tenure_ms_);
  }
}

/// boot_ms_ lags by up to a tick, so a renewal may have come that much later than the lessor knows.
/// Time runs out by this clock, which allows for that.
std::uint64_t LeaderLeases::clock_ms() const {
  return boot_ms_ - std::min<std::uint64_t>(boot_ms_, tick_ms_);
}

/// A majority has acknowledged the entry of this write after it came in. That proves that this
/// member still led, as a round of heartbeats would. So the answer confirms a renewal of the
/// session's leases.
void LeaderLeases::confirm_write(Request request, base::SessionId session, RequestOutcome outcome) {
  if (lessor_.leads()) lessor_.renew(session, boot_ms_);
  if (!lessor_.has_checkpoint(session)) return host_.finish(request, std::move(outcome));
  if (lessor_.leads()) return renewing_writes_.push_back({request, session, std::move(outcome)});
  host_.fail(request, Code::kLeadershipLost,
             "the next leader must renew the leases of this session", core_.summary().leader);
}

void LeaderLeases::confirm_renewals() {
  for (auto& [request, session, outcome] : std::exchange(renewing_writes_, {}))
    confirm_write(request, session, std::move(outcome));
  answer_questions();
}

/// Runs at the end of each turn, since renewals wait for it. A commit is enough: they do not wait
/// for apply.
void LeaderLeases::follow_checkpoints() {
  if (position_.cluster_version < kv::kLeaseCheckpoints) return;
  follow_leadership();
  if (!lessor_.leads()) return;
  if (checkpoint_at_ && core_.summary().commit >= checkpoint_at_) {
    checkpoint_at_ = base::Index();
    lessor_.checkpointed(true);
    confirm_renewals();
  }
  if (boot_ms_ < checkpoint_after_ms_) return;
  kv::Checkpoint checkpoint{leases_of_, lessor_.take_checkpoints(clock_ms())};
  if (checkpoint.leases.empty()) return;
  host_.propose_checkpoint(std::move(checkpoint));
}

void LeaderLeases::take_checkpoint_outcome(const raft::ProposalOutcome& outcome) {
  const bool appended = outcome.code == Code::kOk;
  checkpoint_at_ = appended ? outcome.index : base::Index();
  if (appended) return;
  lessor_.checkpointed(false);
  checkpoint_after_ms_ = boot_ms_ + tick_ms_;
}

/// Runs at each tick and after entries were applied. Proposes the end of leases that have run out.
void LeaderLeases::count() {
  follow_leadership();
  confirm_renewals();
  if (!lessor_.leads() || boot_ms_ < expires_from_ms_) return;
  std::vector<kv::LeaseGrant> due = lessor_.due(clock_ms());
  if (due.empty()) return;
  host_.propose_expiry({leases_of_, std::move(due)});
}

}  // namespace server
