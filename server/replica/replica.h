// Replica connects the Raft core (raft/core.h) to the rest of the member. It takes clients'
// requests and other members' messages, runs the core, and hands the effects to log, state machine,
// snapshots, network and clients (ports.h). It keeps each client's request until there is an
// answer. It owns no thread and reads no clock, so the simulator runs this very class. Loop thread.
//
// | File | Holds |
// |---|---|
// | replica.cc | time, the effects of the core's steps, the results of the ports |
// | replica_requests.cc | clients' requests from their arrival to their answer |
// | replica_reads.cc | reads on their way to the apply thread and back |
// | replica_history.cc | clients that know another history |
// | replica_founding.cc | the founding of a cluster |
// | replica_upgrade.cc | the cluster version |
//
// Leases (leader_leases.h) and times (store_time.h) are in classes of their own.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "health/agreed_time.h"
#include "kv/state_machine.h"
#include "raft/core.h"
#include "server/replica/calling_stores.h"
#include "server/replica/leader_leases.h"
#include "server/replica/membership.h"
#include "server/replica/ports.h"
#include "server/replica/replay_point.h"
#include "server/replica/store_time.h"

namespace server {

struct ReplicaOptions {
  base::ClusterId cluster;  // the hash of the token
  std::uint32_t tick_ms = 10;
  /// When the log is larger than this, its beginning is cut off. Entries that a member still lacks
  /// are kept until the log is four times as large. Then it is cut to this size, and members that
  /// lack the rest get a snapshot.
  std::uint64_t log_bytes = 64 << 20;
  /// The members compare their states this long after the last comparison: the leader then proposes
  /// a kv::Scrub. 0: never.
  std::uint64_t scrub_every_ms = 0;
  /// The members with which this one founds a cluster, if an operator asks for that.
  raft::Configuration first_configuration;
  /// Why it must neither found one, nor vote for a candidate with an empty log. Empty: it may.
  std::string cannot_found;
  /// While it has no data, it hears no other cluster than this. Zero: it hears any.
  base::ClusterId pinned;
  /// The rules of automatic compaction with which a new cluster begins. Default: none.
  kv::Retention first_retention;
  std::size_t pending_requests = 4096;  // above it, or above pending_bytes: kOverloaded
  std::size_t pending_bytes = 16 << 20;
};

struct ReplicaPorts {
  LogPort* log = nullptr;
  ApplyPort* apply = nullptr;
  SnapshotPort* snapshots = nullptr;
  Transport* transport = nullptr;
  ClientPort* clients = nullptr;
  TraceSink* trace = nullptr;
};

/// Why a member that drains gives up leadership, and calls itself unfit. That is no stall.
inline constexpr std::string_view kShuttingDown = "shutting down";

/// What status, readiness and metrics show of a replica. A copy.
struct ReplicaStatus {
  raft::CoreStatus core;
  base::ClusterId cluster;  // as own_cluster_id() has it
  kv::Position position;    // after the last batch that the apply thread has reported
  std::size_t pending_requests = 0;
  std::uint64_t log_bytes = 0;
  bool draining = false;
  std::vector<schema::TermStart> terms;
  std::string cannot_found;  // why this empty member takes part in no founding; empty: it would
  std::string callers;       // CallingStores::names()
  std::string fenced;        // the reason of Replica::fence(); empty: it is not
  /// Why writes that store something are refused: the disk is nearly full. Empty: they are
  /// accepted.
  std::string full_reason;
  /// That the store's time is ahead of the time on which the members agree. Empty: it is not.
  std::string time_ahead;
  // Since the process started.
  std::uint64_t applied_entries = 0;
  std::uint64_t proposals = 0;         // handed to the core
  std::uint64_t failed_proposals = 0;  // clients' writes among them that failed
  std::uint64_t failed_reads = 0;
  std::uint64_t leases = 0;
  std::uint64_t expired_leases = 0;  // ended because this member proposed it
  /// This process has applied the entries after this one itself, and not got them by a snapshot.
  base::Index applied_from;
  ReplayPoint last_write;
};

/// The generation that clients are told. A state that is empty has none, but its log may.
inline std::uint64_t generation_of(const kv::Position& position, const raft::CoreSummary& core) {
  return position.applied ? position.generation : kv::generation_of(core.last);
}

/// Whether clients must not read the state of this member, not even as an old one. It is so if the
/// member is in quarantine, waits for a snapshot, or was removed: it may then lack any number of
/// acknowledged writes, and nobody brings them.
bool hides_state(const raft::CoreSummary& core);
/// Why that is so, as an answer for clients; ok if they may read it.
base::Status why_state_is_hidden(const raft::CoreStatus& core);
/// The same for a read or a snapshot that no leader confirms.
base::Status why_no_stale_reads(const raft::CoreStatus& core);

/// All calls are made on the loop thread. Requests are queued, and pump() hands them to the core.
/// The owner calls pump() at the end of each turn of its loop. So all requests of a turn share one
/// batch of proposals and one round of heartbeats.
/// Invariants:
/// - each accepted request gets exactly one ClientPort::finish(), unless the process ends before;
/// - a read goes to the apply thread only after all entries up to its read index;
/// - a write succeeds only when the entry with its own term and index is applied.
class Replica final : private LeaderLeases::Host, private StoreTime::Host {
 public:
  Replica(ReplicaOptions options, raft::Options core_options, raft::Recovered recovered,
          kv::Position position, ReplicaPorts ports);

