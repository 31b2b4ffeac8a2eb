@0xec4791408411c93e;
# The protocol between clients and a Holdfast member. These comments and those of data.capnp are all
# that a client in another language needs. A comment stands behind or below what it describes. Both
# files import /capnp/c++.capnp, which comes with Cap'n Proto, so your compiler must be able to find
# it. With pycapnp, give `capnp.load` the folder above its package as `imports`.
#
# Connecting: open a TCP connection to the client port of any member (7400 by default) and speak
# standard two-party Cap'n Proto RPC. The bootstrap capability is `Holdfast`. If the members have
# certificates, speak TLS and show a certificate that their authority has signed. A member's own
# certificate need not name its host, so check instead that the first OU of its subject is `member`.
# A message may have up to 4 MiB; a larger one ends the connection. So does a tail call. Each Text
# that a member sends is valid UTF-8.
#
# Reading: send a `Call.read` with `submit`, to any member.
#
# Writing: first send `Call.openSession` and keep the session's id. Then send each `Call.write` with
# this id and a sequence number: 1 for the first write, 2 for the next, and so on. The sequence
# number is what makes repeating safe: the cluster applies each number of a session once. So after a
# lost connection or an unknown outcome, send the same write again, with the same number. Also set
# `Write.acknowledgedBelow`, because otherwise the session's write number 4,096 is refused.
#
# Retrying: a member that is paused or cut off never answers, whatever `deadlineMs` says. So give each
# call a timeout of your own, which is a little longer than `deadlineMs`, and then go to another
# member. Pause between attempts, and longer each time, because refusals come at once and an election
# takes some hundred milliseconds.
#
# Noticing another history: the cluster behind your addresses can be restored from a backup, or wiped
# and started anew. Its revisions, sessions and leases then mean something else. To notice that,
# - keep `Header.cluster` of the first answer that is ok, and give up if a later answer has another;
# - send `Seen` with each `submit`;
# - make a linearizable read with `Seen` after each new connection, before you go on with a watch or
#   renew a lease there. Those calls have no `Seen`, and the id of the cluster is not enough, because
#   `holdfast recover` keeps it.
#
# Finding the leader: reads and watches work at every member. Everything else that concerns the
# cluster (sessions, writes, `members`, `moveLeader`, `leases`) must go to the leader. Other members
# answer `not-leader`, and name the leader's address if they know it. A client that cannot reach
# that address sets `forward`.
#
# Users: a cluster may check who its clients are. The name in a client's certificate is that of a
# user. Without one, send `Call.logIn` once, and `identify` first on each new connection. Wait for
# the answer to `identify` before the next call, which otherwise runs without that user.
#
# Codes: each answer has a `code`; 0 is ok. An RPC exception means a malformed request, a lost
# connection or a bug. These are the codes, grouped by what a client should do:
#
# Nothing was done. The same request may work later, or at another member:
#    3 not-leader            4 no-leader             5 unavailable           6 overloaded
#    9 timeout-before-send  10 superseded           15 quarantined          18 disk-full
#   23 stalled              35 lagging
# The request may have been applied. Send it again; a write with the same session and sequence:
#    7 leadership-lost       8 timeout              14 disconnected
# The request may have been applied, and sending it again does not tell:
#   11 unknown-session      12 sequence-forgotten   17 io                   25 protocol
#   28 internal
# Nothing was done, and the same request will not work:
#    1 invalid-argument      2 too-large            13 sequence-too-far     16 corrupt
#   19 wrong-cluster        20 wrong-member         21 newer-format         22 locked
#   24 faults-not-allowed   26 rolled-back          27 unsupported          29 compacted
#   30 future-revision      31 sealed               32 lease-not-found      33 lease-exists
#   34 fenced               36 other-history        37 sequence-reused      38 key-not-found
#   39 unauthenticated      40 permission-denied    41 cluster-exists
#
# Treat a code that is not in this list like `internal`. A code speaks only of the attempt that it
# answers: if an earlier attempt of a write had an unknown outcome, a `not-leader` for the next one
# says nothing about the earlier one. Likewise, `unknown-session` for the very first attempt means
# that the write was not applied: open another session and send it there. The cluster keeps 10,000
# sessions; to open more, it ends old ones of the user who has most of them. The `detail` of an answer
# explains its code in words.
#
# Names: a revision counts the transactions that changed keys. An index is a place in the Raft log.
# Ids of members, clusters and leases are shown to people as 16 hex digits. 0 stands for "none" in
# every id, revision and index.
#
# Changing this file: only append. Never reuse, retype or renumber a field.
#
# `$Cxx.name` concerns C++ alone: there, the short name belongs to another type.
using Cxx = import "/capnp/c++.capnp";
using Model = import "data.capnp";
$Cxx.namespace("schema");

