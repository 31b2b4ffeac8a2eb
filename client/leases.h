// Leases: LeaseCaller asks how long leases have left, and renews them on demand. LeaseKeeper renews
// them in time by itself. Both use a connection of their own, so that a renewal never waits behind
// other calls. Runs on the thread of its net::Loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <kj/async.h>

#include "base/ids.h"
#include "base/status.h"
#include "client/options.h"
#include "client/outcome.h"
#include "net/loop.h"

namespace client {

class Client;
class MemberConnection;
class MemberConnector;

/// Asks the leader about leases. Tries one member after the other until one leads or forwards.
class LeaseCaller final : private kj::TaskSet::ErrorHandler {
 public:
  static constexpr std::size_t kMaxLeases = 1000;  // in one question

  /// Requires: `options` has at least one endpoint.
  LeaseCaller(net::Loop& loop, const Options& options);
  ~LeaseCaller() noexcept(false);
  /// Returns the leases in the order of `leases`; with `renew`, they are renewed first. The promise
  /// is rejected only if this object is destroyed first. Errors:
  /// - kTooLarge: more than kMaxLeases.
  /// - kTimeout: the leases may or may not have been renewed, since an attempt got no answer. Count
  ///   their time from the last renewal that succeeded, and ask again.
  /// - any other: nothing was renewed. The status names what the last attempt met.
  kj::Promise<base::Result<std::vector<LeaseTime>>> ask(std::vector<base::LeaseId> leases,
                                                        bool renew, std::uint32_t timeout_ms);
  /// How long the last answer of a leader took. It includes a round of heartbeats.
  std::uint64_t answer_ms() const { return answer_ms_; }

 private:
  using Answer = base::Result<std::vector<LeaseTime>>;
  struct Question;
  struct Told;
  kj::Promise<Answer> attempt(std::shared_ptr<Question> question);
  kj::Promise<Answer> again(std::shared_ptr<Question> question, base::Status why);
  kj::Promise<Answer> send(std::shared_ptr<Question> question,
                           std::shared_ptr<MemberConnection> connection);
  kj::Promise<Answer> settle(std::shared_ptr<Question> question,
                             const std::shared_ptr<MemberConnection>& connection, Told&& told);
  static base::Status failure(const Question& question);
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  const std::unique_ptr<MemberConnector> connector_;
  const std::shared_ptr<Identity> identity_;
  std::uint64_t answer_ms_ = 0;
  /// Followers that have named a leader which has not answered since. If the search comes back to
  /// one of them, it is asked to forward.
  std::set<std::string> redirected_by_;
  kj::TaskSet tasks_;  // last, so that its tasks are cancelled before what they use goes
};

/// A program that ends waits this long for the revoke of a lease. Without it, the lease expires.
inline constexpr std::uint32_t kGiveBackMs = 3000;

struct Granted {
  base::LeaseId lease;
  std::uint64_t asked_ms = 0;  // for LeaseKeeper::keep()
};
/// A grant that has waited through an outage may have used up its TTL. Then this gets another
/// lease, and the first one expires without keys. Errors: those of Client::write().
kj::Promise<base::Result<Granted>> grant_to_keep(Client& client, std::uint64_t ttl_ms,
                                                 bool is_for_lock = false, bool may_repeat = true);

/// Renews leases until they are released or lost.
/// Invariants:
/// - A lease counts as held until nine tenths of its time have passed, on this machine's own clock.
///   The time starts when its last successful renewal was asked for. The members let the lease end
///   later than that.
/// - Each lease is reported as lost at most once. It is not renewed after that.
class LeaseKeeper final : private kj::TaskSet::ErrorHandler {
 public:
  /// Called when a lease is lost. It must not destroy the keeper. kLeaseNotFound: the members ended
  /// the lease. kStalled: `healthy` returned false for too long. kTimeout: the lease could not be
  /// renewed in time. kOtherHistory: another cluster has taken the place of its own.
  using Lost = std::function<void(base::LeaseId lease, const base::Status& why)>;
  /// Called before each renewal. While it returns false, the lease is not renewed. So an
  /// application that hangs loses its lock, although this loop still runs.
  using Healthy = std::function<bool()>;

  /// Requires: `options` has at least one endpoint.
  LeaseKeeper(net::Loop& loop, const Options& options, Lost lost);
  ~LeaseKeeper();

  /// Starts to renew a lease. `asked_ms` is what base::boot_ms() said when its grant was asked for.
  void keep(base::LeaseId lease, std::uint64_t ttl_ms, std::uint64_t asked_ms,
            Healthy healthy = nullptr);
  /// Stops renewing a lease, without a report. The lease ends by itself, unless the caller revokes
  /// it.
  void release(base::LeaseId lease) { leases_.erase(lease); }
  /// Whether the members surely have not ended the lease yet.
  bool holds(base::LeaseId lease) const;
  /// What Lost will be told of a lease whose time is over.
  base::Status why_late(base::LeaseId lease) const;
  std::size_t size() const { return leases_.size(); }
  std::uint64_t renewals() const { return renewals_; }

 private:
  /// The bounds of a sleep. A timer stands still while the machine is suspended, and leases do not.
  static constexpr std::uint64_t kLeastSleepMs = 20, kMostSleepMs = 500;
  /// How long one question goes on at least. A renewal counts from when its question began, so a
  /// long one would give away time. It doubles after each failure, up to kMaxRenewMs.
  static constexpr std::uint32_t kRenewMs = 1000, kMaxRenewMs = 4000;
  struct Kept {
    std::uint64_t ttl_ms = 0;
    std::uint64_t renewed_ms = 0;  // when the last successful renewal was asked for
    std::uint64_t asked_ms = 0;    // when the open question was asked; 0: none is open
    Healthy healthy;
    bool unhealthy = false;  // `healthy` said no when it was last called
    base::Status trouble;    // why the last question failed
    std::uint64_t held_until_ms() const { return renewed_ms + ttl_ms - ttl_ms / 10; }
    /// Renewing after a quarter of the time leaves room for attempts that fail.
    std::uint64_t due_ms() const { return renewed_ms + ttl_ms / 4; }
    std::uint64_t next_ms() const { return asked_ms == 0 ? due_ms() : held_until_ms(); }
  };
  /// Makes sure of a tick() at that time, or earlier.
  void wake_by(std::uint64_t time_ms);
  void tick();
  bool is_healthy(base::LeaseId lease);
  void renew(const std::vector<base::LeaseId>& due, std::uint64_t now_ms);
  void ask(std::vector<base::LeaseId> leases, std::uint64_t now_ms);
  void renewed(const std::vector<base::LeaseId>& leases, std::uint64_t asked_ms,
               const base::Result<std::vector<LeaseTime>>& answer);
  void lose(base::LeaseId lease, const base::Status& why);
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  LeaseCaller caller_;
  const Lost lost_;
  std::map<base::LeaseId, Kept> leases_;
  std::uint64_t renewals_ = 0;
  std::uint32_t renew_ms_ = kRenewMs;
  std::uint64_t wake_ms_ = UINT64_MAX;  // of the next tick()
  kj::TaskSet tasks_;
};

}  // namespace client
