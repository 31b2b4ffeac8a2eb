#include "client/lock.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "client/channel.h"
#include "client/held_lock.h"
#include "client/known_cluster.h"
#include "client/lock_queue.h"
#include "client/watch.h"

namespace client {
namespace {

using base::Code;
using base::LeaseId;
using base::Result;
using base::Revision;
using base::Status;

using Token = Result<Revision>;

constexpr std::uint32_t kLookAgainMs = 100;  // after something that failed and may pass
/// Within this time, the first waiter for a free lock takes it or leaves, unless it has crashed.
constexpr std::uint32_t kTurnMs = 500;
/// A holder has at least so long to put its key in the queue back, which outlasts an election.
constexpr std::uint32_t kLeastGapMs = 5000;
/// So often a waiter without a key looks for that of the holder, which may never come back.
constexpr int kGapLooks = 10;
constexpr std::uint32_t kSilentMs = 2000;  // a member that serves a watch says something sooner

/// Whether the same request may succeed a moment later.
bool may_pass(Code code) {
  switch (code) {
    case Code::kUnknownSession:  // the next write opens another session
    case Code::kCompacted:       // the next look begins at a newer revision
      return true;
    case Code::kDiskFull:  // until a person makes room
      return false;
    default:
      return base::traits(code).retryable;
  }
}

/// The result of the operation at this place. Null if the answer does not have it.
template <class T>
const T* result_of(const Outcome& outcome, std::size_t place) {
  const auto& results = outcome.result.results;
  return place < results.size() ? std::get_if<T>(&results[place]) : nullptr;
}

}  // namespace

/// acquire() is granted a lease, and reads who holds the lock and who waits with look(). If there
/// is anybody, it joins the line with enqueue(). Then it waits for the one before it with
/// wait_for(), or takes the lock with take(), and looks again after each. Invariant: every key that
/// is written here is attached to a lease that this object was granted. So the keys go when this
/// process does.
class Lock::Impl final : private kj::TaskSet::ErrorHandler {
 public:
  Impl(net::Loop& loop, std::unique_ptr<Client> client, const Options& options, LockOptions lock,
       Lost lost, Waits waits)
      : loop_(loop),
        lock_(std::move(lock)),
        timeout_ms_(options.timeout_ms),
        lost_(std::move(lost)),
        waits_(std::move(waits)),
        client_(std::move(client)),
        keeper_(loop, options, [this](LeaseId, const Status& why) { lose(why); }),
        watcher_(loop, options),
        tasks_(*this) {}

  kj::Promise<Token> acquire() {
    if (began_ms_ != 0 || released_)
      return Token(Status(Code::kInvalidArgument, "acquire() may be called once"));
    auto paf = kj::newPromiseAndFulfiller<Token>();
    waiting_ = kj::mv(paf.fulfiller);
    began_ms_ = base::boot_ms();
    tries_once() ? look() : grant();
    if (lock_.wait_ms != UINT64_MAX) limit_wait();
    return kj::mv(paf.promise);
  }

  bool held() const { return token_ && keeper_.holds(lease_); }
  Status why_late() const { return keeper_.why_late(lease_); }
  Revision token() const { return token_; }
  LeaseId lease() const { return lease_; }

  kj::Promise<Outcome> proclaim(std::string value) {
    if (!token_) {
      Outcome refused;
      refused.status = not_held();
      return kj::mv(refused);
    }
    kv::Transaction transaction;
    transaction.fences.push_back({lock_.name, token_});
    transaction.compares = {has_own_lease(lock_.name)};
    transaction.then.push_back(kv::PutOperation{lock_.name, value, false, lease_});
    transaction.then.push_back(kv::PutOperation{own_key(), std::move(value), false, lease_});
    return client_->write(std::move(transaction))
        .then([unknown = unknown_, lost = not_held()](Outcome&& outcome) {
          if (outcome.status.is_ok() && !outcome.result.succeeded) outcome.status = lost;
          *unknown |= outcome.status.applied() == base::Applied::kUnknown;
          return std::move(outcome);
        });
  }

  kj::Promise<Status> release() {
    released_ = true;
    if (held_) held_->stop();
    token_ = Revision();
    finish(Status(Code::kLeaseNotFound, "the lock was released while acquire() waited"));
    KJ_IF_MAYBE (granted, granted_) {
      // The lease may still be under way. There is nothing to revoke before it has come.
      auto paf = kj::newPromiseAndFulfiller<Status>();
      tasks_.add(granted->addBranch()
                     .then([this] { return revoke(); })
                     .then([fulfiller = kj::mv(paf.fulfiller)](Status&& status) mutable {
                       fulfiller->fulfill(kj::mv(status));
                     }));
      return kj::mv(paf.promise);
    }
    return Status::ok();
  }