interface Holdfast {
  # The bootstrap capability of the client port.

  submit @0 (deadlineMs :UInt32, calls :List(Call), seen :Seen, forward :Bool)
      -> (outcomes :List(Outcome), callsLetIn :UInt32);
  # Runs up to 1,024 calls and returns one outcome for each, in the order of the calls. The calls
  # run concurrently: to have one after the other, wait for the first one's outcome. A connection
  # may have 4,096 calls under way; more are answered `overloaded`.
  # `deadlineMs`: how long the member works on the calls, at most 60,000; 0 means 5,000. Then every
  # call without an outcome gets one: `timeout-before-send`, which promises that it had no effect,
  # or `timeout`, which does not.
  # `seen`: optional. With it the member answers `other-history` instead of serving a history that
  # contradicts what the client saw before, such as one that was restored from an old backup.
  # `forward`: a follower passes each call that needs the leader on to it, once and in the caller's
  # name. The client still repeats calls itself.
  # `callsLetIn`: the member has more work than it gets done, and lets this connection have so many
  # calls under way at once. A client should keep the others until there is room. 0: no such limit.

  status @1 (brief :Bool) -> (status :MemberStatus);
  # What this member knows of itself. Answered without the other members and without the disk.
  # `brief`: without `terms`, and the faults that could be injected. A search for the leader needs neither.

  fault @2 (name :Text, on :Bool, parameters :List(FaultParameter), forMs :UInt64, clear :Bool) -> (code :UInt16, detail :Text, faults :List(Fault));
  # For tests: switches an injected fault on or off, and returns all faults that there are. Works
  # only if the member was started with --allow-faults.
  # `on` true: the fault `name` begins. It ends by itself after `forMs`, or with 0 when it is
  # cleared. `on` false: the fault `name` ends. With an empty name, `clear` ends all faults, and
  # without `clear` nothing changes.

  snapshot @3 () -> (code :UInt16, detail :Text, header :Header, snapshot :Snapshot);
  # Freezes this member's state as it is now, to be read as a file. To get everything that was
  # acknowledged so far, make a linearizable read at this member first. A member keeps at most four
  # frozen states, and drops one that was not read for a minute; sooner if it keeps the store full.

  health @4 () -> (json :Text);
  # The same JSON as HTTP's /health?verbose: what is wrong with this member and the others, what
  # each member sees of the others, and what this member decided in the last day that it ran, with
  # the reasons. Answered without the other members and without the disk.

  traces @5 () -> (json :Text, code :UInt16, detail :Text);
  # The newest calls that were slow or failed at this member, and where each of them waited, as
  # the JSON that `holdfast trace` reads.

  leases @6 (ids :List(UInt64), renew :Bool, deadlineMs :UInt32, forward :Bool)
      -> (code :UInt16, detail :Text, header :Header, leader :UInt64, leaderAddress :Text, leases :List(LeaseTime));
  # Tells how long up to 1,000 leases have left, in the order of `ids`. With `renew` each of them
  # first gets its whole time again. Only the leader answers; others name it in `leader` and
  # `leaderAddress`, if they know it. `deadlineMs`: at most 60,000; 0 means 1,000. `forward`: as in `submit`.
  # Where rights are checked, a lease can be renewed by the user who has granted it, and by `root`.
  # For others who try that there is no such lease.
  # Renew on a connection of its own. A member stops reading a connection while that has over 8 MiB of
  # unanswered calls, so a renewal could wait behind large writes until its lease has ended.
  # After a failure the leases may or may not have been renewed. Count the time left from when you
  # sent the call, not from when the answer came.

  watch @7 (receiver :WatchReceiver) -> (code :UInt16, detail :Text, stream :WatchStream);
  # Opens a stream that can carry many watches. The member calls `receiver` with the changes. It
  # sends the next batches only once the last call of `receiver.take` has returned.

