// Measures the stages of writes at one member (health/delay.h). The owner of the observer shows it
// what goes to the log and to the followers, and what comes back. It reads no clock. Loop thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "health/delay.h"
#include "health/link_load.h"
#include "health/matrix.h"
#include "raft/core.h"

namespace server {

/// What other threads have counted since the process began.
struct ThreadTimes {
  std::uint64_t apply_batches = 0;
  std::uint64_t apply_waited_us = 0;  // within those batches, neither on a core nor waiting for one
  std::uint64_t loop_cpu_us = 0;
  std::uint64_t loop_cpu_wait_us = 0;  // ready to run, and waiting for a core
};

class WriteMeter {
 public:
  /// A turn of the loop begins. The loop was late for it by `late_us`.
  void advance(std::uint64_t now_us, std::uint64_t late_us);
  void logging(const raft::PersistRequest& request);
  void logged(base::Ordinal ordinal);
  /// Sets AppendEntriesReply::held_us.
  void sending(raft::Message& message);
  void received(const raft::Message& message);
  /// Or the reply to one, since advance().
  bool sent_heartbeat() const { return sent_heartbeat_; }

  struct Round {
    health::OwnDelays delays;
    std::optional<double> sync_ms;
    std::uint64_t took_us = 0;
    bool busy = false;    // the loop was on the CPU for more than half of the time
    double cpu_wait = 0;  // see health::Row
    health::LinkRound links;
  };
  /// `read_ms`: DiskWatch::slow_read_ms(). Writes queue behind such reads.
  Round end_round(const ThreadTimes& times, const raft::CoreStatus& core, double read_ms);
  /// From an append to its answer, without the time at the peer, as of the last round.
  health::Delay appends_to(base::MemberId peer) const;
  /// What appends to this peer have taken so far says nothing of its link.
  void forget_appends(base::MemberId peer) { appends_.erase(peer); }

 private:
  void follow_term(base::Term term);
  std::uint64_t take_link_bytes();
  void note_held(raft::AppendEntriesReply& reply);

  std::uint64_t now_us_ = 0;
  bool sent_heartbeat_ = false;
  health::DelayMeter disk_, apply_, cpu_;
  std::map<base::MemberId, health::DelayMeter> appends_;  // while this member leads
  std::map<base::Index, std::uint64_t> arrived_us_;  // unacknowledged appends, by their last entry
  base::Term term_;                                  // of these appends

  // Of this round.
  std::uint64_t began_us_ = 0;
  ThreadTimes began_with_;
  std::uint64_t max_late_us_ = 0;
  std::uint64_t log_bytes_ = 0;
  std::map<base::MemberId, std::int64_t> acknowledged_bytes_;
  std::uint64_t idle_us_ = 0;
};

}  // namespace server
