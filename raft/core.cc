// The frame around the protocol: takes each input to its handler, and at the end of each step
// collects what is to be written, applied and sent.
//
// Invariant: a vote, a request for votes or an acknowledgement is sent only once the term, the vote
// and the entries that it rests on are durable (release_messages).
#include "raft/core.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/impl.h"

namespace raft {
namespace {

/// The most messages that may wait for a log write. If the disk hangs, further ones are dropped:
/// Raft can lose any message.
constexpr std::size_t kDeferredMessages = 1024;
/// The most that apply is given before it reports back. It is enough to keep apply busy. A larger
/// piece would take so long that a replay after a restart would look like a stall.
constexpr std::size_t kApplyingBytes = std::size_t{1} << 20;

}  // namespace

Core::Core(Options options, Recovered recovered)
    : impl_(std::make_unique<Impl>(std::move(options), std::move(recovered))) {}
Core::~Core() = default;
Core::Core(Core&&) noexcept = default;
Core& Core::operator=(Core&&) noexcept = default;

Output Core::step(Input input) {
  return impl_->step(std::move(input));
}

Index Core::match(MemberId peer) const {
  return impl_->match(peer);
}
std::uint32_t Core::idle_ticks() const {
  return impl_->idle_ticks();
}
CoreSummary Core::summary() const {
  return impl_->summary();
}

CoreStatus Core::status() const {
  return impl_->status();
}
std::optional<EntryMeta> Core::meta_at(Index index) const {
  return impl_->meta_at(index);
}

Core::Impl::Impl(Options options, Recovered recovered)
    : options_(std::move(options)),
      random_(options_.seed),
      log_(recovered.marker, std::move(recovered.metas), recovered.entries, recovered.applied_time),
      persistence_(options_.opening, recovered.durable_ordinal, recovered.hard_state, log_.last()),
      recovered_ordinal_(recovered.recovered_ordinal),
      earlier_openings_(std::move(recovered.earlier_openings)),
      hard_state_(recovered.hard_state),
      log_reaches_state_(recovered.applied.next() >= log_.first()),
      quarantined_(recovered.quarantined),
      quarantine_reason_(std::move(recovered.quarantine_reason)) {
  CHECK(options_.heartbeat_ticks > 0 && options_.election_ticks > options_.heartbeat_ticks,
        "heartbeats come more often than elections");
  CHECK(recovered.applied <= log_.last(),
        "what was applied is in the log, or the log restarted there");
  CHECK(!log_reaches_state_ || log_.cached_from() <= recovered.applied.next(),
        "the payloads above applied are given");
  // Only committed entries are ever cut away or applied.
  commit_ = std::max(recovered.applied, log_.first().previous());
  apply_asked_ = applied_ = recovered.applied;
  configurations_.push_back({recovered.applied, std::move(recovered.configuration)});
  for (const EntryPtr& entry : recovered.entries) {
    if (entry->kind != EntryKind::kConfiguration || entry->index <= applied_) continue;
    std::optional<Configuration> decoded = decode_configuration(entry->payload);
    CHECK(decoded.has_value(), "a configuration in the log that nobody can have written");
    configurations_.push_back({entry->index, std::move(*decoded)});
  }
  // A restore and a conversion leave a state that no entry binds yet.
  has_data_ = binds_self(configuration()) || binds_self(configurations_.front().configuration) ||
              (applied_ && configuration().unbound());
  configuration_changed();
  output_.configuration.reset();  // the owner knows it: it is in `recovered`
  reset_election_timer();
}

Output Core::Impl::step(Input input) {
  const Counters before = counters();
  std::visit([this](auto& each) { on(each); }, input);
  finish_step();
  check_step(before, counters(), output_);
  return std::exchange(output_, Output());
}

bool Core::Impl::binds_self(const Configuration& which) const {
  const Member* self = which.find(options_.self);
  return self != nullptr && self->incarnation == options_.incarnation;
}

// ---- Inputs ----

void Core::Impl::on(const Tick& tick) {
  if (failed_) return;
  note_lanes(tick.lanes);
  cpu_wait_ = tick.cpu_wait;
  if (tick.count > options_.election_ticks) {
    const bool waited = leader() != nullptr && tick.count - options_.election_ticks <= cpu_wait_;
    return waited ? tick_once() : slept(tick.count);
  }
  for (std::uint32_t i = 0; i < tick.count; ++i) tick_once();
}

/// With an equal chain hash the logs are equal up to there. A leader that is known tells it anyway.
void Core::Impl::on(const KnownCommit& known) {
  if (failed_ || quarantined_ || known_leader()) return;
  if (known.index > commit_ && known.index <= log_.last() &&
      log_.hash_at(known.index) == known.hash)
    commit_to(known.index);
}

/// A large message fills a narrow link, and heartbeats are then late or lost. So its bytes count as
/// a sign of life. The kernel goes on sending for a process that has stopped or ended, but its
/// liveness link is then down, or soon will be.
void Core::Impl::note_lanes(const std::vector<BulkLane>& lanes) {
  lanes_ = lanes;
  for (const BulkLane& each : lanes) {
    if (!peers_.contains(each.peer)) continue;
    if (each.sending && leader() != nullptr) leader()->progress.at(each.peer).receiving();
    if (!each.receiving) continue;
    if (incoming_ && incoming_->from == each.peer) incoming_->silent_ticks = 0;
    if (!links_up_.contains(each.peer)) continue;
    Follower* self = follower();
    if (self != nullptr && self->leader == each.peer && !self->withdrawn) {
      self->silent_ticks = election_ticks_ = 0;
    }
    const auto* pre = std::get_if<PreCandidate>(&role_);
    if (pre != nullptr && pre->pull && pre->pull->from == each.peer) election_ticks_ = 0;
  }
}

BulkLane Core::Impl::lane(MemberId peer) const {
  const auto found = std::ranges::find(lanes_, peer, &BulkLane::peer);
  return found == lanes_.end() ? BulkLane{peer} : *found;
}

void Core::Impl::tick_once() {
  for (auto& [id, peer] : peers_) ++peer.silent_ticks;
  stall_.log.tick(persistence_.pending(), age_at_others(&ProgressReport::log_pending_ticks));
  stall_.apply.tick(apply_asked_ > applied_, age_at_others(&ProgressReport::apply_pending_ticks));
  if (apply_load_ticks_ > 0) --apply_load_ticks_;
  review_health();
  tick_quarantine();
  tick_incoming();
  tick_reads();
  if (leader() != nullptr) {
    tick_leader();
  } else {
    tick_election();
  }
}

/// The process did not run for longer than an election timeout. Others may have elected a leader
/// meanwhile, so a leader or candidate steps down. A follower waits for a new election timeout: its
/// leader may have spoken while this process could not listen. The time does not count as a stall,
/// since log and apply did not run either.
void Core::Impl::slept(std::uint32_t ticks) {
  for (auto& [id, peer] : peers_) peer.silent_ticks += ticks;
  const std::string why = "slept for " + milliseconds(ticks);
  if (follower() == nullptr) {
    become_follower(term(), MemberId(), why);
  } else {
    follower()->silent_ticks += ticks;
  }
  reset_election_timer();
}

void Core::Impl::on(const Receive& receive_input) {
  has_waiters_ = receive_input.has_waiters;
  if (!failed_) receive(receive_input.message);
}

/// Messages that were in flight when the connection broke may be lost. So the leader sends them
/// again at once, and does not wait until the answers are late. The bulk lane may have stayed open.
void Core::Impl::on(const LinkUp& link) {
  links_up_.insert(link.peer);
  Leader* lead = leader();
  if (failed_ || lead == nullptr || !peers_.contains(link.peer)) return;
  if (!lane(link.peer).in_flight) lead->progress.at(link.peer).resend();
  replicate(link.peer);
}

void Core::Impl::on(const LinkDown& link) {
  links_up_.erase(link.peer);
  if (failed_ || !peers_.contains(link.peer)) return;
  if (Leader* lead = leader()) {
    if (!lane(link.peer).in_flight) lead->progress.at(link.peer).resend();
  } else {
    lose_leader(link.peer);
  }
}

void Core::Impl::on(Propose& propose) {
  Leader* lead = leader();
  bool appended = false;
  for (Proposal& proposal : propose.proposals) {
    ProposalOutcome outcome{proposal.id, refusal_code(), Term(), Index()};
    if (lead != nullptr && lead->handover_reason) {
      // The client then tries again until it finds the next leader.
      outcome.code = base::Code::kNotLeader;
    } else if (lead != nullptr && !proposal.urgent &&
               (lead->uncommitted_bytes > options_.uncommitted_bytes ||
                (lead->planned && !lead->planned->catch_up.admits(proposal.payload.size())))) {
      outcome.code = base::Code::kOverloaded;
    } else if (lead != nullptr) {
      append_own(EntryKind::kCommand, proposal.stamp, std::move(proposal.payload));
      lead->proposals.push_back({proposal.id, log_.last()});
      outcome = {proposal.id, base::Code::kOk, term(), log_.last()};
      appended = true;
    }
    output_.outcomes.push_back(outcome);
  }
  if (appended) replicate_all();
}

/// Votes and entries that have just become durable may complete an election or a commit.
void Core::Impl::on(const Persisted& persisted) {
  const bool voting = writes_vote();
  if (failed_ || !persistence_.complete(persisted.ordinal)) return;
  stall_.log.completed();
  // The other voters write term and vote, too, perhaps behind another write.
  if (voting && !writes_vote()) election_timeout_ += 2 * stall_.log.last();
  while (!deferred_.empty() && deferred_.front() <= persisted.ordinal) deferred_.pop_front();
  on_quarantine_ended();
  end_quarantine_when_repaired();
  review_health();
  if (std::holds_alternative<Candidate>(role_)) count_votes();
  if (leader() == nullptr) return;
  advance_commit();
  leave_when_caught_up();
}

/// Unlike a stalled leader, this one asks nobody to take over, since a failed core sends nothing
/// any more. The process ends, and the followers notice that its connections are closed.
void Core::Impl::on(const PersistFailed&) {
  if (failed_) return;
  become_follower(term(), MemberId(), "a log write failed");
  failed_ = true;
}

/// The follower may have moved on while its entries were loaded, and the log may have changed. So
/// the entries are sent only if they are still what the follower needs next, and still in the log.
void Core::Impl::on(const Loaded& loaded) {
  if (failed_) return;
  if (loaded.peer == options_.self) return take_checked(loaded);
  if (!loaded.peer) return take_to_apply(loaded);
  Leader* lead = leader();
  if (lead == nullptr || !lead->progress.contains(loaded.peer)) return;
  Progress& progress = lead->progress.at(loaded.peer);
  // A load that failed would probably fail again at once, so the next one waits a while.
  progress.load_ended(loaded.entries.empty() ? options_.heartbeat_ticks : 0);
  bool usable = !loaded.entries.empty() && progress.state() == Progress::State::kReplicate &&
                progress.next() == loaded.from &&
                progress.may_send(options_.window_messages, options_.window_bytes);
  Index expected = loaded.from;
  for (const EntryPtr& entry : loaded.entries) {
    usable = usable && entry->index == expected && expected >= log_.first() &&
             expected <= log_.last() && log_.hash_at(expected) == entry->hash;
    expected = expected.next();
  }
  if (usable) send_entries(loaded.peer, progress, loaded.from, loaded.entries);
  replicate(loaded.peer);
}

void Core::Impl::on(const Applied& applied) {
  CHECK(applied.index <= apply_asked_, "applied what was never handed out");
  stall_.apply.completed();
  if (applied.index <= applied_) return;
  for (Index i = applied_.next(); i <= applied.index; i = i.next()) {
    unapplied_bytes_ -= log_.size_at(i);
    applying_bytes_ -= log_.size_at(i);
  }
  applied_ = applied.index;
  // An applied entry is never truncated, so no configuration before it can come back into force.
  while (configurations_.size() > 1 && configurations_[1].index <= applied_) {
    configurations_.erase(configurations_.begin());
  }
  review_health();
}

void Core::Impl::on(const LogCut& cut) {
  CHECK(cut.through <= applied_, "the log is cut below what is applied");
  CHECK(cut.through <= persistence_.durable_index(), "the log is cut below what is durable");
  log_.cut(cut.through);
}

void Core::Impl::on(const SelfAssessment& assessment) {
  stall_.fit = assessment.fit;
  stall_.unfit_reason = assessment.reason;
  stall_.slow = assessment.slow;
  stall_.barred = assessment.barred;
  if (!failed_) review_health();
}

void Core::Impl::on(const StepDown& step_down) {
  Leader* lead = leader();
  // A transfer to one named member may still fail and leave this leader in office. So a StepDown
  // replaces it.
  if (lead == nullptr || (lead->handover_reason && !lead->requested_successor)) return;
  lead->requested_successor = MemberId();
  stop_writes(step_down.reason);
  leave_when_caught_up();
}

// ---- Sending ----

Core::Impl::Outgoing& Core::Impl::send(MemberId to, MessageBody body) {
  Message message;
  message.from = options_.self;
  message.to = to;
  message.incarnation = options_.incarnation;
  message.opening = options_.opening;
  message.durable = persistence_.durable_ordinal();
  message.recovered = recovered_ordinal_;
  if (!answered_by_.contains(to)) message.earlier_openings = earlier_openings_;
  message.repairs = repairs_;
  message.term = term();
  message.body = std::move(body);
  outgoing_.push_back({std::move(message), Index()});
  return outgoing_.back();
}

void Core::Impl::reply(const Message& to, MessageBody body, Index on_index) {
  Outgoing& out = send(to.from, std::move(body));
  out.message.to_opening = to.opening;
  out.on_index = on_index;
}

void Core::Impl::trace(TraceKind kind, Index index, MemberId peer, std::string detail) {
  output_.trace.push_back({kind, term(), index, peer, std::move(detail)});
}

// ---- The end of a step ----

void Core::Impl::finish_step() {
  founds_ = founds_ && !log_.last();
  has_data_ = has_data_ || binds_self(configurations_.front().configuration);
  if (!failed_) {
    if (std::optional<PersistRequest> request = persistence_.take(term(), log_.last())) {
      output_.persist.push_back(std::move(*request));
    }
    if (leader() != nullptr) announce_commit();
    hand_to_apply();
    hand_to_install();
    release_messages();
  }
  outgoing_.clear();
  // If the state lacks entries before the log, nothing can be applied until a snapshot comes. That
  // may take long, so the entries wait on the disk. load_to_apply() fetches them afterwards.
  const Index needed = log_reaches_state_ ? applied_ : log_.last();
  log_.evict(std::min(needed, persistence_.durable_index()).next(), options_.cache_bytes);
  note_leader();
}

/// Entries may be applied before they are durable in the log of this member, since they are durable
/// on a majority. But the term must be durable: the state records it, and a state with a higher
/// term than the log looks like a log that lost data.
void Core::Impl::hand_to_apply() {
  if (!log_reaches_state_ || !persistence_.hard_state_durable()) return;
  if (incoming_ && incoming_->installing) return;
  while (apply_asked_ < commit_ && applying_bytes_ < kApplyingBytes) {
    const Index next = apply_asked_.next();
    if (next < log_.cached_from()) return load_to_apply();
    hand_to_apply(log_.entry_at(next));
  }
}

void Core::Impl::hand_to_apply(const EntryPtr& entry) {
  apply_asked_ = entry->index;
  applying_bytes_ += log_.size_at(entry->index);
  output_.apply.push_back(entry);
}

/// After a snapshot, the entries that follow on it may be only on the disk.
void Core::Impl::load_to_apply() {
  if (apply_load_ticks_ > 0) return;
  apply_load_ticks_ = options_.stall_ticks;
  const Index to = std::min(commit_, log_.cached_from().previous());
  output_.loads.push_back({MemberId(), apply_asked_.next(), to, options_.append_bytes});
}

/// Another snapshot may have come meanwhile, or the log may have changed. So each entry is applied
/// only if it is still the next one.
void Core::Impl::take_to_apply(const Loaded& loaded) {
  // A load that failed would probably fail again at once, so the next one waits a while.
  apply_load_ticks_ = loaded.entries.empty() ? options_.heartbeat_ticks : 0;
  if (!log_reaches_state_ || (incoming_ && incoming_->installing)) return;
  // The term may have changed since the load was asked for. hand_to_apply() then asks again.
  if (!persistence_.hard_state_durable()) return;
  for (const EntryPtr& entry : loaded.entries) {
    if (entry->index != apply_asked_.next() || entry->index > commit_) continue;
    if (entry->hash != log_.hash_at(entry->index)) return;
    hand_to_apply(entry);
  }
}

/// The only place where messages leave. Each waits until the newest term and vote are durable, and
/// an acknowledgement also waits for its entries. Only refusals do not wait. They say nothing that
/// a restarted member could contradict.
void Core::Impl::release_messages() {
  const bool term_durable = persistence_.hard_state_durable();
  for (Outgoing& out : outgoing_) {
    Ordinal after;
    const bool refusal = std::holds_alternative<Refusal>(out.message.body);
    if (!refusal && !term_durable) after = persistence_.hard_state_ordinal();
    if (out.on_index) after = std::max(after, persistence_.covering(out.on_index));
    if (after <= persistence_.durable_ordinal()) {
      output_.send.push_back(std::move(out.message));
    } else if (deferred_.size() < kDeferredMessages) {
      // Not always the last place: an acknowledgement of older entries waits for an earlier write.
      deferred_.insert(std::upper_bound(deferred_.begin(), deferred_.end(), after), after);
      // The receiver must hear of the write that it counts, or it would not notice its loss.
      out.message.durable = after;
      output_.send_once_persisted.push_back({after, std::move(out.message)});
    }
  }
}

/// Counts and reports a change of the leader. Reads that were forwarded to the old one fail,
/// because this member would not believe its answer any more.
void Core::Impl::note_leader() {
  const MemberId now = known_leader();
  if (now == noted_leader_) return;
  noted_leader_ = now;
  if (now) ++leader_changes_;
  fail_forwarded(base::Code::kNoLeader);
  trace(TraceKind::kLeaderChanged, Index(), now);
}

Counters Core::Impl::counters() const {
  Counters now;
  now.hard_state = hard_state_;
  now.first = log_.first();
  now.last = log_.last();
  now.commit = commit_;
  now.apply_asked = apply_asked_;
  now.applied = applied_;
  now.durable = persistence_.durable_ordinal();
  now.asked = persistence_.asked_ordinal();
  now.term_durable = persistence_.hard_state_durable();
  now.log_reaches_state = log_reaches_state_;
  return now;
}

}  // namespace raft
