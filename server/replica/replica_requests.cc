// Replica, part 2: clients' requests from their arrival to their answer. These are writes, reads,
// changes of the membership and hand-overs of leadership. Loop thread.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/excerpt.h"
#include "kv/size.h"
#include "server/replica/replica.h"
#include "storage/codec.h"

namespace server {
namespace {

/// How many questions about leases may be pending. They have a limit of their own, so that many
/// reads and writes cannot keep a client from renewing its lease.
constexpr std::size_t kMaxLeaseQuestions = 4096;
using base::Code;
using base::Index;
using base::Status;
using base::Term;

/// If nothing was applied yet, and the log has no more entries than this, the cluster is new.
constexpr Index kFirstEntries{8};
/// So many requests of operators are let in beyond the limit for clients.
constexpr std::size_t kForOperators = 64;

}  // namespace

// ---- Requests ----

/// Operators get through while clients ask for too much. Perhaps they want to help.
Status Replica::admit(Kind kind, std::size_t bytes) const {
  if (failed_) return {Code::kUnavailable, "this member's log has failed; it is about to end"};
  if (draining_) return {Code::kUnavailable, "this member is shutting down"};
  if (is_fenced()) return {Code::kUnavailable, fenced_};
  const bool from_operator = kind == Kind::kMembers || kind == Kind::kMoveLeader;
  const std::size_t most = options_.pending_requests + (from_operator ? kForOperators : 0);
  if (pending_.size() - leases_.questions() >= most) {
    return {Code::kOverloaded, "too many requests are pending"};
  }
  // When nothing is pending, a request of any size is let in. Otherwise one that is larger than the
  // limit could never be carried out.
  if (!from_operator && !pending_.empty() && pending_bytes_ + bytes > options_.pending_bytes) {
    return {Code::kOverloaded, "too many bytes of requests are pending"};
  }
  return Status::ok();
}

/// Adds a request to the pending ones. Returns null if it had to be refused; it is finished then.
Replica::Pending* Replica::take_in(Request request, Kind kind, std::size_t bytes) {
  if (Status status = admit(kind, bytes); !status.is_ok()) {
    refuse(request, std::move(status));
    return nullptr;
  }
  return &add(request, kind, bytes);
}

Replica::Pending& Replica::add(Request request, Kind kind, std::size_t bytes) {
  const auto [at, added] = pending_.try_emplace(request);
  CHECK(added, "a request id is used once");
  at->second.kind = kind;
  at->second.bytes = bytes;
  pending_bytes_ += bytes;
  return at->second;
}

/// Only a leader refuses a write because a disk is full. A follower refuses every write anyway,
/// and names the leader, whose disk may have room.
void Replica::write(Request request, std::string payload, bool stores_nothing,
                    base::SessionId session, const Seen& seen) {
  if (!check_history(request, seen, false)) return;
  const std::string& full = full_reason_.empty() ? others_full_reason_ : full_reason_;
  if (!full.empty() && !stores_nothing && core_.summary().role == raft::Role::kLeader) {
    return refuse(request, {Code::kDiskFull, full});
  }
  if (Status status = time_.check(payload); !status.is_ok())
    return refuse(request, std::move(status));
  Pending* pending = take_in(request, Kind::kWrite, payload.size());
  if (pending == nullptr) return;
  pending->session = session;
  queued_writes_.push_back({request, {}, std::move(payload)});
}

bool Replica::write_later(Request request, const std::string& payload) {
  constexpr std::size_t kMaxWrites = 256;
  constexpr std::uint64_t kDelayMs = 100;
  if (failed_ || draining_ || is_fenced() || later_writes_.size() == kMaxWrites ||
      !core_.summary().can_read)
    return false;
  if (later_writes_.empty()) later_writes_due_ms_ = boot_ms_ + kDelayMs;
  later_writes_.push_back(payload);
  RequestOutcome outcome;
  outcome.header = header(core_.summary().term);
  ports_.clients->finish(request, std::move(outcome));
  return true;
}

/// Refuses a read if clients must not read this member's state. Returns whether it did.
bool Replica::refuses_reads(Request request) {
  if (!hides_state(core_.summary())) return false;
  refuse(request, why_state_is_hidden(core_.status()));
  return true;
}

void Replica::read(Request request, kv::Transaction transaction, const Seen& seen) {
  if (refuses_reads(request) || !check_history(request, seen, false)) return;
  read_linearizable(request, std::move(transaction), seen);
}

void Replica::read_linearizable(Request request, kv::Transaction transaction, const Seen& seen) {
  CHECK(!kv::writes(transaction), "reads do not write");
  Pending* pending = take_in(request, Kind::kRead, kv::size_bytes(transaction));
  if (pending == nullptr) return;
  pending->seen = seen;
  pending->transaction = std::move(transaction);
  queued_reads_.push_back(request);
}

void Replica::read_serializable(Request request, kv::Transaction transaction,
                                std::uint32_t max_staleness_ms, const Seen& seen) {
  CHECK(!kv::writes(transaction), "reads do not write");
  if (refuses_reads(request) || !check_history(request, seen, true)) return;
  const raft::CoreSummary core = core_.summary();
  if (core.awaits_data) return refuse(request, why_no_stale_reads(core_.status()));
  if (core.leader && last_write_.is_missing_at(position_))
    return read_linearizable(request, std::move(transaction), seen);
  // The newest entry is too old. Either this member is behind, or nobody has written since. Only a
  // linearizable read can tell.
  if (max_staleness_ms != 0 && !time_.is_state_within(max_staleness_ms))
    return read_linearizable(request, std::move(transaction), seen);
  Pending* pending = take_in(request, Kind::kRead, kv::size_bytes(transaction));
  if (pending == nullptr) return;
  pending->transaction = std::move(transaction);
  apply_held();  // so the read sees all that this member knows to be committed
  start_read(request, *pending);
}

void Replica::change_members(Request request, const MemberChange& change) {
  if (take_in(request, Kind::kMembers, sizeof(MemberChange)) == nullptr) return;
  if (change.kind == MemberChange::Kind::kFound) return found(request, change.name);
  HeldChange held{request, change, core_.summary().last.next(), boot_ms_};
  if (try_change(held)) return;
  // What the leader has heard so far proves nothing: a member may have died a moment ago. So the
  // members get an entry to acknowledge.
  held_changes_.push_back(std::move(held));
  queued_writes_.push_back({kOwnRequest, {}, storage::encode(kv::Tick{})});
  pump();
}

void Replica::try_held_changes() {
  for (HeldChange& held : std::exchange(held_changes_, {})) {
    if (!try_change(held)) held_changes_.push_back(std::move(held));
  }
}

/// Proposes the change, or finishes its request. Returns false if it has to wait for the members.
bool Replica::try_change(HeldChange& held) {
  const MemberChange& change = held.change;
  const auto core = core_.status();
  const auto ends = [&](const Status& status) {
    if (status.is_ok()) {
      finish_members(held.request, core.configuration, core.term);
    } else {
      fail(held.request, status.code(), status.detail(), core.leader);
    }
    return true;
  };
  if (core.role != raft::Role::kLeader) {
    return ends({core.leader ? Code::kNotLeader : Code::kNoLeader, ""});
  }
  if (change.kind == MemberChange::Kind::kList) {
    // An earlier leader may have committed and acknowledged what is still open here.
    const auto open =
        core.previous_configuration ? core_.meta_at(core.configuration_index) : std::nullopt;
    if (open && open->term != core.term && !change.uncommitted && waits_for_members(held, core))
      return false;
    finish_members(held.request, change.uncommitted ? core.configuration : committed_members(core),
                   core.term, describe_open_change(core));
    return true;
  }
  if (core.configuration.joint()) {
    return ends({Code::kUnavailable, "another change of the membership is under way"});
  }
  if (change.kind == MemberChange::Kind::kFinalize) return try_finalize(held, core);
  const std::uint64_t waited_ticks = (boot_ms_ - held.since_ms) / options_.tick_ms;
  // Followers do not hear each other, so only the silence under this leader counts.
  const bool has_led_long = position_.term == core.term && led_ms_ >= proof_ms_;
  const Repetition repetition = judge_repetition(
      core, change, waited_ticks, has_led_long ? proof_ms_ / options_.tick_ms : UINT64_MAX);
  if (repetition == Repetition::kYes) return ends(Status::ok());
  if (repetition == Repetition::kUnproven && waits_for_members(held, core)) return false;
  auto next = apply_change(core.configuration, change);
  if (!next) return ends(next.status());
  // A client has repeated a request whose answer was lost. There is nothing left to do.
  if (next.value() == core.configuration && core.configuration_index <= core.applied) {
    return ends(Status::ok());
  }
  const bool claims = change.kind == MemberChange::Kind::kClaim;
  if (claims && next.value() != core.configuration) {
    const Status vacancy = check_vacancy(core, change, waited_ticks);
    if (!vacancy.is_ok()) return ends(vacancy);
    // Only silence for the whole time shows that a directory is gone.
    const bool replaces = core.configuration.find(change.id) != nullptr;
    const bool has_quorum = core.commit >= held.proof;
    if ((replaces || !has_quorum) && waits_for_members(held, core)) return false;
    if (!has_quorum) return ends({Code::kUnavailable, "no majority acknowledges new entries"});
  }
  const Status quorum =
      change.force && !claims ? Status::ok() : check_quorum(core, next.value(), held.proof);
  if (!quorum.is_ok()) {
    if (waits_for_members(held, core)) return false;
    // The core has noticed by now that a learner is gone, and lets it vote only once it is back.
    if (change.kind != MemberChange::Kind::kPromote) return ends(quorum);
  }
  pending_.at(held.request).stage = Stage::kInCore;
  step(raft::ChangeMembership{held.request, core.configuration, std::move(next).value()});
  return true;
}

/// Whether members still have time to acknowledge the proof. On slow disks the last one may need
/// twice as long as the majority.
bool Replica::waits_for_members(HeldChange& held, const raft::CoreStatus& core) const {
  if (core.commit < held.proof) held.commit_ms = std::min(boot_ms_ - held.since_ms, 5 * proof_ms_);
  return boot_ms_ < held.since_ms + proof_ms_ + 2 * held.commit_ms;
}

void Replica::move_leader(Request request, const std::string& to, std::uint32_t patience_ms,
                          std::uint32_t catch_up_ms) {
  later_writes_due_ms_ = 0;
  pump();
  Pending* pending = take_in(request, Kind::kMoveLeader, to.size());
  if (pending == nullptr) return;
  const auto core = core_.status();
  const raft::Member* member = find_member(core.configuration, to);
  if (member == nullptr) {
    return fail(request, Code::kInvalidArgument, "there is no member '" + base::excerpt(to) + "'",
                core.leader);
  }
  if (member->id == core.leader) {  // it leads already
    RequestOutcome outcome;
    outcome.header = header(core.term);
    return finish(request, std::move(outcome));
  }
  pending->stage = Stage::kInCore;
  pending->to = member->id;
  step(raft::TransferLeadership{
      request, member->id, {}, patience_ms / options_.tick_ms, catch_up_ms / options_.tick_ms});
}

/// The first leader of a cluster sets the rules of automatic compaction, as a client would: in a
/// session, through the log. So all members have the same rules, and a cluster that was made by an
/// older version keeps its own.
void Replica::propose_first_rules() {
  if (proposed_rules_ || position_.applied != Index()) return;
  const raft::CoreSummary core = core_.summary();
  if (core.role != raft::Role::kLeader || core.last > kFirstEntries) return;
  proposed_rules_ = true;
  founding_ = began_empty_;
  if (options_.first_retention == kv::Retention()) return;
  propose_in_session(base::SessionId(1), {.then = {kv::RetainOperation{options_.first_retention}}});
}

/// Clients draw the ids of their sessions from 64 bits, so an index is none of them.
void Replica::compact(base::Revision revision) {
  if (failed_) return;
  propose_in_session(base::SessionId(core_.summary().last.value),
                     {.then = {kv::CompactOperation{revision}}, .by = {.own = true}});
}

void Replica::propose_in_session(base::SessionId session, const kv::Transaction& transaction) {
  kv::Write write{.session = session, .sequence = 1, .transaction = transaction};
  for (const kv::Command& each :
       {kv::Command(kv::OpenSession{session, transaction.by}), kv::Command(std::move(write)),
        kv::Command(kv::CloseSession{session, transaction.by})}) {
    queued_writes_.push_back({kOwnRequest, {}, storage::encode(each), true});
  }
}

void Replica::propose_own(const kv::Command& command, bool goes_first) {
  queued_writes_.insert(goes_first ? queued_writes_.begin() : queued_writes_.end(),
                        {kOwnRequest, {}, storage::encode(command)});
}

void Replica::pump() {
  if (!founders_.empty()) follow_founding();
  propose_first_rules();
  if (founding_) upgrade_new_cluster();
  leases_.follow_checkpoints();
  follow_watches();
  time_.ask_for_an_entry();
  if (!queued_writes_.empty() || boot_ms_ >= later_writes_due_ms_) {
    for (std::string& payload : std::exchange(later_writes_, {}))
      queued_writes_.push_back({kOwnRequest, {}, std::move(payload)});
  }
  if (!time_.holds_writes() && !queued_writes_.empty()) {
    raft::Propose propose{std::exchange(queued_writes_, {})};
    for (auto& proposal : propose.proposals) {
      proposal.stamp = time_.stamp();
      if (proposal.id == kOwnRequest || proposal.id == kCheckpointRequest) continue;
      pending_.at(proposal.id).stage = Stage::kInCore;
    }
    proposals_ += propose.proposals.size();
    step(std::move(propose));
  }
  if (!queued_reads_.empty()) {
    raft::ReadBarrier barrier{std::exchange(queued_reads_, {})};
    for (const Request request : barrier.ids) pending_.at(request).stage = Stage::kInCore;
    step(std::move(barrier));
    read_early();
  }
}

void Replica::refuse(Request request, Status status) {
  RequestOutcome outcome;
  outcome.status = std::move(status);
  const auto core = core_.summary();
  outcome.leader = core.leader;
  outcome.header = header(core.term);
  ports_.clients->finish(request, std::move(outcome));
}

void Replica::finish(Request request, RequestOutcome outcome) {
  const auto at = pending_.find(request);
  CHECK(at != pending_.end(), "each request is finished once");
  const bool failed = !outcome.status.is_ok();
  const Kind kind = at->second.kind;
  if (failed && kind == Kind::kWrite && at->second.stage != Stage::kQueued) ++failed_proposals_;
  if (failed && kind == Kind::kRead) ++failed_reads_;
  if (kind == Kind::kLeases) leases_.forget(request);
  outcome.index = at->second.index;
  pending_bytes_ -= at->second.bytes;
  pending_.erase(at);
  ports_.clients->finish(request, std::move(outcome));
}

void Replica::fail(Request request, Code code, std::string detail, base::MemberId leader) {
  RequestOutcome outcome;
  outcome.status = Status(code, std::move(detail));
  outcome.leader = leader;
  outcome.header = header(core_.summary().term);
  finish(request, std::move(outcome));
}

Header Replica::header(Term term) const {
  return {.cluster = cluster_,
          .generation =
              position_.applied ? position_.generation : generation_of(position_, core_.summary()),
          .member = self_,
          .revision = position_.revision,
          .term = term,
          .time = position_.time,
          .applied = position_.applied,
          .hash = position_.hash,
          .lacks_writes = last_write_.is_missing_at(position_)};
}

// ---- Leases ----

void Replica::leases(Request request, LeaseQuestion question) {
  if (is_fenced()) return refuse(request, {Code::kUnavailable, fenced_});
  if (failed_ || draining_ || leases_.questions() >= kMaxLeaseQuestions) {
    return refuse(request,
                  failed_ || draining_
                      ? base::Status(Code::kUnavailable, "this member is shutting down")
                      : base::Status(Code::kOverloaded, "too many questions about leases"));
  }
  add(request, Kind::kLeases, 0);
  leases_.add_question(request, std::move(question));
  queued_reads_.push_back(request);
}

// Both are proposed as urgent (`true`), so that many uncommitted writes do not hold them up.
void Replica::propose_checkpoint(kv::Checkpoint checkpoint) {
  queued_writes_.push_back({kCheckpointRequest, {}, storage::encode(std::move(checkpoint)), true});
}

void Replica::propose_expiry(kv::Expire expire) {
  queued_writes_.push_back({kOwnRequest, {}, storage::encode(std::move(expire)), true});
}

// ---- Membership ----

/// The first entry of a membership change is applied. If its configuration is joint, the request
/// waits for the final one. The entry of a finalization is a command.
void Replica::step_of_change(Request request, const raft::Entry& entry, Term term) {
  if (entry.kind == raft::EntryKind::kCommand)
    return finish_members(request, core_.status().configuration, term);
  const auto configuration = raft::decode_configuration(entry.payload);
  CHECK(configuration.has_value(), "a change of the membership is a configuration");
  if (!configuration->joint()) return finish_members(request, *configuration, term);
  pending_.at(request).stage = Stage::kChanging;
  changing_.push_back(request);
}

/// Called for each configuration that is applied. The final one of a change answers the requests
/// that waited for it.
void Replica::finish_changes(const raft::Entry& entry, Term term) {
  const auto configuration = raft::decode_configuration(entry.payload);
  if (!configuration || configuration->joint()) return;
  for (const Request request : std::exchange(changing_, {})) {
    finish_members(request, *configuration, term);
  }
}

void Replica::finish_members(Request request, const raft::Configuration& configuration, Term term,
                             std::string open_change) {
  RequestOutcome outcome;
  outcome.open_change = std::move(open_change);
  outcome.members = std::make_shared<const raft::Configuration>(configuration);
  outcome.header = header(term);
  finish(request, std::move(outcome));
}

/// A hand-over of leadership ends when the core has a new leader, or when the old leader aborts it
/// and goes on.
void Replica::follow_moves(const raft::TraceEvent& event) {
  using raft::TraceKind;
  const bool aborted = event.kind == TraceKind::kTransferAborted;
  const bool leads = event.kind == TraceKind::kLeaderChanged && event.peer;
  if (!aborted && !leads) return;
  for (const Request request : std::exchange(moving_, {})) {
    if (aborted) {
      fail(request, Code::kUnavailable, event.detail, self_);
    } else if (event.peer != pending_.at(request).to) {
      fail(request, Code::kUnavailable, "another member was elected", event.peer);
    } else {
      RequestOutcome outcome;
      outcome.header = header(event.term);
      finish(request, std::move(outcome));
    }
  }
}

// ---- Ends of proposals and read barriers ----

/// Takes what the core says of proposals: they were appended, or they have failed.
void Replica::take_proposal_outcomes(const std::vector<raft::ProposalOutcome>& outcomes) {
  if (outcomes.empty()) return;
  std::optional<base::MemberId> leader;
  for (const auto& outcome : outcomes) {
    if (outcome.id == kCheckpointRequest) leases_.take_checkpoint_outcome(outcome);
    if (outcome.id == kOwnRequest || outcome.id == kCheckpointRequest) continue;
    if (outcome.code == Code::kOk) {
      note_appended(outcome);
      continue;
    }
    const auto at = pending_.find(outcome.id);
    if (at == pending_.end()) continue;  // its entry was applied and answered before
    CHECK(!at->second.reads());
    if (at->second.stage == Stage::kAppended) appended_.erase(at->second.index);
    if (!leader) leader = core_.summary().leader;
    fail(outcome.id, outcome.code, outcome.detail, *leader);
  }
}

/// The core has appended a proposal, or begun a hand-over. The request now waits for the result.
void Replica::note_appended(const raft::ProposalOutcome& outcome) {
  Pending& pending = pending_.at(outcome.id);
  CHECK(!pending.reads() && pending.stage == Stage::kInCore);
  if (pending.kind == Kind::kMoveLeader) {
    pending.stage = Stage::kMoving;
    moving_.push_back(outcome.id);
    return;
  }
  CHECK(outcome.index > position_.applied, "a proposal is appended above what is applied");
  const auto [at, added] = appended_.try_emplace(outcome.index, outcome.id);
  if (!added) {
    // At this index there was an entry that this member appended in an earlier term. Another member
    // may still have it and commit it, so the outcome of that write is unknown.
    fail(std::exchange(at->second, outcome.id), Code::kLeadershipLost, "", core_.summary().leader);
  }
  pending.stage = Stage::kAppended;
  pending.term = outcome.term;
  pending.index = outcome.index;
}

/// Takes what the core says of reads: they may go on with a read index, or they have failed.
void Replica::take_read_outcomes(const std::vector<raft::ReadOutcome>& outcomes) {
  if (outcomes.empty()) return;
  std::optional<base::MemberId> leader;
  bool about_leases = false;
  for (const auto& outcome : outcomes) {
    const auto at = pending_.find(outcome.id);
    if (at == pending_.end()) continue;  // it was answered when the log failed
    Pending& pending = at->second;
    CHECK(pending.reads() && pending.stage == Stage::kInCore);
    if (pending.early_index < outcome.index) pending.early_index.reset();
    if (outcome.code != Code::kOk) {
      if (!leader) leader = core_.summary().leader;
      fail(outcome.id, outcome.code, "", *leader);
    } else if (pending.kind == Kind::kAheadOfLeader) {
      answer_ahead_of_leader(outcome.id, outcome.index);
    } else if (pending.kind == Kind::kLeases) {
      leases_.queue_question(outcome.id, outcome.index);
      about_leases = true;
    } else if (lacks(pending.seen, outcome.index)) {
      fail(outcome.id, Code::kOtherHistory, lacking(pending.seen, outcome.index),
           core_.summary().leader);
    } else if (outcome.index <= handed_) {
      start_read(outcome.id, pending);
    } else {
      pending.stage = Stage::kWaiting;
      waiting_reads_.emplace(outcome.index, outcome.id);
    }
  }
  if (about_leases) leases_.answer_questions();
}

}  // namespace server
