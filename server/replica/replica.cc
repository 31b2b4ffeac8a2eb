// Replica, part 1: time, the effects of the core's steps, and the results of the ports. Each input
// is one step of the core. Votes and acknowledgements are promises about what is on the disk. So
// this file holds such messages back until the log has synced what they promise. The protocol
// itself is in raft/. Loop thread.
#include "server/replica/replica.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "server/replica/cluster_id.h"
#include "server/replica/log_terms.h"
#include "storage/codec.h"

namespace server {
namespace {

using base::Code;
using base::Index;
using base::Status;
using base::Term;

constexpr std::uint64_t kCutEveryMs = 1000;
/// While a member still needs its beginning, the log may grow to this many times
/// ReplicaOptions::log_bytes.
constexpr std::uint64_t kLogPatience = 4;
/// How long a shutdown waits for pending requests before it gives up leadership.
constexpr std::uint64_t kDrainMs = 500;
/// A follower applies committed entries at most this late, and at most so many at once.
constexpr std::uint64_t kHeldMs = 20;
constexpr std::size_t kHeldEntries = 2000;
constexpr std::size_t kHeldBytes = 256 << 10;

constexpr char kNewDirectory[] =
    "this member has a new data directory, and has not received the cluster's data: ask another "
    "one";

raft::Options with_ticks(raft::Options options, std::uint32_t tick_ms) {
  options.tick_ms = tick_ms;
  return options;
}

}  // namespace

bool hides_state(const raft::CoreSummary& core) {
  // A leader that was removed still leads until its successor does.
  const bool removed = core.removed && core.role != raft::Role::kLeader;
  return core.quarantined || core.needs_snapshot || removed;
}

Status why_state_is_hidden(const raft::CoreStatus& core) {
  if (!hides_state(core)) return Status::ok();
  if (core.quarantined) return {Code::kQuarantined, core.quarantine_reason};
  if (core.needs_snapshot) {
    return {Code::kUnavailable, "the state of this member has lost data, and waits for a snapshot"};
  }
  if (core.awaits_data) return {Code::kUnavailable, kNewDirectory};
  return {Code::kUnavailable, "this member was removed from the cluster: ask another one"};
}

Status why_no_stale_reads(const raft::CoreStatus& core) {
  if (hides_state(core) || !core.awaits_data) return why_state_is_hidden(core);
  return {Code::kUnavailable, kNewDirectory};
}

Replica::Replica(ReplicaOptions options, raft::Options core_options, raft::Recovered recovered,
                 kv::Position position, ReplicaPorts ports)
    : options_(options),
      ports_(ports),
      self_(core_options.self),
      election_ticks_(core_options.election_ticks),
      proof_ms_(std::uint64_t{3} * core_options.check_quorum_ticks * options.tick_ms),
      max_cluster_version_(core_options.max_cluster_version),
      last_write_(recovered.entries, changes_data),
      core_(with_ticks(std::move(core_options), options.tick_ms), recovered),
      position_(std::move(position)),
      began_empty_(recovered.metas.empty()),
      durable_(recovered.durable_ordinal),
      handed_(recovered.applied) {
  CHECK(ports_.log && ports_.apply && ports_.snapshots && ports_.transport && ports_.clients &&
        ports_.trace);
  CHECK(options_.tick_ms > 0);
  CHECK(position_.applied == recovered.applied, "the position is the one that was recovered with");
  cluster_ = own_cluster_id(core_.status().configuration, position_.applied, options_.cluster);
}

// ---- Time ----

void Replica::advance(std::uint64_t boot_ms, std::uint64_t wall_ms,
                      std::optional<health::ClockVerdict> agreed) {
  time_.set_clocks(boot_ms, wall_ms, agreed);
  if (!started_) {
    started_ = true;
    boot_ms_ = boot_ms;
    next_cut_ms_ = boot_ms + kCutEveryMs;
    next_scrub_ms_ = boot_ms + options_.scrub_every_ms;
    return;
  }
  CHECK(boot_ms >= boot_ms_ || boot_ms_ - boot_ms < options_.tick_ms,
        "the boot-time clock never goes back");
  if (boot_ms < boot_ms_ + options_.tick_ms) return;
  const std::uint64_t ticks = (boot_ms - boot_ms_) / options_.tick_ms;
  boot_ms_ += ticks * options_.tick_ms;
  // Renewals could not be confirmed while this leader waited for the CPU. They get that time back.
  if (ticks > election_ticks_)
    leases_.end_none_for(std::min<std::uint64_t>(ticks * options_.tick_ms, cpu_wait_ms_));
  if (core_.summary().leader) led_ms_ += ticks * options_.tick_ms;
  time_.bound_stamps();
  step(raft::Tick{static_cast<std::uint32_t>(std::min<std::uint64_t>(ticks, UINT32_MAX)),
                  ports_.transport->take_lanes(), cpu_wait_ms_ / options_.tick_ms});
  resign_if_drained();
  try_held_changes();
  time_.fail_late_reads();
  if (is_fenced()) return;  // its data stay as they are
  time_.follow_jumps(boot_ms);
  leases_.count();
  scrub_if_due();
  if (boot_ms >= next_cut_ms_) {
    next_cut_ms_ = boot_ms + kCutEveryMs;
    cut_log();
  }
}

std::uint32_t Replica::idle_ms() const {
  const std::uint32_t idle_ms = core_.idle_ticks() * options_.tick_ms;
  const bool works = !later_writes_.empty() || !queued_writes_.empty() || draining_ ||
                     time_.is_wanted() || leases_.is_due_within(idle_ms);
  return works ? options_.tick_ms : idle_ms;
}

/// Proposes a kv::Scrub, at which the members compare their states, if it is time. Every member
/// measures the time since the last one, so a new leader keeps the rhythm.
void Replica::scrub_if_due() {
  if (options_.scrub_every_ms == 0 || failed_ || boot_ms_ < next_scrub_ms_) return;
  if (core_.summary().role != raft::Role::kLeader) return;
  next_scrub_ms_ = boot_ms_ + options_.scrub_every_ms;
  propose_own(kv::Scrub{}, /*goes_first=*/false);
}

/// Up to where to cut the log. Usually that is as far as every member has the entries. If the log
/// has become far too large, only its newest part is kept. But entries after a snapshot that is on
/// its way to a follower stay, because the follower needs them next (cut_limit).
Index Replica::cut_target(const raft::CoreStatus& core) const {
  if (ports_.log->size_bytes() <= kLogPatience * options_.log_bytes) return core.cut_floor;
  std::uint64_t kept_bytes = 0;
  Index index = core.last;
  for (; index >= core.first && kept_bytes < options_.log_bytes; index = index.previous()) {
    kept_bytes += core_.meta_at(index)->size_bytes;
  }
  return std::max(core.cut_floor, std::min(index, core.cut_limit));
}

/// Cuts off the beginning of the log. Only entries whose effects are durable in the state may go:
/// after a crash, the log is what repeats the others.
void Replica::cut_log() {
  if (failed_ || cut_in_flight_ || ports_.log->size_bytes() <= options_.log_bytes) return;
  const raft::CoreStatus core = core_.status();
  if (core.last <= core.first) return;
  if (!core.durable) return;  // no entry is on the disk yet
  // The last entry on the disk must stay. It may be well below the core's last entry, which the log
  // may not have written yet.
  const Index wanted = std::min({cut_target(core), core.durable.previous(), core.last.previous()});
  // The core may not know yet of what apply has just done.
  const Index through = std::min({wanted, ports_.apply->durable_applied(), core.applied});
  if (wanted < core.first) return;
  // The state is not durable far enough. Once it is, the next call cuts the log.
  if (through < core.first) return ports_.apply->flush();
  const auto meta = core_.meta_at(through);
  CHECK(meta.has_value(), "an index between first and last has a term and a hash");
  cut_in_flight_ = true;
  ports_.log->cut({through, meta->term, meta->hash});
}

void Replica::completed(raft::LogCut cut) {
  cut_in_flight_ = false;
  step(cut);
  if (auto installed = std::exchange(installed_, std::nullopt)) end_install(std::move(*installed));
}

// ---- Effects of a step, and results of the ports ----

void Replica::complete(Completion completion) {
  std::visit([this](auto& each) { completed(std::move(each)); }, completion);
}

void Replica::send(raft::Message message) {
  message.cluster = cluster_;
  ports_.transport->send(std::move(message));
}

void Replica::dispatch(raft::Output output) {
  for (const auto& event : output.trace) {
    ports_.trace->trace(event);
    if (!moving_.empty()) follow_moves(event);
  }
  if (output.configuration) {
    cluster_ = own_cluster_id(*output.configuration, position_.applied, options_.cluster);
    ports_.transport->members_changed(*output.configuration);
  }
  // Goes to the log before this step's other writes, so that no restart finds those without the
  // quarantine.
  if (output.quarantine) {
    ports_.log->quarantine(std::move(*output.quarantine));
    deferred_.clear();  // a member in quarantine may not vote or acknowledge
  }
  if (output.reopen) ports_.log->reopen(std::move(*output.reopen));
  for (auto& request : output.persist) {
    leases_.note_revokes(request);
    if (!failed_) ports_.log->append(std::move(request));
  }
  for (auto& message : output.send) send(std::move(message));
  for (auto& [after, message] : output.send_once_persisted) {
    deferred_.emplace(after, std::move(message));
  }
  for (auto& load : output.loads) ports_.log->load(std::move(load));
  for (const auto peer : output.snapshot_drops) ports_.snapshots->drop(peer);
  for (auto& read : output.snapshot_reads) ports_.snapshots->read(std::move(read));
  for (auto& store : output.snapshot_stores) ports_.snapshots->store(std::move(store));
  hand_to_apply(std::move(output.apply));
  if (output.install_snapshot || !may_apply_late()) apply_held();
  if (output.install_snapshot) ports_.snapshots->install(std::move(*output.install_snapshot));
  time_.want(output.wanted_time);
  take_proposal_outcomes(output.outcomes);
  take_read_outcomes(output.reads);
}

void Replica::completed(raft::Persisted persisted) {
  if (failed_) return;
  CHECK(persisted.ordinal >= durable_, "ordinals become durable in order");
  durable_ = persisted.ordinal;
  const auto end = deferred_.upper_bound(durable_);
  for (auto at = deferred_.begin(); at != end; ++at) {
    const auto next = std::next(at);
    if (next == end || !raft::includes(next->second, at->second)) send(std::move(at->second));
  }
  deferred_.erase(deferred_.begin(), end);
  step(persisted);
}

void Replica::completed(const LogFailed& failed) {
  if (failed_) return;
  CHECK(!failed.status.is_ok());
  failed_ = true;
  deferred_.clear();
  step(raft::PersistFailed{});
  fail_everything();
}

/// Ends all requests after a write of the log has failed. Those that may be in the log have an
/// unknown outcome, because another member may still commit them. The others had no effect.
void Replica::fail_everything() {
  queued_writes_.clear();
  queued_reads_.clear();
  time_.stop_waiting();
  appended_.clear();
  waiting_reads_.clear();
  leases_.stop_waiting();
  held_changes_.clear();
  founders_.clear();
  changing_.clear();
  moving_.clear();
  std::vector<std::pair<Request, Code>> left;
  for (const auto& [request, pending] : pending_) {
    // The apply thread still answers the reads that it has.
    if (pending.stage == Stage::kInApply) continue;
    const bool unknown = !pending.reads() && pending.stage != Stage::kQueued;
    left.emplace_back(request, unknown ? Code::kLeadershipLost : Code::kUnavailable);
  }
  std::sort(left.begin(), left.end());
  for (const auto& [request, code] : left) {
    fail(request, code, "this member's log has failed", core_.summary().leader);
  }
}

// ---- Apply ----

void Replica::hand_to_apply(std::vector<raft::EntryPtr> entries) {
  if (entries.empty()) return;
  const Index last = held_.empty() ? handed_ : held_.back()->index;
  CHECK(entries.front()->index == last.next(), "entries are applied without a gap, each once");
  if (held_.empty()) held_since_ms_ = boot_ms_;
  for (auto& entry : entries) {
    held_bytes_ += entry->size_bytes();
    held_.push_back(std::move(entry));
  }
}

/// Whether the entries in held_ may wait for more. Nobody but a reader needs the state of a
/// follower, and to apply many entries at once costs much less than to wake apply for each.
bool Replica::may_apply_late() const {
  return core_.summary().role == raft::Role::kFollower && pending_.empty() &&
         held_.size() < kHeldEntries && held_bytes_ < kHeldBytes &&
         boot_ms_ < held_since_ms_ + kHeldMs && !ports_.apply->watched();
}

/// When the first watch begins, the leader does not know yet that anybody waits here.
void Replica::follow_watches() {
  if (std::exchange(is_watched_, ports_.apply->watched()) || !is_watched_) return;
  apply_held();
  const raft::CoreSummary core = core_.summary();
  if (core.role == raft::Role::kFollower && core.commit < core.last)
    step(raft::ReadBarrier{{kCommitRequest}});
}

void Replica::apply_held() {
  if (held_.empty()) return;
  handed_ = held_.back()->index;
  held_bytes_ = 0;
  ports_.apply->apply(std::exchange(held_, {}), durable_);
  start_waiting_reads();
}

void Replica::completed(EntriesApplied applied) {
  auto& [entries, replies, position, changed_rights] = applied;
  CHECK(!entries.empty() && entries.size() == replies.size(), "one reply an entry");
  CHECK(position.applied == entries.back()->index);
  if (position.term != position_.term) leases_.set_tenure(std::exchange(led_ms_, 0));
  position_ = std::move(position);
  leases_.follow_leadership();
  time_.observe_position();
  time_.release_reads();
  applied_entries_ += entries.size();
  const Term term = core_.summary().term;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    answer_write(*entries[i], std::move(replies[i]), term);
    if (entries[i]->kind == raft::EntryKind::kCommand && storage::is_scrub(entries[i]->payload)) {
      next_scrub_ms_ = boot_ms_ + options_.scrub_every_ms;
    }
    if (entries[i]->kind == raft::EntryKind::kConfiguration) finish_changes(*entries[i], term);
  }
  step(raft::Applied{position_.applied});
  leases_.count();
}

