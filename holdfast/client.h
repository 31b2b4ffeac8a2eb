// The C++ client of Holdfast, for programs outside of this repository: include <holdfast/client.h>
// and link Holdfast::client. This header needs nothing but the standard library. The program in
// examples/cpp shows it at work.
//
// Threads: a Client makes one thread of its own, which talks to the cluster. Every function here
// may be called from any thread, and waits for its answer. After a fork() the child does not have
// that thread, and a call there would wait for ever. So make the Client after the fork.
//
// Client, Watch, Lease and Lock are handles: copies stand for the same thing. When the last copy
// goes, the thing is given up, and the cluster is told so. For a Lease and a Lock this waits for
// the answer, for at most 3 s. A handle that was moved from must not be used. Handles may be
// globals: for their sake the library turns OpenSSL's cleanup at exit off, before main() begins.
//
// Errors are values. Result<T> is what a read returns, Written<T> what a write returns. Only one
// mistake throws (std::logic_error): to ask for the value() or the error() that is not there.
//
// A question to the cluster ends after Options::timeout at the latest. Until then the library
// follows the leader, leaves members that fall silent, and repeats what is safe to repeat. A write
// takes effect at most once, however often it was sent.
//
// Limits: a key has up to 4 KiB, and a value up to 1.5 MiB. A transaction has up to 128 compares,
// 128 operations in each list, and 1.5 MiB altogether. What is above a limit is refused (kInvalid).
#pragma once

#include <chrono>
#include <compare>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace holdfast {

/// Counts the transactions that wrote something. The whole store has one revision.
using Revision = std::uint64_t;
/// Names a lease. 0 stands for none.
using LeaseId = std::uint64_t;

struct Options {
  /// Some members of the cluster, as "host:port" of their client ports. They name the others.
  std::vector<std::string> endpoints = {"127.0.0.1:7400"};
  /// For one question to the cluster, with all its attempts. With the default of 5 s, a question
  /// already fails once nobody has led for 1.5 s. With any other value it waits through an outage.
  std::chrono::milliseconds timeout{5000};
  /// The folder with ca.crt, tls.crt and tls.key, as `holdfast cert client` makes it. Empty: the
  /// members have no certificates.
  std::string certs = {};
};

// ---- Errors and outcomes ----

enum class Reason : std::uint8_t {
  kInvalid,         // the call is wrong or above a limit: repeating it does not help
  kUnavailable,     // no member could serve the call in time: it may work later
  kUnknownOutcome,  // a write was sent, and nobody has said whether it was applied
  kConflict,        // compare_and_swap(): the key has changed; update(): the function declined
  kFenced,          // the write relies on a lock that is not held any more
  kLeaseNotFound,   // there is no such lease, or it has ended
  kCompacted,       // that part of the history is not kept any more
  kOtherHistory,    // the cluster was set back to an older state: make a new Client to accept that
  kTimedOut,        // the caller's own time was over, for example while another one held the lock
  kClosed,          // the watch, lease, lock or client was given up in the meantime
  kFailed,          // anything else
};

struct Error {
  Reason reason = Reason::kFailed;
  std::string message;  // for people: what happened, and to what
};

namespace internal {
[[noreturn]] void no_value(const Error& error);
[[noreturn]] void no_error();
}  // namespace internal

/// A value, or the reason why there is none.
template <class T>
class [[nodiscard]] Result {
 public:
  Result(T value) : state_(std::in_place_index<0>, std::move(value)) {}
  Result(Error error) : state_(std::in_place_index<1>, std::move(error)) {}

  bool ok() const { return state_.index() == 0; }
  const T& value() const& {
    if (!ok()) internal::no_value(*std::get_if<1>(&state_));
    return *std::get_if<0>(&state_);
  }
  T& value() & {
    if (!ok()) internal::no_value(*std::get_if<1>(&state_));
    return *std::get_if<0>(&state_);
  }
  /// Returns a copy, so that a loop may go through a part of it: `for (x : read().value().items)`.
  T value() && {
    if (!ok()) internal::no_value(*std::get_if<1>(&state_));
    return std::move(*std::get_if<0>(&state_));
  }
  const Error& error() const {
    if (ok()) internal::no_error();
    return *std::get_if<1>(&state_);
  }

 private:
  std::variant<T, Error> state_;
};

/// How a write can end. A switch over it makes the compiler ask for all three.
enum class Outcome : std::uint8_t {
  kApplied,     // it took effect
  kNotApplied,  // it did not, and never will: error() says why, and it may be tried again
  kUnknown,     // it may have taken effect, or may still: Client::resolve() settles that
};