 private:
  /// What a look at the lock finds, all of one revision.
  struct Line {
    Revision revision;
    std::optional<kv::KeyValue> holder;
    std::vector<kv::KeyValue> queue;  // a holder may have no key here
    std::size_t other_keys = 0;       // in its range
  };

  bool tries_once() const { return lock_.wait_ms == 0; }
  std::string own_key() const { return queue_key(lock_.name, lease_); }
  kv::Compare has_own_lease(const std::string& key) const {
    return {key, kv::CompareTarget::kLease, kv::CompareResult::kEqual, lease_.value};
  }
  Status not_held() const {
    return {Code::kFenced, "lock '" + lock_.name + "' is not held any more"};
  }

  /// Ends acquire(), if it waits. Nothing is written for it after that.
  void finish(Token token) {
    stop_watching();
    KJ_IF_MAYBE (waiting, waiting_) {
      if (token.is_ok()) {
        token_ = token.value();
        held_.emplace(
            loop_, *client_, watcher_,
            HeldLock::Holding{lock_.name, lease_, token_, std::max(timeout_ms_, kLeastGapMs)},
            [this](const Status& why) { lose(why); });
      }
      auto fulfiller = kj::mv(*waiting);
      waiting_ = nullptr;
      fulfiller->fulfill(kj::mv(token));
    }
  }

  /// Runs the next step of acquire(), unless its lease was given up meanwhile. A take() that
  /// succeeds so late holds nothing.
  template <class T>
  void step(kj::Promise<T> after, auto next) {
    tasks_.add(after.then([this, round = round_, next](T&& result) {
      if (round == round_ && waiting_ != nullptr) next(std::move(result));
    }));
  }
  void step_later(void (Impl::*next)()) {
    step(loop_.timer().afterDelay(kLookAgainMs * kj::MILLISECONDS).then([] { return true; }),
         [this, next](bool) { (this->*next)(); });
  }

  Status busy(bool is_held) const {
    return {Code::kLocked,
            "'" + lock_.name +
                (is_held ? "' is still held by another" : "' goes to another who came earlier")};
  }

  void limit_wait() {
    constexpr std::uint64_t kLeastMs = 20, kMostMs = 1000;
    const std::uint64_t left_ms =
        lock_.wait_ms - std::min(lock_.wait_ms, base::boot_ms() - began_ms_);
    const std::uint64_t sleep_ms = std::clamp(left_ms, kLeastMs, kMostMs);
    tasks_.add(loop_.timer().afterDelay(sleep_ms * kj::MILLISECONDS).then([this] {
      if (waiting_ == nullptr) return;
      const std::uint64_t waited_ms = base::boot_ms() - began_ms_;
      const bool may_be_free =
          !saw_holder_ && (watches_.empty() || base::boot_ms() < watched_ms_ + kTurnMs);
      if (waited_ms < lock_.wait_ms || (may_be_free && waited_ms <= timeout_ms_))
        return limit_wait();
      const std::string name = "'" + lock_.name + "'";
      if (!has_waited_ || !keeper_.holds(lease_) || watcher_.silent_ms() >= kSilentMs)
        return finish(Status(Code::kUnavailable,
                             name + " was not acquired in time: no member says who holds it"));
      finish(busy(saw_holder_));
    }));
  }

  void grant() {
    auto granted = grant_to_keep(*client_, lock_.ttl_ms, /*is_for_lock=*/true)
                       .then([this](Result<Granted>&& grant) { lease_granted(grant); })
                       .fork();
    tasks_.add(granted.addBranch());
    granted_ = kj::mv(granted);
  }

  /// A new leader gives the old lease its whole time again, and its key would hold up the line.
  void queue_again() {
    ++round_;
    stop_watching();
    keeper_.release(lease_);
    step(client_->revoke(lease_), [this](Outcome&& outcome) {
      const Code code = outcome.status.code();
      if (code == Code::kOk || code == Code::kLeaseNotFound) return grant();
      may_pass(code) ? step_later(&Impl::queue_again) : finish(outcome.status);
    });
  }

  void failed(const Status& status) {
    // Without a lease this is the first call, and an outage fails it as it fails a grant.
    if (may_pass(status.code()) && (lease_ || status.code() == Code::kCompacted))
      return look_again();
    // After a pause of this process, the members may say so before the keeper does.
    if (status.code() == Code::kLeaseNotFound && has_waited_ && !keeper_.holds(lease_))
      return queue_again();
    finish(status);
  }