  /// Tells the time: `boot_ms` and `wall_ms` as in base/clock.h. Call it at least once a tick.
  /// `agreed` compares this member's wall clock with the time that a majority of the members agrees
  /// on. That time becomes the timestamp of new entries. If there is none, or if this member's
  /// clock is far from it, a new entry gets the last timestamp plus one. Without `agreed`,
  /// `wall_ms` is trusted as it is.
  void advance(std::uint64_t boot_ms, std::uint64_t wall_ms,
               std::optional<health::ClockVerdict> agreed = std::nullopt);

  // Messages and links, from the transport.
  void receive(raft::Message message);
  void link_up(base::MemberId peer) { step(raft::LinkUp{peer}); }
  void link_down(base::MemberId peer) { step(raft::LinkDown{peer}); }
  void learn(raft::KnownCommit known) { step(known); }

  // Clients' requests, from the door. `request` is an id that is used once while the process runs.
  // A request that is refused is finished at once.
  /// Proposes a command.
  /// - `payload`: the command, encoded by storage::encode; it has passed kv::validate().
  /// - `stores_nothing`: so it is accepted even when the disk is nearly full.
  /// - `session`: the session that sent it; its leases are renewed once the command is applied.
  /// - `seen`: the newest entry that the client knows of. If this member's history contradicts it,
  ///   the request is refused with kOtherHistory. The same holds for both kinds of reads.
  void write(std::uint64_t request, std::string payload, bool stores_nothing = false,
             base::SessionId session = {}, const Seen& seen = {});
  /// A linearizable read. Requires: kv::writes(transaction) is false.
  void read(std::uint64_t request, kv::Transaction transaction, const Seen& seen = {});
  /// Reads this member's state as it is, without asking the leader. If `max_staleness_ms` is not 0
  /// and the newest applied entry is older than that, this becomes a linearizable read(). A read of
  /// a past time (kv::RangeOperation::time) waits until this member has applied everything up to
  /// that time. While a leader is known, a state that a restart has set back is read linearizably,
  /// too. Requires: kv::writes(transaction) is false.
  void read_serializable(std::uint64_t request, kv::Transaction transaction,
                         std::uint32_t max_staleness_ms = 0, const Seen& seen = {});
  /// Changes the members. Only the leader accepts it. The request finishes with the new
  /// configuration, once that is in force. It does not wait for a learner to become a voter: the
  /// leader sees to that later, when the learner has caught up. Unless it is forced, a change that
  /// could take the quorum away first waits until enough members have shown that they work, and is
  /// refused if they do not (check_quorum). So does the finalization of an upgrade, for all
  /// members.
  void change_members(std::uint64_t request, const MemberChange& change);
  /// For a command that may be lost. It is answered at once, and soon shares the sync of another
  /// write. Returns false, and does nothing, if it must be written as usual.
  bool write_later(std::uint64_t request, const std::string& payload);
  /// Answers a request that was not taken in.
  void refuse(std::uint64_t request, base::Status status);
  /// Only the leader answers. These requests have a limit of their own, so that many reads and
  /// writes cannot keep a client from renewing its lease.
  void leases(std::uint64_t request, LeaseQuestion question);
  /// Hands leadership to the voter `to`, given by its name or id. The request finishes once that
  /// member leads, or once the hand-over has failed. The times are those of
  /// raft::TransferLeadership.
  void move_leader(std::uint64_t request, const std::string& to, std::uint32_t patience_ms = 0,
                   std::uint32_t catch_up_ms = 0);
  /// Hands the queued requests to the core: all writes in one step, then all reads in another. Call
  /// it at the end of each turn.
  void pump();

  /// Takes the result of work that was handed to a port (ports.h).
  void complete(Completion completion);
  /// The apply thread is busy with something for which entries wait. So it does not hang, and this
  /// member may go on leading.
  void apply_goes_on() {
    if (core_.summary().commit > position_.applied) step(raft::Applied{});
  }

