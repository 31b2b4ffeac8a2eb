#include "kv/state_machine.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "kv/choose.h"
#include "kv/compaction.h"
#include "kv/leases.h"
#include "kv/overlay.h"
#include "kv/rights_rows.h"
#include "kv/row.h"
#include "kv/sessions.h"
#include "kv/transaction.h"

namespace kv {
namespace {

using base::Code;
using base::Result;
using base::Status;

// The kind of an entry's effect, as it enters the digest. Members with different software versions
// compare digests, so the numbers must never change.
enum Effect : std::uint64_t {
  kNothing = 0,
  kOpened = 1,
  kClosed = 2,
  kWrote = 3,
  kAnswered = 4,
  kTicked = 5,
  kExpired = 6,
  kScrubbed = 7,
  kLoggedIn = 8,
  kUpgraded = 9,
  kCheckpointed = 10,
  kDistrusted = 11
};

/// Call this before an entry's timestamp becomes the time of the state.
void follow_time(HybridTime next, Position& position) {
  position.leap.follow(position.time, next, position.revision > position.compacted);
  // While the clocks are behind the state, timestamps only count up, and are as wrong as the last.
  if (next.value != position.time.value + 1) return;
  auto& [spans, guess] = position.wrong_times;
  if (!spans.empty() && spans.back().through == position.time) spans.back().through = next;
  if (guess && guess->through == position.time) guess->through = next;
}

class Machine final : public StateMachine {
 public:
  Machine(std::unique_ptr<Engine> engine, const Limits& limits, std::size_t pending_bytes,
          std::size_t cache_bytes)
      : limits_(limits),
        pending_bytes_(pending_bytes),
        engine_(std::move(engine)),
        overlay_(*engine_, cache_bytes),
        sessions_(limits) {}

  Status load();

  void before_upgrade(std::function<Status(ClusterVersion)> gate) override {
    gate_ = std::move(gate);
  }
  Result<std::vector<Reply>> apply(std::span<const AppliedEntry> entries,
                                   base::Ordinal log_ordinal) override;
  Result<std::unique_ptr<Reading>> begin_read(const Transaction& transaction,
                                              std::size_t slice_bytes,
                                              const IsLate& is_late) override;
  void remember(RangeCount count) override { counts_.remember(std::move(count)); }
  Result<Changes> changes(Revision after, bool previous, std::size_t slice_bytes,
                          const std::vector<KeyRange>& ranges,
                          std::optional<std::uint32_t> fragment_from) override;
  const Position& position() const override { return position_; }
  std::shared_ptr<const Rights> rights() const override { return rights_; }
  std::optional<Position> durable_position() const override;
  Result<Swept> sweep(std::size_t slice_bytes, Revision through) override;
  std::uint64_t reclaim(bool urgent) override;
  Status flush() override;
  Status begin_flush() override;
  std::uint64_t sessions() const override { return sessions_.size(); }
  HybridTime revision_time() const override { return revision_time_; }
  Result<StateSnapshot> snapshot() override;
  Result<std::unique_ptr<IncomingEngine>> begin_install() override {
    return engine_->begin_install();
  }
  Status install(std::unique_ptr<IncomingEngine> incoming) override;
  std::vector<LeaseChange> take_lease_changes() override {
    return std::exchange(lease_changes_, {});
  }

 private:
  /// Collects the effects of one entry for the digest. They are described by keys and values, not
  /// by the rows that are stored. So the layout of the rows may change, and the digests stay the
  /// same.
  using Effects = base::Hasher;

