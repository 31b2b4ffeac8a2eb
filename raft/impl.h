// Core::Impl: the whole protocol state of one member, and the functions that its source files
// share. Open this file to find the meaning of a field, or the file that a function is in. Private
// to raft/. Like Core, it runs on one thread (in holdfastd the loop thread) and is pure: no clock,
// lock, file or log.
// Invariant: effects leave only at the end of a step, and a message only once what it rests on is
// durable (core.cc).
//
// | File | Holds |
// |---|---|
// | core.cc | inputs, the end of each step, sending |
// | receive.cc | which messages are heard at all; terms |
// | election.cc | votes, timers, giving up leadership |
// | pull.cc | fetching missing entries before an election |
// | leader.cc, follower.cc | the two sides of AppendEntries and heartbeats |
// | log_and_commit.cc | what both sides do to log and commit index |
// | snapshots.cc | InstallSnapshot, both sides |
// | reads.cc | linearizable reads |
// | membership.cc | changes of the configuration |
// | quarantine.cc | the way back of a member that lost data |
// | disputes.cc | two different entries under one index and term |
// | status.cc | what is seen from outside |
//
// The other files of this folder know nothing of Core::Impl. Each keeps one part of its state, or
// decides one question, and its header says which.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/random.h"
#include "raft/catch_up.h"
#include "raft/core.h"
#include "raft/invariants.h"
#include "raft/log.h"
#include "raft/peers.h"
#include "raft/persistence.h"
#include "raft/progress.h"
#include "raft/read_index.h"
#include "raft/stall.h"

