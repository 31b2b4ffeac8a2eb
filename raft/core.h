// The Raft protocol of one member as one function: Core::step takes an input and returns its
// effects. This header says what the protocol can be asked, what it asks of its owner (disk,
// network, state machine), and what its status shows. How it decides is in the .cc files; impl.h
// says which of them holds what.
//
// The core has no clock, thread, lock, file or log. Time comes in as ticks and randomness from a
// seed, so the same inputs always give the same outputs. The owner writes to the disk and applies
// entries, and reports each completion as another input. The core never waits for these, but it
// counts the ticks that they take. In holdfastd the owner is server::Replica, on the loop thread.
//
// Some words are not in the Raft paper (docs/design.md explains them at length):
// - An *incarnation* is one data directory of a member. An *opening* is one start of the process on
//   that directory.
// - An *ordinal* is the number of a log write. It grows even when entries are overwritten.
// - *Durable* means written and synced.
// - A member in *quarantine* has lost synced data. It receives the log, but its votes and
//   acknowledgements do not count until a leader has repaired it.
// - A member is *stalled* while its work (log writes, applying) is pending and nothing completes.
// - *T* is the shortest election timeout: Options::election_ticks.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/status.h"
#include "raft/entry.h"
#include "raft/message.h"
#include "raft/trace.h"

namespace raft {

/// Times are in ticks. The owner decides how long a tick is; the defaults suit 10 ms.
struct Options {
  MemberId self;
  Incarnation incarnation;
  Opening opening;
  std::uint64_t seed = 1;
  std::uint32_t tick_ms = 10;  // only for durations in texts, such as "600 ms"
  std::uint32_t heartbeat_ticks = 5;
  std::uint32_t election_ticks = 30;      // T; election timeouts are drawn from [T, 2T)
  std::uint32_t check_quorum_ticks = 60;  // 2T; a leader without a quorum for so long steps down
  std::uint32_t stall_ticks = 60;         // 2T; work that completes nothing for so long is stalled
  std::size_t append_bytes = 256 * 1024;  // payload of one AppendEntries
  std::size_t window_messages = 64;       // AppendEntries in flight to one follower
  std::size_t window_bytes = 8 << 20;
  /// Entries that are applied and durable stay in memory up to this size, to be sent to followers.
  std::size_t cache_bytes = 8 << 20;
  std::size_t uncommitted_bytes = 32 << 20;  // above it a leader refuses proposals: kOverloaded
  std::size_t unapplied_bytes = 64 << 20;    // above it a follower refuses AppendEntries
  /// A member whose log is behind fetches the missing entries before it campaigns again (pull.cc).
  bool pull_before_candidacy = true;
  /// A stalled leader steps down, and its followers stop supporting it. Tests and
  /// `holdfastd --stall-reactions false` switch these two off, to show what they are for.
  /// Without the first, a leader that is barred from leading stays, too.
  bool step_down_on_stall = true;
  bool withdraw_support = true;
  /// The newest cluster version that the owner can apply. The core only tells it to the others.
  std::uint32_t max_cluster_version = 1;
};

/// What the owner found in the data directory at the start.
struct Recovered {
  HardState hard_state;
  /// The highest ordinal that the log held when this opening began. Peers compare it with what they
  /// remember, and so notice that the log has lost data.
  Ordinal recovered_ordinal;
  /// The highest ordinal that is durable in the log now; new ordinals follow it. If the state was
  /// ahead of the log, the owner has begun the log anew after the state's last entry, before this
  /// core started. That was a log write, so this ordinal is then above recovered_ordinal.
  Ordinal durable_ordinal;
  std::vector<EarlierOpening> earlier_openings;  // oldest first
  EntryId marker;                                // the entry before the first one in the log
  std::vector<EntryMeta> metas;                  // first() .. last, contiguous
  std::vector<EntryPtr> entries;                 // with payloads: applied + 1 .. last
  Index applied;                                 // as stored with the state
  HybridTime applied_time;      // timestamp of the entry at `applied`; zero if there is none
  Configuration configuration;  // in force at `applied`; the initial one if no entry has set any
  bool quarantined = false;
  std::string quarantine_reason;