  events @8 (watch :WatchRequest, waitMs :UInt32) -> (header :Header, batch :WatchBatch);
  # Long polling, for clients that cannot be called: returns one batch of changes as soon as there
  # is one, and a batch without events after `waitMs` (at most 60,000). To go on, call again with
  # `watch.from` set to `batch.revision` + 1, or to `batch.resume` if the batch has a code. A member
  # that is too busy to look for changes answers `unavailable` a second after `waitMs`.

  identify @9 (token :Text, user :Text, serial :Text, certifiedMember :Text) -> (code :UInt16, detail :Text);
  # Says who is at the other end of this connection. `token`: from `Call.logIn`. Any member knows it;
  # one that has not applied the login yet waits for it. The other parameters are only for members, which
  # forward calls of a client: its name, the serial number of its certificate, and the name in that
  # certificate if it is a member's.

  branch @10 () -> (member :Holdfast);
  # Only for a follower, at the peer port. `member` is like a further connection: it has its own
  # `identify`, and its own share of the leader's capacity.
}

struct LeaseTime $Cxx.name("LeaseTimeMessage") {
  id @0 :UInt64;
  ttlMs @1 :UInt64;   # the lease's whole time, as granted; 0: there is no such lease
  leftMs @2 :UInt64;  # until the lease ends, unless it is renewed; counted from this answer
}

struct WatchRequest {
  # Which changes to send.
  range @0 :Model.KeyRange;
  from @1 :UInt64;        # the first revision to send; 0: whatever changes from now on
  previous @2 :Bool;      # send also what the key held before each change, if it is still stored
  noPuts @3 :Bool;        # leave out puts
  noDeletes @4 :Bool;     # leave out deletes
  generation @5 :UInt64;
  # The `Header.generation` of the answer from which the client knows the revision `from`. A member
  # of another generation answers `rolled-back`, since its revisions mean something else. 0: do not
  # check. A cluster that was never restored has the generation 0, so this does not notice a first
  # restore. The top of this file says what does.
  fragments @6 :Bool;
  # Send a revision that is too large for one message in fragments. Without this, and at `events`,
  # such a revision ends the watch with `too-large`.
}
struct WatchEvent {
  event @0 :Model.Event;
  hasPrevious @1 :Bool;
  previous @2 :Model.KeyValue;  # only if hasPrevious
}
struct WatchBatch {
  # All changes of one watch in the revisions above `previous`, up to and including `revision`. A
  # revision is never split, but see `fragment`. `previous` is always the `revision` of the batch
  # before; if it is not, a batch was lost, and the client should begin the watch anew. A batch
  # without events says that nothing changed in between.
  watch @0 :UInt64;  # the id that the client chose in WatchStream.add; 0 from `events`
  previous @1 :UInt64;
  revision @2 :UInt64;
  events @3 :List(WatchEvent);  # in the order in which they happened
  code @4 :UInt16;  # not ok: the watch has ended, and this is its last batch
  detail @5 :Text;
  resume @6 :UInt64;
  # Of a watch that has ended: the revision to begin a new watch `from`, at this member or another;
  # 0: the watch did not begin, so ask again for the same. After `compacted` and `too-large`, the
  # changes between `revision` and `resume` cannot be had as events; read the keys instead.
  fragment @7 :Bool;
  # Only if the watch has asked for `fragments`: these events are a part of a revision above
  # `revision`. Keep them until a batch has reached that revision; it has the rest. Drop them if the
  # watch ends before.
}
interface WatchStream {
  # The watches end when the client releases this capability.
  add @0 (watch :UInt64, request :WatchRequest) -> (code :UInt16, detail :Text, revision :UInt64, resume :UInt64);
  # Begins a watch. `watch`: an id that the client chooses, unique in this stream. `revision`: the
  # `previous` of the first batch to come. `resume`: after `compacted`, the oldest revision that a
  # watch can begin from.
  cancel @1 (watch :UInt64) -> ();
  # Ends a watch. A batch that is already on its way may still come.
}
interface WatchReceiver {
  # Implemented by the client.
  take @0 (header :Header, batches :List(WatchBatch)) -> ();
  # At most one call at a time; a client that does not return within 30 s is told `lagging`, and the
  # stream ends. The member calls about twice a second even if there is nothing to tell, then with
  # an empty list. So a client that was not called for two seconds should go to another member.
}