namespace raft {

// ---- Roles: a variant, so that a leader's fields exist only in a leader ----

struct Follower {
  MemberId leader;  // zero: none known
  /// This member no longer supports `leader`, which sends heartbeats but makes no progress.
  bool withdrawn = false;
  std::uint32_t silent_ticks = 0;  // since `leader` was last heard while it was supported
};
/// Entries that a pre-candidate fetches from a member whose log is ahead (pull.cc).
struct PullInProgress {
  MemberId from;
  Index agreed;                    // both logs are taken to be equal up to here; >= commit_
  std::vector<EntryPtr> gathered;  // what follows `agreed` in the other log
  std::size_t bytes = 0;           // size of `gathered`
};
struct PreCandidate {
  std::set<MemberId> granted;
  std::set<MemberId> answered;       // with yes or no; these are not asked again
  MemberId ahead;                    // the member whose log is furthest ahead of ours; zero: none
  std::pair<Term, Index> ahead_end;  // where that log ends
  std::optional<PullInProgress> pull;
  /// The leader that this member stopped supporting; zero: none. Its messages do not make this
  /// member a follower again until it makes progress.
  MemberId forsaken;
  std::uint32_t resend_ticks = 0;  // since the last requests
};
struct Candidate {
  bool transfer = false;                    // a leader that hands over asked for this election
  std::map<MemberId, Incarnation> granted;  // includes this member once its own vote is durable
  std::set<MemberId> answered;              // with yes or no; these are not asked again
  std::uint32_t resend_ticks = 0;           // since the last requests
};
struct PendingProposal {
  std::uint64_t id = 0;
  Index index;
};
/// A read that a follower has forwarded to this leader.
struct RemoteRead {
  Message request;
  std::uint64_t id = 0;  // chosen by the follower
};
/// A read that this follower has forwarded to its leader.
struct ForwardedRead {
  Index commit;             // this member's, when it asked; an honest leader names no lower index
  std::uint32_t ticks = 0;  // since it asked
  bool failed = false;      // it took too long; the answer only tells how long answers take
};
/// So many chunks may be under way behind the one that the follower waits for.
inline constexpr std::uint32_t kEarlyChunks = 7;
/// A snapshot that this leader sends to a follower.
struct SentSnapshot {
  std::uint64_t id = 0;                  // unique within this opening
  Index index;                           // of the snapshot; zero until it is opened
  SnapshotMeta meta;                     // likewise
  Index floor;                           // the snapshot will not be older than this
  std::uint64_t chunk = 0;               // the one that the follower waits for
  std::uint64_t next = 0;                // the one to be sent next; `chunk` at least
  std::uint32_t window = 1;              // so many from `chunk` on may be under way
  std::optional<std::uint64_t> reading;  // the one that is being read from the disk
  std::uint64_t read_at = 0;             // `ticks` when that read began
  std::uint64_t sent_chunks = 0;         // an honest follower cannot have more than these
  std::uint64_t all_chunks = 0;          // in the whole snapshot; zero until the last one was sent
  std::uint32_t begun_anew = 0;          // how often the follower has thrown its chunks away
  bool stored = false;                   // the follower has all chunks, and installs them
  std::uint32_t unanswered_ticks = 0;    // since `chunk` has arrived or was lost
  std::uint32_t chunk_ticks = 0;         // the same, with all copies of `chunk`
  std::uint32_t ticks = 0;               // since it began
  std::array<std::uint32_t, kEarlyChunks + 1>
      sent_at{};                   // `ticks` when each chunk of the window left
  std::uint32_t resend_ticks = 0;  // after so long `chunk` is sent again; T at least
  std::uint32_t silent_ticks = 0;  // since the follower's last answer
};
/// A leadership transfer whose successor catches up while writes go on.
struct PlannedTransfer {
  std::string reason;
  CatchUp catch_up;
};
struct Leader {
  /// The first entry of this leader's term. Until it is committed, the leader does not know how far
  /// the log is committed, so it serves no reads.
  Index first_index;
  std::map<MemberId, Progress> progress;
  std::map<MemberId, SentSnapshot> snapshots;
  /// Followers that have installed a snapshot and still lack newer entries, with the ticks for
  /// which the log is kept for them.
  std::map<MemberId, std::uint32_t> catching_up;
  /// A learner that holds the log up to here has caught up. It is the commit index of T to 2T ago,
  /// and zero until this leader has led for so long.
  Index caught_up_floor;
  Index next_floor;                       // becomes caught_up_floor after T
  std::uint32_t floor_ticks = 0;          // since next_floor was taken
  std::deque<PendingProposal> proposals;  // appended but not committed, by index
  std::size_t uncommitted_bytes = 0;      // size of the entries above the commit index
  std::set<MemberId> clock_refused;       // members whose last answer refused our timestamps
  /// Members that hold another entry than this leader under the same index and term, with that
  /// index (disputes.cc).
  std::map<MemberId, Index> disputing;
  std::uint32_t heartbeat_ticks = 0;  // since the last heartbeats
  ReadIndex reads;
  std::map<std::uint64_t, RemoteRead> remote_reads;  // the forwarded ones in `reads`, by id there
  /// The reason of the hand-over that is under way; nullopt: there is none. A hand-over is the
  /// leadership transfer of the Raft thesis. While this is set, nothing is proposed. This leader
  /// steps down once a successor has the whole log.
  std::optional<std::string> handover_reason;
  std::optional<PlannedTransfer> planned;  // before `handover_reason` is set
  MemberId requested_successor;            // zero: the best one
  std::uint32_t handover_ticks = 0;        // since `handover_reason` was set
  std::uint32_t patience_ticks = 0;        // with `requested_successor`
};

/// A snapshot that a leader sends to this member. Only the same opening of the same sender can
/// continue it; any other sender begins a new one.
struct IncomingSnapshot {
  MemberId from;
  Opening opening;             // of the sender
  std::uint64_t transfer = 0;  // the sender's SentSnapshot::id
  Term term;                   // in which the transfer began
  SnapshotMeta meta;
  std::uint64_t id = 0;  // of the SnapshotStoreRequest that is outstanding
  std::uint64_t next_chunk = 0;
  std::uint64_t bytes = 0;                           // of the chunks that went to the disk
  bool storing = false;                              // a chunk is being stored
  bool last = false;                                 // that chunk is the last one
  bool complete = false;                             // every chunk is stored
  bool installing = false;                           // the owner is replacing the state with it
  std::uint32_t silent_ticks = 0;                    // since the last chunk came
  std::uint32_t storing_ticks = 0;                   // since the present chunk is being stored
  std::map<std::uint64_t, InstallSnapshot> early{};  // the chunks that wait for their turn
};

/// This member reads its own log from the disk again and recomputes the chain of hashes, because
/// another member has another entry under the same index and term (disputes.cc).
struct LogCheck {
  Term term;           // of this member when the check began
  Index next;          // the entry to be read next
  Index to;            // the last entry to be read
  ChainHash previous;  // recomputed hash of the entry before `next`
  bool reading = false;
  bool outdated = false;  // entries were replaced meanwhile, so the check must begin anew
  bool whole = false;     // the check is complete and has found no damage
};

/// How many of the conditions for the end of a quarantine are met (quarantine.cc lists them).
struct Repair {
  /// The data directories that have told their term since the quarantine began.
  std::set<std::pair<MemberId, Incarnation>> heard;
  Term term;     // of the leader that told `target`; zero: none has
  Index target;  // where that leader's log ended
  Term matched_term;
  Index matched;                  // our log equals that of the leader of matched_term up to here
  std::optional<Ordinal> ending;  // the quarantine is over once this log write is durable
  /// This directory is an old copy, so no leader can end the quarantine in this opening.
  bool hopeless = false;
  std::uint32_t ask_ticks = 0;  // since the other members were last asked for their terms
};

class Core::Impl {
 public:
  Impl(Options options, Recovered recovered);
  Output step(Input input);
  CoreSummary summary() const;
  std::uint32_t idle_ticks() const;
  Index match(MemberId peer) const;
  CoreStatus status() const;
  std::optional<EntryMeta> meta_at(Index index) const;