  Index first() const { return marker.index.next(); }
};

// ---- Inputs ----

/// Time has passed. A count above election_ticks means that the process did not run for that long
/// (a suspended machine, for example). A leader then steps down, unless `cpu_wait` explains it.
struct Tick {
  std::uint32_t count = 1;
  std::vector<BulkLane> lanes = {};  // idle ones may be left out
  /// For how many ticks a healthy thread may have to wait for this machine's CPU. The election
  /// timeout and the limit for a stall grow by it: this member would do no better as a leader.
  std::uint32_t cpu_wait = 0;
};
struct Receive {
  Message message;
  bool has_waiters = false;  // for the ProgressReport of the reply
};
/// The connection to `peer` that carries heartbeats and votes was established. Also reported for
/// members that are not yet, or no longer, in the configuration.
struct LinkUp {
  MemberId peer;
};
/// That connection was closed, in most cases because the process of `peer` ended.
struct LinkDown {
  MemberId peer;
};
struct Proposal {
  std::uint64_t id = 0;  // chosen by the caller, unique within this opening
  HybridTime stamp;      // timestamp of the entry; raised if it is not above the last entry's
  std::string payload;
  /// Accepted even above Options::uncommitted_bytes. For what the server itself must get into the
  /// log, such as the end of a lease.
  bool urgent = false;
};
struct Propose {
  std::vector<Proposal> proposals;
};
/// Asks a leader to change the configuration to `next`. The core itself puts a joint configuration
/// in between where one is needed, so `next` must have no `outgoing` voters.
///
/// Refused unless `before` is the configuration in force, so that the change cannot undo another
/// one that its author has not seen. Each voter in `next` must have an incarnation, and one that
/// votes already must keep its own. A learner with `promote` becomes a voter without another
/// request, once it has caught up.
///
/// The ProposalOutcome tells of the first entry that the change appends. The change has taken
/// effect once an entry that holds `next` itself is applied.
struct ChangeMembership {
  std::uint64_t id = 0;  // like a proposal's
  Configuration before;
  Configuration next;
};
/// Asks from which index on linearizable reads may be answered. Each id gets a ReadOutcome.
struct ReadBarrier {
  std::vector<std::uint64_t> ids;  // chosen by the caller, unique within this opening, below 2^63
};
/// A client of this follower reads the state as of `time`, and must wait for an entry with a later
/// timestamp. The leader is told, so that it writes one (Output::wanted_time). Nothing happens if
/// no leader is known.
struct WantLaterEntry {
  HybridTime time;
};
/// Every log write up to this ordinal is durable.
struct Persisted {
  Ordinal ordinal;
};
/// A log write or sync failed. Nobody knows what the disk has kept, so nothing is tried again: this
/// core gives up its role and never takes one again.
struct PersistFailed {};
/// Answers a LoadRequest.
struct Loaded {
  MemberId peer;  // as in the request
  Index from;
  std::vector<EntryPtr> entries;  // contiguous from `from`; empty: the load failed or was cut
};
/// Every entry up to this index is applied. 0: no entry was applied, but apply has ended a read or
/// is still working. So it does not count as stalled.
struct Applied {
  Index index;
};
/// The owner has removed the entries up to `through` from the beginning of the log, durably.
struct LogCut {
  Index through;
};
/// Answers a SnapshotReadRequest with one chunk.
struct SnapshotRead {
  MemberId peer;
  SnapshotMeta snapshot;
  std::uint64_t chunk = 0;
  std::shared_ptr<const std::string> data;  // null: the snapshot can no longer be read
  bool done = false;                        // the last chunk
  std::uint64_t transfer = 0;               // as in the request
};
/// Answers a SnapshotStoreRequest.
struct SnapshotStored {
  std::uint64_t id = 0;
  bool ok = true;  // false: all chunks of this snapshot were thrown away
};
/// The snapshot has replaced the state, durably.
struct SnapshotInstalled {
  SnapshotMeta snapshot;
};
/// What the detectors outside of the core say about this member.
struct SelfAssessment {
  bool fit = true;     // false: treated like a stall, so this member neither leads nor campaigns
  std::string reason;  // why it is unfit
  /// This member may lead, but it waits one T longer than others before it campaigns. A leader that
  /// hands over chooses a slow member last.
  bool slow = false;
  /// Why this member must not lead, for example a wrong clock; empty: it may. Unlike an unfit
  /// member it does everything else, such as granting pre-votes.
  std::string barred = {};
};
/// The latest timestamp that an honest leader can give now, judged by the time on which the
/// members' clocks agree. Followers refuse uncommitted entries with later ones. Every timestamp is
/// accepted before the first NewestStamp, and after one with the greatest possible time.
struct NewestStamp {
  HybridTime time;
};
/// Asks a leader to hand over in an orderly way, because the process will end. The leader steps
/// down after T at the latest, with or without a successor.
struct StepDown {
  std::string reason;
};
/// Asks a leader to hand over to `to`. It accepts no proposals meanwhile. If `to` has not caught up
/// after T, or after `patience_ticks` if that is longer, this leader stays.
///
/// The ProposalOutcome says whether the hand-over has begun. kInvalidArgument: `to` is not another
/// voter. kUnavailable: `to` is not healthy, or another hand-over is under way.
struct TransferLeadership {
  std::uint64_t id = 0;  // like a proposal's
  MemberId to;
  std::string reason = {};  // recorded as the reason to step down; empty: a standard text
  std::uint32_t patience_ticks = 0;
  /// Before that, proposals go on for up to so long, until `to` is close (catch_up.h). 0: this
  /// leader must leave now, which also ends such a wait.
  std::uint32_t catch_up_ticks = 0;
};

/// The member `by` says that this one is no member, but not with a message: it refuses connections.
struct Disowned {
  MemberId by;
};

/// A leader has told the owner, not with a message, that it has applied this entry. Followers learn
/// the commit index a little later, and never if the majority is lost just then.
struct KnownCommit {
  Index index;
  ChainHash hash;
};

/// Asks a member that has no entry and no configuration to found a cluster (founding.cc). It takes
/// `first` as its configuration, and campaigns. A Found without voters ends the attempt.
struct Found {
  Configuration first;  // its voters are not bound
};

using Input = std::variant<Tick, Receive, LinkUp, LinkDown, Propose, ChangeMembership, ReadBarrier,
                           WantLaterEntry, Persisted, PersistFailed, Loaded, Applied, LogCut,
                           SnapshotRead, SnapshotStored, SnapshotInstalled, SelfAssessment,
                           NewestStamp, StepDown, TransferLeadership, Disowned, KnownCommit, Found>;

// ---- Output ----

/// One write to the log. The owner writes and syncs requests in order. It may merge neighbours.
struct PersistRequest {
  Ordinal ordinal;
  /// The core's term when this was queued. The log refuses a request whose term is below the one
  /// that it has already stored, so that no outdated writer can change it.
  Term term;
  std::optional<HardState> hard_state;
  /// The mark of the quarantine is removed from the data directory: after everything else in this
  /// request is durable, and before the request counts as complete.
  bool end_quarantine = false;
  /// A snapshot was installed: the log is emptied and begins anew right after this entry. Done
  /// before the rest of the request.
  std::optional<EntryId> restart;
  std::optional<Index> truncate_from;  // entries from here on are removed before `entries` are put
  std::vector<EntryPtr> entries;       // contiguous
};
/// A message that rests on a log write, such as a vote. It may be sent only once every write up to
/// `after` is durable, and never if the process ends before.
struct DeferredMessage {
  Ordinal after;
  Message message;
};
/// Asks for entries that are no longer in memory. Answered by Loaded.
struct LoadRequest {
  /// The follower that needs them; this member itself if it checks its own log; 0 if its own state
  /// needs them.
  MemberId peer;
  Index from;
  Index to;                     // inclusive
  std::size_t limit_bytes = 0;  // at least one entry is returned
};
/// Asks for a chunk of a snapshot of this member's state, to be sent to `peer`. Answered by
/// SnapshotRead.
struct SnapshotReadRequest {
  MemberId peer;
  Index index;              // of the snapshot that was opened for `peer`; zero: open a new one
  std::uint64_t chunk = 0;  // the next one, or one that was read before
  /// The transfer to which the chunk belongs; unique within this opening. SnapshotRead repeats it,
  /// so that an answer which comes after the end of its transfer is not taken for one of the next.
  std::uint64_t transfer = 0;
};
/// Asks to store a chunk that a leader has sent. Answered by SnapshotStored. Chunk 0 deletes every
/// chunk that was stored before. A chunk 0 without data does only that: the snapshot is cancelled.
struct SnapshotStoreRequest {
  std::uint64_t id = 0;  // comes back in SnapshotStored
  SnapshotMeta snapshot;
  std::uint64_t chunk = 0;
  std::shared_ptr<const std::string> data;
  bool done = false;  // the last chunk
};
/// Answers one id of a ReadBarrier. kOk: any state that has applied `index` may answer the read.
/// Any other code: the read is refused.
struct ReadOutcome {
  std::uint64_t id = 0;
  base::Code code = base::Code::kOk;
  Index index;
};
/// What became of a proposal:
/// - kOk: it was appended at (term, index). It takes effect if this very entry is applied. If an
///   entry of another term is applied at that index, it never does.
/// - kLeadershipLost, after kOk: the leader has stepped down before it was committed. The outcome
///   is unknown, since a later leader may still commit the entry.
/// - Any other code: it was never appended.
struct ProposalOutcome {
  std::uint64_t id = 0;
  base::Code code = base::Code::kOk;
  Term term;
  Index index;
  std::string detail = {};  // why it was refused, where the code alone does not say
};

/// Why the process must end and start again.
struct Reopening {
  std::string reason;
  /// A majority holds other committed entries than this member. So log and state are put aside, and
  /// the next start fetches both from the others. Term and vote are kept.
  bool discards = false;
};

struct Output {
  std::vector<PersistRequest> persist;
  std::vector<Message> send;
  std::vector<DeferredMessage> send_once_persisted;
  std::vector<LoadRequest> loads;
  std::vector<EntryPtr> apply;  // committed, contiguous; each index only once in an opening
  std::vector<SnapshotReadRequest> snapshot_reads;
  std::vector<MemberId> snapshot_drops;  // the snapshots that were opened for these can be closed
  std::vector<SnapshotStoreRequest> snapshot_stores;
  /// All chunks of this snapshot are stored. The owner replaces the state with it, after applying
  /// all entries that it was given before. It gets no more entries until SnapshotInstalled.
  std::optional<SnapshotMeta> install_snapshot;
  std::vector<ReadOutcome> reads;
  /// On a leader: followers wait for an entry with a later timestamp than this. Zero: none does.
  HybridTime wanted_time;
  std::vector<ProposalOutcome> outcomes;
  /// Set when another configuration is in force, or the same one from another entry.
  std::optional<Configuration> configuration;
  /// Set when this member enters quarantine. The owner marks the data directory with this reason,
  /// durably.
  std::optional<std::string> quarantine;
  /// Set when the process must end, so that the next start examines the disk.
  std::optional<Reopening> reopen;
  std::vector<TraceEvent> trace;
};

enum class Role : std::uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };
std::string_view name_of(Role role);