interface Snapshot {
  # The bytes of a snapshot file, as `holdfast snapshot save` writes it.
  # The member drops the frozen state when the client releases this capability.
  read @0 () -> (code :UInt16, detail :Text, data :Data, checksum :UInt64, done :Bool,
                 fileBytes :UInt64);
  # Returns the next part of the file, about 1 MiB. `checksum` is the XXH3-64 of `data`. `done`: the
  # file ends with this part. One call at a time; cancelling a call ends the snapshot.

  measure @1 () -> ();
  # Before the first `read`: asks for `fileBytes`. The member goes through the state twice then, and
  # the parts of the first pass are empty.
}

struct Call {
  # One thing that a client asks for.
  trace @6 :UInt64;
  # Optional: a random number by which this call can be found in `traces`. Use the same one for each
  # attempt of the call. 0: none, and the call is not kept there.
  unawaited @9 :Bool;
  # With closeSession: the leader may answer at once, and log it with its next entry.
  union {
    openSession @0 :Void;     # the new id is in Outcome.session
    closeSession @1 :UInt64;  # the session's id
    write @2 :Model.Write;
    read @3 :Read;
    members @4 :MemberChange;
    moveLeader @5 :Text;
    # The voter that is to lead: its name, or its id in 16 hex digits. The outcome is ok once it
    # leads.
    logIn @7 :Credentials;    # Outcome.secret is a token, which is valid for a day
    hashPassword @8 :Text;    # Outcome.secret is what RightsOperation.password takes
  }
}
struct Credentials {
  user @0 :Text;
  password @1 :Text;
}
struct MemberChange $Cxx.name("MemberChangeMessage") {
  # Lists or changes the members. Outcome.members has the result. A change can be repeated safely.
  kind @0 :UInt8;
  # 0 list
  # 1 add: a new member joins as a learner, which receives the log and has no vote. It becomes a
  #   voter by itself once it has caught up. Needs a name and a peerAddress.
  # 2 promote: a learner becomes a voter once it has caught up
  # 3 remove
  # 4 replace: a new, empty data directory takes the member's place. A voter loses its vote until it
  #   has caught up, and a learner stays one. Nothing changes while the directory of an earlier
  #   replace works at the same addresses, unless it is forced.
  # 5 update: change the member's addresses
  # 6 revoke: all members refuse the certificate with the serial number `name`, in hex digits, and
  #   end its connections
  # 7 finalize: raises the cluster version to the newest one. Refused, with names, unless every
  #   member has shown that it can apply that version.
  # 8 claim: the new data directory `incarnation` asks for the place of `name`. An unknown name is
  #   added, unless it was removed. Another directory is replaced, unless the leader hears it. If
  #   the name has this directory, or none yet, nothing changes. Never forced.
  #   The directory must answer the leader at `peerAddress`.
  # 9 unrevoke: takes the serial number `name` off the list of revoked certificates.
  # 10 found: the asked member founds a cluster with its --initial-cluster, which must have each member
  #   that `name` lists as NAME=ID,… It needs no leader. The outcome is ok once that member
  #   leads, `cluster-exists` if one of them has data, and `unavailable` if one does not answer.
  name @1 :Text;           # of the member; except for `add`, also its id in 16 hex digits
  peerAddress @2 :Text;    # HOST:PORT for the other members; empty: unchanged
  clientAddress @3 :Text;  # HOST:PORT for clients; empty: unchanged
  learner @4 :Bool;        # with `add`: the member stays a learner until it is promoted
  force @5 :Bool;          # change even if the members that work are no majority afterwards
  incarnation @6 :UInt64;  # with `claim`
  uncommitted @7 :Bool;
  # With `list`: the members of the newest entry in the leader's log, and not the committed ones.
}
struct Member $Cxx.name("MemberMessage") {
  id @0 :UInt64;
  incarnation @1 :UInt64;  # names the member's data directory; 0: the member was not heard from yet
  name @2 :Text;
  peerAddress @3 :Text;
  clientAddress @4 :Text;
  voter @5 :Bool;          # false: a learner, or a member that is just leaving
  outgoing @6 :Bool;       # a voter of the old members, while a change is under way
  promote @7 :Bool;        # a learner that becomes a voter once it has caught up
  replaced @8 :Bool;       # its data directory has taken the place of another one
}
struct Read {
  transaction @0 :Model.Transaction;  # must hold no operation that writes
  serializable @1 :Bool;
  # False: a linearizable read, which sees every write that was acknowledged before it. Needs a
  # leader and a majority. True: the asked member answers at once from the state that it has, which
  # may be old.
  maxStalenessMs @2 :UInt32;
  # With `serializable`: if the member's state may be older than this, the read becomes a
  # linearizable one. 0: any age will do.
}