  kj::Promise<Status> revoke() {
    if (!lease_) return Status::ok();
    const LeaseId lease = std::exchange(lease_, LeaseId());
    keeper_.release(lease);
    return client_->revoke(lease).then([this](Outcome&& outcome) -> kj::Promise<Status> {
      Status status = outcome.status;
      if (status.code() == Code::kLeaseNotFound) status = Status::ok();
      // The session has the outcome of each write, and somebody may still ask for one.
      if (*unknown_ || !status.is_ok()) return status;
      return client_->close_session(/*unawaited=*/true)
          .then([status = std::move(status)](Outcome&&) mutable { return std::move(status); });
    });
  }

  void lease_granted(const Result<Granted>& grant) {
    if (has_waited_ && !grant.is_ok() && may_pass(grant.status().code()))
      return step_later(&Impl::grant);
    if (!grant.is_ok()) return finish(grant.status());
    lease_ = grant->lease;
    if (released_) return;  // revoke() follows
    keeper_.keep(lease_, lock_.ttl_ms, grant->asked_ms, lock_.healthy);
    look();
  }

  void lose(const Status& why) {
    if (waiting_ != nullptr && has_waited_ && why.code() == Code::kTimeout) return queue_again();
    finish(why);
    if (!std::exchange(token_, Revision())) return;
    held_->stop();
    keeper_.release(lease_);
    if (!lost_) return;
    // Posted, so that nothing of this lock is running when `lost` destroys it.
    loop_.post([this, why, alive = std::weak_ptr<int>(alive_)] {
      if (alive.expired() || released_) return;
      const Lost lost = lost_;
      lost(why);
    });
  }

  void enqueue() {
    kv::Transaction transaction;
    transaction.then.push_back(kv::PutOperation{own_key(), lock_.value, false, lease_});
    step(client_->write(std::move(transaction)), [this](Outcome&& outcome) {
      if (!outcome.status.is_ok()) return failed(outcome.status);
      look();
    });
  }

  /// The next look joins the line again, at its end.
  void leave_line() {
    kv::Transaction transaction;
    transaction.then.push_back(kv::DeleteOperation{{own_key(), ""}});
    step(client_->write(std::move(transaction)),
         [this](Outcome&& outcome) { outcome.status.is_ok() ? look() : failed(outcome.status); });
  }

  void look() {
    if (waiting_ != nullptr) read_line(std::make_shared<Line>(), queue_range(lock_.name).begin);
  }

  void look_again() { step_later(&Impl::look); }

  /// Reads the line from the key `from` on. A reply has up to Limits::range_bytes of keys, so a
  /// long line takes several, all of the revision of the first one.
  void read_line(std::shared_ptr<Line> line, const std::string& from) {
    kv::Transaction transaction;
    for (const kv::KeyRange& range :
         {kv::KeyRange{lock_.name, ""}, kv::KeyRange{from, queue_range(lock_.name).end}}) {
      kv::RangeOperation keys{range};
      keys.keys_only = keys.uncounted = true;
      keys.revision = line->revision;
      transaction.then.push_back(std::move(keys));
    }
    step(client_->read(std::move(transaction)), [this, line](Outcome&& outcome) {
      if (!outcome.status.is_ok()) return failed(outcome.status);
      const auto* holder = result_of<kv::RangeResult>(outcome, 0);
      const auto* waiters = result_of<kv::RangeResult>(outcome, 1);
      if (holder == nullptr || waiters == nullptr || (waiters->more && waiters->items.empty()))
        return look_again();
      if (!line->revision) line->revision = outcome.result.revision;
      if (!holder->items.empty()) line->holder = holder->items.front();
      for (const kv::KeyValue& each : waiters->items) {
        if (is_in_queue(each, lock_.name)) {
          line->queue.push_back(each);
        } else {
          ++line->other_keys;
        }
      }
      if (waiters->more) return read_line(line, waiters->items.back().key + '\0');
      decide(*line);
    });
  }

  /// Who holds the lock, for people. Empty: nobody does, although somebody may be about to.
  std::string holder_in(const Line& line) const {
    if (line.holder && !line.holder->lease)
      return "an ordinary key without a lease, which never expires: delete it, or take another "
             "name";
    if (line.holder) {
      return "token " + std::to_string(line.holder->create_revision.value) + ", lease " +
             base::to_hex(line.holder->lease.value);
    }
    const auto first = std::ranges::min_element(line.queue, {}, &kv::KeyValue::create_revision);
    if (first == line.queue.end() || first->lease == lease_ || !is_of_etcd(*first, lock_.name))
      return "";
    return "a client of etcd, lease " + base::to_hex(first->lease.value);
  }