/// What this member knows of another one, for status and metrics.
struct PeerStatus {
  MemberId id;
  bool link_up = false;
  Index match;     // matchIndex of the paper; zero unless this member leads
  Index snapshot;  // of the snapshot that this leader is sending to the peer; zero: none
  std::uint32_t silent_ticks = 0;  // since the peer's last message
  /// Known to a leader only: for how long the peer has lacked entries and acknowledged none,
  /// while no bytes of them moved.
  std::uint32_t stuck_ticks = 0;
  ProgressReport progress;
};

/// The numbers of a core. Cheap enough to be copied after each step.
struct CoreSummary {
  Role role = Role::kFollower;
  Term term;
  Term durable_term;  // `term`, or an earlier one while `term` is being synced
  MemberId leader;    // zero: none known
  Index first, last, durable, commit, applied;
  std::size_t unapplied_bytes = 0;  // of the entries above `applied`, up to `commit`
  bool stalled = false;
  bool quarantined = false;
  bool failed = false;          // after PersistFailed
  bool can_read = false;        // leader with an entry of its own term committed
  bool needs_snapshot = false;  // the log begins above the state, so nothing can be applied
  /// How often a leader became known in this opening. If a leader is lost and the same one is found
  /// again, that counts, too.
  std::uint64_t leader_changes = 0;
  Index configuration_index;  // of the entry that set the configuration; zero: none has
  /// A committed configuration leaves this member out; or others say so, and no leader is known.
  bool removed = false;
  /// The data directory is new, and its state has not reached the entry that binds it. So the state
  /// may lack any write from before.
  bool awaits_data = false;
};