/// Names a write for Client::resolve(). Plain data, so that it can be stored.
struct WriteId {
  std::uint64_t session = 0;
  std::uint64_t sequence = 0;
  bool compare_and_swap = false;  // true: resolve() reports a compare that failed as kConflict
};

/// What became of a write. There is no conversion to bool, because "not applied" and "unknown" need
/// different answers.
template <class T>
class [[nodiscard]] Written {
 public:
  Written(T value) : result_(std::move(value)) {}
  Written(Error error, WriteId id = {}) : result_(std::move(error)), id_(id) {}

  Outcome outcome() const {
    if (result_.ok()) return Outcome::kApplied;
    const bool unknown = result_.error().reason == Reason::kUnknownOutcome;
    return unknown ? Outcome::kUnknown : Outcome::kNotApplied;
  }
  /// What the write returned. Requires: the outcome is kApplied.
  const T& value() const& { return result_.value(); }
  T value() && { return std::move(result_).value(); }
  /// Requires: the outcome is not kApplied.
  const Error& error() const { return result_.error(); }
  /// For Client::resolve(), if the outcome is unknown.
  const WriteId& id() const { return id_; }
  explicit operator bool() const = delete;

 private:
  Result<T> result_;
  WriteId id_;
};

// ---- Keys and transactions ----

struct KeyValue {
  std::string key;
  std::string value;
  Revision create_revision = 0;  // when the key was created
  Revision modify_revision = 0;  // when this value was written: for compare_and_swap()
  std::uint64_t version = 0;     // writes since the key was created, from 1
  LeaseId lease = 0;             // the end of this lease deletes the key
};

/// Neighbouring keys, in byte order: from `begin` up to `end`, without `end`.
struct KeyRange {
  std::string begin{};
  std::string end{};  // empty: only the key `begin`; std::string(1, '\0'): up to the last key

  static KeyRange key(std::string key) { return {std::move(key), ""}; }
  /// All keys that begin with `prefix`. An empty prefix stands for every key.
  static KeyRange prefix(const std::string& prefix);
};

/// A condition on one key. If the key is missing, every number is 0, and a compare of the value
/// never holds.
struct Compare {
  enum class Target : std::uint8_t {
    kVersion,
    kCreateRevision,
    kModifyRevision,
    kValue,
    kLease,
    kExistence,  // 1 if the key exists, else 0
  };
  enum class Relation : std::uint8_t { kEqual, kNotEqual, kLess, kGreater };

  std::string key{};
  Target target = Target::kExistence;
  Relation relation = Relation::kEqual;
  std::uint64_t number = 0;  // for every target except kValue
  std::string value{};       // for kValue

  static Compare exists(std::string key);
  static Compare missing(std::string key);
  static Compare value_is(std::string key, std::string value);
  /// The key was last written at `modify_revision`.
  static Compare unchanged(std::string key, Revision modify_revision);
};

struct Operation {
  enum class Kind : std::uint8_t { kPut, kGet, kDel };

  Kind kind = Kind::kGet;
  KeyRange keys{};
  std::string value{};    // of a put
  LeaseId lease = 0;      // of a put: as WriteOptions::lease
  bool previous = false;  // of a put or del: return what was there before

  static Operation put(std::string key, std::string value, LeaseId lease = 0);
  static Operation get(std::string key);
  static Operation get_range(KeyRange keys);
  static Operation del(std::string key);
  static Operation del_range(KeyRange keys);
};

/// Proves to the store that a lock is still held. A holder that was paused, and has lost the lock
/// without noticing, has an old token, and so its writes are refused (kFenced). A fence holds until
/// the key of its lock is deleted, or has no lease. So a put with another lease does not end it.
struct Fence {
  std::string lock{};
  Revision token = 0;
};

/// If all compares hold, the operations of `then` run, otherwise those of `otherwise`. Either all
/// of them take effect or none. If one of the `fences` is not held any more, neither list runs
/// (kFenced). A transaction may write each key only once.
struct Transaction {
  std::vector<Compare> compares{};
  std::vector<Operation> then{};
  std::vector<Operation> otherwise{};
  std::vector<Fence> fences{};
};

/// What one operation returned.
struct OperationResult {
  std::vector<KeyValue> items;  // a get: the keys; a put or del with `previous`: what was there
  std::uint64_t count = 0;      // a get: keys in the range; a del: deleted keys
  bool more = false;            // never true after read() or write(), which return all items
};

struct TransactionResult {
  bool succeeded = false;                // true: `then` ran; false: `otherwise` ran
  Revision revision = 0;                 // of the store, after the transaction
  std::vector<OperationResult> results;  // one for each operation that ran
};