 private:
  template <class>
  friend struct Fields;

  /// A message of this step, and what must be durable before it may be sent.
  struct Outgoing {
    Message message;
    Index on_index;  // beside term and vote, the log up to here; zero: nothing of it
  };
  /// A configuration and the index of the entry that set it.
  struct SetConfiguration {
    Index index;
    Configuration configuration;
  };

  // ---- core.cc: inputs, and the end of a step ----
  // Some inputs are elsewhere: ReadBarrier and WantLaterEntry in reads.cc, Snapshot… in
  // snapshots.cc, TransferLeadership in transfer.cc, and Disowned in receive.cc.
  void on(const Tick& tick);
  void on(const Receive& receive);
  void on(const LinkUp& link);
  void on(const LinkDown& link);
  void on(Propose& propose);
  void on(const ReadBarrier& barrier);
  void on(const WantLaterEntry& wanted);
  void on(const Persisted& persisted);
  void on(const PersistFailed& failed);
  void on(const Loaded& loaded);
  void on(const Applied& applied);
  void on(const LogCut& cut);
  void on(const SnapshotRead& read);
  void on(const SnapshotStored& stored);
  void on(const SnapshotInstalled& installed);
  void on(const SelfAssessment& assessment);
  void on(const NewestStamp& newest) { newest_stamp_ = newest.time; }
  void on(const StepDown& step_down);
  void on(const TransferLeadership& transfer);
  void on(const Disowned& disowned);
  void on(const KnownCommit& known);
  bool binds_self(const Configuration& which) const;
  void tick_once();
  void note_lanes(const std::vector<BulkLane>& lanes);
  BulkLane lane(MemberId peer) const;
  void slept(std::uint32_t ticks);
  void finish_step();
  void hand_to_apply();
  void hand_to_apply(const EntryPtr& entry);
  void load_to_apply();
  void take_to_apply(const Loaded& loaded);
  void release_messages();
  void note_leader();
  Counters counters() const;
  /// A duration for texts, such as "600 ms".
  std::string milliseconds(std::uint32_t ticks) const {
    return std::to_string(std::uint64_t{ticks} * options_.tick_ms) + " ms";
  }

  // ---- core.cc: sending; every message is made here ----
  Outgoing& send(MemberId to, MessageBody body);
  void reply(const Message& to, MessageBody body, Index on_index = Index());
  void trace(TraceKind kind, Index index = Index(), MemberId peer = MemberId(),
             std::string detail = "");

