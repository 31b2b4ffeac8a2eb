// The time of the store, as one member has it. This part of the Replica stamps new entries, follows
// jumps of the clocks, and holds reads of a past time. Such a read waits until an entry with that
// timestamp or a later one is applied: after that, no earlier entry can follow. If nobody writes,
// the leader proposes an entry for this that holds nothing but its timestamp (kv::Tick). Loop
// thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/hlc.h"
#include "health/agreed_time.h"
#include "kv/state_machine.h"
#include "raft/core.h"
#include "server/replica/clock_jumps.h"

namespace server {

class StoreTime {
 public:
  using Request = std::uint64_t;

  /// What it needs of the Replica.
  class Host {
   public:
    virtual ~Host() = default;
    /// Whether a write of the log has failed.
    virtual bool has_failed() const = 0;
    virtual void step(raft::Input input) = 0;
    /// Nobody learns the outcome. `goes_first`: it is put before the writes that are queued.
    virtual void propose_own(const kv::Command& command, bool goes_first) = 0;
    /// Both end the wait of a read.
    virtual void resume_read(Request request) = 0;
    virtual void fail(Request request, base::Code code, std::string detail,
                      base::MemberId leader) = 0;
  };

  /// It reads `core`, `position` and `boot_ms` as they change. They and `host` outlive it. A new
  /// leader holds writes for `hold_ms` at most.
  StoreTime(Host& host, const raft::Core& core, const kv::Position& position,
            const std::uint64_t& boot_ms, std::uint64_t hold_ms);

  // The clocks.
  /// The arguments of Replica::advance().
  void set_clocks(std::uint64_t boot_ms, std::uint64_t wall_ms,
                  std::optional<health::ClockVerdict> agreed);
  void bound_stamps();
  void follow_jumps(std::uint64_t boot_ms);
  bool is_state_within(std::uint32_t age_ms) const;
  /// That the store's time is ahead of the time on which the members agree. Empty: it is not.
  std::string time_ahead() const;

  // Writes.
  void merge(base::HybridTime time);
  base::Status check(const std::string& write) const;
  bool holds_writes();
  base::HybridTime stamp();

  // Reads of a past time.
  /// Asked before a read goes to apply. Returns true if its time has not passed yet. It then waits
  /// here. Errors: the read cannot be answered at that time.
  base::Result<bool> holds_read(Request request, const kv::Transaction& transaction);
  void want(base::HybridTime time);
  bool is_wanted() const { return wanted_time_ != base::HybridTime(); }
  void ask_for_an_entry();
  void fail_late_reads();
  /// Before the host fails all requests.
  void stop_waiting() { waiting_times_.clear(); }

  /// Call both when the position has changed.
  void observe_position() { clock_.observe(position_.time); }
  void release_reads();

 private:
  /// How far a timestamp may be ahead of this member's time. Members whose clocks are further off
  /// do not lead.
  static constexpr std::uint64_t kClocksDifferMs = health::AgreedTime::kMostOffUs / 1000;

  std::uint64_t now_ms() const;
  bool has_time() const;
  bool is_time_ahead() const;
  std::string describe_time_ahead() const;
  base::Status check(const kv::Transaction& transaction) const;

  Host& host_;
  const raft::Core& core_;
  const kv::Position& position_;
  const std::uint64_t& boot_ms_;
  const std::uint64_t hold_ms_;

  /// Clients tell which time they have seen, and the clock moves beyond that. Followers refuse a
  /// leader that is kClocksDifferMs ahead. But their bound is up to 100 ms old, so this leaves
  /// room.
  base::HybridClock clock_{kClocksDifferMs - 200};
  bool has_clocks_ = false;  // set_clocks() was called
  std::uint64_t wall_ms_ = 0;
  std::optional<health::ClockVerdict> agreed_;  // none: the wall clock is trusted as it is
  /// When the boot-time clock was zero, by the last agreed time. None: there has been none yet.
  std::optional<std::uint64_t> boot_time_ms_;
  std::uint64_t next_bound_ms_ = 0;
  std::uint64_t hold_until_ms_ = 0;  // see holds_writes()
  ClockJumps jumps_;
  std::uint64_t next_jump_entry_ms_ = 0;

  /// Reads of a past time, by that time, and since when each waits.
  std::multimap<base::HybridTime, std::pair<Request, std::uint64_t>> waiting_times_;
  /// The latest time that followers' reads wait for; zero: they wait for none. Used by a leader.
  base::HybridTime wanted_time_;
  std::uint64_t wanted_until_ms_ = 0;  // then it is forgotten, unless a follower asks again
  std::uint64_t next_time_tick_ms_ = 0;
};

}  // namespace server
