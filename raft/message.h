// The messages that members send each other for Raft: the paper's RPCs, and those that Holdfast
// adds (heartbeats apart from AppendEntries, pre-votes, pulls, refusals, read indexes).
//
// `Message` holds what every message carries, and one of the bodies below. net/peer/ turns messages
// into bytes, and adds the cluster id and a checksum. raft/receive.cc checks a message before
// anything acts on it. Plain data without I/O; used on the loop thread.
// Invariant: a vote or an acknowledgement leaves only once its data is durable. A leader may send
// entries that it has not synced yet.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "base/status.h"
#include "raft/entry.h"

namespace raft {

/// What a member says of its own progress. Followers use it to find a leader that sends heartbeats
/// although its disk or its state machine hangs. Ages are in ticks of the sender, and 0 while
/// nothing is pending.
struct ProgressReport {
  Index last;
  Index durable;  // the last index that is synced in the log of the sender
  Index commit;
  Index applied;
  std::uint32_t log_pending_ticks = 0;    // since a log write is pending and none has completed
  std::uint32_t apply_pending_ticks = 0;  // since entries wait to be applied and none has been
  bool stalled = false;                   // the sender finds that its own work does not complete
  bool quarantined = false;     // the sender lost synced data, so it counts for no majority
  bool needs_snapshot = false;  // the log begins above the state, so nothing can be applied
  bool slow = false;            // the sender should be chosen last when a leader hands over
  /// Options::max_cluster_version of the sender; 0: no report has come yet.
  std::uint32_t max_cluster_version = 0;
  bool has_waiters = false;  // a watch or a read at the sender waits for what is committed
  bool operator==(const ProgressReport&) const = default;
};

/// Names one round of heartbeats for ReadIndex. A leader never uses a token twice. So whoever
/// echoes it has heard the leader after the round began.
struct RoundToken {
  Term term;
  std::uint64_t epoch = 0;    // of the leader's opening
  std::uint64_t counter = 0;  // of rounds within that opening
  auto operator<=>(const RoundToken&) const = default;
};

/// The paper's RequestVote, and the pre-vote of the Raft thesis: a candidate first asks whether it
/// would get a vote in the next term. A pre-vote raises nobody's term.
struct RequestVote {
  bool pre_vote = false;
  bool transfer = false;  // the leader asked for this election: vote even if you hear a leader
  Index last_index;
  Term last_term;
  /// The sender is in quarantine and may have forgotten a vote. It only wants to learn the
  /// receiver's term. Such a pre-vote is never granted.
  bool quarantined = false;
};
struct RequestVoteReply {
  bool pre_vote = false;
  bool granted = false;
  Index last_index;  // where the voter's log ends
  Term last_term;
};

/// The paper's AppendEntries. It also carries the chain hash of the previous entry, so that the
/// follower notices a damaged log whose terms still match.
struct AppendEntries {
  Index previous_index;
  Term previous_term;
  ChainHash previous_hash;
  std::vector<EntryPtr> entries;
  Index commit;
  Index cut_floor;  // every member has the log durably up to here, so it may be cut there
  /// The receiver has said that it holds another entry under the same index and term. Since then
  /// the sender has read its own log again from the disk, and found it whole. `commit` then leaves
  /// out what the receiver itself has acknowledged. See raft/disputes.cc.
  bool verified = false;
};
struct AppendEntriesReply {
  bool success = false;
  /// Success: the logs are equal up to here, durably. Rejection: the refused previous_index; with
  /// `diverged`, the entry that differs.
  Index match;
  Index hint;             // rejection: the leader should next try at most this as previous_index
  bool diverged = false;  // rejection: the logs differ at `match` in a way that Raft rules out
  bool clock = false;     // rejection: a timestamp is later than the members' clocks allow
  ProgressReport progress;
  /// Rejection: so many committed entries wait to be applied that the follower takes no others now.
  bool backlogged = false;
  /// Success: for how long the follower has had the entry at `match`; 0: it does not say. The
  /// failure detector sets and reads it.
  std::uint32_t held_us = 0;
};

/// Tells the followers that the leader lives, and how far its work has come. It leaves on a
/// connection of its own, so that it does not wait behind entries. ReadIndex uses the same
/// heartbeats.
struct Heartbeat {
  Index commit;  // never above what the leader knows the follower to hold
  RoundToken round;
  Index cut_floor;  // as in AppendEntries
  ProgressReport progress;
  bool steps_down = false;  // it is the last one of this leader
  bool is_notice = false;   // it only tells of a commit, and gets no reply
};
struct HeartbeatReply {
  RoundToken round;
  /// False if the follower no longer supports this leader, because the leader makes no progress.
  bool supports = true;
  ProgressReport progress;
};

/// Leadership is handed over: the receiver campaigns at once, without a pre-vote.
struct TimeoutNow {};

enum class RefusalReason : std::uint8_t {
  kRolledBack = 1,          // the sender lost data that it had called durable, or is an old copy
  kUnknownIncarnation = 2,  // another data directory belongs to this member
  kNoMember = 3,            // not in the committed configuration here, which may be an old one
};
/// Tells a member why its messages are ignored. Below, "the refused member" is the one that
/// receives this.
struct Refusal {
  RefusalReason reason = RefusalReason::kRolledBack;
  Ordinal remembered;  // the highest ordinal that the refused member was heard to call durable
  Opening heard = {};  // the newest opening of the refused member that was heard
  Index commit = {};   // kNoMember: the sender's commit index; zero: it does not say
};

/// Where a snapshot stands in the log: it is the state right after the entry at `index` was
/// applied.
struct SnapshotMeta {
  Index index;
  Term term;
  ChainHash hash;
  HybridTime time;
  std::string configuration;  // the members at `index`, as encode() writes them
  bool operator==(const SnapshotMeta&) const = default;
};
/// The paper's InstallSnapshot: one chunk of the state.
struct InstallSnapshot {
  /// Each transfer has a number, counted by the sender's opening. The receiver goes on only with
  /// chunks of the same transfer; another number begins a new snapshot.
  std::uint64_t transfer = 0;
  SnapshotMeta snapshot;
  std::uint64_t chunk = 0;  // the first is 0
  std::shared_ptr<const std::string> data;
  bool done = false;  // the last chunk
};
struct InstallSnapshotReply {
  std::uint64_t transfer = 0;    // the number of the transfer that this answers
  Index index;                   // where the snapshot stands
  std::uint64_t next_chunk = 0;  // the one that the follower waits for
  bool installed = false;        // the follower has everything up to `index` durably
  ProgressReport progress;
  /// It keeps so many chunks that come after `next_chunk`.
  std::uint32_t keeps_early = 0;
};

/// Asks a member whose log is ahead for the entries after the given one. A member does this before
/// it campaigns, if its own log is too old to win (raft/pull.cc). A pull acknowledges nothing.
struct Pull {
  Index previous_index;
  Term previous_term;
  ChainHash previous_hash;
};
struct PullReply {
  bool agrees = false;  // false: the answering log does not hold the given entry; try `hint`
  Index previous_index;
  Index hint;
  std::vector<EntryPtr> entries;  // those that follow previous_index, without a gap
  Index last_index;               // where the answering log ends
  Term last_term;
};

/// A follower's client wants a linearizable read. The follower asks its leader which index must be
/// applied first.
struct ReadIndexRequest {
  std::uint64_t id = 0;  // chosen by the follower, and repeated in the reply
};
struct ReadIndexReply {
  std::uint64_t id = 0;
  base::Code code = base::Code::kOk;
  Index index;       // kOk: the follower may answer once it has applied this
  ChainHash hash{};  // of that entry, which is committed; zero: not told
};
/// A follower's client wants to read the state as of a time that no entry has reached yet. So the
/// follower asks its leader for an entry with a later timestamp. There is no reply.
struct WantTime {
  HybridTime time;
};

/// A new kind of message goes into this list. The compiler then asks for its handler (impl.h), its
/// text (message.cc) and its bounds (bounds.cc). It does not ask for the following, and a kind that
/// is forgotten there is treated as written here:
/// - lane_of(): it travels with heartbeats, ahead of entries. size_bytes(): it counts as small.
/// - is_reply() in peers.cc: it is no reply, so it counts even if it answers an earlier opening.
/// - report_of() in peers.cc: the ProgressReport in it is not read.
/// - find_peer() in membership.cc: only members of the configuration in force are heard.
/// - settle_term() in receive.cc: a higher term in it is adopted, and a leader steps down for it.
/// - release_messages() in core.cc: it waits until term and vote are durable, and for nothing else.
///   A message that promises entries must be sent with `on_index`.
/// net/peer/encode.cc turns it into bytes, and net/peer/decode.cc turns them back.
using MessageBody =
    std::variant<RequestVote, RequestVoteReply, AppendEntries, AppendEntriesReply, Heartbeat,
                 HeartbeatReply, TimeoutNow, Refusal, InstallSnapshot, InstallSnapshotReply, Pull,
                 PullReply, ReadIndexRequest, ReadIndexReply, WantTime>;

/// One message with its envelope, which is everything but `body`.
struct Message {
  MemberId from;
  MemberId to;
  Incarnation incarnation;  // the data directory of the sender
  Opening opening;          // the present start of the sender on that directory
  /// In a reply: the opening whose message this answers. In a heartbeat: the newest opening of the
  /// receiver that the leader has heard, or zero if none. The heartbeat's `commit` rests on what
  /// that opening acknowledged, so a later one must ignore it. Otherwise zero.
  Opening to_opening;
  Ordinal durable;    // the highest ordinal that is durable in the log of the sender
  Ordinal recovered;  // the highest ordinal that the log held when this opening began
  /// What the log held at earlier openings, oldest first. With this list the receiver notices a
  /// loss even if the sender has restarted since. It is empty once the receiver has answered this
  /// opening, because then the receiver has seen it.
  std::vector<EarlierOpening> earlier_openings;
  /// How many quarantines have ended in this opening. After the first one the sender has again what
  /// it had lost, so its ordinals are no longer compared with older ones.
  std::uint32_t repairs = 0;
  Term term;
  /// The generation of the cluster that the sender's data belongs to; nothing while the sender has
  /// no data. The core does not set it, and only counts from it which terms and indexes are
  /// possible (bounds.cc). Its owner sets it, and drops messages of another generation
  /// (server/replica/generation_fence.h).
  std::optional<std::uint64_t> generation = {};
  /// The id of the sender's cluster; zero if it has none yet. The core does not use it either.
  base::ClusterId cluster = {};
  MessageBody body;
};

/// There are two connections to each member, so that signs of life do not wait behind entries and
/// snapshots. TimeoutNow travels with the entries all the same. If it overtook them, the successor
/// would campaign with a log that is too short, and lose.
enum class Lane : std::uint8_t { kLiveness = 0, kBulk = 1 };
Lane lane_of(const Message& message);
/// What the transport knows of the bulk lanes to and from one member. On a narrow or long link a
/// message is under way for longer than any timeout, and a copy would only wait behind it.
struct BulkLane {
  MemberId peer;
  bool in_flight = false;        // a message to `peer` is on an open connection, without a receipt
  bool chunk_in_flight = false;  // one of these is a chunk of a snapshot
  // Since the last report:
  bool sending = false;    // `peer` has said that it got more of a large message
  bool receiving = false;  // this member got more of a large message from `peer`
};
/// About how much memory the message takes in a queue.
std::size_t size_bytes(const Message& message);
/// One line for golden files and logs: "AppendEntries 1->2 term=3 prev=4/2 entries=[5..7]
/// commit=4".
std::string to_string(const Message& message);

/// Whether both acknowledge entries, and `later` says all that `earlier` does.
bool includes(const Message& later, const Message& earlier);

}  // namespace raft