  // ---- receive.cc, and one handler for each kind of message ----
  // The handlers: votes in election.cc; AppendEntries and Heartbeat in follower.cc, and their
  // replies in leader.cc; snapshots in snapshots.cc; pulls in pull.cc; ReadIndex… and WantTime in
  // reads.cc; TimeoutNow and Refusal in receive.cc.
  void receive(const Message& message);
  Peer* admit(const Message& message);
  void note_answer(const Message& message);
  bool refuses_number(const Message& message, std::string_view which);
  bool forget_if_epochs_conflict(Peer& peer, const Message& message);
  void refuse(const Message& message, RefusalReason reason, Peer& peer);
  void forget_opening(MemberId peer);
  bool settle_term(const Message& message);
  void answer_old_term(const Message& message);
  void on_message(const Message& message, const RequestVote& body);
  void on_message(const Message& message, const RequestVoteReply& body);
  void on_message(const Message& message, const AppendEntries& body);
  void on_message(const Message& message, const AppendEntriesReply& body);
  void on_message(const Message& message, const Heartbeat& body);
  void on_message(const Message& message, const HeartbeatReply& body);
  void on_message(const Message& message, const TimeoutNow& body);
  void on_message(const Message& message, const Refusal& body);
  void on_message(const Message& message, const InstallSnapshot& body);
  void on_message(const Message& message, const InstallSnapshotReply& body);
  void on_message(const Message& message, const Pull& body);
  void on_message(const Message& message, const PullReply& body);
  void on_message(const Message& message, const ReadIndexRequest& body);
  void on_message(const Message& message, const WantTime& body);
  void on_message(const Message& message, const ReadIndexReply& body);

  // ---- quarantine.cc ----
  void enter_quarantine(const std::string& reason);
  void on_rolled_back(MemberId by, const Refusal& refusal);
  void tick_quarantine();
  std::vector<Member> awaited() const;
  bool tells_awaited_term(const Message& message) const;
  void note_term_of(const Message& message);
  void note_repair_target(const Message& message, const Heartbeat& body);
  void note_match(Index match);
  void end_quarantine_when_repaired();
  void on_quarantine_ended();

  // ---- election.cc ----
  void become_follower(Term term, MemberId leader, const std::string& why);
  void become_pre_candidate();
  void become_candidate(bool transfer);
  void become_leader();
  void tick_election();
  void ask_for_votes();
  void count_votes();
  void reset_election_timer();
  void await_election();
  void lose_leader(MemberId gone);
  bool may_campaign() const;
  bool sticky() const;
  bool up_to_date(const RequestVote& body) const;
  void give_way(MemberId candidate);
  bool asks_at_once(const Message& message, const RequestVote& body) const;
  bool elects(const std::function<bool(MemberId)>& granted) const;
  void set_hard_state(const HardState& hard_state);
  void leave_office(const std::string& reason);
  void give_up_leadership(const std::string& why, MemberId next);
  void abandon(Leader& leader, const std::string& why);
  MemberId successor() const;
  bool may_succeed(const Member& voter) const;
  void review_health();
  bool writes_vote() const;
  std::uint32_t age_at_others(std::uint32_t ProgressReport::*age) const;

  // ---- transfer.cc ----
  void begin_transfer(const TransferLeadership& transfer);
  void tick_transfer();
  void stop_writes(std::string reason);
  void leave_when_caught_up();
  void abort_handover(const std::string& why);
  std::string describe_lag() const;

  // ---- pull.cc ----
  void consider_pull(const Message& message, const RequestVoteReply& body);
  void ask_for_entries();
  bool follows(const PullInProgress& pull, const PullReply& body) const;
  void adopt_pulled();

  // ---- leader.cc ----
  void tick_leader();
  bool has_quorum() const;
  void announce_step_down();
  void send_heartbeats();
  void announce_commit();
  void send_heartbeat(MemberId peer, const Progress& progress);
  void ask_again(MemberId peer, Progress& progress);
  void replicate(MemberId peer);
  void replicate_all();
  bool send_append(MemberId peer, Progress& progress);
  void send_entries(MemberId peer, Progress& progress, Index from, std::vector<EntryPtr> entries);
  bool note_clock_refusal(MemberId by);
  void append_own(EntryKind kind, HybridTime at_least, std::string payload);
  void advance_commit();
  bool peer_is_silent(MemberId peer) const;

