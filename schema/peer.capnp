@0x88e45f8c4942ac88;
# The protocol between members: the messages of Raft, and what the members tell each other about
# their health. Clients never use it. A comment stands behind or below what it describes.
#
# raft/message.h has the same messages as C++ types. net/peer/codec.h translates between the two.
# A field `cluster` is the hash of the cluster token, and `clusterId` the id of the sender's cluster
# (server/replica/cluster_id.h). That is 0 if the sender has no data.
#
# Only append: never reuse, retype or renumber a field.
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("schema");

interface Peer {
  # The bootstrap capability of the peer port.

  deliver @0 (envelope :Envelope) -> ();
  # Delivers one Raft message. The RPC returns nothing: the reply is a message of its own, which the
  # receiver sends with its own `deliver`.

  observe @1 (cluster :UInt64, from :UInt64, to :UInt64, checksum :UInt64, rows :Data,
              clusterId :UInt64) -> ();
  # Delivers what the sender sees of the other members. `rows`: an ObserverRows, serialized as one
  # Cap'n Proto message. `checksum`: the XXH3-64 of these bytes. The receiver uses it to find slow
  # and cut-off members. No vote and no commit depends on it.

  introduce @2 (cluster :UInt64, from :UInt64, address :Text, name :Text) -> ();
  # Says where the sender can be reached (HOST:PORT). A member tells this to everybody in its
  # configuration, when it has connected and every three seconds. The receiver may not know the
  # sender: it may have lost its disk, or missed a change of the membership. It connects back, so
  # that it can answer. `name` is only for messages to people, and may be empty.

  receiving @3 (cluster :UInt64, from :UInt64, bytes :UInt64) -> ();
  # The caller has got so many more bytes of a large message from the callee, which therefore waits
  # on. Sent ten times a second at most. With 0 bytes it only says whose connection this is.

  identify @4 () -> (cluster :UInt64, member :UInt64, unused1 :Bool, callee :PeerProcess,
                     refuses :UInt64, original :Text, quarantined :Bool, unused2 :Bool,
                     generation :UInt64, generationChecksum :UInt64, clusterId :UInt64,
                     protocol :UInt32, etcdAddress :Text, etcdChecksum :UInt64);
  # Asked first on a connection. The caller hangs up if it has not reached the member that it
  # wants, and can say why.
  # `protocol` rises with each release that changes what members tell each other. The caller refuses
  # a member whose protocol is too old. Releases before 0.10.0 leave it at 0.
  # If `refuses` is the caller's nonce, the caller is a copy of the member at `original`.
  # `generation` is that of the callee's data. It counts only with its checksum (net/peer/identify.h),
  # which is 0 for an empty directory. So does `etcdAddress`, which is as in client.capnp's status.

  present @5 (cluster :UInt64, from :UInt64, caller :PeerProcess, address :Text, port :UInt16) -> ();
  # Names the calling process, right before `identify`. `address` is as in `introduce`, and `port` is
  # where it listens.

  exchange @6 (envelope :Envelope) -> (reply :Envelope);
  # Like `deliver`, but the reply to a heartbeat may be the result.
}

struct PeerProcess {
  incarnation @0 :UInt64;
  nonce @1 :UInt64;  # of its opening
  copy @2 :UInt64;   # the nonce again, if it knows that it is a copy; one flipped bit must not say so
}

struct Opening {
  # One start of the process on its data directory.
  epoch @0 :UInt64;  # one more with each start
  nonce @1 :UInt64;
  # Random. Two openings with the same epoch and different nonces show that somebody put back an old
  # copy of the directory.
}
struct Ordinal {
  # The number of one write to a member's log. It only grows, even when entries are overwritten. So
  # it can say what was once durable, which an index cannot.
  epoch @0 :UInt64;    # of the opening that wrote it
  counter @1 :UInt64;  # grows within the opening
}
struct EarlierOpening {
  opening @0 :Opening;
  recovered @1 :Ordinal;  # the highest ordinal in the log when that opening began
}

