// Clients that take one lock in turn, keep its lease alive, and write under its fence. Now and then
// one freezes: it stops renewing the lease and goes on writing with its old token. Part of the
// workload (workload.h). Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "kv/types.h"
#include "server/replica/replica.h"
#include "sim/clients/caller.h"
#include "sim/clients/workload.h"

namespace sim {

class Holder;

/// Each of these is a violation when broken:
/// - No two holders have the lock at once, each judging by its own clock.
/// - No lease ends before its last confirmed renewal plus its time to live.
/// - A write under a fence is applied only while the lock has that very token. (The ledger's model
///   checks this for each acknowledged reply.)
class Holders {
 public:
  Holders(Workload& workload, std::size_t count);
  ~Holders();
  void begin();
  /// This lease expired: a first member has committed its end.
  void lease_ended(base::LeaseId lease);

 private:
  friend class Holder;
  void holds(const Holder& one);

  Workload& workload_;
  std::vector<std::unique_ptr<Holder>> holders_;
};

/// Invariant: all tries of one write have the same session and sequence number. A managed holder
/// has no session, so each of its tries is a write of its own, as with a client of etcd.
class Holder {
 public:
  Holder(Workload& workload, Holders& all, std::size_t number);

  void begin();
  /// Whether its last confirmed renewal plus the time to live is still to come.
  bool counts_on_lease() const;
  /// Whether this client may still count on its lock.
  bool believes() const { return token_ && counts_on_lease(); }
  base::LeaseId lease() const { return lease_; }

 private:
  void write(kv::Transaction transaction, std::function<void(const kv::Reply& reply)> done);
  void write_managed(kv::Transaction transaction, std::function<void(const kv::Reply& reply)> done);
  void grant();
  void acquire();
  Time pause();
  void go_on();
  void renew();
  void write_fenced();
  void start_over();

  Workload& workload_;
  Holders& all_;
  const std::size_t number_;
  const bool is_managed_;
  base::Random random_;
  Caller caller_;
  base::SessionId session_;
  std::uint64_t sequence_ = 0;
  base::LeaseId lease_;
  std::uint64_t ttl_ms_ = 0;
  bool of_session_ = false;  // its writes renew the lease
  Time renewed_at_ = 0;      // when the last successful renewal was sent
  base::Revision token_;
  bool frozen_ = false;  // it has stopped renewing its lease
};

}  // namespace sim