  // ---- follower.cc ----
  bool adopt_leader(const Message& message);
  bool lacks_progress(const ProgressReport& report) const;
  bool sound(Term latest, const AppendEntries& body) const;
  bool agrees(const Message& message, const AppendEntries& body);
  bool take_entries(const Message& message, const AppendEntries& body);
  bool refuses_stamps(const Message& message, const AppendEntries& body);
  void reject(const Message& message, Index previous, Index hint, bool diverged);

  // ---- disputes.cc ----
  void check_log();
  void take_checked(const Loaded& loaded);
  void on_dispute(const Message& message, Index index);
  Index committed_without(MemberId peer) const;
  bool settle_dispute(const Message& message, const AppendEntries& body, Index index,
                      const std::string& why);

  // ---- log_and_commit.cc: what both sides do to log and commit ----
  void append_entry(EntryPtr entry);
  void replace_log(Index from, const SnapshotMeta* snapshot = nullptr);
  void end_candidacy();
  void commit_to(Index index);
  const Configuration& configuration() const { return configurations_.back().configuration; }
  Index own_match() const;
  bool peer_counts(MemberId peer) const;
  Index cut_floor() const;
  Index cut_limit() const;
  Index agreed_in_quarantine() const;
  ProgressReport report() const;

  // ---- snapshots.cc ----
  void begin_snapshot(MemberId peer);
  void offer_snapshot(MemberId peer, Index applied);
  void end_snapshot(MemberId peer, const std::string& why);
  void read_chunk(MemberId peer, SentSnapshot& transfer);
  void move_window(SentSnapshot& transfer, const InstallSnapshotReply& body) const;
  bool is_catching_up(MemberId id) const;
  void tick_snapshots();
  void take_chunk(const Message& message, const InstallSnapshot& body);
  void store_chunk(const InstallSnapshot& body);
  void answer_installed(const Message& message, const InstallSnapshot& body);
  void answer_incoming();
  void hand_to_install();
  void tick_incoming();
  void drop_incoming(const std::string& why);
  void recount_unapplied();

  // ---- membership.cc ----
  void configuration_changed();
  Peer& stranger(MemberId id);
  std::optional<Peer> take_stranger(MemberId id);
  Peer* find_peer(const Message& message);
  void on(const ChangeMembership& change);
  bool may_change() const;
  const Configuration* previous_configuration() const;
  bool excludes(MemberId id) const;
  void ask_whether_removed();
  bool believes_removal(const Refusal& refusal) const;
  void begin_change(const Configuration& next);
  void settle_membership();
  void tick_membership();
  bool caught_up(const Member& learner) const;

  // ---- founding.cc ----
  void on(const Found& found);
  bool refuses_founding(const Message& message);
  void stop_founding();

  // ---- reads.cc ----
  bool can_read() const;
  void take_reads(const std::vector<std::uint64_t>& ids);
  void forward_reads(const std::vector<std::uint64_t>& ids);
  void fail_forwarded(base::Code code);
  void tick_reads();
  void answer_read(std::uint64_t id, base::Code code, Index index);
  /// Whether this leader and the members for which `confirms` holds are a majority.
  bool is_confirmed_by(const std::function<bool(MemberId)>& confirms) const;
  void commit_read_index();
  void open_round();
  void ask_followers();
  void close_round();

  // ---- status.cc, but is_voter() in election.cc ----
  Leader* leader() { return std::get_if<Leader>(&role_); }
  const Leader* leader() const { return std::get_if<Leader>(&role_); }
  Follower* follower() { return std::get_if<Follower>(&role_); }
  const Follower* follower() const { return std::get_if<Follower>(&role_); }
  MemberId known_leader() const;
  Term term() const { return hard_state_.term; }
  bool is_voter() const;
  base::Code refusal_code() const;