void Replica::answer_write(const raft::Entry& entry, kv::Reply reply, Term term) {
  const auto at = appended_.find(entry.index);
  if (at == appended_.end()) return;
  const Request request = at->second;
  appended_.erase(at);
  if (pending_.at(request).term != entry.term) {
    return fail(request, Code::kSuperseded, "another leader's entry took its place",
                core_.summary().leader);
  }
  if (pending_.at(request).kind == Kind::kMembers) return step_of_change(request, entry, term);
  RequestOutcome outcome;
  outcome.reply = std::move(reply);
  outcome.header = header(term);
  leases_.confirm_write(request, pending_.at(request).session, std::move(outcome));
}

// ---- Snapshots ----

void Replica::completed(StateReplaced replaced) {
  if (cut_in_flight_) {
    installed_ = std::move(replaced);
  } else {
    end_install(std::move(replaced));
  }
}

/// The state has jumped to the snapshot's entry. Reads that waited for an entry before it can
/// start. For writes that were appended before it, the outcome is unknown: this member has not
/// applied their entries itself.
void Replica::end_install(StateReplaced replaced) {
  const Index index = replaced.snapshot.index;
  CHECK(replaced.position.applied == index && index > handed_,
        "a snapshot moves the state forward");
  handed_ = applied_from_ = index;
  position_ = std::move(replaced.position);
  time_.observe_position();
  while (!appended_.empty() && appended_.begin()->first <= index) {
    const Request request = appended_.begin()->second;
    appended_.erase(appended_.begin());
    fail(request, Code::kLeadershipLost,
         "this member got a snapshot instead of the entry, and cannot tell what came of it",
         core_.summary().leader);
  }
  step(raft::SnapshotInstalled{std::move(replaced.snapshot)});
  // A change of the membership that was under way may have ended inside the snapshot.
  if (const auto core = core_.status(); !core.configuration.joint()) {
    for (const Request request : std::exchange(changing_, {})) {
      finish_members(request, core.configuration, core.term);
    }
  }
  time_.release_reads();
  start_waiting_reads();
}

