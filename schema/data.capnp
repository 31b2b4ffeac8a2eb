@0xc330f1fc2f5fb7cb;
# Keys, values and transactions, as clients send them (client.capnp) and as the log stores them
# (stored.capnp). A comment stands behind or below what it describes.
#
# Keys are non-empty bytes, at most 4 KiB, and sort byte by byte. Values have at most 1.5 MiB.
#
# One counter, the revision, grows by one with each transaction that changes keys. All changes of a
# transaction share its revision. Old versions of keys stay readable until a compaction.
#
# Changing this file: only append. Never reuse, retype or renumber a field, nor change its default.
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("schema");

struct KeyValue {
  # One version of a key.
  key @0 :Data;
  value @1 :Data;
  createRevision @2 :UInt64;  # when the key was created; a deleted key that comes back is new
  modifyRevision @3 :UInt64;  # when this version was written
  version @4 :UInt64;         # how often the key was written since it was created, from 1 on
  lease @5 :UInt64;           # the lease whose end deletes the key; 0: none
  time @6 :UInt64;
  # When it was written: milliseconds since 1970 in the upper 48 bits, and a counter in the lower 16
  # that tells apart what happened in one millisecond. These timestamps never go back.
}

struct KeyRange {
  # The keys from `begin` on that lie before `end`.
  begin @0 :Data;
  end @1 :Data;
  # Empty: only the key `begin`. One zero byte: all keys from `begin` on. To get all keys with a
  # prefix, take the prefix with its last byte raised by one, after dropping any 0xff at its end.
}

struct Compare {
  # A condition on a key: compares its `target` with `number` or `value`.
  key @0 :Data;
  target @1 :UInt8;
  # 0 version, 1 createRevision, 2 modifyRevision, 3 value, 4 lease
  # 5 existence: 1 if there is such a key, 0 if not
  # 6 lock token: createRevision if the key has a lease, 0 if not
  # A key that does not exist has 0 in each of them. It has no value: a compare of that fails, even
  # "not equal".
  result @2 :UInt8;   # 0 equal, 1 not equal, 2 less, 3 greater
  number @3 :UInt64;  # what to compare with, for every target but `value`
  value @4 :Data;     # what to compare with, for the target `value`
  end @5 :Data;
  # Not empty: the condition is on each key from `key` on that lies before `end` (see KeyRange). If
  # there is no such key, it is judged like a key that does not exist.
}