  const Options options_;
  base::Random random_;
  Log log_;
  Persistence persistence_;
  const Ordinal recovered_ordinal_;  // as in Recovered
  const std::vector<EarlierOpening> earlier_openings_;
  std::set<MemberId> answered_by_;  // members that have answered a message of this opening
  HardState hard_state_;            // the newest, durable or not; changed by set_hard_state only
  /// The configuration as of the applied index, and every later one in the log. The last is in
  /// force.
  std::vector<SetConfiguration> configurations_;
  bool founds_ = false;             // the first of them has come by a Found, and no entry yet
  MemberId founding_refused_by_;    // as in CoreStatus
  bool has_waiters_ = false;        // as the last Receive said
  bool has_data_ = false;           // see CoreSummary::awaits_data
  std::map<MemberId, Peer> peers_;  // every other member of the configuration in force
  std::set<MemberId> links_up_;     // members whose link is up, also outside of the configuration
  std::vector<BulkLane> lanes_;     // as of the last tick
  /// Members that were heard but are not in the configuration in force, which may be outdated here.
  /// The one that was heard last stands at the end.
  std::vector<std::pair<MemberId, Peer>> strangers_;
  std::variant<Follower, PreCandidate, Candidate, Leader> role_;

  Index commit_;
  Index apply_asked_;                   // entries up to here were handed to apply
  std::size_t applying_bytes_ = 0;      // size of the entries that apply has and has not finished
  std::uint32_t apply_load_ticks_ = 0;  // until entries may be loaded (again) to be applied
  Index applied_;
  std::size_t unapplied_bytes_ = 0;  // size of the committed entries above applied_
  /// False if entries between state and log are missing, because the state has lost data. Then
  /// nothing is applied until a snapshot is installed.
  bool log_reaches_state_;
  std::optional<IncomingSnapshot> incoming_;
  std::uint64_t store_counter_ = 0;     // of chunks to be stored, within this opening
  std::uint64_t transfer_counter_ = 0;  // of snapshots to be sent, within this opening
  Index told_cut_floor_;                // the cut floor in the leader's last message

  std::uint32_t election_ticks_ = 0;  // since the election timer was reset
  /// In [T, 2T) for a healthy member. Longer if it is slow or stands back; short right after the
  /// leader's connection was closed.
  std::uint32_t election_timeout_ = 0;
  std::uint32_t cpu_wait_ = 0;  // as of the last tick
  /// True after this member gave up leadership because a majority did not support it, refused its
  /// timestamps, or held other entries. It then waits 2T longer before it campaigns, so that others
  /// can win. Cleared when anybody leads.
  bool stands_back_ = false;
  std::uint32_t leaderless_terms_ = 0;   // how often the term has risen since a leader was known
  std::uint32_t terms_led_in_vain_ = 0;  // since the commit index last rose
  std::map<std::uint64_t, ForwardedRead> forwarded_;  // by the id of the read
  /// The entry that the last answer to such a read has named, while the log lacks it.
  Index read_index_;
  ChainHash read_hash_;
  std::uint32_t forwarded_ticks_ = 0;      // how long the last one waited for its answer
  std::uint64_t remote_read_counter_ = 0;  // never reset within this opening
  std::uint64_t round_counter_ = 0;        // of RoundTokens; likewise
  /// The ordinals that the messages in Output::send_once_persisted still wait for, sorted.
  std::deque<Ordinal> deferred_;

  Stall stall_;
  bool stalled_ = false;
  StallCause stall_cause_ = StallCause::kNone;
  std::string stall_reason_;
  bool quarantined_ = false;
  std::string quarantine_reason_;
  Repair repair_;
  std::optional<LogCheck> log_check_;
  /// The leader whose entries differ from ours under the same index and term; zero: none.
  MemberId disputed_with_;
  Index disputed_at_;  // where they differed in its last message with `verified`; zero: nowhere
  std::uint32_t repairs_ = 0;  // quarantines that have ended in this opening
  bool failed_ = false;
  std::string step_down_reason_;
  HybridTime newest_stamp_ = HybridTime(UINT64_MAX);  // as in NewestStamp
  /// Ticks since this member last delayed its own election for that candidate. An entry is removed
  /// when the candidate gets the real vote, and all are when a leader that makes progress is heard.
  std::map<MemberId, std::uint32_t> gave_way_ticks_;
  std::set<MemberId> unknown_to_;    // members that refuse this data directory
  std::set<MemberId> no_member_to_;  // members that say that this one was removed
  MemberId noted_leader_;            // the leader at the end of the last step
  std::uint64_t leader_changes_ = 0;

  // What the step in progress has produced so far.
  Output output_;
  std::vector<Outgoing> outgoing_;
};

}  // namespace raft