// ---- Options and results of single calls ----

struct WriteOptions {
  /// Of a put: the end of this lease deletes the key. 0: from now on the key has no lease, even if
  /// it had one before.
  LeaseId lease = 0;
  std::vector<Fence> fences{};  // write only while these locks are held
};

struct ReadOptions {
  /// false: the read sees every write that was acknowledged before it. true: any one member answers
  /// from what it has, which may be old, and needs no leader for that.
  bool serializable = false;
  /// Bounds how old that may be. If the member's state is older, the leader is asked. 0: no bound.
  std::chrono::milliseconds max_staleness{0};
  Revision revision = 0;    // as it was right after this revision; 0: as it is now
  std::uint64_t limit = 0;  // get_range(): at most so many keys; 0: all
  bool keys_only = false;   // get_range(): without values
};

struct Range {
  std::vector<KeyValue> items;  // in the order of their keys
  std::uint64_t count = 0;      // keys in the range, whatever the limit
  Revision revision = 0;        // the items are as they were at this revision
};

/// A time of the cluster's hybrid logical clock. Each write gets a later one than all writes before
/// it, also if wall clocks jump.
struct Timestamp {
  std::uint64_t milliseconds = 0;  // since 1970, UTC
  std::uint16_t counter = 0;       // orders the writes of one millisecond
  auto operator<=>(const Timestamp&) const = default;

  /// The last timestamp in the millisecond of `time`.
  static Timestamp of(std::chrono::system_clock::time_point time);
};

struct TimedKeyValue {
  KeyValue item;
  Timestamp time;  // of the write of this version
};

struct TimedRange {
  std::vector<TimedKeyValue> items;  // in the order of their keys
  std::uint64_t count = 0;           // keys in the range, whatever the limit
};

/// A key was put or deleted.
struct Change {
  /// Why a key was deleted. The release of a lock revokes its lease.
  enum class Cause : std::uint8_t {
    kUnknown,  // it is a put, or the cluster had a version below 4
    kCall,
    kLeaseRevoked,
    kLeaseExpired,
  };

  bool deleted = false;
  KeyValue item;                     // of a delete: only key and modify_revision
  std::optional<KeyValue> previous;  // see WatchOptions::previous
  Cause cause = Cause::kUnknown;
  LeaseId ended_lease = 0;  // for kLeaseRevoked and kLeaseExpired
};

/// All changes of some revisions, in order.
struct Changes {
  std::vector<Change> list;  // empty: nothing changed in the given time
  /// To go on after a restart, watch from the next revision on. 0 if the list is empty: then the
  /// revision of the changes before still counts.
  Revision revision = 0;
};

struct WatchOptions {
  /// The first revision to report. 0: from now on, which includes everything that happens after
  /// watch() has returned.
  Revision from = 0;
  bool previous = false;  // with what was there before each change, if it is still kept
};

struct LockOptions {
  std::string value{};  // what the key of the lock holds meanwhile; in an election, who leads
  /// How long others wait for the lock if this process dies. At least 500 ms.
  std::chrono::milliseconds ttl{10'000};
  /// How long to wait for others (kTimedOut). Without a value there is no limit. A free lock is
  /// taken however short this is, which has the time of Options::timeout. So 0 tries once. An
  /// earlier waiter for a free lock is given half a second to take it.
  std::optional<std::chrono::milliseconds> patience{};
  /// Called on the library's thread before each renewal. It must return at once, and must not call
  /// the library. While it returns false the lock is not renewed, so that a program that hangs
  /// loses its lock.
  std::function<bool()> healthy{};
  /// A stop request ends the wait (kClosed), and gives up the place in the queue. It does nothing
  /// to a lock that lock() has returned.
  std::stop_token stop{};
};

/// Makes the new value of a key from the present one, which is missing if the key is. To leave the
/// key as it is, it returns nothing.
using Update = std::function<std::optional<std::string>(const std::optional<KeyValue>& present)>;

// ---- Handles ----

/// Reports each change of some keys once and in order, also while members die.
class Watch {
 public:
  /// Waits for the next changes, or until the timeout is over. One thread at a time: a second one
  /// is refused (kInvalid), and the first one goes on waiting. Every other error ends the watch:
  /// - kCompacted: the watch was so slow that the next changes are not kept any more. Read the keys
  ///   again with get_range(), and watch from the revision after Range::revision.
  /// - kOtherHistory: the cluster was set back to an older state. Make a new Client, and read the
  ///   keys again.
  /// - kClosed: close() was called.
  Result<Changes> next(std::optional<std::chrono::milliseconds> timeout = {});
  /// For how long this watch has heard no member. Members send a heartbeat twice a second, so after
  /// some seconds a cache may be old. Asks nobody. If the watch has ended, the error says why.
  Result<std::chrono::milliseconds> silence() const;
  /// Ends the watch. A next() that waits on another thread returns.
  void close();