  /// With a reason: the disk is nearly full, so this member, while it leads, refuses writes that
  /// store something. It still accepts those that only delete. With an empty reason, it accepts all
  /// writes again.
  void refuse_stores(const std::string& reason) { full_reason_ = reason; }
  /// With a reason: this member has room, but so many others have none that the rest is no
  /// majority. If it went on as a leader, their processes would end, and then nobody could write.
  /// So it refuses the same writes. Empty: it accepts them.
  void refuse_stores_for_others(std::string reason) { others_full_reason_ = std::move(reason); }
  /// For how long a thread may have to wait for the CPU (raft::Tick::cpu_wait).
  void expect_cpu_waits(std::uint32_t ms) { cpu_wait_ms_ = ms; }
  /// Tells the core how the detectors judge this member, for example as slow. Ignored once the
  /// member has given up leadership to shut down.
  void assess(raft::SelfAssessment assessment);
  /// Another member refuses the certificate of this one. So it cannot tell in a message that this
  /// one was removed.
  void disowned(base::MemberId by);
  /// Begins to hand leadership to `to`. People are shown `reason`. Does nothing if this member does
  /// not lead.
  void yield_leadership(base::MemberId to, std::string reason, std::uint32_t patience_ms = 0,
                        std::uint32_t catch_up_ms = 0);

  /// Proposes a compaction, as a client would. Nobody learns if that fails.
  void compact(base::Revision revision);

  /// Prepares the end of the process, after SIGTERM. New requests are refused. Once no request is
  /// pending, but after half a second at the latest, this member gives up leadership and does not
  /// campaign again.
  void drain();
  /// The cluster has gone on in a newer generation. From now on this member refuses each request
  /// with `reason`, hears no other member, and gives up leadership.
  void fence(std::string reason);
  bool is_fenced() const { return !fenced_.empty(); }
  /// For how long advance() need not be called, if nothing else happens. At least one tick.
  std::uint32_t idle_ms() const;
  base::ClusterId cluster() const { return cluster_; }
  /// Whether `theirs` is known to be another cluster's id.
  bool is_other_cluster(base::ClusterId theirs) const {
    return theirs && expected_cluster() && theirs != expected_cluster();
  }
  /// Its cluster, or else the one that it is pinned to.
  base::ClusterId expected_cluster() const { return cluster_ ? cluster_ : options_.pinned; }
  /// The owner keeps it current while this member has no cluster.
  CallingStores& calling_stores() { return calling_stores_; }
  /// Cheap: no allocation.
  raft::CoreSummary summary() const { return core_.summary(); }
  /// Up to which index the peer's log is known to match this leader's (match_index). Zero if this
  /// member does not lead.
  base::Index match(base::MemberId peer) const { return core_.match(peer); }
  ReplicaStatus status() const;
  const std::map<std::string, std::uint64_t>& leases_by_user() const {
    return leases_.lessor().by_user();
  }

 private:
  /// How far a request has come. finish() ends it at any stage.
  enum class Stage : std::uint8_t {
    kQueued,    // waits for pump()
    kInCore,    // the core has it: it was proposed, or it waits for its read index
    kAppended,  // a write whose entry is in the log at (term, index), not applied yet
    kWaiting,   // a read that waits for entries to go to apply, or for its time to pass
    kInApply,   // a read that the apply thread works on
    kChanging,  // a membership change whose joint configuration is applied, but not the final one
    kMoving,    // a hand-over of leadership that has begun
  };
  /// kAheadOfLeader is a request of a client that knows of entries which this leader has not
  /// applied. It is never carried out. A round of heartbeats shows whether this member still leads,
  /// and the request fails with the reason.
  enum class Kind : std::uint8_t { kRead, kWrite, kMembers, kMoveLeader, kLeases, kAheadOfLeader };
  struct Pending {
    Stage stage = Stage::kQueued;
    Kind kind = Kind::kRead;
    std::size_t bytes = 0;
    base::MemberId to;            // kMoveLeader: who is to lead
    base::Term term;              // kAppended: the entry's term
    base::Index index;            // kAppended: the entry's index
    kv::Transaction transaction;  // of a read; apply has it from kInApply on
    base::SessionId session;      // of a write: the session that sent it
    Seen seen;                    // kRead, kAheadOfLeader
    /// Of an early read: its state has applied the log up to here. And its result, once that has
    /// come.
    std::optional<base::Index> early_index;
    std::unique_ptr<ReadDone> early_result;
    bool reads() const {
      return kind == Kind::kRead || kind == Kind::kLeases || kind == Kind::kAheadOfLeader;
    }
  };
  using Request = std::uint64_t;
  /// A change of the members that waits for them to show that they work. Its stage is kQueued.
  struct HeldChange {
    Request request = 0;
    MemberChange change;
    base::Index proof;  // the first entry after the request came in
    std::uint64_t since_ms = 0;
    std::uint64_t commit_ms = 0;  // how long `proof` has taken to be committed, so far
  };
  /// The request id of what the server asks for itself: entries (scrub, tick, lease expiry) and
  /// hand-overs of leadership. All of these share it, since nobody waits for their outcomes.
  static constexpr Request kOwnRequest = UINT64_MAX;
  /// That of the one kv::Checkpoint in flight. Renewals may wait for its commit.
  static constexpr Request kCheckpointRequest = kOwnRequest - 1;
  /// That of the one early read at the apply thread. It may outlast its client's request.
  static constexpr Request kEarlyRequest = kOwnRequest - 2;
  /// That of the reads of RenewalChecks.
  static constexpr Request kRenewalRequest = kOwnRequest - 3;