struct Envelope {
  # One message, with all that tells whether it counts.
  cluster @0 :UInt64;
  from @1 :UInt64;
  to @2 :UInt64;
  incarnation @3 :UInt64;  # names the sender's data directory
  opening @4 :Opening;     # the sender's
  toOpening @5 :Opening;
  # In a reply: the opening that it answers, so that a late reply to an earlier one is ignored. In a
  # heartbeat: the receiver's opening for which the leader computed `commit`. Otherwise zero.
  durable @6 :Ordinal;
  # The highest ordinal that is synced in the sender's log. The receiver remembers it. If the sender
  # ever comes back with less, it has lost synced data.
  recovered @7 :Ordinal;   # the highest ordinal in the sender's log when this opening began
  lane @8 :UInt8;
  # The connection that it travels on. 0: votes, heartbeats and their replies. 1: everything else,
  # so that many entries do not delay a heartbeat.
  term @9 :UInt64;
  checksum @10 :UInt64;    # over all other fields, see checksum() in net/peer/encode.cc
  body @11 :Data;
  # A Body, serialized as one Cap'n Proto message, so that the checksum covers plain bytes.
  generation @12 :UInt64;
  # The generation of the sender's data, plus one; 0: it has no data yet. Members of different
  # generations ignore each other.
  earlierOpenings @13 :List(EarlierOpening);
  # The sender's openings before this one, the oldest first. They show a loss even if the sender has
  # restarted since. Empty once the receiver has answered this opening.
  repairs @14 :UInt32;
  # How many times in this opening the sender was in quarantine and was repaired. What it had lost
  # before a repair is there again.
}

struct Entry {
  # An entry of the Raft log.
  term @0 :UInt64;
  index @1 :UInt64;
  kind @2 :UInt8;     # 0 empty: the first entry of a term; 1 a Command; 2 a configuration
  time @3 :UInt64;    # the leader's timestamp, as KeyValue.time in data.capnp
  hash @4 :UInt64;    # over this entry and the hash of the entry before it
  payload @5 :Data;   # kind 1: a Command (stored.capnp); kind 2: see raft/configuration.h
}

struct ProgressReport {
  # Whether the sender gets its work done. A leader without progress loses its followers' support.
  last @0 :UInt64;       # the index of the last entry in its log
  durable @1 :UInt64;    # that of the last entry that is synced
  commit @2 :UInt64;
  applied @3 :UInt64;
  logPendingTicks @4 :UInt32;
  # For how long log writes have been waiting while none was completed, in ticks of 10 ms; 0: no
  # write is waiting.
  applyPendingTicks @5 :UInt32;  # the same for applying entries
  stalled @6 :Bool;        # it says itself that its work does not get done
  quarantined @7 :Bool;    # it lost synced data, so its votes and acknowledgements do not count
  needsSnapshot @8 :Bool;  # its state lacks entries that its log no longer has
  slow @9 :Bool;           # its disk is slow or its clock wrong, so another member should lead
  maxClusterVersion @10 :UInt32 = 1;  # the newest one that it can apply
  hasWaiters @11 :Bool;    # a watch or a read there waits, so it wants to hear of a commit at once
}
struct RoundToken {
  # Names one round of heartbeats. Followers send it back. A majority of them proves that the leader
  # still led when the round began, which linearizable reads need. No token is used twice.
  term @0 :UInt64;
  epoch @1 :UInt64;    # of the leader's opening
  counter @2 :UInt64;
}