 private:
  friend class Client;
  struct State;
  explicit Watch(std::shared_ptr<State> state) : state_(std::move(state)) {}
  std::shared_ptr<State> state_;
};

/// A lease that the library renews. Its end deletes the keys that were put with its id. When the
/// last copy of this handle goes, the lease is revoked, unless stop_renewing() was called before.
class Lease {
 public:
  LeaseId id() const;
  /// Whether the members surely have not ended the lease yet.
  bool held() const;
  /// Waits until the lease is lost or given up, and says why. Nothing: it is still held when the
  /// timeout is over. An outage of about one TTL loses it, too. It is never renewed after that, so
  /// grant a new one, and put the keys again.
  std::optional<Error> wait_until_lost(std::optional<std::chrono::milliseconds> timeout = {}) const;
  /// Ends the lease now. Returns false if no member has confirmed that in time: then it ends by
  /// itself once its time is over.
  bool revoke();
  /// From now on the lease is not renewed: it ends by itself once its time is over. Keys that
  /// should live for a given time need just this.
  void stop_renewing();

 private:
  friend class Client;
  struct State;
  explicit Lease(std::shared_ptr<State> state) : state_(std::move(state)) {}
  std::shared_ptr<State> state_;
};

/// A lock that is held. It is also an election: whoever holds the lock leads, and Client::get(name)
/// returns what the leader has said of itself (LockOptions::value). When the last copy of this
/// handle goes, the lock is released.
///
/// The lock is the key with its name. Write that key with proclaim() only. To break a lock, delete
/// the key: its holder loses it a moment later, with kLeaseNotFound, and the next one gets it once
/// that holder has released it, or its lease has ended. The holder and each waiter also have a key
/// NAME/LEASE, so this lock and etcd's locks of the same name exclude each other. If that key is
/// deleted, the holder puts it back, or loses the lock if a client of etcd may have got it.
class Lock {
 public:
  /// Whether the lock is surely still held. This turns false a tenth of the time to live before
  /// somebody else can get the lock, by the clock of this machine.
  bool held() const;
  /// Waits until the lock is lost or released, and says why. Nothing: it is still held when the
  /// timeout is over.
  std::optional<Error> wait_until_lost(std::optional<std::chrono::milliseconds> timeout = {}) const;
  /// Pass it in WriteOptions or in a Transaction: those writes are refused once the lock's key is
  /// deleted, as by the end of its lease.
  Fence fence() const;
  /// Changes the value of both keys of the lock. kFenced if the lock is lost.
  Written<Revision> proclaim(std::string value);
  /// Gives up the lock. Returns false if no member has confirmed that in time: then others get it
  /// once its time to live is over.
  bool release();

 private:
  friend class Client;
  struct State;
  explicit Lock(std::shared_ptr<State> state) : state_(std::move(state)) {}
  std::shared_ptr<State> state_;
};

/// What a Client has seen of one member since it began.
struct Endpoint {
  /// The circuit breaker. It opens when the member fails or stays silent. Then no call goes there.
  /// A little later it is half open: the member is asked for its status, and any answer closes the
  /// breaker.
  enum class Breaker : std::uint8_t { kClosed, kHalfOpen, kOpen };

  std::string address;
  Breaker breaker = Breaker::kClosed;
  std::string note;                // what the member last said, for people
  std::uint64_t sent = 0;          // calls, with all repetitions
  std::uint64_t answered = 0;      // calls that the member carried out
  std::uint64_t refused = 0;       // calls that it refused because it had too much to do
  std::uint64_t retry_budget = 0;  // how many of these may be sent again soon
};

class Worker;

/// A cluster, as a program sees it. Nothing is sent before the first call. A wrong endpoint makes
/// each call end with kInvalid.
class Client {
 public:
  explicit Client(const Options& options = {});

  // ---- Writing ----