struct RangeOperation {
  # Reads keys, in their order.
  range @0 :KeyRange;
  limit @1 :UInt64;      # return at most so many keys; 0: as many as one answer can hold
  keysOnly @2 :Bool;     # leave the values empty
  countOnly @3 :Bool;    # return only RangeResult.count
  revision @4 :UInt64;
  # Read the keys as they were right after this revision; 0: as they are now, with what this
  # transaction has written so far.
  time @5 :UInt64;
  # Read the keys as they were at this time (see KeyValue.time); 0: now. Not together with
  # `revision`. For a whole millisecond, set the lower 16 bits.
  uncounted @6 :Bool;
  # Visit no key behind the last one that is returned; RangeResult.count then says how many were
  # returned. Set this for all parts but the first if you read a long range in parts.
}
struct PutOperation {
  # Writes a key.
  key @0 :Data;
  value @1 :Data;
  previous @2 :Bool;  # return what was there before
  lease @3 :UInt64;   # delete the key when this lease ends; 0: the key has no lease any more
  keepValue @4 :Bool;
  keepLease @5 :Bool;
  # Leave the value or the lease as it is, and `value` empty or `lease` 0. If there is no such key,
  # the transaction is refused (`key-not-found`).
}
struct DeleteOperation {
  # Deletes all keys of a range, at most 500,000 in one transaction; a key counts once for each 256
  # bytes. Before cluster version 3: 20,000 keys of any length.
  range @0 :KeyRange;
  previous @1 :Bool;  # return what was there before
}
struct HistoryOperation {
  # Reads the versions of one key, the newest first. Only in a transaction that does not write.
  key @0 :Data;
  before @1 :UInt64;  # only versions with a lower modifyRevision; 0: all
  limit @2 :UInt64;   # return at most so many; 0: as many as one answer can hold
}
struct CompactOperation {
  # Makes `revision` the oldest one that can be read. Versions that were already replaced or deleted
  # by then are removed. Changes no key, so the revision does not grow.
  revision @0 :UInt64;
}
struct RetainOperation {
  # Sets the rules of automatic compaction, for the whole cluster, until they are set again. A
  # revision is compacted as soon as one of the rules says so. Changes no key.
  revisions @0 :UInt64;  # keep about so many of the newest revisions; 0: no such rule
  ageMs @1 :UInt64;      # keep revisions up to this age, at least 1,000; 0: no such rule
}
struct GrantOperation {
  # Creates a lease. If nobody renews it (Holdfast.leases) for `ttlMs`, it ends, and the keys that
  # were put with it are deleted, all in one revision.
  lease @0 :UInt64;    # the id for the lease; 0: the cluster chooses one
  ttlMs @1 :UInt64;    # from 500 ms to 10 years
  ofSession @2 :Bool;  # each write of the session that grants the lease renews it, too
  hasNoOwner @3 :Bool;
  # Whoever may write all its keys may renew it. Only for `root`, and from cluster version 4 on.
}
struct RevokeOperation {
  # Ends a lease now and deletes its keys. Not together with a put or a delete in the same list.
  lease @0 :UInt64;
}
struct LeasesOperation {
  # Lists leases by their ids. Only in a transaction that does not write.
  lease @0 :UInt64;  # only this lease; 0: all
  after @1 :UInt64;  # only leases with a higher id: to go on where the last answer ended
  limit @2 :UInt64;  # return at most so many, up to 1,000; 0 means 1,000
  keys @3 :Bool;     # return the keys of each lease
}
struct LeaseKeysOperation {
  # Goes on with the keys of a lease where the last answer ended. Only in a transaction that does not
  # write.
  lease @0 :UInt64;
  after @1 :Data;  # only the keys after this one
}
struct UsersOperation {
  # Lists users or roles, about 1 MiB in each answer. Only in a transaction that does not write, and
  # no two different ones.
  listed @0 :UInt8;    # 1 nothing, 2 users, 3 roles
  name @1 :Text;       # only this user or role; empty: all
  namesOnly @2 :Bool;  # without the roles of users, and the permissions of roles
  skip @3 :UInt64;     # UsersResult.next of the answer before
}
struct Permission {
  # What a role allows with the keys of a range.
  range @0 :KeyRange;
  read @1 :Bool;
  write @2 :Bool;
}
struct RightsOperation {
  # Changes users and roles. Changes no key.
  kind @0 :UInt8;
  # 0 enable: from now on rights are checked; needs the user `root` with the role `root`
  # 1 disable           2 add user             3 delete user          4 set password
  # 5 grant role        6 revoke role          7 add role             8 delete role
  # 9 grant permission  10 revoke permission
  user @1 :Text;
  role @2 :Text;
  password @3 :Text;
  # Its hash, from `Call.hashPassword`: the log holds no password. Empty: the user has none, and
  # proves with a certificate who it is.
  permission @4 :Permission;
  rights @5 :UInt8;
  # Instead of a permission, the sum of: 1 administration, 2 faults, 4 snapshots
}
struct Operation {
  union {
    range @0 :RangeOperation;
    put @1 :PutOperation;
    delete @2 :DeleteOperation;
    history @3 :HistoryOperation;
    compact @4 :CompactOperation;
    retain @5 :RetainOperation;
    grant @6 :GrantOperation;
    revoke @7 :RevokeOperation;
    leases @8 :LeasesOperation;
    transaction @9 :Transaction;
    # Its operations run in this place. It has no fences.
    rights @10 :RightsOperation;
    users @11 :Void;
    # Lists users and roles. Who may not administer the cluster gets itself and its own roles.
    usersPage @12 :UsersOperation;      # the same in parts; its result is `users`
    leaseKeys @13 :LeaseKeysOperation;  # its result is `leases`
  }
}

struct Fence {
  # Demands that a lock is still held by the same holder. A lock is a key that has a lease, and its
  # token is the key's createRevision. A holder that was paused and lost the lock without noticing
  # has an old token, so its transaction is refused (`fenced`) and changes nothing.
  # To acquire a lock, put its key with your lease if the key does not exist; the revision of that
  # transaction is your token. Otherwise watch the key until it is deleted, and try again. The clients
  # of `holdfast lock` respect such a holder, but they also queue, so they may get the lock first.
  name @0 :Data;     # the lock's key
  token @1 :UInt64;
}

struct Transaction {
  # The only way to read or write keys. If all `compares` hold, the operations of `then` run, else
  # those of `otherwise`. Either all of them take effect or none. To read or write a single key,
  # send one operation in `then` and leave the rest empty.
  #
  # A transaction may hold others. All compares, also theirs, are judged before the first operation
  # runs.
  #
  # Bounds: 128 compares, 128 fences, 128 operations in each list, about 1.5 MiB in all. With inner
  # transactions 4,096 compares and operations together, and 8 transactions within each other. No
  # key may be written twice. If the transaction writes, its compares and range operations may visit
  # at most 100,000 keys together, and from cluster version 2 on at most 128 MiB. From version 3
  # on, one with a range delete may visit 1,000,000 keys and 4 GiB.
  compares @0 :List(Compare);
  then @1 :List(Operation);
  otherwise @2 :List(Operation);
  fences @3 :List(Fence);  # all must hold, or the whole transaction is refused
}