// ---- The rest ----

void Replica::drain() {
  if (draining_) return;
  later_writes_due_ms_ = 0;
  pump();
  draining_ = true;
  resign_at_ms_ = boot_ms_ + kDrainMs;
  resign_if_drained();
}

void Replica::fence(std::string reason) {
  fenced_ = std::move(reason);
  resign_if_drained();
}

/// Gives up leadership once no request is pending, so that clients get definite answers, or once
/// the time for that is over.
void Replica::resign_if_drained() {
  if ((!draining_ && !is_fenced()) || resigned_) return;
  if (!pending_.empty() && boot_ms_ < resign_at_ms_) return;
  const std::string reason(is_fenced() ? "fenced by a newer generation" : kShuttingDown);
  // The core first looks for a successor, for at most T.
  step(raft::StepDown{reason});
  if (core_.summary().role == raft::Role::kLeader) return;
  resigned_ = true;
  if (is_fenced()) return step(raft::SelfAssessment{.reason = "", .barred = reason});
  // Calls this member unfit, so that it does not campaign again before the process ends.
  step(raft::SelfAssessment{false, reason});
}

void Replica::assess(raft::SelfAssessment assessment) {
  if (!resigned_) step(std::move(assessment));
}

void Replica::disowned(base::MemberId by) {
  step(raft::Disowned{by});
}