struct Body {
  union {
    requestVote @0 :RequestVote;
    requestVoteReply @1 :RequestVoteReply;
    appendEntries @2 :AppendEntries;
    appendEntriesReply @3 :AppendEntriesReply;
    heartbeat @4 :Heartbeat;
    heartbeatReply @5 :HeartbeatReply;
    timeoutNow @6 :Void;  # the leader hands over: the receiver campaigns at once
    refusal @7 :Refusal;
    installSnapshot @8 :InstallSnapshot;
    installSnapshotReply @9 :InstallSnapshotReply;
    pull @10 :Pull;
    pullReply @11 :PullReply;
    readIndex @12 :ReadIndex;
    readIndexReply @13 :ReadIndexReply;
    wantTime @14 :UInt64;
    # From a follower whose clients read at this time (as KeyValue.time): the leader is asked to
    # write an entry with a later timestamp, since only then the answer is certain. Has no reply.
  }
  clusterId @15 :UInt64;
}
struct RequestVote {
  preVote @0 :Bool;      # only asks whether the sender would win; nobody's term rises
  transfer @1 :Bool;     # the leader asked the sender to campaign, so it need not have gone silent
  lastIndex @2 :UInt64;
  lastTerm @3 :UInt64;
  quarantined @4 :Bool;
  # The sender is in quarantine. It asks only to learn the receiver's term, and gets no vote.
}
struct RequestVoteReply {
  preVote @0 :Bool;
  granted @1 :Bool;
  lastIndex @2 :UInt64;
  # The end of the voter's log. A candidate that lost because its log is behind can fetch the rest
  # from this voter (see Pull).
  lastTerm @3 :UInt64;
}
struct AppendEntries {
  previousIndex @0 :UInt64;
  previousTerm @1 :UInt64;
  previousHash @2 :UInt64;  # shows corruption that index and term do not
  entries @3 :List(Entry);
  commit @4 :UInt64;
  cutFloor @5 :UInt64;
  # Every member, learners included, has the entries up to here durably, so the log may be cut there.
  verified @6 :Bool;
  # The receiver had reported a different entry with the same index and term. Since then the sender
  # has read its own log again from the disk, and found it sound. `commit` is then computed without
  # the receiver's acknowledgements.
}
struct AppendEntriesReply {
  success @0 :Bool;
  match @1 :UInt64;
  # With success: the receiver's log is equal and durable up to here. Otherwise: the previousIndex
  # that it refused; with `diverged`, the entry that differs.
  hint @2 :UInt64;     # without success: the highest previousIndex that is worth a try
  diverged @3 :Bool;   # refused because the logs differ at `match` in a way that Raft rules out
  progress @4 :ProgressReport;
  clock @5 :Bool;      # refused because the timestamps are too far ahead of the members' clocks
  backlogged @6 :Bool;  # refused because too many committed entries wait to be applied
  heldUs @7 :UInt32;   # with success: for how long the receiver has had `match`; 0: not told
}
struct Heartbeat {
  commit @0 :UInt64;   # at most up to where the receiver's log is known to be equal
  round @1 :RoundToken;
  cutFloor @2 :UInt64;  # as in AppendEntries
  progress @3 :ProgressReport;
  stepsDown @4 :Bool;  # it is the last one of this leader
  isNotice @5 :Bool;   # it only tells of a commit, and needs no reply
}
struct HeartbeatReply {
  round @0 :RoundToken;  # as received
  supports @1 :Bool;     # false: the leader gets no work done, so the follower wants another one
  progress @2 :ProgressReport;
}
struct Refusal {
  # Tells a member why its messages are ignored.
  reason @0 :UInt8;
  # 1 rolled back: it lacks data that it once called durable, or its epoch went back
  # 2 unknown incarnation: another data directory under the name of a member
  # 3 no member: it is not part of the committed configuration
  remembered @1 :Ordinal;  # the highest ordinal that the refused member once called durable
  heard @2 :Opening;       # the newest opening of the refused member that was heard of
  commit @3 :UInt64;       # with reason 3: the sender's commit index.
}
struct SnapshotMeta {
  # The state right after the entry at `index`.
  index @0 :UInt64;
  term @1 :UInt64;
  hash @2 :UInt64;
  time @3 :UInt64;
  configuration @4 :Data;  # the members at that index, see raft/configuration.h
}
struct InstallSnapshot {
  snapshot @0 :SnapshotMeta;
  chunk @1 :UInt64;     # the number of this chunk, from 0 on
  data @2 :Data;
  done @3 :Bool;        # this is the last chunk
  transfer @4 :UInt64;
  # The sender numbers its transfers. With the same number, the receiver goes on where it was. With
  # another number, it begins anew.
}
struct InstallSnapshotReply {
  index @0 :UInt64;      # of the snapshot
  nextChunk @1 :UInt64;  # the chunk that the receiver waits for
  transfer @4 :UInt64;   # as received
  installed @2 :Bool;    # the snapshot is in use: everything up to `index` is durable
  progress @3 :ProgressReport;
  keepsEarly @5 :UInt32;  # the receiver keeps so many chunks that come after `nextChunk`
}
struct Pull {
  # Asks a member with a longer log for the entries after this one. A member that is behind sends it
  # before it campaigns, since it could not win otherwise.
  previousIndex @0 :UInt64;
  previousTerm @1 :UInt64;
  previousHash @2 :UInt64;
}
struct PullReply {
  agrees @0 :Bool;             # false: this log does not hold the entry in question; try `hint`
  previousIndex @1 :UInt64;    # as received
  hint @2 :UInt64;             # the highest previousIndex that is worth a try
  entries @3 :List(Entry);
  lastIndex @4 :UInt64;        # the end of the answering member's log
  lastTerm @5 :UInt64;
}
struct ReadIndex {
  # A follower asks the leader up to which index it must apply before it may answer a linearizable
  # read.
  id @0 :UInt64;     # the follower's number for the question
}
struct ReadIndexReply {
  id @0 :UInt64;
  code @1 :UInt16;   # as in client.capnp; not ok: the receiver does not lead, or is not sure
  index @2 :UInt64;
  hash @3 :UInt64;   # the chain hash of that entry, which is committed; 0: not told
}