  /// A read that only fetches the commit index. The core keeps the upper half of the ids.
  static constexpr Request kCommitRequest = kOwnRequest / 2;
  void step(raft::Input input) override { dispatch(core_.step(std::move(input))); }

  // Requests (replica_requests.cc).
  void propose_first_rules();
  void propose_in_session(base::SessionId session, const kv::Transaction& transaction);
  base::Status admit(Kind kind, std::size_t bytes) const;
  Pending& add(Request request, Kind kind, std::size_t bytes);
  Pending* take_in(Request request, Kind kind, std::size_t bytes);
  void finish(Request request, RequestOutcome outcome) override;
  void fail(Request request, base::Code code, std::string detail, base::MemberId leader) override;
  Header header(base::Term term) const override;
  bool refuses_reads(Request request);
  void read_linearizable(Request request, kv::Transaction transaction, const Seen& seen);
  void take_proposal_outcomes(const std::vector<raft::ProposalOutcome>& outcomes);
  void note_appended(const raft::ProposalOutcome& outcome);
  void take_read_outcomes(const std::vector<raft::ReadOutcome>& outcomes);
  bool try_change(HeldChange& held);
  bool waits_for_members(HeldChange& held, const raft::CoreStatus& core) const;
  void try_held_changes();
  void step_of_change(Request request, const raft::Entry& entry, base::Term term);
  void finish_changes(const raft::Entry& entry, base::Term term);
  void finish_members(Request request, const raft::Configuration& configuration, base::Term term,
                      std::string open_change = "");
  void follow_moves(const raft::TraceEvent& event);

  // Results of the ports (replica.cc, and ReadDone in replica_reads.cc).
  void completed(raft::Persisted persisted);
  void completed(const LogFailed& failed);
  void completed(raft::Loaded loaded) { step(std::move(loaded)); }
  void completed(raft::LogCut cut);
  void completed(EntriesApplied applied);
  void completed(const LeasesChanged& leases) { leases_.change(leases.changes); }
  void completed(ReadDone read);
  void completed(raft::SnapshotRead read) { step(std::move(read)); }
  void completed(raft::SnapshotStored stored) { step(stored); }
  void completed(StateReplaced replaced);

  // Effects of the core's steps, and the log (replica.cc).
  void dispatch(raft::Output output);
  void send(raft::Message message);
  void hand_to_apply(std::vector<raft::EntryPtr> entries);
  bool may_apply_late() const;
  void apply_held();
  void follow_watches();
  void answer_write(const raft::Entry& entry, kv::Reply reply, base::Term term);
  void end_install(StateReplaced replaced);
  void fail_everything();
  void resign_if_drained();
  base::Index cut_target(const raft::CoreStatus& core) const;
  void cut_log();
  void scrub_if_due();

  // Reads at the apply thread (replica_reads.cc).
  void read_early();
  void start_read(Request request, Pending& pending);
  void start_waiting_reads();
  void take_early_result(ReadDone read);
  void answer_read(Request request, ReadDone read);

  // For leases_ (replica_requests.cc).
  bool has_retired() const override { return failed_ || resigned_; }
  void propose_checkpoint(kv::Checkpoint checkpoint) override;
  void propose_expiry(kv::Expire expire) override;
  void check_renewal(kv::Transaction check) override {
    ports_.apply->read(kRenewalRequest, std::move(check));
  }

  // The founding of a cluster (replica_founding.cc).
  void found(Request request, const std::string& members);
  void follow_founding();
  std::string why_cannot_found() const;