struct Write {
  # A transaction that takes effect once for each pair of session and sequence, however often it is
  # sent. A repeated write is answered with its first outcome.
  session @0 :UInt64;
  sequence @1 :UInt64;
  # The number of this write in its session, from 1 on. Writes may be sent and applied in any order.
  # A number that was used for another transaction is refused (`sequence-reused`).
  acknowledgedBelow @2 :UInt64;
  # The client will not ask again for the outcomes of sequences below this number, so the cluster
  # forgets them. At most `sequence`. Raise it as outcomes come in: a sequence that lies 4,096 or
  # more above it is refused (`sequence-too-far`).
  transaction @3 :Transaction;
  seal @4 :Bool;
  # Asks for the outcome of an earlier write with this session and sequence; leave `transaction`
  # empty. If that write was applied, its outcome is returned. If not, it is cancelled, and the
  # answer is `sealed`: should the write still arrive, it is refused. `sequence-forgotten` and
  # `unknown-session` mean that the cluster no longer knows the outcome.
}

struct RangeResult {
  items @0 :List(KeyValue);
  count @1 :UInt64;  # how many keys the range holds, whatever the limit
  more @2 :Bool;
  # Some keys were left out, because of the limit or because an answer holds about 1 MiB of items.
  # To go on, read from the last key with a zero byte appended, at TransactionResult.revision.
}
struct PutResult {
  hasPrevious @0 :Bool;    # there was such a key, and PutOperation.previous asked for it
  previous @1 :KeyValue;
}
struct DeleteResult {
  deleted @0 :UInt64;             # how many keys
  previous @1 :List(KeyValue);    # if DeleteOperation.previous asked for them
}
struct Event {
  # One change of a key.
  subIndex @0 :UInt32;  # its place among the changes of the same revision, from 0 on
  deleted @1 :Bool;     # true: a delete; false: a put
  item @2 :KeyValue;
  # The new version. Of a delete, only key, modifyRevision and time are set.
  cause @3 :UInt8;
  # Of a delete. 1: a call has deleted the key; 2: its lease was revoked; 3: its lease has expired.
  # 0: it is not known, as before cluster version 4.
  endedLease @4 :UInt64;  # for the causes 2 and 3
}
struct HistoryResult {
  events @0 :List(Event);  # the newest first
  more @1 :Bool;           # there are older ones: go on with `before` = the last modifyRevision
}
struct RevokeResult {
  deleted @0 :UInt64;  # how many keys
}
struct Lease {
  id @0 :UInt64;
  ttlMs @1 :UInt64;      # as granted; Holdfast.leases says how much of it is left
  attached @2 :UInt64;   # how many keys the lease has
  keys @3 :List(Data);   # these keys, if LeasesOperation.keys asked for them
}
struct LeasesResult {
  leases @0 :List(Lease);
  more @1 :Bool;  # there are more leases, or more keys of the last one
}
struct User {
  # If the name of a user or a role was not given as UTF-8, each invalid byte is listed as U+FFFD and
  # two hex digits. So is each of the three bytes of a real U+FFFD.
  name @0 :Text;
  roles @1 :List(Text);
}
struct Role {
  name @0 :Text;
  permissions @1 :List(Permission);
  rights @2 :UInt8;  # see RightsOperation
}
struct UsersResult {
  enabled @0 :Bool;    # rights are checked
  all @1 :Bool;        # false: only what the asking user may see
  changed @2 :UInt64;  # the index of the entry that has last changed users or roles
  users @3 :List(User);
  roles @4 :List(Role);
  next @5 :UInt64;
  # Not 0: more follows, perhaps of the last user or role. Go on with UsersOperation.skip = next. If
  # `changed` differs then, begin again.
}
struct OperationResult {
  # The union's member has the same name as the operation's.
  union {
    range @0 :RangeResult;
    put @1 :PutResult;
    delete @2 :DeleteResult;
    history @3 :HistoryResult;
    compact @4 :Void;
    retain @5 :RetainOperation;  # the rules that were in force before
    grant @6 :UInt64;            # the lease's id
    revoke @7 :RevokeResult;
    leases @8 :LeasesResult;
    transaction @9 :TransactionResult;  # its revision is that of the outermost transaction
    rights @10 :Void;
    users @11 :UsersResult;
  }
}
struct TransactionResult {
  succeeded @0 :Bool;   # true: all compares held, and `then` ran; false: `otherwise` ran
  revision @1 :UInt64;  # the newest revision after the transaction, or of the state that was read
  results @2 :List(OperationResult);  # one for each operation that ran, in their order
}