  /// Returns the revision of the write.
  Written<Revision> put(std::string key, std::string value, const WriteOptions& options = {});
  /// Returns how many keys were deleted: 0 if there was no such key.
  Written<std::uint64_t> del(std::string key, const WriteOptions& options = {});
  /// The same for a range. kInvalid if it has too many keys (docs/limits.md); none is deleted.
  Written<std::uint64_t> del_range(KeyRange keys, const WriteOptions& options = {});
  /// Puts `value` if the key was last written at `modify_revision`, which get() returns. 0 stands
  /// for a key that does not exist. kConflict if the key has changed; then nothing was written.
  Written<Revision> compare_and_swap(std::string key, Revision modify_revision, std::string value,
                                     const WriteOptions& options = {});
  /// Reads the key, calls `change`, and puts its result unless the key has changed meanwhile. If it
  /// has, this backs off and begins again, so `change` may run several times, on the caller's
  /// thread. Unknown outcomes are resolved, so at most one of its results is written: the last.
  ///
  /// The key keeps its lease, unless `options` names another.
  ///
  /// No attempt begins after Options::timeout, but each question of the last one has its own time.
  /// - kNotApplied: nothing was written. kConflict: `change` declined. kTimedOut: others were
  /// faster.
  /// - kUnknown: the last write could not be resolved. Call resolve() before you try again.
  Written<Revision> update(const std::string& key, const Update& change,
                           const WriteOptions& options = {});
  /// The outcome kApplied means that the transaction ran. `succeeded` says which of its two lists.
  /// Each get has all its keys. If a write was applied and large results of it are lost, as after a
  /// lost answer, the outcome is kUnknown, and the message names its revision. Do not repeat it.
  Written<TransactionResult> write(Transaction transaction);
  /// As write(), but does not wait. One thread can have thousands of writes under way like this. A
  /// Client has up to 16,384 calls under way, and refuses more (kUnavailable). If its last copy
  /// goes before the answer has come, the outcome is unknown, and resolve() cannot find it out.
  ///
  /// Writes are sent in the order of their calls, also when they wait for a new leader. But a write
  /// can pass an earlier one that is repeated, or that an overloaded member holds back. If the
  /// order matters, wait for the earlier one, or put both into one transaction.
  std::future<Written<TransactionResult>> write_async(Transaction transaction);
  /// Finds out what became of a write whose outcome is unknown. It may be a write of another
  /// process. If it was not applied so far, the cluster refuses it from now on. If it was applied,
  /// the value is what write() would have returned; for a put, value().revision is its revision.
  /// Large results may be missing. The outcome stays unknown if the cluster cannot be reached, or
  /// if it has forgotten the write: it remembers the last 64 unknown ones of a client.
  Written<TransactionResult> resolve(const WriteId& id);

  // ---- Reading ----

  /// Nothing: there is no such key.
  Result<std::optional<KeyValue>> get(std::string key, const ReadOptions& options = {});
  /// All keys of the range, as they were at one moment. An answer of the cluster holds 1 MiB, so
  /// that many keys take several questions.
  Result<Range> get_range(KeyRange keys, const ReadOptions& options = {});
  /// As get_range(), with the timestamp of each key. For one key, pass KeyRange::key().
  Result<TimedRange> get_timed(KeyRange keys, const ReadOptions& options = {});
  /// The same, as the keys were at `time`. The same time always gives the same answer. kCompacted:
  /// that state is not kept. kInvalid: the time is zero or in the future, or `options` has a
  /// revision.
  Result<TimedRange> get_at(KeyRange keys, Timestamp time, const ReadOptions& options = {});
  /// A transaction without puts and dels. Of the options, `revision`, `limit` and `keys_only` do
  /// not count.
  Result<TransactionResult> read(Transaction transaction, const ReadOptions& options = {});
  std::future<Result<TransactionResult>> read_async(Transaction transaction,
                                                    const ReadOptions& options = {});

  // ---- Watching and holding ----

  /// Without WatchOptions::from this asks the leader at which revision the store is now.
  Result<Watch> watch(KeyRange keys, const WatchOptions& options = {});
  /// Creates a lease, which ends if it was not renewed for `ttl` (500 ms to 10 years). After the
  /// error kUnknownOutcome there may be a lease that nobody knows. It ends by itself.
  Result<Lease> grant(std::chrono::milliseconds ttl);
  /// Waits until the lock is free. Callers get it in the order in which they asked for it. If
  /// nobody leads the cluster, this fails within Options::timeout, whatever the patience. A caller
  /// that already waits for another outlasts an outage, but may lose its place.
  ///
  /// Each lock has connections of its own, and a member takes 4,096 from all its clients. To hold
  /// hundreds of keys at once, put them with one lease, each by write() with Compare::missing().
  Result<Lock> lock(std::string name, const LockOptions& options = {});

  // ---- How the members do ----

  /// Each member that this client knows. Asks nobody.
  Result<std::vector<Endpoint>> endpoints();
  /// The same in Prometheus' text format, for a program that serves metrics. All names begin with
  /// holdfast_client_.
  Result<std::string> metrics();

 private:
  std::shared_ptr<Worker> worker_;
};

}  // namespace holdfast