  // The cluster version (replica_upgrade.cc).
  bool try_finalize(HeldChange& held, const raft::CoreStatus& core);
  void upgrade_new_cluster();

  // Clients that know another history (replica_history.cc).
  /// What this member has at the index of an entry that a client has seen: it cannot tell, the same
  /// entry, or another one.
  enum class Known : std::uint8_t { kNothing, kSame, kAnother };
  bool check_history(Request request, const Seen& seen, bool anywhere);
  std::string contradiction(const Seen& seen) const;
  Known knows(const Seen& seen) const;
  bool lacks(const Seen& seen, base::Index read_index) const;
  std::string lacking(const Seen& seen, base::Index read_index) const;
  void answer_ahead_of_leader(Request request, base::Index read_index);

  // For time_.
  bool has_failed() const override { return failed_; }
  void propose_own(const kv::Command& command, bool goes_first) override;
  void resume_read(Request request) override { start_read(request, pending_.at(request)); }

  const ReplicaOptions options_;
  const ReplicaPorts ports_;
  const base::MemberId self_;
  const std::uint32_t election_ticks_;
  const std::uint64_t proof_ms_;  // how long a HeldChange waits at least
  const kv::ClusterVersion max_cluster_version_;
  const ReplayPoint last_write_;
  raft::Core core_;
  kv::Position position_;  // after the last batch that apply has reported
  base::ClusterId cluster_;

  std::uint64_t boot_ms_ = 0;  // boot-time clock, as far as the core has got ticks for it
  bool started_ = false;       // advance() was called
  std::uint64_t next_cut_ms_ = 0;
  std::uint64_t next_scrub_ms_ = 0;
  bool proposed_rules_ = false;  // ReplicaOptions::first_retention, in this opening
  const bool began_empty_;       // the log had no entry at this opening
  bool founding_ = false;  // the first leader of a new cluster waits for the members' versions

  std::unordered_map<Request, Pending> pending_;
  std::size_t pending_bytes_ = 0;
  std::vector<raft::Proposal> queued_writes_;
  std::vector<Request> queued_reads_;
  std::optional<Request> early_request_;     // for which the apply thread has kEarlyRequest
  std::map<base::Index, Request> appended_;  // by the index of their entry: stage kAppended
  std::multimap<base::Index, Request> waiting_reads_;  // by their read index: stage kWaiting
  std::vector<HeldChange> held_changes_;
  std::vector<Request> founders_;        // the requests to found a cluster; their stage is kQueued
  std::uint64_t founding_until_ms_ = 0;  // for the voters' answers
  CallingStores calling_stores_;
  std::vector<Request> changing_;  // stage kChanging
  std::vector<Request> moving_;    // stage kMoving

  LeaderLeases leases_{*this, core_, position_, boot_ms_, options_.tick_ms};
  StoreTime time_{*this, core_, position_, boot_ms_, 2 * proof_ms_};
  /// For how long a leader was known since the first entry of the newest term was applied.
  std::uint64_t led_ms_ = 0;

  /// The log is durable up to this ordinal. Messages that need a higher one wait in deferred_. The
  /// core bounds how many there are.
  base::Ordinal durable_;
  std::multimap<base::Ordinal, raft::Message> deferred_;
  base::Index handed_;  // the last index given to apply
  /// Committed entries after it, which a follower has not given to apply yet (apply_held()).
  std::vector<raft::EntryPtr> held_;
  std::size_t held_bytes_ = 0;
  std::uint64_t held_since_ms_ = 0;
  bool cut_in_flight_ = false;
  /// A snapshot that was installed while the log was being cut. The core learns of it only after
  /// the cut. It may then restart the log, and a log must not be cut while it restarts.
  std::optional<StateReplaced> installed_;
  std::uint32_t cpu_wait_ms_ = 0;
  std::vector<std::string> later_writes_;
  std::uint64_t later_writes_due_ms_ = 0;
  bool is_watched_ = false;  // at the last pump()
  bool draining_ = false;
  std::string fenced_;              // see fence()
  std::string full_reason_;         // empty: there is room
  std::string others_full_reason_;  // see refuse_stores_for_others()
  bool resigned_ = false;           // gave leadership up for good
  std::uint64_t resign_at_ms_ = 0;
  /// A write of the log has failed. From then on nothing is written or accepted, and no message is
  /// sent that waited for a sync.
  bool failed_ = false;

  base::Index applied_from_ = position_.applied;
  std::uint64_t applied_entries_ = 0;
  std::uint64_t proposals_ = 0;
  std::uint64_t failed_proposals_ = 0;
  std::uint64_t failed_reads_ = 0;
};

}  // namespace server