  Past past() const { return past_of(position_); }
  Status check_history();
  Result<Reply> apply_entry(const AppliedEntry& entry);
  Reply run(const OpenSession& open, Index index, Effects& effects);
  Reply run(const CloseSession& close, Effects& effects);
  Result<Reply> run(const Write& write, Index index, Effects& effects);
  Reply seal(const Write& write, Effects& effects);
  Result<Reply> run(const Expire& expire, const AppliedEntry& entry, Effects& effects);
  Reply run(const LogIn& login, Effects& effects);
  Result<Reply> run(const Upgrade& upgrade, Effects& effects);
  Result<Reply> run(const Distrust& distrust, Effects& effects);
  Result<Reply> run(const Checkpoint& checkpoint, const AppliedEntry& entry, Effects& effects);
  Result<Reply> run_transaction(const Transaction& transaction, SessionId session,
                                Effects& effects);
  /// Whether the session belongs to somebody else than `author`.
  bool is_foreign(SessionId session, const Author& author) const {
    return rights_->enabled && sessions_.belongs_to_another(session, author.user);
  }
  void take(Executed executed);
  /// What a transaction of `author` needs to know.
  Basis basis(const Author& author, SessionId session);
  void add(LeaseChange change);
  Result<UsersResult> users_for(const std::vector<Operation>& operations, const Author& by) const;
  Status load_leases();
  Status commit_pending();
  Status commit_if_much();
  Status fail(Status status);

