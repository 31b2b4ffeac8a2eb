#include "client/lock.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "client/channel.h"
#include "client/known_cluster.h"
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
/// A holder watches its key from then on. A lock that is held for less needs no watch.
constexpr std::uint32_t kWatchAfterMs = 100;
/// Within this time, the first waiter for a free lock takes it or leaves, unless it has crashed.
constexpr std::uint32_t kTurnMs = 500;
constexpr std::uint32_t kVerifyEveryMs = 1000;  // while a holder gets no watch

/// Whether the key belongs to somebody who waits. Such keys are NAME/ and 16 hex digits.
bool is_waiter(const std::string& key, const std::string& name) {
  return key.size() == name.size() + 17 && key.starts_with(name + "/") &&
         key.find_first_not_of("0123456789abcdef", name.size() + 1) == std::string::npos;
}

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
    if (granted_ != nullptr || released_)
      return Token(Status(Code::kInvalidArgument, "acquire() may be called once"));
    auto paf = kj::newPromiseAndFulfiller<Token>();
    waiting_ = kj::mv(paf.fulfiller);
    grant();
    if (lock_.wait_ms != UINT64_MAX) limit_wait(base::boot_ms());
    return kj::mv(paf.promise);
  }

  bool held() const { return token_ && keeper_.holds(lease_); }
  Status why_late() const { return keeper_.why_late(lease_); }
  Revision token() const { return token_; }
  LeaseId lease() const { return lease_; }

  kj::Promise<Outcome> proclaim(std::string value) {
    if (!token_) {
      Outcome refused;
      refused.status = Status(Code::kFenced, "lock '" + lock_.name + "' is not held any more");
      return kj::mv(refused);
    }
    kv::Transaction transaction;
    transaction.fences.push_back({lock_.name, token_});
    transaction.then.push_back(kv::PutOperation{lock_.name, std::move(value), false, lease_});
    return client_->write(std::move(transaction)).then([unknown = unknown_](Outcome&& outcome) {
      *unknown |= outcome.status.applied() == base::Applied::kUnknown;
      return std::move(outcome);
    });
  }

  kj::Promise<Status> release() {
    released_ = true;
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
    std::vector<kv::KeyValue> waiters;
  };

  std::string own_key() const { return lock_.name + "/" + base::to_hex(lease_.value); }

  /// Ends acquire(), if it waits. Nothing is written for it after that.
  void finish(Token token) {
    if (watch_ != 0) watcher_.cancel(std::exchange(watch_, 0));
    KJ_IF_MAYBE (waiting, waiting_) {
      if (token.is_ok()) {
        token_ = token.value();
        while_held(kWatchAfterMs, [this] {
          watch_own_key(token_);
          verify();
        });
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

  void limit_wait(std::uint64_t began_ms) {
    constexpr std::uint32_t kEveryMs = 20;
    tasks_.add(loop_.timer().afterDelay(kEveryMs * kj::MILLISECONDS).then([this, began_ms] {
      if (waiting_ == nullptr) return;
      const std::uint64_t waited_ms = base::boot_ms() - began_ms;
      const bool may_be_free =
          !saw_holder_ && (watch_ == 0 || base::boot_ms() < watched_ms_ + kTurnMs);
      if (waited_ms < lock_.wait_ms || (may_be_free && waited_ms <= timeout_ms_))
        return limit_wait(began_ms);
      const std::string name = "'" + lock_.name + "'";
      if (!has_waited_ || !keeper_.holds(lease_) || watcher_.silent_ms() >= 2 * kVerifyEveryMs)
        return finish(Status(Code::kUnavailable,
                             name + " was not acquired in time: no member says who holds it"));
      finish(Status(Code::kLocked, name + (saw_holder_ ? " is still held by another"
                                                       : " goes to another who came earlier")));
    }));
  }

  void grant() {
    auto granted = grant_to_keep(*client_, lock_.ttl_ms)
                       .then([this](Result<Granted>&& grant) { lease_granted(grant); })
                       .fork();
    tasks_.add(granted.addBranch());
    granted_ = kj::mv(granted);
  }

  /// A new leader gives the old lease its whole time again, and its key would hold up the line.
  void queue_again() {
    ++round_;
    if (watch_ != 0) watcher_.cancel(std::exchange(watch_, 0));
    keeper_.release(lease_);
    step(client_->revoke(lease_), [this](Outcome&& outcome) {
      const Code code = outcome.status.code();
      if (code == Code::kOk || code == Code::kLeaseNotFound) return grant();
      may_pass(code) ? step_later(&Impl::queue_again) : finish(outcome.status);
    });
  }

  void failed(const Status& status) {
    if (may_pass(status.code())) return look_again();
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

  void while_held(std::uint32_t after_ms, std::function<void()> work) {
    tasks_.add(loop_.timer().afterDelay(after_ms * kj::MILLISECONDS).then([this, work] {
      if (token_) work();
    }));
  }

  /// The lease outlives a delete or a put of the key, so its renewals do not tell of those.
  void watch_own_key(Revision seen) {
    watch_ = watcher_.watch(
        {.range = {lock_.name, ""}, .from = seen.next()},
        [this](WatchBatch&& batch) -> kj::Promise<void> {
          for (const WatchEvent& each : batch.events)
            judge_key(each.event.deleted ? nullptr : &each.event.item);
          return kj::READY_NOW;
        },
        [this](const Status&, Revision) { watch_ = 0; });
  }

  /// Reads the key if the watch has ended, or if no member serves it.
  void verify() {
    const auto again = [this] { while_held(kVerifyEveryMs, [this] { verify(); }); };
    if (watch_ != 0 && watcher_.silent_ms() < kVerifyEveryMs) return again();
    const kv::RangeOperation get{.range = {lock_.name, ""}, .keys_only = true};
    tasks_.add(client_->read({.then = {get}}).then([this, again](Outcome&& outcome) {
      const Code code = outcome.status.code();
      // This holder will never see its key again.
      if (code == Code::kRolledBack || code == Code::kOtherHistory ||
          code == Code::kPermissionDenied)
        return lose(outcome.status);
      const auto* found = result_of<kv::RangeResult>(outcome, 0);
      again();
      if (found == nullptr) return;
      judge_key(found->items.empty() ? nullptr : &found->items.front());
      if (token_ && watch_ == 0) watch_own_key(outcome.result.revision);
    }));
  }

  /// `key`: null if there is none.
  void judge_key(const kv::KeyValue* key) {
    if (key == nullptr || key->create_revision != token_) {
      lose({Code::kFenced, "the key of the lock was deleted, or its lease has ended"});
    } else if (key->lease != lease_) {
      lose({Code::kFenced, "the key of the lock was overwritten without its lease"});
    }
  }

  void lose(const Status& why) {
    if (waiting_ != nullptr && has_waited_ && why.code() == Code::kTimeout) return queue_again();
    finish(why);
    if (!std::exchange(token_, Revision())) return;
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

  void look() {
    if (waiting_ != nullptr) read_line(std::make_shared<Line>(), lock_.name + "/");
  }

  void look_again() { step_later(&Impl::look); }

  /// Reads the line from the key `from` on. It ends before NAME0, since the byte after '/' is '0'.
  /// A reply has up to Limits::range_bytes of keys, so a long line takes several, all of the
  /// revision of the first one.
  void read_line(std::shared_ptr<Line> line, const std::string& from) {
    kv::Transaction transaction;
    for (const kv::KeyRange& range :
         {kv::KeyRange{lock_.name, ""}, kv::KeyRange{from, lock_.name + "0"}}) {
      kv::RangeOperation keys{range};
      keys.keys_only = true;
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
      for (const kv::KeyValue& each : waiters->items)
        if (is_waiter(each.key, lock_.name)) line->waiters.push_back(each);
      if (waiters->more) return read_line(line, waiters->items.back().key + '\0');
      decide(*line);
    });
  }

  /// Waits for the last one in the line who came earlier, or else for the holder, or else takes the
  /// lock. Everybody watches only the key of the one before, so the end of a lock wakes up one
  /// process and not all.
  void decide(const Line& line) {
    // The answer to an earlier take() was lost.
    if (line.holder && line.holder->lease == lease_) return finish(line.holder->create_revision);
    const auto own = std::find_if(line.waiters.begin(), line.waiters.end(),
                                  [key = own_key()](const auto& each) { return each.key == key; });
    if (!line.holder && line.waiters.empty()) return take(false);
    // Also if the answer to enqueue() was a failure, or somebody has deleted the key.
    if (own == line.waiters.end()) return enqueue();
    const kv::KeyValue* before = nullptr;
    for (const kv::KeyValue& other : line.waiters) {
      if (other.create_revision >= own->create_revision) continue;
      if (before == nullptr || before->create_revision < other.create_revision) before = &other;
    }
    if (waits_ && line.holder && !line.holder->lease) {
      waits_(
          "an ordinary key without a lease, which never expires: delete it, or take another name");
    } else if (waits_ && line.holder) {
      waits_("token " + std::to_string(line.holder->create_revision.value) + ", lease " +
             base::to_hex(line.holder->lease.value));
    }
    if (waiting_ == nullptr) return;  // `waits` has released the lock
    saw_holder_ |= line.holder.has_value();
    if (before != nullptr) return wait_for(before->key, line.revision);
    if (line.holder) return wait_for(lock_.name, line.revision);
    take(true);
  }

  void wait_for(const std::string& key, Revision seen) {
    has_waited_ = true;
    watched_ms_ = base::boot_ms();
    WatchOptions options;
    options.range = {key, ""};
    options.from = seen.next();
    options.no_puts = true;
    watch_ = watcher_.watch(
        options,
        [this](WatchBatch&& batch) -> kj::Promise<void> {
          if (batch.events.empty()) return kj::READY_NOW;
          watcher_.cancel(std::exchange(watch_, 0));
          look();
          return kj::READY_NOW;
        },
        [this](const Status&, Revision) {
          watch_ = 0;
          look_again();
        });
  }

  void take(bool is_in_line) {
    CHECK(lease_, "a lock without a lease would never end");
    kv::Transaction transaction;
    // Takes the lock only if it is free and if our lease still lives. Our place in the line is
    // attached to the lease, so it is gone when the lease is.
    transaction.compares = {
        {lock_.name, kv::CompareTarget::kExistence},
        {own_key(), kv::CompareTarget::kLease, kv::CompareResult::kEqual, lease_.value}};
    transaction.otherwise = {kv::RangeOperation{.range = {lock_.name, ""}, .keys_only = true}};
    if (!is_in_line) {
      transaction.compares.pop_back();  // the puts fail without the lease
      // Whoever loses joins the line, or a faster client could win each time.
      transaction.otherwise.push_back(kv::PutOperation{own_key(), lock_.value, false, lease_});
    }
    transaction.then.push_back(kv::PutOperation{lock_.name, lock_.value, false, lease_});
    transaction.then.push_back(kv::DeleteOperation{{own_key(), ""}});
    step(client_->write(std::move(transaction)), [this](Outcome&& outcome) {
      if (!outcome.status.is_ok()) return failed(outcome.status);
      if (outcome.result.succeeded) return finish(outcome.result.revision);
      const auto* holder = result_of<kv::RangeResult>(outcome, 0);
      holder != nullptr && !holder->items.empty() ? look() : look_again();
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
  std::uint64_t round_ = 0;  // rises when a waiter gives up its lease
  LeaseId lease_;
  Revision token_;
  std::uint64_t watch_ = 0;
  std::uint64_t watched_ms_ = 0;  // when a waiter began to watch the key before it
  const std::shared_ptr<int> alive_ = std::make_shared<int>(0);  // gone when this is
  kj::TaskSet tasks_;
};

Lock::Lock(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Lock::~Lock() = default;

Result<std::unique_ptr<Lock>> Lock::make(net::Loop& loop, Options options, LockOptions lock,
                                         Lost lost, Waits waits) {
  // Who waits has a key that is 17 bytes longer than the name (is_waiter()).
  if (lock.name.empty() || lock.name.size() + 17 > kv::Limits().key_bytes)
    return Status(Code::kInvalidArgument, "the name of a lock has from 1 to " +
                                              std::to_string(kv::Limits().key_bytes - 17) +
                                              " bytes");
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