struct ObserverRows {
  # What members tell each other with Peer.observe: either rows or a message of SWIM. Up to nine
  # members send rows to everybody, ten times a second. Of more members, only the voters send rows,
  # to each other, and all members find out by SWIM who is alive.
  rows @0 :List(ObserverRow);
  # The sender's own row, then the newest ones of members that the receiver does not hear itself.
  swim @1 :SwimMessage;
}
struct SwimMessage {
  # See health/swim.h.
  kind @0 :UInt8;     # 0 ping, 1 ack, 2 asks the receiver to ping `target`, 3 it got no ack
  ping @1 :UInt64;    # the number of the ping or request; an answer has the same
  target @2 :UInt64;  # the member that the message is about
  news @3 :List(SwimNews);
}
struct SwimNews {
  # What is believed of a member. Of two, the one with more contradictions is newer.
  member @0 :UInt64;
  contradictions @1 :UInt64;  # how often the member itself has contradicted an accusation
  life @2 :UInt8;             # 0 alive, 1 suspected, 2 dead
  by @3 :UInt64;              # who accuses it
}
struct ObserverRow {
  # What one member, the observer, says of itself and of the others (health/matrix.h).
  observer @0 :UInt64;
  epoch @1 :UInt64;     # of the observer's opening
  sequence @2 :UInt64;  # grows with each row of this opening
  ageMs @3 :UInt32;     # how old the row was when it was sent on
  sentUs @4 :UInt64;
  # When the row was sent, by the observer's boot-time clock. The others send it back in `echoUs`,
  # which gives the round trip. It is never compared with another member's clock.
  speed @5 :UInt8;      # of its disk: 0 healthy, 1 degraded, 2 slow
  score @6 :UInt8;      # how slow its disk is, from 0 to 100
  syncUs @7 :UInt32;    # the median time of its last log syncs; 0: unknown
  starved @8 :Bool;
  # Its own event loop ran late. It may therefore have missed the others' messages, so what it says
  # of them is ignored.
  leads @9 :Bool;
  conditions @10 :List(OwnCondition);  # what it finds wrong with itself
  movesMs @11 :List(UInt32);
  # It handed leadership over because it was slow: how long ago, for each of these times.
  peers @12 :List(ObservedPeer);
  wallUs @13 :UInt64;   # its wall clock at `sentUs`; only in the sender's own row
  clock @14 :UInt8;
  # 0 unknown: it hears no majority whose clocks agree; 1 agreed; 2 far: its clock differs from the
  # time on which a majority agrees
  clockOffMs @15 :Int64;  # how far its clock is ahead of the agreed time
  scrubIndex @16 :UInt64; # the index of the `scrub` entry after which `scrub` was computed
  scrub @17 :List(UInt64);  # digests of its state (kv/scrub.h); the members compare them
  loadKnown @18 :Bool;
  workPercent @19 :UInt8;   # how busy its threads were in the last minute (health/headroom.h)
  doorPercent @20 :UInt8;
  disk @21 :Delay;
  apply @22 :Delay;
  cpu @23 :Delay;
  transfer @24 :LeadershipTransfer;  # the last one that it began; missing: none
  lowSpace @25 :LowSpace;   # missing if its volume has room
  lateCallMs @26 :UInt32;   # the longest recent call to its volume; 0: none was late
  minSilenceMs @27 :UInt32;  # its limit for a steady peer
  cpuWaitPercent @28 :UInt8;  # how much of the last round its loop waited for a core
}
struct LowSpace {
  # See health/space.h.
  compacted @0 :UInt64;
  compactTo @1 :UInt64;
}
struct Delay {
  # How long a stage of a write takes (health/delay.h).
  nowUs @0 :UInt32;
  usualUs @1 :UInt32;
  peakUs @2 :UInt32;
  lossUs @3 :UInt32;  # only in `trip`: what lost packets may add to a write
}
struct LeadershipTransfer {
  # See health/cooldown.h.
  term @0 :UInt64;      # in which the observer led
  cause @1 :UInt8;      # 0 an operator; else the slow stage: 1 disk, 2 network, 3 apply, 4 CPU
  logBytes @2 :UInt64;  # what it logged in its last second
  inVain @3 :UInt8;     # how many transfers in a row have not helped before
}
struct OwnCondition {
  kind @0 :Text;    # such as "stalled", see health/condition.h; unknown ones are ignored
  reason @1 :Text;  # for people
  stage @2 :Text;   # such as "disk"; empty if the kind has none
}
struct ObservedPeer {
  # What the observer sees of one other member.
  member @0 :UInt64;
  silentMs @1 :UInt32;      # since its last row came
  phiTenths @2 :UInt16;     # ten times phi: how unusual this silence is (phi accrual detector)
  roundTripUs @3 :UInt32;   # 0: unknown
  appendAgeMs @4 :UInt32;
  # If the observer leads: for how long the member has lacked entries and acknowledged none.
  echoUs @5 :UInt64;        # `sentUs` of the last row that came from it; 0: none came
  heldUs @6 :UInt32;        # the time between that row's arrival and this row's departure
  heardForMs @7 :UInt32;    # for how long its rows have come without a break; 0: none came yet
  trip @8 :Delay;           # the round trip of rows
  append @9 :Delay;         # if the observer leads: that of appends
  limit @10 :UInt16;
  # The silence at which phi passes its threshold, in units of 20 ms.
}