  const Limits limits_;
  const std::size_t pending_bytes_;  // so much may wait in the overlay
  const std::unique_ptr<Engine> engine_;
  std::function<Status(ClusterVersion)> gate_ = [](ClusterVersion) { return Status::ok(); };
  Overlay overlay_;
  Sessions sessions_;
  HybridTime revision_time_;
  Counts counts_;
  Position position_;
  bool pending_ = false;          // something has changed since the last commit
  std::size_t most_at_once_ = 0;  // entries in one apply(), since then
  Revision committed_;            // the engine has all events up to this revision
  RetentionRule retention_;
  Sweeper sweeper_;
  std::shared_ptr<const Rights> rights_ = std::make_shared<const Rights>();
  std::uint64_t leases_ = 0;                                     // how many there are
  std::map<std::string, std::uint64_t, std::less<>> leases_of_;  // the same, by who granted them
  std::vector<LeaseChange> lease_changes_;
  Status failure_;  // once not ok, nothing is applied or read any more
};

Status Machine::load() {
  Result<std::optional<std::string>> row = engine_->get(Space::kMeta, kPositionKey);
  if (!row.is_ok()) return row.status();
  if (row.value()) {
    Result<Position> position = decode_position(*row.value());
    if (!position.is_ok()) return position.status();
    position_ = std::move(position).value();
  }
  committed_ = position_.revision;
  sweeper_ = Sweeper();
  Status status = sessions_.load(*engine_);
  Result<Rights> rights = load_rights(*engine_);
  if (!rights.is_ok()) return rights.status();
  rights_ = std::make_shared<const Rights>(std::move(rights).value());
  if (status.is_ok()) status = load_leases();
  if (status.is_ok()) status = check_history();
  if (!status.is_ok()) return status;
  revision_time_ = position_.compacted_time;
  if (position_.revision > std::max(position_.compacted, Position().revision)) {
    // It is only shown to people. Whoever needs that row reports its damage.
    const Result<Event> newest = event_of(Version{.revision = position_.revision}, *engine_);
    revision_time_ = newest.is_ok() ? newest->item.time : HybridTime();
  }
  if (sessions_.newest_use() > position_.applied)
    return Status(Code::kCorrupt, "a session was used after the position of the state");
  return Status::ok();
}

Status Machine::load_leases() {
  leases_ = 0;
  leases_of_.clear();
  lease_changes_ = {LeaseChange{}};
  return scan_leases(LeaseId(), *engine_, [&](const LeaseRow& lease) {
    // A restore or a recovery may have lost the renewal that came after a checkpoint.
    const bool is_current = generation_of(lease.checkpointed) == position_.generation;
    add({LeaseChange::Kind::kGranted, lease.id, lease.ttl_ms, lease.session, lease.granted,
         lease.user, is_current ? lease.left_ms : 0});
    return true;
  });
}

void Machine::add(LeaseChange change) {
  const bool granted = change.kind == LeaseChange::Kind::kGranted;
  const auto own = leases_of_.try_emplace(change.user).first;
  leases_ += granted ? 1 : -1;
  own->second += granted ? 1 : -1;
  if (own->second == 0) leases_of_.erase(own);
  lease_changes_.push_back(std::move(change));
}

Basis Machine::basis(const Author& author, SessionId session) {
  const auto own = leases_of_.find(author.user);
  return {past(),
          position_.retention,
          position_.applied,
          session,
          leases_,
          own == leases_of_.end() ? 0 : own->second,
          *rights_,
          position_.cluster_version,
          &counts_};
}

/// Checks that the history ends at the revision of the position. If it went on, the next
/// transaction would write under a revision that was used before.
Status Machine::check_history() {
  bool beyond = false;
  const Status status = engine_->scan(Space::kHistory, history_key(position_.revision.next(), 0),
                                      "", [&](std::string_view, std::string_view) {
                                        beyond = true;
                                        return false;
                                      });
  if (status.is_ok() && beyond)
    return Status(Code::kCorrupt, "the history goes on after the position of the state");
  return status;
}

Result<StateSnapshot> Machine::snapshot() {
  if (const Status status = commit_pending(); !status.is_ok()) return status;
  auto rows = engine_->snapshot();
  if (!rows.is_ok()) return rows.status();
  return StateSnapshot{position_, std::move(rows).value()};
}

Status Machine::install(std::unique_ptr<IncomingEngine> incoming) {
  if (!failure_.is_ok()) return failure_;
  auto row = incoming->get(Space::kMeta, kPositionKey);
  if (!row.is_ok()) return row.status();
  if (!row.value()) return Status(Code::kInvalidArgument, "the snapshot holds no position");
  auto position = decode_position(*row.value());
  if (!position.is_ok()) return position.status();
  if (position->applied <= position_.applied) {
    return Status(Code::kInvalidArgument, "the snapshot is not newer than this state");
  }
  if (const Status status = gate_(position->cluster_version); !status.is_ok()) return fail(status);
  overlay_.clear();
  pending_ = false;
  Status status = engine_->install(std::move(incoming));
  if (!status.is_ok()) return fail(status);
  position_ = Position();
  status = load();
  counts_.reset(position_.revision);
  return status.is_ok() ? status : fail(status);
}

Status Machine::fail(Status status) {
  failure_ = status;
  return status;
}

Result<std::vector<Reply>> Machine::apply(std::span<const AppliedEntry> entries,
                                          base::Ordinal log_ordinal) {
  if (!failure_.is_ok()) return failure_;
  std::vector<Reply> replies;
  replies.reserve(entries.size());
  position_.log_ordinal = log_ordinal;
  for (const AppliedEntry& entry : entries) {
    Result<Reply> reply = apply_entry(entry);
    if (!reply.is_ok()) return fail(reply.status());
    replies.push_back(std::move(reply).value());
    pending_ = true;
    most_at_once_ = std::max(most_at_once_, entries.size());
    if (const Status status = commit_if_much(); !status.is_ok()) return status;
  }
  return replies;
}

/// Gives the engine everything that it does not have yet, together with the position. Whoever is
/// about to use the engine itself calls this first.
Status Machine::commit_pending() {
  if (!failure_.is_ok() || !pending_) return failure_;
  most_at_once_ = 0;
  sessions_.write_out(overlay_);
  overlay_.put(Space::kMeta, std::string(kPositionKey), encode_position(position_));
  pending_ = false;
  committed_ = position_.revision;
  Status status = overlay_.commit();
  if (status.is_ok()) status = sweeper_.commit(*engine_);
  overlay_.note_end_of_history(history_key(position_.revision.next(), 0));
  return status.is_ok() ? status : fail(status);
}

/// A larger commit is cheaper for each entry, but holds up the next entries for longer. So it grows
/// only when many entries wait for each other anyway: to 512 KiB for 64, and to 4 MiB for 180.
Status Machine::commit_if_much() {
  const std::size_t for_load = 128 * most_at_once_ * most_at_once_;
  const std::size_t most = std::min(pending_bytes_, std::max(kPendingBytes, for_load));
  const std::size_t bytes =
      overlay_.size_bytes() + sessions_.waiting_bytes() + sweeper_.size_bytes();
  return bytes < most ? Status::ok() : commit_pending();
}

Status Machine::flush() {
  const Status status = commit_pending();
  return status.is_ok() ? engine_->flush() : status;
}

Status Machine::begin_flush() {
  const Status status = commit_pending();
  return status.is_ok() ? engine_->begin_flush() : status;
}

std::uint64_t Machine::reclaim(bool urgent) {
  // Removed rows free nothing before the engine knows of them. An error stays in failure_.
  (void)commit_pending();
  return engine_->reclaim(urgent);
}

Result<Reply> Machine::apply_entry(const AppliedEntry& entry) {
  CHECK(entry.index == position_.applied.next(), "an entry was skipped or applied twice");
  CHECK(entry.term >= position_.term, "a term went back along the log");
  position_.applied = entry.index;
  position_.term = entry.term;
  position_.hash = entry.hash;
  if (position_.cluster_version >= kWrongTimes) follow_time(entry.time, position_);
  // Leaders give entries growing timestamps. Should one ever not do so, the search for the revision
  // at a time still works.
  position_.time = std::max(position_.time, entry.time);
  if (entry.configuration) position_.configuration = *entry.configuration;

  Effects effects;
  effects.add(position_.digest).add(entry.index.value);
  Result<Reply> reply = Reply();
  if (!entry.command) {
    effects.add(kNothing);
  } else if (const auto* open = std::get_if<OpenSession>(&*entry.command)) {
    reply = run(*open, entry.index, effects);
  } else if (const auto* close = std::get_if<CloseSession>(&*entry.command)) {
    reply = run(*close, effects);
  } else if (const auto* write = std::get_if<Write>(&*entry.command)) {
    reply = run(*write, entry.index, effects);
  } else if (const auto* expire = std::get_if<Expire>(&*entry.command)) {
    reply = run(*expire, entry, effects);
  } else if (const auto* login = std::get_if<LogIn>(&*entry.command)) {
    reply = run(*login, effects);
  } else if (const auto* upgrade = std::get_if<Upgrade>(&*entry.command)) {
    reply = run(*upgrade, effects);
  } else if (const auto* checkpoint = std::get_if<Checkpoint>(&*entry.command)) {
    reply = run(*checkpoint, entry, effects);
  } else if (const auto* distrust = std::get_if<Distrust>(&*entry.command)) {
    reply = run(*distrust, effects);
  } else if (std::holds_alternative<Scrub>(*entry.command)) {
    effects.add(kScrubbed);
  } else {
    CHECK(std::holds_alternative<Tick>(*entry.command));
    effects.add(kTicked);
  }
  if (reply.is_ok()) {
    const Status retained = retention_.advance(overlay_, position_);
    if (!retained.is_ok()) return retained;
  }
  position_.digest = effects.value();
  return reply;
}

Reply refused(const Status& status) {
  Reply reply;
  reply.code = status.code();
  reply.detail = status.detail();
  return reply;
}

Reply Machine::run(const LogIn& login, Effects& effects) {
  auto next = std::make_shared<Rights>(*rights_);
  const Status status = log_in(*next, login, limits_, position_.time);
  effects.add(kLoggedIn).add(login.user).add(static_cast<std::uint64_t>(status.code()));
  if (!status.is_ok()) return refused(status);
  effects.add(login.token_hash);
  store_rights(*rights_, *next, overlay_);
  rights_ = std::move(next);
  return Reply();
}

Result<Reply> Machine::run(const Upgrade& upgrade, Effects& effects) {
  effects.add(kUpgraded).add(std::uint64_t{upgrade.version});
  if (upgrade.version <= position_.cluster_version) return Reply();
  CHECK(upgrade.version <= kMaxClusterVersion, "the decoder refuses a newer version");
  if (const Status status = gate_(upgrade.version); !status.is_ok()) return status;
  position_.cluster_version = upgrade.version;
  return Reply();
}

Result<Reply> Machine::run(const Distrust& distrust, Effects& effects) {
  effects.add(kDistrusted);
  if (position_.cluster_version < kWrongTimes) return Reply();
  position_.leap.follow(distrust.kind);
  // Another leader may have known better.
  if (distrust.kind == Distrust::Kind::kGuess &&
      position_.wrong_times.explain(distrust.span.through, position_.time))
    return Reply();
  const Result<TimeSpan> span = distrusted_span(distrust, past(), overlay_);
  if (!span.is_ok()) return span.status();
  position_.wrong_times.add(distrust, span.value(), position_.compacted_time);
  effects.add(span->after.value).add(span->through.value);
  return Reply();
}

Result<Reply> Machine::run(const Checkpoint& checkpoint, const AppliedEntry& entry,
                           Effects& effects) {
  effects.add(kCheckpointed).add(checkpoint.term.value);
  if (checkpoint.term != entry.term || position_.cluster_version < kLeaseCheckpoints)
    return refused({Code::kSuperseded, "checkpoints of leases"});
  for (const auto& [grant, left_ms] : checkpoint.leases) {
    Result<std::optional<LeaseRow>> lease = find_grant(grant, overlay_);
    if (!lease.is_ok()) return lease.status();
    if (!lease.value()) continue;
    lease.value()->left_ms = left_ms;
    lease.value()->checkpointed = entry.index;
    put_lease(*lease.value(), overlay_);
    effects.add(grant.lease.value).add(left_ms);
    lease_changes_.push_back(
        {.kind = LeaseChange::Kind::kCheckpointed, .lease = grant.lease, .left_ms = left_ms});
  }
  return Reply();
}

Reply Machine::run(const OpenSession& open, Index index, Effects& effects) {
  if (const Status may = check(*rights_, open.by); !may.is_ok()) {
    effects.add(kOpened).add(static_cast<std::uint64_t>(may.code()));
    return refused(may);
  }
  const Sessions::Opened opened = sessions_.open(open.session, index, open.by.user, overlay_);
  effects.add(kOpened).add(opened.session.value);
  for (const SessionId evicted : opened.evicted) effects.add(evicted.value);
  Reply reply;
  reply.session = opened.session;
  return reply;
}

Reply Machine::run(const CloseSession& close, Effects& effects) {
  Reply reply;
  if (is_foreign(close.session, close.by) || !sessions_.close(close.session, overlay_)) {
    reply.code = Code::kUnknownSession;
    reply.detail = "session " + std::to_string(close.session.value);
  }
  effects.add(kClosed).add(close.session.value).add(static_cast<std::uint64_t>(reply.code));
  return reply;
}

Result<Reply> Machine::run(const Write& write, Index index, Effects& effects) {
  // An outcome is told again to its user, even if that user could not do the same any more.
  Result<std::optional<Reply>> answer =
      is_foreign(write.session, write.transaction.by)
          ? std::optional<Reply>(refused({Code::kUnknownSession, "it belongs to another user"}))
          : sessions_.answer(write, overlay_);
  if (!answer.is_ok()) return answer.status();
  effects.add(answer.value() ? kAnswered : kWrote).add(write.session.value).add(write.sequence);
  if (answer.value()) {
    effects.add(static_cast<std::uint64_t>(answer.value()->code));
    return std::move(*answer.value());
  }
  Result<Reply> reply = write.seal ? seal(write, effects)
                                   : run_transaction(write.transaction, write.session, effects);
  if (reply.is_ok()) sessions_.record(write, index, reply.value(), overlay_);
  return reply;
}

Reply Machine::seal(const Write& write, Effects& effects) {
  Reply reply;
  reply.result.revision = position_.revision;
  reply.code = Code::kSealed;
  reply.detail = "sequence " + std::to_string(write.sequence) + " of session " +
                 std::to_string(write.session.value);
  effects.add(static_cast<std::uint64_t>(reply.code));
  return reply;
}

/// A refusal, too, becomes the outcome of the write and is stored: a repeated write must get the
/// same answer, even if it would succeed by now.
Result<Reply> Machine::run_transaction(const Transaction& transaction, SessionId session,
                                       Effects& effects) {
  Reply reply;
  reply.result.revision = position_.revision;
  Status refusal = validate(transaction, limits_);
  if (refusal.is_ok()) {
    Result<Executed> executed =
        execute(transaction, basis(transaction.by, session), limits_, overlay_);
    if (!executed.is_ok()) return executed.status();
    refusal = executed->refusal;
    reply.result = executed->result;
    effects.add(executed->effects).add(std::uint64_t{reply.result.succeeded});
    take(std::move(executed).value());
  }
  reply.code = refusal.code();
  reply.detail = refusal.detail();
  effects.add(static_cast<std::uint64_t>(reply.code)).add(position_.revision.value);
  return reply;
}

void Machine::take(Executed executed) {
  const Revision revision = executed.result.revision;
  CHECK(revision - position_.revision == (executed.written > 0 ? 1 : 0));
  position_.revision = revision;
  if (executed.written > 0) revision_time_ = position_.time;
  position_.compacted = executed.past.compacted;
  position_.compacted_time = executed.past.compacted_time;
  position_.retention = executed.retention;
  if (executed.rights != nullptr) rights_ = std::move(executed.rights);
  for (LeaseChange& change : executed.lease_changes) add(std::move(change));
}

Result<Reply> Machine::run(const Expire& expire, const AppliedEntry& entry, Effects& effects) {
  effects.add(kExpired).add(expire.term.value);
  Reply reply;
  reply.result.revision = position_.revision;
  if (expire.term != entry.term) {
    reply.code = Code::kSuperseded;
    reply.detail = "leases that ended in term " + std::to_string(expire.term.value);
    return reply;
  }
  std::uint64_t deleted = 0;
  for (const LeaseGrant& ended : expire.leases) {
    if (deleted >= std::min(limits_.deleted_keys, limits_.v2_deleted_keys)) break;
    const Result<std::optional<LeaseRow>> lease = find_grant(ended, overlay_);
    if (!lease.is_ok()) return lease.status();
    if (!lease.value()) continue;
    Transaction end{.by = {.own = true}};
    end.then.push_back(RevokeOperation{ended.lease});
    Basis expiry = basis(end.by, SessionId());
    expiry.end_of_leases = Cause::kExpired;
    Result<Executed> executed = execute(end, expiry, limits_, overlay_);
    if (!executed.is_ok()) return executed.status();
    // A refusal is possible only if the lease has more keys than one transaction may delete. An
    // earlier software version with other limits may have attached so many.
    if (!executed->refusal.is_ok()) continue;
    deleted += executed->deleted;
    effects.add(executed->effects);
    take(std::move(executed).value());
  }
  reply.result.succeeded = true;
  reply.result.revision = position_.revision;
  effects.add(position_.revision.value);
  return reply;
}

/// The answer to each UsersOperation among these.
Result<UsersResult> Machine::users_for(const std::vector<Operation>& operations,
                                       const Author& by) const {
  const UsersOperation* asked = nullptr;
  for (const Operation& each : operations) {
    const auto* users = std::get_if<UsersOperation>(&each);
    if (users == nullptr) continue;
    if (asked != nullptr && *asked != *users)
      return Status(Code::kInvalidArgument,
                    "the transaction asks for two different lists of users or roles: split it");
    asked = users;
  }
  return asked == nullptr ? UsersResult() : list_users(*rights_, by, *asked, limits_.range_bytes);
}

Result<std::unique_ptr<Reading>> Machine::begin_read(const Transaction& transaction,
                                                     std::size_t slice_bytes,
                                                     const IsLate& is_late) {
  if (!failure_.is_ok()) return failure_;
  if (writes(transaction))
    return Status(Code::kInvalidArgument, "a read holds an operation that writes");
  Status status = validate(transaction, limits_);
  if (!status.is_ok()) return status;
  status = check(*rights_, transaction, &overlay_);
  if (!status.is_ok()) return status;
  ReadBudget budget{.bytes = kComparedBytes, .rows = limits_.visited_keys};
  Limits limits = limits_;
  limits.leases_have_sign = position_.cluster_version >= kSignedLeases;
  Result<Chosen> chosen = choose(transaction, limits, budget, overlay_);
  if (!chosen.is_ok()) return chosen.status();
  std::vector<Operation> operations;
  operations.reserve(chosen->operations.size());
  for (const Operation* each : chosen->operations) operations.push_back(*each);
  Result<UsersResult> users = users_for(operations, transaction.by);
  if (!users.is_ok()) return users.status();
  auto reading = std::make_unique<Reading>(std::move(operations), std::move(chosen->result), past(),
                                           limits_, std::move(users).value());
  reading->derive_count(counts_);
  status = reading->begin(overlay_, slice_bytes, is_late);
  if (!status.is_ok()) return status;
  if (reading->done()) return reading;
  status = commit_pending();
  if (!status.is_ok()) return status;
  auto frozen = engine_->snapshot();
  if (!frozen.is_ok()) return frozen.status();
  reading->freeze(std::move(frozen).value());
  if (reading->counts_keys()) counts_.record_from(position_.revision);
  return reading;
}

Result<Changes> Machine::changes(Revision after, bool previous, std::size_t slice_bytes,
                                 const std::vector<KeyRange>& ranges,
                                 std::optional<std::uint32_t> fragment_from) {
  if (!failure_.is_ok()) return failure_;
  Past readable = past();
  if (lacks_changes(after, readable.compacted)) {
    const Result<bool> is_whole = sweeper_.is_whole_after(after, overlay_);
    if (!is_whole.is_ok()) return is_whole.status();
    if (is_whole.value()) readable.compacted = after;
  }
  return kv::changes(after, previous, ranges, slice_bytes, readable, overlay_, fragment_from);
}

Result<Swept> Machine::sweep(std::size_t slice_bytes, Revision through) {
  if (!failure_.is_ok()) return failure_;
  through = std::min(position_.compacted, through);
  if (through > committed_ && !commit_pending().is_ok()) return failure_;
  Result<Swept> swept = sweeper_.sweep(*engine_, through, slice_bytes);
  if (!swept.is_ok()) return fail(swept.status());
  pending_ = pending_ || sweeper_.has_advanced();
  const Status status = commit_if_much();
  return status.is_ok() ? swept : status;
}

std::optional<Position> Machine::durable_position() const {
  const std::optional<std::string> row = engine_->durable_meta(kPositionKey);
  if (!row) return std::nullopt;
  const Result<Position> position = decode_position(*row);
  if (!position.is_ok()) return std::nullopt;
  return position.value();
}

/// Microseconds since 2026, and from 1 July 2027 on one for each 10 µs.
std::uint64_t revision_of_clock(std::uint64_t ms) {
  constexpr std::uint64_t kStartOf2026Ms = 1'767'225'600'000, kJuly2027Ms = 1'814'400'000'000;
  return (std::clamp(ms, kStartOf2026Ms, kJuly2027Ms) - kStartOf2026Ms) * 1000 +
         (std::max(ms, kJuly2027Ms) - kJuly2027Ms) * 100;
}

}  // namespace

Result<TransactionResult> StateMachine::read(const Transaction& transaction) {
  auto reading = begin_read(transaction, SIZE_MAX);
  if (!reading.is_ok()) return reading.status();
  return reading.value()->take();
}

Result<Position> adopt_rows(IncomingEngine& incoming) {
  auto row = incoming.get(Space::kMeta, kPositionKey);
  if (!row.is_ok()) return row.status();
  if (!row.value()) return Status(Code::kCorrupt, "the snapshot holds no position");
  auto position = decode_position(*row.value());
  if (!position.is_ok()) return position.status();
  position->log_ordinal = base::Ordinal();
  // This write is needed even if the row stays the same. RocksDB before 9.10 loses ingested rows in
  // a compaction if a snapshot was taken before any write.
  Status status =
      incoming.add({{Space::kMeta, std::string(kPositionKey), encode_position(position.value())}});
  if (!status.is_ok()) return status;
  return position;
}

Revision revision_after(const Position& from, std::uint64_t now_ms, std::uint64_t steps) {
  const std::uint64_t now = revision_of_clock(now_ms), revision = from.revision.value;
  // Zero if the state does not know its time, as one from etcd.
  const std::uint64_t then =
      revision_of_clock(std::max(from.time, from.compacted_time).milliseconds());
  const std::uint64_t passed = then == 0 ? 0 : now - std::min(now, then);
  // The time stands still while the leader has no agreed clock, so the revision may lead a little.
  constexpr std::uint64_t kLead = 1'000'000;
  const bool follows_clock = then == 0 ? revision < now : revision <= then + kLead && then < now;
  return Revision(std::max(now, revision + passed + (follows_clock ? 0 : steps * kRevisionStep)));
}

Position next_generation(Position from, base::ClusterId cluster, std::string configuration,
                         std::uint64_t generation, std::uint64_t now_ms) {
  Position next = std::move(from);
  const std::uint64_t steps = generation == 0 ? 1 : generation - next.generation;
  CHECK(generation == 0 || generation > next.generation, "generations only rise");
  next.generation += steps;
  next.applied = next.applied + steps * kGenerationSpan;
  next.term = next.term + steps * kGenerationSpan;
  next.revision = revision_after(next, now_ms, steps);
  CHECK(generation_of(next.applied) == next.generation, "an index says its generation");
  // The revisions between the old generation's last one and this one do not exist, but readers of
  // the history rely on there being no gaps. So everything before the new generation counts as
  // compacted. Nor is anything known of the time since the state's last entry.
  next.compacted = next.revision;
  next.compacted_time = std::max(HybridTime(next.time.value + 1), HybridTime(now_ms, 0));
  next.log_ordinal = base::Ordinal();
  next.configuration = std::move(configuration);
  base::Hasher chain;
  chain.add(next.hash.value).add(cluster.value).add(next.generation).add(next.applied.value);
  next.hash = base::ChainHash{chain.add(next.term.value).add(next.revision.value).value()};
  return next;
}

Status write_position(Engine& engine, const Position& position) {
  EngineBatch batch;
  batch.put(Space::kMeta, std::string(kPositionKey), encode_position(position));
  const Status status = engine.commit(batch);
  return status.is_ok() ? engine.flush() : status;
}

Result<std::unique_ptr<StateMachine>> StateMachine::open(std::unique_ptr<Engine> engine,
                                                         Limits limits, std::size_t pending_bytes,
                                                         std::size_t cache_bytes) {
  auto machine = std::make_unique<Machine>(std::move(engine), limits, pending_bytes, cache_bytes);
  const Status status = machine->load();
  if (!status.is_ok()) return status;
  return std::unique_ptr<StateMachine>(std::move(machine));
}

}  // namespace kv