struct Header $Cxx.name("HeaderMessage") {
  # Who answered, and from which state.
  cluster @0 :UInt64;     # its id; 0 at a member without data, and in an answer without a header
  generation @1 :UInt64;  # counts how often the cluster was restored, or recovered by force
  member @2 :UInt64;
  revision @3 :UInt64;
  term @4 :UInt64;        # the Raft term that the member is in
  time @5 :UInt64;        # the timestamp of the newest applied entry, as in KeyValue.time
  applied @6 :UInt64;     # the index of the newest applied entry
  hash @7 :UInt64;        # a hash over all entries up to `applied`: names this history
  lacksWrites @8 :Bool;
  # The member has restarted, and its log has writes that this state lacks. They may have been
  # acknowledged. It applies them once there is a leader.
}

struct Seen $Cxx.name("SeenMessage") {
  # The newest state that the client has seen. Among the answers that were ok (code 0), copy the
  # `Header` with the highest `applied`, and the highest `time`. Never copy the header of a refusal:
  # that of `other-history` describes the other history, which the next call would then accept.
  # `applied` 0: nothing was seen yet.
  generation @0 :UInt64;
  applied @1 :UInt64;
  hash @2 :UInt64;
  time @3 :UInt64;
}

struct Outcome {
  # The answer to one Call.
  code @0 :UInt16;         # see the list at the top
  detail @1 :Text;         # for people: what exactly went wrong
  header @2 :Header;
  leader @3 :UInt64;       # the leader's id, as far as this member knows; 0: unknown
  session @4 :UInt64;      # answers openSession
  result @5 :Model.TransactionResult;
  # Answers `read` and `write`. Only if the code is ok. Results that are too large for the message
  # are left out: a read is then answered `too-large`, but a write stays ok, since it was applied.
  # It then has a `detail`. The same holds for a repeated write whose results were too large to keep.
  repeated @6 :Bool;       # the write had been applied before; this is its first outcome again
  leaderAddress @7 :Text;  # HOST:PORT of the leader for clients; empty: unknown
  members @8 :List(Member);  # answers `members`: all members, after the change
  secret @9 :Text;         # answers `logIn` and `hashPassword`
  recorded @10 :Bool;
  # The session has recorded this answer to a `write`, so no other attempt of it ends differently.
  openChange @11 :Text;
  # Answers a list of the members. Names a change that is in the leader's log and is not committed
  # yet, such as "the removal of n3". It may or may not take effect.
}

struct FaultParameter {
  name @0 :Text;   # such as delay
  value @1 :Text;  # such as 100ms
}

struct Fault $Cxx.name("FaultMessage") {
  name @0 :Text;
  on @1 :Bool;
  hits @2 :UInt64;      # how often the fault has acted
  parameter @3 :Text;   # how strong it is, such as delay=100ms; empty: it has no parameters
  leftMs @4 :UInt64;    # until it ends by itself; 0: it is off, or lasts until it is cleared
  what @5 :Text;        # a sentence that describes the fault
}

struct PeerStatus $Cxx.name("PeerStatusMessage") {
  # What the answering member knows of another one.
  member @0 :UInt64;
  name @1 :Text;
  linkUp @2 :Bool;        # there is a connection to it
  match @3 :UInt64;       # if the answering member leads: up to which index the logs are equal
  silentMs @4 :UInt64;    # since its last message
  stalled @5 :Bool;       # it says that its work does not get done
  quarantined @6 :Bool;   # it lost synced data, so its votes and acknowledgements do not count
  clientAddress @7 :Text;
  learner @8 :Bool;       # it has no vote
}

struct Condition $Cxx.name("ConditionMessage") {
  # Something that is wrong with a member, or with the link between two members.
  kind @0 :Text;           # such as "stalled"; the manual lists the names, which never change
  member @1 :Text;         # whom it is about
  other @2 :Text;          # the other end of a link; empty if it is about a member alone
  reason @3 :Text;         # for people, with figures
  forMs @4 :UInt64;        # for how long the answering member has known of it
  hindersWrites @5 :Bool;  # while it lasts, `member` is no good for writes
  stage @6 :Text;          # disk, network, apply or cpu; empty if the kind has none
}