  /// Waits for the last one in the line who came earlier, or else for the holder, or else takes the
  /// lock. Everybody watches only the key of the one before, so the end of a lock wakes up one
  /// process and not all.
  void decide(const Line& line) {
    // The answer to an earlier take() was lost.
    if (lease_ && line.holder && line.holder->lease == lease_)
      return finish(line.holder->create_revision);
    const auto own = std::ranges::find(line.queue, own_key(), &kv::KeyValue::key);
    const bool is_free = !line.holder && line.queue.empty();
    if (tries_once() && !is_free && own == line.queue.end()) return give_way(line);
    if (!lease_) return grant();
    if (is_free && line.other_keys <= kMostComparedKeys) return take(line.revision);
    // etcd's observers take the oldest key for the leader. So after a delete, the key that the
    // holder puts back (held_lock.h) must come first.
    const std::string holders_key = line.holder ? queue_key(lock_.name, line.holder->lease) : "";
    const auto holders = std::ranges::find(line.queue, holders_key, &kv::KeyValue::key);
    const bool is_gap = has_waited_ && line.holder && holders == line.queue.end();
    if (own == line.queue.end() && is_gap && gap_looks_++ < kGapLooks) return look_again();
    gap_looks_ = 0;
    // Also if the answer to enqueue() was a failure, or somebody has deleted the key.
    if (own == line.queue.end()) return enqueue();
    if (holders != line.queue.end() && holders->create_revision > own->create_revision)
      return leave_line();
    const kv::KeyValue* before = nullptr;
    for (const kv::KeyValue& other : line.queue) {
      if (other.create_revision >= own->create_revision) continue;
      if (before == nullptr || before->create_revision < other.create_revision) before = &other;
    }
    const std::string holder = holder_in(line);
    if (waits_ && !holder.empty()) waits_(holder);
    if (waiting_ == nullptr) return;  // `waits` has released the lock
    saw_holder_ |= !holder.empty();
    ++decisions_;
    if (holder.empty() && before != nullptr) tell_if_unmoved(first_in(line));
    if (before != nullptr) return wait_for(before->key, line.revision);
    if (!line.holder) return take(Revision());
    wait_for(lock_.name, line.revision);
    if (line.holder->lease) wait_for(holders_key, line.revision);  // it may come back
  }

  /// For people: who is first in a queue, and does not take the lock. Requires: there is one.
  static std::string first_in(const Line& line) {
    const auto first = std::ranges::min_element(line.queue, {}, &kv::KeyValue::create_revision);
    return "lease " + base::to_hex(first->lease.value) +
           ", which is first in the queue until it ends";
  }

  /// Its process may have crashed, or somebody has broken its lock.
  void tell_if_unmoved(std::string first) {
    step(loop_.timer().afterDelay(kTurnMs * kj::MILLISECONDS).then([] { return true; }),
         [this, first = std::move(first), decisions = decisions_](bool) {
           if (waits_ && decisions == decisions_ && !watches_.empty()) waits_(first);
         });
  }

  /// Ends a single try, unless a waiter for a free lock may still leave.
  void give_way(const Line& line) {
    const std::string holder = holder_in(line);
    if (watched_ms_ == 0) watched_ms_ = base::boot_ms();
    const std::uint64_t now_ms = base::boot_ms();
    const bool has_time = now_ms + 2 * std::uint64_t{kLookAgainMs} < began_ms_ + timeout_ms_;
    if (holder.empty() && has_time && now_ms < watched_ms_ + kTurnMs) return look_again();
    const Status why = busy(!holder.empty());
    finish(
        Status(why.code(), why.detail() + " (" + (holder.empty() ? first_in(line) : holder) + ")"));
  }

  void wait_for(const std::string& key, Revision seen) {
    has_waited_ = true;
    watched_ms_ = base::boot_ms();
    WatchOptions options;
    options.range = {key, ""};
    options.from = seen.next();
    watches_.push_back(watcher_.watch(
        options,
        [this](WatchBatch&& batch) -> kj::Promise<void> {
          // A key also leaves the queue by a put without its lease.
          const auto comes_or_goes = [this](const WatchEvent& each) {
            const kv::KeyValue& item = each.event.item;
            return each.event.deleted || item.version == 1 ||
                   (item.key != lock_.name && !is_in_queue(item, lock_.name));
          };
          if (std::ranges::none_of(batch.events, comes_or_goes)) return kj::READY_NOW;
          stop_watching();
          look();
          return kj::READY_NOW;
        },
        [this](const Status&, Revision) {
          stop_watching();
          look_again();
        }));
  }

