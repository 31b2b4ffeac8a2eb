// Counts the time of leases on the leader, and tells it which leases have run out. The leader then
// proposes their end, so that all members end them at the same entry. The owner passes in the time
// of the boot-time clock (`now_ms`). Loop thread.
//
// Renewals are not logged, so a new leader cannot know the last one. It gives a lease its whole
// time again, unless the log has a checkpoint: the time that an unrenewed lease had left. Only
// leases that were neither granted nor renewed in this term get one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "kv/types.h"
#include "schema/members.h"

namespace server {

using schema::LeaseTime;

/// Invariants:
/// - it knows exactly the leases of the state, as far as change() has reported them;
/// - no renewal is confirmed while the log may have a checkpoint of the lease that no committed
///   entry has cleared;
/// - once the end of a lease was proposed, nobody is told that the lease still lives. If the end
///   has not come after kProposeAgainMs, it is proposed again.
class Lessor {
 public:
  /// How many leases one entry ends at most.
  static constexpr std::size_t kEndsAtOnce = 128;
  static constexpr std::uint64_t kProposeAgainMs = 500;
  /// These two bound what checkpoints cost. Clearing them does not wait.
  static constexpr std::size_t kCheckpointsAtOnce = 1024;
  static constexpr std::uint64_t kCheckpointEveryMs = 100;

  /// What applied entries have done to leases, in the order of the entries.
  void change(const std::vector<kv::LeaseChange>& changes, std::uint64_t now_ms);
  /// lead(): this member leads, and has applied the first entry of its term. `tenure_ms`: how long
  /// the leader before it lasted. follow(): it does not lead.
  void lead(std::uint64_t now_ms, std::uint64_t tenure_ms = UINT64_MAX);
  void follow() { leads_ = false; }
  bool leads() const { return leads_; }

  /// How long the lease has left. With `renews`, it first gets its full time again. Returns nullopt
  /// once the end of the lease was proposed, or while a renewal waits for its checkpoint to be
  /// cleared: ask again when the outcome is known. Requires: leads().
  std::optional<LeaseTime> ask(base::LeaseId lease, bool renews, std::uint64_t now_ms);
  /// Whether another user than this one has granted the lease. False if nobody knows who has.
  bool is_of_another(base::LeaseId lease, const std::string& user) const;
  /// Whether the lease exists, and nobody knows who has granted it.
  bool has_no_owner(base::LeaseId lease) const;
  bool knows(base::LeaseId id) const { return leases_.contains(id.value); }
  /// Gives all leases of this session their full time again. Requires: leads().
  void renew(base::SessionId session, std::uint64_t now_ms);
  /// Whether a lease of this session may have a checkpoint. Its renewal is not confirmed then.
  bool has_checkpoint(base::SessionId session) const;
  /// Returns the leases whose end must be proposed now, at most kEndsAtOnce. Requires: leads().
  std::vector<kv::LeaseGrant> due(std::uint64_t now_ms);
  /// Whether due() will have a lease to look at by then.
  bool is_due_by(std::uint64_t ms) const {
    return leads_ && !wakes_.empty() && wakes_.begin()->first <= ms;
  }

  /// Returns what must be proposed as a kv::Checkpoint now. Unless that is nothing, it returns
  /// nothing more until checkpointed() is called. Requires: leads().
  std::vector<kv::LeaseCheckpoint> take_checkpoints(std::uint64_t now_ms);
  /// That entry was committed, or else refused.
  void checkpointed(bool committed);

  std::size_t size() const { return leases_.size(); }
  /// How many leases each user has granted.
  const std::map<std::string, std::uint64_t>& by_user() const { return by_user_; }
  std::uint64_t expired() const { return expired_; }

 private:
  struct Lease {
    std::uint64_t ttl_ms = 0;
    base::SessionId session;    // whose writes renew it; zero: none
    base::Index granted;        // by which entry: tells it from an earlier lease with the same id
    std::string user;           // who has granted it; empty: nobody knows
    std::uint64_t left_ms = 0;  // by the checkpoint in the state; 0: it has none

    // Of the last term in which this member led.
    std::uint64_t since_ms = 0;  // when it was last renewed, or this member began to lead
    std::uint64_t ends_ms = 0;
    std::uint64_t wakes_ms = 0;  // when due() looks at it next
    bool ending = false;         // its end was proposed
    bool logged = false;         // the log may have a checkpoint that is not cleared
    bool clearing = false;       // it was renewed since
  };
  std::pair<std::uint64_t, std::uint64_t> place_of(std::uint64_t id) const;
  void wake_at(std::uint64_t id, Lease& lease, std::uint64_t wakes_ms);
  void start(std::uint64_t id, Lease& lease, std::uint64_t now_ms, std::uint64_t left_ms,
             std::uint64_t idle_ms = UINT64_MAX);
  void renew(std::uint64_t id, Lease& lease, std::uint64_t now_ms);
  void remove(base::LeaseId id);

  bool leads_ = false;
  std::unordered_map<std::uint64_t, Lease> leases_;
  std::map<std::string, std::uint64_t> by_user_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> wakes_;        // time and lease
  std::set<std::pair<std::uint64_t, std::uint64_t>> of_sessions_;  // session and lease
  std::uint64_t expired_ = 0;  // leases that ended after this member had proposed it

  /// In another order for each term. Short terms do not get to all of them.
  std::set<std::pair<std::uint64_t, std::uint64_t>> to_checkpoint_;  // place_of()
  std::uint64_t shuffle_ = 0;
  std::set<std::uint64_t> to_clear_;
  std::vector<kv::LeaseCheckpoint> in_flight_;  // what take_checkpoints() has returned last
  std::uint64_t next_checkpoint_ms_ = 0;
};

}  // namespace server