struct MemberStatus $Cxx.name("MemberStatusMessage") {
  header @0 :Header;
  name @1 :Text;
  role @2 :Text;             # follower, learner, pre-candidate, candidate, leader; stuck: its loop hangs
  leader @3 :UInt64;         # 0: unknown
  leaderName @4 :Text;
  first @5 :UInt64;          # the index of the first entry in this member's log
  last @6 :UInt64;           # that of the last entry
  durable @7 :UInt64;        # that of the last entry that is synced to disk
  commit @8 :UInt64;         # the commit index
  stalled @9 :Bool;          # work is waiting, and none of it gets done
  quarantined @10 :Bool;     # lost synced data, so its votes and acknowledgements do not count
  reason @11 :Text;          # the first condition that hinders writes here; empty if it is ready
  stepDownReason @12 :Text;  # why this member last gave leadership up; empty: it never did
  leaderChanges @13 :UInt64;  # how often the leader changed, as seen by this member
  logSyncs @14 :UInt64;      # syncs of the log since the process started
  logBytes @15 :UInt64;      # the size of the log
  sessions @16 :UInt64;      # how many sessions are open
  digest @17 :UInt64;
  # Members with the same `header.applied` have the same digest. If not, their states have diverged.
  version @18 :Text;         # of the software
  peers @19 :List(PeerStatus);
  ready @20 :Bool;           # whether it can serve all calls
  faults @21 :List(Fault);   # empty unless started with --allow-faults
  httpAddress @22 :Text;     # HOST:PORT of /metrics, /readyz and the like
  appliedEntries @23 :UInt64;
  unreadyForMs @24 :UInt64;  # for how long it has not been ready; 0: it is ready
  compacted @25 :UInt64;      # the oldest revision that can be read
  keepRevisions @26 :UInt64;  # the rules of automatic compaction: see RetainOperation
  keepAgeMs @27 :UInt64;
  conditions @28 :List(Condition);  # what it finds of itself, and of the others
  stopsToOutage :union {
    # How many members must stop, at worst, until nobody can write. With 1, the cluster tolerates no
    # failure; with 0, nobody can write now.
    unknown @29 :Void;   # this member does not reach a majority, so it cannot know
    count @30 :UInt32;
  }
  loadAfterAStop :union {
    # How busy the busiest thread of all members would be if one member stopped.
    unknown @31 :Void;
    percent @32 :UInt32;  # 100: it would use a processor all the time
  }
  etcdAddress @33 :Text;  # HOST:PORT of etcd's API; empty: the member does not serve it
  stateBytes @34 :UInt64;  # what the state takes on this member's disk
  authentication @35 :Bool;  # rights are checked: each call needs a user who may make it
  clusterVersion @36 :UInt32 = 1;     # of this member's state
  maxClusterVersion @37 :UInt32 = 1;  # the newest one that this member can apply
  agreedWith @38 :List(UInt64);
  # The members that had the same state as this one, in the last scrub that any of them shared.
  agreedEntries @39 :UInt64;  # how many entries this process had applied itself by then
  diverged @40 :Text;
  # Not empty: during an unfinished upgrade, this very program has made a state that differed from
  # the majority's. The text says where.
  overload @41 :Overload;  # null: there is none
  protectionsOff @42 :List(Text);  # the names of --protections-off, and stall-reactions
  terms @43 :List(TermStart);  # the newest few of its log, oldest first
  votedFor @44 :Text;
  # The name of the member for which it has voted in `header.term`. Empty if it has not voted in that
  # term.
  logStandsMs @45 :UInt64;
  applyStandsMs @46 :UInt64;
  # For how long its log, or its state machine, has completed none of the work that waits. 0: for less
  # than 16 election timeouts.
  writtenMs @47 :UInt64;  # of the last write in its state or its log; 0: none, or it is not known
  cannotFound @48 :Text;  # why this empty member takes part in no founding; empty: it would

  struct TermStart {
    term @0 :UInt64;
    first @1 :UInt64;  # the index of its first entry that the log still has
  }

  struct Overload {
    # Clients ask this member for more than the cluster gets done. That is no fault.
    bottleneck @0 :Text;        # disk, network, apply or cpu; empty: not known
    callsPerSecond @1 :UInt64;  # that succeed
    bytesPerSecond @2 :UInt64;  # of the writes among them
  }
}
