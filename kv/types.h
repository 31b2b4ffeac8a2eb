// The types of the data model: keys, transactions, leases and the commands in the log, each with
// its result. The state machine, the server and the client library all use them. docs/data-model.md
// explains them for users. Plain values: any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/hlc.h"
#include "base/ids.h"
#include "base/status.h"
#include "kv/cluster_version.h"
#include "kv/wrong_times.h"

namespace kv {

using base::HybridTime;
using base::Index;
using base::LeaseId;
using base::Revision;
using base::SessionId;
using base::Term;

/// The bounds of the data model. The server checks them before it proposes a command, and the state
/// machine checks them again. They must be the same on every member, or the states would differ. So
/// a limit changes only with the cluster version.
struct Limits {
  std::size_t key_bytes = 4096;
  std::size_t value_bytes = 1536 * 1024;
  std::size_t transaction_bytes =
      1536 * 1024 + 64 * 1024;   // room for the largest value and its key
  std::size_t operations = 128;  // in each list of a transaction: compares, fences, operations
  /// Compares and operations of a transaction and of all its inner transactions together.
  std::size_t all_operations = 4096;
  std::size_t depth = 8;  // so many transactions may lie within each other
  /// For all items of one reply together, each with its key, its value and kItemBytes. Once a range
  /// reaches this bound, it returns no more items and sets `more`, but still counts the keys. A put
  /// or delete whose previous values do not fit is refused with kTooLarge and writes nothing. The
  /// first item of a reply always fits.
  std::size_t range_bytes = 1 << 20;
  /// Keys that one transaction may delete; more is kTooLarge. While an entry is applied, all later
  /// entries wait, and its changes are in memory. Long keys count several times: see weight_of().
  std::uint64_t deleted_keys = 500'000;
  /// Keys that the compares and range operations of a transaction that writes may visit together;
  /// more is kTooLarge, for the same reason. In a transaction that only reads, this bounds just the
  /// compares: the operations run beside the log (reading.h).
  std::uint64_t visited_keys = 100000;
  std::uint64_t sessions = 10000;       // one more closes an old one: see Sessions::open()
  std::uint64_t session_window = 4096;  // outcomes that are kept for each session
  /// Where rights are checked, one user gets no more than are left for all others (transaction.cc).
  std::uint64_t leases = 100'000;
  /// Keys attached to one lease; more is kTooLarge, since the end of the lease deletes them all in
  /// one transaction. They count as for deleted_keys. Requires: lease_keys <= deleted_keys.
  std::uint64_t lease_keys = 500'000;
  std::uint64_t users = 10'000;          // and as many roles; more is kTooLarge
  std::size_t name_bytes = 256;          // of a user or a role
  std::uint64_t logins = 100;            // tokens of one user; one more ends the oldest
  std::uint64_t lease_ttl_min_ms = 500;  // a shorter lease could end during an election
  std::uint64_t lease_ttl_max_ms = 10ULL * 365 * 24 * 3600 * 1000;
  /// The same as visited_keys, in bytes of keys and values. It also counts the values that puts
  /// keep, three times: they are read once and written twice. From kWritesCountBytes on.
  std::uint64_t visited_bytes = 128 << 20;
  /// These two replace visited_keys and visited_bytes in a transaction with a range delete, so that
  /// it can compare what it deletes. The values that puts keep stay bound by visited_bytes.
  std::uint64_t deleting_visited_keys = 1'000'000;
  std::uint64_t deleting_visited_bytes = 4ULL << 30;
  std::size_t key_unit_bytes = 256;  // see weight_of()
  /// Compares order the ids of leases as numbers with a sign, as in etcd. From kSignedLeases on.
  bool leases_have_sign = true;
  /// Before kLargeDeletes.
  std::uint64_t v2_deleted_keys = 20'000;
  std::uint64_t v2_lease_keys = 10'000;
};

/// The limits that hold at a cluster version.
Limits limits_at(Limits limits, ClusterVersion version);
/// How many times a key counts in a delete or a lease: once for each Limits::key_unit_bytes, or
/// part of them. That bounds the memory of a delete.
constexpr std::uint64_t weight_of(std::string_view key, const Limits& limits) {
  return key.empty() ? 1 : 1 + (key.size() - 1) / limits.key_unit_bytes;
}
/// The end of a refusal for which the weight of keys is to blame.
std::string how_long_keys_count(const Limits& limits);

/// The revision of a store in which nothing was written yet. It is 1, as in etcd, so that 0 always
/// stands for "none". The first write has revision 2.
inline constexpr Revision kFirstRevision{1};

/// One version of a key.
struct KeyValue {
  std::string key{};
  std::string value{};
  Revision create_revision{};  // when the key was created; a delete ends this life of the key
  Revision modify_revision{};  // when this version was written
  std::uint64_t version = 0;   // writes since the key was created, from 1
  LeaseId lease{};             // the lease whose end deletes the key; 0: none
  HybridTime time{};           // the timestamp of the log entry that wrote this version
  bool operator==(const KeyValue&) const = default;
};

/// What is added to the size of an item's key and value when sizes are compared with a limit. Not
/// less than what the item's metadata takes in a message (size.h).
inline constexpr std::size_t kItemBytes = 96;

/// A range with this `end`, one zero byte, goes on to the last key.
inline constexpr std::string_view kToTheEnd("\0", 1);

/// The keys in [begin, end), in byte order. An empty `end` means: only the key `begin`. For a range
/// up to the last key, `end` is kToTheEnd.
struct KeyRange {
  std::string begin{};
  std::string end{};
  bool operator==(const KeyRange&) const = default;
};

bool contains(const KeyRange& range, std::string_view key);

enum class CompareTarget : std::uint8_t {
  kVersion,
  kCreateRevision,
  kModifyRevision,
  kValue,
  kLease,
  kExistence,  // 1 if there is such a key, 0 if not
  kLockToken,  // the create revision if the key has a lease, 0 if not
};
inline constexpr CompareTarget kLastCompareTarget = CompareTarget::kLockToken;
enum class CompareResult : std::uint8_t { kEqual, kNotEqual, kLess, kGreater };
/// A condition on a key: `target` of the key stands in the relation `result` to `number` or
/// `value`. For a key that does not exist every target is 0, but it has no value: a compare of its
/// value fails, even kNotEqual.
///
/// With an `end`, it is a condition on each key in [key, end), as in KeyRange. If there is none, it
/// is judged like a key that does not exist.
struct Compare {
  std::string key{};
  CompareTarget target = CompareTarget::kVersion;
  CompareResult result = CompareResult::kEqual;
  std::uint64_t number = 0;  // for every target except kValue
  std::string value{};       // for kValue
  std::string end{};
  bool operator==(const Compare&) const = default;
};

/// Reads the keys of a range.
struct RangeOperation {
  KeyRange range{};
  std::uint64_t limit = 0;  // of returned keys; 0: only Limits::range_bytes
  bool keys_only = false;
  bool count_only = false;
  /// To read the past, set one of these two. The keys are then returned as they were right after
  /// `revision`, or at `time`, without anything that this transaction writes. If both are 0, the
  /// keys are returned as they are now, with what this transaction has written so far.
  Revision revision{};
  HybridTime time{};
  /// Visit no key behind the last one that is returned. Whoever reads a long range in parts sets
  /// this for all parts but the first. Otherwise each part would visit all that follow.
  bool uncounted = false;
  bool operator==(const RangeOperation&) const = default;
};
struct PutOperation {
  std::string key{};
  std::string value{};
  bool previous = false;  // return what was there before
  LeaseId lease{};        // the end of this lease deletes the key; 0: the key has no lease any more
  /// Leave the value, or the lease, as it is: `value` is empty then, or `lease` is 0. kKeyNotFound
  /// if there is no such key.
  bool keep_value = false;
  bool keep_lease = false;
  bool operator==(const PutOperation&) const = default;
};
struct DeleteOperation {
  KeyRange range{};
  bool previous = false;  // return what was there before
  bool operator==(const DeleteOperation&) const = default;
};
/// Reads the versions of a key, the newest first. Only in a transaction that does not write.
struct HistoryOperation {
  std::string key{};
  Revision before{};        // only versions older than this; 0: from the newest on
  std::uint64_t limit = 0;  // of returned versions; 0: only Limits::range_bytes
  bool operator==(const HistoryOperation&) const = default;
};
/// Makes `revision` the oldest one that can be read. Versions that had been replaced or deleted by
/// then are no longer kept. Writes no key, so the revision does not grow.
struct CompactOperation {
  Revision revision{};
  bool operator==(const CompactOperation&) const = default;
};
/// The rules of automatic compaction. A revision may be compacted once one of the two rules says
/// so. It may also stay for a while longer (RetentionRule in compaction.h). 0 switches a rule off.
struct Retention {
  std::uint64_t revisions = 0;  // keep at least so many of the newest revisions
  std::uint64_t age_ms = 0;     // keep revisions up to this age, by the timestamps in the log
  bool operator==(const Retention&) const = default;
};
inline constexpr std::uint64_t kRetentionAgeMinMs = 1000;
/// With these rules a new cluster begins (docs/rationale.md).
inline constexpr Retention kFirstRetention{1'000'000, 0};
/// Sets the rules of automatic compaction, until they are set again. Writes no key.
struct RetainOperation {
  Retention retention{};
  bool operator==(const RetainOperation&) const = default;
};
/// Creates a lease. Puts attach keys to it, and all of these keys are deleted when it ends. Writes
/// no key.
struct GrantOperation {
  LeaseId lease{};           // 0: the state machine chooses an unused id and returns it
  std::uint64_t ttl_ms = 0;  // the lease ends if it is not renewed for this long
  bool of_session = false;  // the lease is also renewed by each write of the session that grants it
  /// Whoever may write all its keys may renew the lease. Only for `root`. It is ignored before
  /// kOwnerlessGrants.
  bool has_no_owner = false;
  bool operator==(const GrantOperation&) const = default;
};
/// Ends a lease and deletes its keys. Not together with a put or a delete in the same list: which
/// keys the lease has is known only at apply, and no key may be written twice.
struct RevokeOperation {
  LeaseId lease{};
  bool operator==(const RevokeOperation&) const = default;
};
/// Lists leases by their ids. Only in a transaction that does not write.
struct LeasesOperation {
  LeaseId lease{};          // only this one; 0: all
  LeaseId after{};          // only leases with a higher id
  std::uint64_t limit = 0;  // of returned leases, up to kListedLeases (leases.h); 0: that many
  bool keys = false;        // return also the keys of each lease
  /// Only with `lease` and `keys`: only the keys after this one. See LeaseKeyPages (pages.h).
  std::string keys_after{};
  /// Only with `lease`: it needs the permission to write all its keys. A leader sets this for its
  /// own reads. It is in no message and no entry.
  bool as_writer = false;
  bool operator==(const LeasesOperation&) const = default;
};

// ---- Users and roles: rights.h decides by them ----

/// What a role allows with the keys of a range.
struct Permission {
  KeyRange range{};
  bool read = false;
  bool write = false;
  bool operator==(const Permission&) const = default;
};
/// Rights that are not about keys. A role holds them as the sum of these bits.
enum Right : std::uint8_t {
  kAdministration = 1,  // members, users, roles, compaction and its rules
  kFaults = 2,          // to inject faults
  kSnapshots = 4,       // to copy the whole state, whatever its keys
};
inline constexpr std::uint8_t kAllRights = kAdministration | kFaults | kSnapshots;
struct Role {
  std::string name{};
  std::vector<Permission> permissions{};
  std::uint8_t rights = 0;
  bool operator==(const Role&) const = default;
};
/// A token that stands for a password that was checked. Only the one who logged in has the token.
struct Login {
  std::string hash{};
  HybridTime time{};  // when it was made
  bool operator==(const Login&) const = default;
};
struct User {
  std::string name{};
  std::vector<std::string> roles{};
  std::string password{};       // its hash; empty: only a certificate proves who it is
  Index password_set{};         // the entry that set the password
  std::vector<Login> logins{};  // the oldest first
  bool operator==(const User&) const = default;
};

/// Every hash of a password begins with it.
inline constexpr std::string_view kPasswordForm = "$scrypt$";

/// Changes users and roles. Writes no key.
struct RightsOperation {
  /// These numbers are on disks and in messages: only append.
  enum class Kind : std::uint8_t {
    kEnable = 0,  // from now on rights are checked; needs the user `root` with the role `root`
    kDisable = 1,
    kAddUser = 2,
    kDeleteUser = 3,
    kSetPassword = 4,
    kGrantRole = 5,
    kRevokeRole = 6,
    kAddRole = 7,
    kDeleteRole = 8,
    kGrantPermission = 9,
    kRevokePermission = 10,  // `permission.range` must be one that was granted
  };
  Kind kind = Kind::kEnable;
  std::string user{};
  std::string role{};
  std::string password{};  // kAddUser, kSetPassword: its hash (net/password.h); empty: none
  Permission permission{};
  std::uint8_t rights = 0;  // instead of a permission: the bits of Right to grant or revoke
  bool operator==(const RightsOperation&) const = default;
};
inline constexpr auto kLastRightsKind = RightsOperation::Kind::kRevokePermission;
/// Lists users and roles. Who has no right of administration gets itself and its own roles. Only in
/// a transaction that does not write, and no two different ones. See UsersPages (pages.h).
struct UsersOperation {
  /// These numbers are in messages: only append.
  enum class Listed : std::uint8_t {
    kAll = 0,      // users and roles in one reply, whatever the other fields say
    kNothing = 1,  // only the first fields of the result
    kUsers = 2,
    kRoles = 3,
  };
  Listed listed = Listed::kAll;
  std::string name{};       // only this user or role; empty: all
  bool names_only = false;  // without the roles of users, and the permissions of roles
  std::uint64_t skip = 0;   // UsersResult::next of the page before
  bool operator==(const UsersOperation&) const = default;
};

struct Transaction;
/// A transaction may hold others, which run in its place in the list.
using Operation = std::variant<RangeOperation, PutOperation, DeleteOperation, HistoryOperation,
                               CompactOperation, RetainOperation, GrantOperation, RevokeOperation,
                               LeasesOperation, Transaction, RightsOperation, UsersOperation>;

/// Refuses the whole transaction (kFenced) unless the lock `name` is held with exactly this token.
/// A lock is a key with a lease. Somebody who held the lock, was paused and lost it has an old
/// token, and so changes nothing when it wakes up.
struct Fence {
  std::string name{};
  Revision token{};  // the revision in which the lock was acquired: its key's create revision
  bool operator==(const Fence&) const = default;
};

/// Who is behind a request. Clients cannot set this: the member that takes a request knows it from
/// the connection.
struct Author {
  std::string user{};  // empty: nobody knows who it is
  /// If the user has logged in with a password: User::password_set as it was then. So another
  /// password ends all that rests on the old one. 0: a certificate has the name of the user.
  Index password_set{};
  bool own = false;  // a member, for itself. No connection of others ever gets this.
  bool operator==(const Author&) const = default;
};

/// The only way to write: if all compares hold, the operations of `then` run, else those of
/// `otherwise`. Either all of them take effect or none. Operations see what earlier ones of the
/// same transaction have written. One transaction must not write a key twice.
///
/// All compares are judged before the first operation runs, also those of inner transactions.
/// Fences stand only in the outermost transaction.
struct Transaction {
  std::vector<Compare> compares{};
  std::vector<Operation> then{};
  std::vector<Operation> otherwise{};
  std::vector<Fence> fences{};
  Author by{};  // only of the outermost transaction
  bool operator==(const Transaction&) const = default;
};

/// Whether `wanted` is true of an operation in one of the two lists. Asks about each inner
/// transaction, and then about the operations in it.
template <class Wanted>
bool any_operation(const Transaction& transaction, const Wanted& wanted) {
  for (const auto* list : {&transaction.then, &transaction.otherwise}) {
    for (const Operation& each : *list) {
      if (wanted(each)) return true;
      const auto* inner = std::get_if<Transaction>(&each);
      if (inner != nullptr && any_operation(*inner, wanted)) return true;
    }
  }
  return false;
}
/// Whether one of the two lists holds an operation that changes the state. If not, the transaction
/// is a read and needs no entry in the log.
bool writes(const Transaction& transaction);
/// Whether a compare or an operation is about a range of keys, or about all keys of a lease. Such a
/// transaction may take long.
bool visits_ranges(const Transaction& transaction);
/// Whether one of the two lists holds a put or a grant. The leader refuses these while its disk is
/// nearly full. It still takes deletes and compactions: they write a little, but free more.
bool stores(const Transaction& transaction);
/// Checks a transaction against the limits. Errors: kInvalidArgument, kTooLarge; the text names
/// what is wrong. Runs before the transaction is proposed and again when it is applied.
base::Status validate(const Transaction& transaction, const Limits& limits);

struct RangeResult {
  std::vector<KeyValue> items{};
  std::uint64_t count = 0;  // keys in the range, whatever the limit; `uncounted`: returned ones
  bool more = false;        // some keys of the range are missing in `items`
  bool operator==(const RangeResult&) const = default;
};
struct PutResult {
  std::optional<KeyValue> previous{};
  bool operator==(const PutResult&) const = default;
};
struct DeleteResult {
  std::uint64_t deleted = 0;  // keys
  std::vector<KeyValue> previous{};
  bool operator==(const DeleteResult&) const = default;
};
/// Why a key was deleted. These numbers are on disks and in messages: only append.
enum class Cause : std::uint8_t {
  kUnknown = 0,  // it is a put, or from before kDeleteCauses
  kCall = 1,     // a DeleteOperation
  kRevoked = 2,  // its lease was revoked, as by the release of a lock
  kExpired = 3,  // its lease was not renewed
};
inline constexpr Cause kLastCause = Cause::kExpired;
/// One change of a key: a put or a delete. The item of a delete has only key, modify_revision and
/// time.
struct Event {
  std::uint32_t sub_index = 0;  // position among the writes of its revision, from 0
  bool deleted = false;
  KeyValue item{};  // modify_revision is the event's revision
  Cause cause = Cause::kUnknown;
  LeaseId ended_lease{};  // for kRevoked and kExpired
  bool operator==(const Event&) const = default;
};
struct HistoryResult {
  std::vector<Event> events{};
  bool more = false;  // there are older versions
  bool operator==(const HistoryResult&) const = default;
};
struct CompactResult {
  bool operator==(const CompactResult&) const = default;
};
struct RetainResult {
  Retention previous{};  // the rules that were in force before
  bool operator==(const RetainResult&) const = default;
};
struct GrantResult {
  LeaseId lease{};
  bool operator==(const GrantResult&) const = default;
};
struct RevokeResult {
  std::uint64_t deleted = 0;  // keys
  bool operator==(const RevokeResult&) const = default;
};
struct Lease {
  LeaseId id{};
  std::uint64_t ttl_ms = 0;         // as granted
  std::uint64_t attached = 0;       // keys
  std::vector<std::string> keys{};  // in order, if they were asked for
  bool operator==(const Lease&) const = default;
};
struct LeasesResult {
  std::vector<Lease> leases{};
  bool more = false;  // there are more leases, or more keys of the last one
  bool operator==(const LeasesResult&) const = default;
};
struct RightsResult {
  bool operator==(const RightsResult&) const = default;
};
struct UsersResult {
  bool enabled = false;       // rights are checked
  bool all = false;           // false: only what the asking user may see
  Index changed{};            // the entry that has last changed users or roles
  std::vector<User> users{};  // in the order of their names, without passwords and logins
  std::vector<Role> roles{};
  /// Where the next page begins, perhaps within the last user or role; 0: this is the last page. It
  /// holds while `changed` stays the same.
  std::uint64_t next = 0;
  bool operator==(const UsersResult&) const = default;
};
struct TransactionResult;
using OperationResult = std::variant<RangeResult, PutResult, DeleteResult, HistoryResult,
                                     CompactResult, RetainResult, GrantResult, RevokeResult,
                                     LeasesResult, TransactionResult, RightsResult, UsersResult>;

struct TransactionResult {
  bool succeeded = false;  // true: `then` ran; false: `otherwise` ran
  /// The newest revision after this transaction. It is one higher than before if the transaction
  /// changed a key, and otherwise the same. Inner transactions have that of the outermost one.
  Revision revision{};
  std::vector<OperationResult> results{};  // one for each operation that ran
  bool operator==(const TransactionResult&) const = default;
};

// ---- Commands: what an entry of the log asks of the state machine ----

/// Opens a session. `session` is the new id: a random number, so that no client can guess the
/// session of another. The member that receives the request draws it once, so that all members use
/// the same. If the id is 0 or taken, the state machine uses the next free one.
struct OpenSession {
  SessionId session{};
  Author by{};  // the session belongs to this user
  bool operator==(const OpenSession&) const = default;
};
struct CloseSession {
  SessionId session{};
  Author by{};
  bool operator==(const CloseSession&) const = default;
};
/// A transaction that takes effect once, however often the client sends it. The client numbers the
/// writes of a session. If a write with this number was applied before, its outcome is returned
/// again. If that was another transaction, the new one is refused with kSequenceReused.
/// Requires: sequence >= 1, acknowledged_below <= sequence.
struct Write {
  SessionId session{};
  std::uint64_t sequence = 0;
  /// The client will not ask again for outcomes of lower sequences, so they are dropped.
  std::uint64_t acknowledged_below = 0;
  Transaction transaction{};
  /// With `seal`, this asks for the outcome of an earlier write; `transaction` is empty. If that
  /// write was applied, its outcome is returned. If not, it is cancelled: should it still arrive,
  /// it is refused with kSealed.
  ///
  /// A seal names the write by session and sequence alone, since whoever resolves a write by hand
  /// does not have its transaction. That keeps clients apart: a session's id is a random number of
  /// 64 bits, and only the client that opened the session is told it. Two copies of one process
  /// share a session, though, so one of them may get the outcome of the other's write.
  bool seal = false;
  bool operator==(const Write&) const = default;
};
/// Checks everything in a Write except its transaction. Errors: kInvalidArgument.
base::Status validate(const Write& write);

/// Changes nothing. A read at a time must wait for an entry with a later timestamp, since until
/// then something older could still be written. If nobody writes, the leader proposes a Tick.
struct Tick {
  bool operator==(const Tick&) const = default;
};

/// One grant of a lease. Once a lease has ended, a client may be granted another one under the same
/// id: the index of the entry that granted it tells the two apart.
struct LeaseGrant {
  LeaseId lease{};
  Index granted{};
  bool operator==(const LeaseGrant&) const = default;
};

/// Ends leases that nobody renewed in time, as the leader of `term` saw it. Each of them ends in a
/// revision of its own, if it has keys. In an entry of another term the command does nothing
/// (kSuperseded), since a new leader counts the time of each lease anew. After
/// Limits::v2_deleted_keys deleted keys, at every cluster version, the other leases stay; the
/// leader proposes their end again.
struct Expire {
  Term term{};
  std::vector<LeaseGrant> leases{};
  bool operator==(const Expire&) const = default;
};

/// Changes nothing. Each member computes digests of its state as it is right after this entry
/// (scrub.h), and the members compare them.
struct Scrub {
  bool operator==(const Scrub&) const = default;
};

/// A member has checked the password of `user`. From now on the token with this hash proves that
/// somebody is this user. It does nothing if the user has another password by now.
struct LogIn {
  std::string user{};
  Index password_set{};
  std::string token_hash{};
  bool operator==(const LogIn&) const = default;
};

/// Raises the cluster version. It does nothing if that is as high already.
struct Upgrade {
  ClusterVersion version = kFirstClusterVersion;
  bool operator==(const Upgrade&) const = default;
};

struct LeaseCheckpoint {
  LeaseGrant grant{};
  std::uint64_t left_ms = 0;  // 0: the lease was renewed, and has no checkpoint any more
  bool operator==(const LeaseCheckpoint&) const = default;
};
/// Stores how long leases have left, as the leader of `term` saw it. The next leader goes on from
/// there, instead of giving them their whole time again. In an entry of another term, and before
/// kLeaseCheckpoints, the command does nothing (kSuperseded).
struct Checkpoint {
  Term term{};
  std::vector<LeaseCheckpoint> leases{};
  bool operator==(const Checkpoint&) const = default;
};

using Command = std::variant<OpenSession, CloseSession, Write, Tick, Expire, Scrub, LogIn, Upgrade,
                             Checkpoint, Distrust>;

/// Tells server::Lessor, which measures the time of leases, what has become of a lease.
struct LeaseChange {
  /// kReset: forget all leases. Those that there are follow as kGranted.
  enum class Kind : std::uint8_t { kReset, kGranted, kEnded, kCheckpointed };
  Kind kind = Kind::kReset;
  LeaseId lease{};
  // Only for kGranted:
  std::uint64_t ttl_ms = 0;
  SessionId session{};  // each write of this session renews the lease; 0: none does
  Index granted{};      // the entry that granted it
  // For kGranted and kEnded:
  std::string user{};  // who has granted it; empty: nobody knows
  // For kGranted and kCheckpointed:
  std::uint64_t left_ms = 0;  // by its checkpoint; 0: it has none
  bool operator==(const LeaseChange&) const = default;
};

/// The answer to a command. A refusal is deterministic: every member that applies the entry refuses
/// it with the same code. The codes are kUnknownSession, kSequenceForgotten, kSequenceTooFar,
/// kSequenceReused, kInvalidArgument, kTooLarge, kCompacted,
/// kFutureRevision, kSealed, kLeaseNotFound, kLeaseExists, kKeyNotFound, kFenced, kSuperseded,
/// kUnauthenticated, kPermissionDenied.
struct Reply {
  base::Code code = base::Code::kOk;
  std::string detail{};
  SessionId session{};         // the new session, after OpenSession
  TransactionResult result{};  // after Write
  bool repeated = false;       // the write was applied before; this is its first outcome again
  bool operator==(const Reply&) const = default;
};

}  // namespace kv
