// A lock for processes on different machines. It also serves as an election: whoever holds the lock
// leads. Each acquisition has a token, so that others can refuse a holder who has lost the lock
// without noticing. Runs on the thread of its net::Loop.
//
// The lock is the key NAME. It is attached to its holder's lease, so it goes when the holder dies.
// The token is the revision of the acquisition, which is also the key's create revision, so tokens
// grow. The holder and all who wait also have a key in the queue (lock_queue.h). A write with
// kv::Fence{NAME, token} is refused once the key NAME is deleted, or has no lease.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <kj/async.h>

#include "base/ids.h"
#include "base/status.h"
#include "client/client.h"
#include "client/leases.h"
#include "client/options.h"
#include "net/loop.h"

namespace client {

struct LockOptions {
  std::string name;
  std::string value;              // of the key while the lock is held; in an election, who leads
  std::uint64_t ttl_ms = 10'000;  // how long others wait for the lock if its holder dies
  LeaseKeeper::Healthy healthy;   // called before each renewal; false: the lock is lost in time
  /// How long to wait for others. A free lock is taken however short this is, so acquire() has at
  /// least Options::timeout_ms until it meets a holder. A waiter before it gets half a second.
  /// With 0 it writes nothing if it finds the lock held.
  std::uint64_t wait_ms = UINT64_MAX;
};

/// Invariants:
/// - held() turns false before the members can give the lock to somebody else: a tenth of the time
///   to live earlier, by this machine's own clock. This is so however long the process slept.
/// - If somebody deletes or overwrites the key, the lock is lost with kFenced, as soon as a watch
///   tells of it. The next holder begins after release(), or after the end of the lease.
/// - A key in the queue that is deleted is put back. The lock is lost then only if a client of etcd
///   may have got it meanwhile (held_lock.h).
/// - `lost` is called at most once, after acquire() has succeeded and before release().
/// - After release() nothing is written for this lock any more, whatever was under way.
class Lock {
 public:
  /// It may destroy the lock, for example to make a new one.
  using Lost = std::function<void(const base::Status& why)>;
  /// Called now and then while acquire() waits. Says who holds the lock, for people to read. It
  /// must not destroy the lock, and neither must LockOptions::healthy.
  using Waits = std::function<void(const std::string& whom)>;

  /// Errors: as Client::make; kInvalidArgument if the name cannot be a key.
  static base::Result<std::unique_ptr<Lock>> make(net::Loop& loop, Options options,
                                                  LockOptions lock, Lost lost,
                                                  Waits waits = nullptr);
  ~Lock();
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;

  /// Waits until it is this one's turn, and returns the token. May be
  /// called once. A waiter that cannot renew its lease gets a new one once the members answer, at
  /// the end of the line. Errors:
  /// - kLeaseNotFound: release() was called meanwhile, or the members have ended the lease.
  /// - kLocked: LockOptions::wait_ms is over. kUnavailable: the same, while no member answers.
  /// - kStalled: as with LeaseKeeper::Lost. kTimeout: the same, before it had to wait for anybody.
  /// - those of Client::write. Without a leader, no lease is granted and this fails.
  /// Call release() after an error, too: until then this one keeps its place in the line.
  kj::Promise<base::Result<base::Revision>> acquire();
  bool held() const;
  /// Why held() is false although there is a token. `lost` hears that a moment later.
  base::Status why_late() const;
  base::Revision token() const;
  base::LeaseId lease() const;
  /// Changes the value of both keys. kFenced if the lock is no longer held with this token.
  kj::Promise<Outcome> proclaim(std::string value);
  /// Gives up the lock, or the place in the line. May be called at any time. An acquire() that
  /// waits ends with kLeaseNotFound.
  kj::Promise<base::Status> release();

 private:
  class Impl;
  explicit Lock(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace client