/// Why a member counts as stalled. kUnfit: by its SelfAssessment.
enum class StallCause : std::uint8_t { kNone, kLog, kApply, kUnfit };

/// How far a snapshot for this member has come.
struct SnapshotProgress {
  MemberId from;
  std::uint64_t bytes = 0;
  bool complete = false;  // it is being installed
};

/// Everything that can be seen of a core from outside, with names and texts.
struct CoreStatus : CoreSummary {
  /// Every member holds the log durably up to here, as far as this member knows. Cutting the log up
  /// to here makes nobody need a snapshot.
  Index cut_floor;
  /// The log must not be cut above this index, even if it is too large. What follows is not yet
  /// durably committed, or a follower needs it right after the snapshot that it is receiving.
  Index cut_limit;
  ChainHash last_hash;
  MemberId vote;  // for whom this member has voted in `term`; zero: for nobody
  StallCause stall_cause = StallCause::kNone;
  std::string stall_reason;
  std::uint32_t log_stall_ms = 0;  // a log write that is pending for so long counts as stalled
  ProgressReport progress;         // as it tells its peers
  /// Work that is pending for so long stands still. That is no stall if a majority shares it.
  std::uint32_t standstill_ticks = UINT32_MAX;
  std::string quarantine_reason;
  std::vector<Member> awaited;  // the quarantine lasts at least until these have told their terms
  /// The leader refuses this data directory, because it knows another one under the name of this
  /// member. Without a leader: any other member does.
  bool unknown_directory = false;
  /// The voter that has ended the last attempt to found a cluster, because it has data. Zero: none.
  MemberId founding_refused_by;
  std::optional<SnapshotProgress> incoming;
  std::string step_down_reason;  // why this member last gave up leadership; empty: it never has
  Configuration configuration;
  /// The one before it, while `configuration` is not known to be committed. That one is committed.
  std::optional<Configuration> previous_configuration;
  std::vector<PeerStatus> peers;
};

/// The protocol state of one member.
/// Invariants, checked after each step (invariants.cc):
/// - Term, commit index and applied index never fall, and applied <= commit <= last.
/// - While a new term is not durable, only refusals are sent. After a crash the member would not
///   remember that term, and might contradict what it said in it.
/// - Ordinals strictly increase, and no write is durable that was not asked for.
/// - Committed entries are never truncated.
/// - Entries that are yet to be applied are in the log, unless the state has lost data.
class Core {
 public:
  Core(Options options, Recovered recovered);
  ~Core();
  Core(Core&&) noexcept;
  Core& operator=(Core&&) noexcept;

  /// The only function that changes anything. Always called on the same thread.
  Output step(Input input);
  /// Cheap: no allocation.
  CoreSummary summary() const;
  /// So many ticks may come as one Tick, and no timeout or heartbeat is later for it. At least 1.
  /// Any other input may lower it.
  std::uint32_t idle_ticks() const;
  /// The peer's matchIndex if this member leads; zero otherwise.
  Index match(MemberId peer) const;
  CoreStatus status() const;
  /// Term and hash of the entry at `index`; nullopt unless first <= index <= last.
  std::optional<EntryMeta> meta_at(Index index) const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace raft