  void stop_watching() {
    for (const std::uint64_t id : std::exchange(watches_, {})) watcher_.cancel(id);
  }

  /// `empty_at`: a revision at which the queue was empty. Zero: this one is the first in it.
  void take(Revision empty_at) {
    CHECK(lease_, "a lock without a lease would never end");
    kv::Transaction transaction;
    transaction.compares = {{lock_.name, kv::CompareTarget::kExistence}};
    transaction.then = {kv::PutOperation{lock_.name, lock_.value, false, lease_}};
    transaction.otherwise = {kv::RangeOperation{.range = {lock_.name, ""}, .keys_only = true}};
    if (empty_at) {
      // Nobody has joined the queue since. The puts fail if our lease has ended.
      const kv::KeyRange queue = queue_range(lock_.name);
      transaction.compares.push_back({.key = queue.begin,
                                      .target = kv::CompareTarget::kCreateRevision,
                                      .result = kv::CompareResult::kLess,
                                      .number = empty_at.next().value,
                                      .end = queue.end});
      // Whoever loses joins the line, or a faster client could win each time.
      for (auto* list : {&transaction.then, &transaction.otherwise})
        list->push_back(kv::PutOperation{own_key(), lock_.value, false, lease_});
    } else {
      transaction.compares.push_back(has_own_lease(own_key()));
    }
    step(client_->write(std::move(transaction)), [this, empty_at](Outcome&& outcome) {
      if (!outcome.status.is_ok()) return failed(outcome.status);
      if (outcome.result.succeeded) return finish(outcome.result.revision);
      const auto* holder = result_of<kv::RangeResult>(outcome, 0);
      empty_at || (holder != nullptr && !holder->items.empty()) ? look() : look_again();
    });
  }

  /// A callback has thrown.
  void taskFailed(kj::Exception&& exception) override {
    finish(Status(Code::kInternal, describe(exception)));
  }

  net::Loop& loop_;
  const LockOptions lock_;
  const std::uint32_t timeout_ms_;
  const Lost lost_;
  const Waits waits_;
  const std::unique_ptr<Client> client_;
  LeaseKeeper keeper_;
  Watcher watcher_;
  kj::Maybe<kj::Own<kj::PromiseFulfiller<Token>>> waiting_;  // set while acquire() waits
  kj::Maybe<kj::ForkedPromise<void>> granted_;  // set by acquire(); done once the lease is known
  std::shared_ptr<bool> unknown_ = std::make_shared<bool>(false);  // a proclaim() ended so
  bool released_ = false;
  bool has_waited_ = false;  // for another holder or waiter
  bool saw_holder_ = false;
  int gap_looks_ = 0;
  std::uint64_t decisions_ = 0;  // how often it has found its place in the queue
  std::uint64_t round_ = 0;      // rises when a waiter gives up its lease
  std::uint64_t began_ms_ = 0;   // when acquire() was called
  LeaseId lease_;
  Revision token_;
  std::optional<HeldLock> held_;        // from the acquisition on
  std::vector<std::uint64_t> watches_;  // of a waiter
  std::uint64_t watched_ms_ = 0;        // when a waiter began to watch the key before it
  const std::shared_ptr<int> alive_ = std::make_shared<int>(0);  // gone when this is
  kj::TaskSet tasks_;
};

Lock::Lock(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Lock::~Lock() = default;

Result<std::unique_ptr<Lock>> Lock::make(net::Loop& loop, Options options, LockOptions lock,
                                         Lost lost, Waits waits) {
  if (lock.name.empty() || lock.name.size() + kQueueKeyBytes > kv::Limits().key_bytes)
    return Status(Code::kInvalidArgument,
                  "the name of a lock has from 1 to " +
                      std::to_string(kv::Limits().key_bytes - kQueueKeyBytes) + " bytes");
  options.known = KnownCluster::of(options);
  auto client = Client::make(loop, options);
  if (!client.is_ok()) return client.status();
  return std::unique_ptr<Lock>(
      new Lock(std::make_unique<Impl>(loop, std::move(client).value(), options, std::move(lock),
                                      std::move(lost), std::move(waits))));
}

kj::Promise<Token> Lock::acquire() {
  return impl_->acquire();
}
bool Lock::held() const {
  return impl_->held();
}
Status Lock::why_late() const {
  return impl_->why_late();
}
Revision Lock::token() const {
  return impl_->token();
}
LeaseId Lock::lease() const {
  return impl_->lease();
}
kj::Promise<Outcome> Lock::proclaim(std::string value) {
  return impl_->proclaim(std::move(value));
}
kj::Promise<Status> Lock::release() {
  return impl_->release();
}

}  // namespace client