void Replica::yield_leadership(base::MemberId to, std::string reason, std::uint32_t patience_ms,
                               std::uint32_t catch_up_ms) {
  if (core_.summary().role != raft::Role::kLeader) return;
  step(raft::TransferLeadership{kOwnRequest, to, std::move(reason), patience_ms / options_.tick_ms,
                                catch_up_ms / options_.tick_ms});
}

ReplicaStatus Replica::status() const {
  ReplicaStatus status;
  status.core = core_.status();
  status.cluster = cluster_;
  status.terms = newest_terms(core_);
  if (resigned_ && status.core.stall_cause == raft::StallCause::kUnfit) status.core.stalled = false;
  status.position = position_;
  status.pending_requests = pending_.size();
  status.log_bytes = ports_.log->size_bytes();
  status.draining = draining_;
  status.fenced = fenced_;
  if (!cluster_) {
    status.cannot_found = why_cannot_found();
    status.callers = calling_stores_.names(boot_ms_);
  }
  if (is_fenced()) status.core.leader = {};  // so no call is forwarded
  status.full_reason = full_reason_;
  status.time_ahead = time_.time_ahead();
  status.applied_entries = applied_entries_;
  status.proposals = proposals_;
  status.failed_proposals = failed_proposals_;
  status.failed_reads = failed_reads_;
  status.applied_from = applied_from_;
  status.last_write = last_write_;
  status.leases = leases_.lessor().size();
  status.expired_leases = leases_.lessor().expired();
  return status;
}

}  // namespace server
