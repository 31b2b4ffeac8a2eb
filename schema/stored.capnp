@0xe487332f413c4a71;
# What the log keeps on disk: a Command is the payload of each Raft entry that the state machine
# applies. All members must read it alike. Only append: never reuse, retype or renumber a field.
using Cxx = import "/capnp/c++.capnp";
using Model = import "data.capnp";
$Cxx.namespace("schema");

struct Command {
  version @0 :UInt16 = 1;
  # A member that finds a higher version than it knows stops, since skipping an entry would make its
  # state differ from the others'.
  union {
    openSession @1 :UInt64;
    # The id for the new session. The member that took the request has drawn it at random, once, so
    # that all members use the same.
    closeSession @2 :UInt64;  # the session's id
    write @3 :Model.Write;
    tick @4 :Void;
    # Changes nothing. The leader writes it when a client reads at a time and nobody else writes:
    # the entry's timestamp shows that this time has passed.
    expire @5 :Expire;
    scrub @6 :Void;
    # Changes nothing. Each member computes digests of its state as it is after this entry, and the
    # members compare them.
    logIn @7 :LogIn;
    upgrade @11 :UInt32;  # raises the cluster version to this one
    checkpoint @12 :Checkpoint;  # from cluster version 2 on
    distrust @13 :Distrust;      # from cluster version 4 on
  }
  user @8 :Text;
  passwordSet @9 :UInt64;
  own @10 :Bool;
  # Who is behind openSession, closeSession and write: see Author in kv/types.h. The other commands
  # are only made by members, so no client can claim to be their author.
}

struct LogIn {
  # A member has checked the password of `user`. From now on the token with this hash proves that
  # somebody is this user.
  user @0 :Text;
  passwordSet @1 :UInt64;  # the index of the entry that set the password
  tokenHash @2 :Text;
}

struct Expire {
  # The leader saw these leases end. Each of them is revoked, unless it has ended already.
  term @0 :UInt64;
  # The term in which the leader saw it. In an entry of another term the command does nothing, since
  # a new leader counts the time of each lease anew.
  leases @1 :List(LeaseGrant);
}
struct LeaseGrant {
  lease @0 :UInt64;
  granted @1 :UInt64;
  # The index of the entry that granted the lease. It tells the lease apart from a later one that
  # was granted under the same id.
}

struct Distrust {
  # The timestamps of some moments are wrong, so nobody may read there. See kv/wrong_times.h.
  kind @0 :UInt8;
  after @1 :UInt64;
  through @2 :UInt64;
}

struct Checkpoint {
  # How long leases have left. The next leader goes on from there.
  term @0 :UInt64;  # as in Expire
  leases @1 :List(LeaseCheckpoint);
}
struct LeaseCheckpoint {
  lease @0 :UInt64;
  granted @1 :UInt64;  # as in LeaseGrant
  leftMs @2 :UInt64;   # 0: the lease was renewed, and has no checkpoint any more
}
