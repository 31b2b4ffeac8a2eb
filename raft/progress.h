// What a leader knows of one follower's log (the paper's matchIndex and nextIndex), and how many
// entries it may send to it now. Entries are pipelined: the leader does not wait for each answer.
// Runs on the loop thread, without clock, lock or I/O.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>

#include "raft/entry.h"

namespace raft {

/// A follower is in one of three states:
/// - kProbe: the leader does not know where the logs agree. It sends one AppendEntries at a time.
/// - kReplicate: the logs agree. Many messages may be in flight, limited by number and by bytes.
/// - kSnapshot: the follower needs entries that were cut off the log. The leader sends no entries
///   until the follower has installed a snapshot.
///
/// Any message may be lost. If an answer does not come in time, tick() says so.
///
/// Invariants (each CHECKed): match < next; the bytes in flight are zero when no message is.
class Progress {
 public:
  enum class State : std::uint8_t { kProbe, kReplicate, kSnapshot };

  explicit Progress(Index next) : next_(next) {}

  State state() const { return state_; }
  Index match() const { return match_; }
  Index next() const { return next_; }
  std::uint32_t unsupported_ticks() const { return unsupported_ticks_; }
  std::uint32_t stuck_ticks() const { return stuck_ticks_; }

  /// Whether an AppendEntries may be sent now.
  bool may_send(std::size_t window_messages, std::size_t window_bytes) const;
  /// An AppendEntries was sent. `last`: the index of its last entry, or of the entry before if it
  /// had none.
  void sent(Index last, std::size_t bytes);
  /// The follower has everything up to `match` durably. Returns true if this ended probing, or the
  /// wait for a snapshot.
  bool acknowledged(Index match);
  /// The follower's log does not agree at `previous`; the follower suggests `hint` instead. With
  /// `wait` the next try is not sent at once, but when the watchdog in tick() fires. Returns false
  /// if the answer is too old to tell anything.
  bool rejected(Index previous, Index hint, bool wait);
  /// The follower has received entries, but takes none for now, since its state machine is far
  /// behind. So the link works and the follower lives. The next try is not sent at once, but when
  /// the watchdog in tick() fires.
  void postponed();
  /// Starts probing right after the last acknowledged index.
  void probe();
  /// Starts probing at `next`, or after the last acknowledged index if that is higher.
  void probe_from(Index next);
  /// Messages in flight may be lost, so what they held is sent again. Probing goes on from where it
  /// had come to.
  void resend();
  /// The follower needs entries that are no longer in the log.
  void await_snapshot();
  /// The follower has restarted, and may have lost what it had not synced. Everything known of its
  /// log is forgotten.
  void reset(Index next);
  /// The follower answered a heartbeat, and supports this leader.
  void supported() { unsupported_ticks_ = 0; }
  /// The follower has taken entries in, and its slow disk is still writing them.
  void writing() { stuck_ticks_ = 0; }
  /// The follower gets more and more of a large message.
  void receiving() { stuck_ticks_ = unsupported_ticks_ = 0; }

  /// Somebody at the follower waits to hear that `index` is committed.
  void awaits_commit(Index index) { awaited_ = std::max(awaited_, index); }
  /// Whether to tell the follower of `commit` now, if it knows of `known`. True once for each
  /// index.
  bool take_announcement(Index commit, Index known) {
    if (burst_ == kMaxBurst || match_ < commit || awaited_ <= std::max(known, announced_) ||
        announced_ == commit)
      return false;
    announced_ = commit;
    ++burst_;
    return true;
  }
  /// At each tick: where the leader's log ends. A tick without a new entry ends a burst.
  void note_last(Index last) {
    if (std::exchange(last_at_tick_, last) == last) burst_ = 0;
  }

  /// Counts one tick. `behind`: the follower lacks entries. `busy`: they are on the link, or in
  /// the follower's log write, so sending them again would not help. Returns true if an answer has
  /// not come for `watchdog_ticks` since. That time doubles while probes with entries are lost.
  bool tick(bool behind, bool busy, std::uint32_t watchdog_ticks);

  // Entries that are no longer in memory are loaded from the disk, one load at a time for each
  // follower. If a load does not return within `patience_ticks`, it may be asked for again.
  bool may_load() const { return load_wait_ticks_ == 0; }
  void load_asked(std::uint32_t patience_ticks) { load_wait_ticks_ = patience_ticks; }
  /// The load has returned. The next one may be asked for after `pause_ticks`.
  void load_ended(std::uint32_t pause_ticks) { load_wait_ticks_ = pause_ticks; }

 private:
  template <class>
  friend struct Fields;

  /// So many writes without a pause are a load, too, though none overlaps another.
  static constexpr std::uint32_t kMaxBurst = 32;

  struct InFlight {
    Index last;
    std::size_t bytes = 0;
  };
  bool waiting() const { return state_ == State::kProbe ? probe_sent_ : !in_flight_.empty(); }
  void forget_flight();

  State state_ = State::kProbe;
  Index match_;  // raised by acknowledged(), zeroed by reset()
  Index next_;
  Index awaited_, announced_, last_at_tick_;
  std::uint32_t burst_ = 0;  // announcements since the leader was last idle
  bool probe_sent_ = false;
  std::uint32_t filled_probes_ = 0;  // probes with entries since the last answer
  std::deque<InFlight> in_flight_;
  std::size_t in_flight_bytes_ = 0;
  std::uint32_t silent_ticks_ = 0;  // since an answer is awaited and none has come
  /// Since the follower lacks entries, and has neither taken one in nor said that it takes none
  /// now.
  std::uint32_t stuck_ticks_ = 0;
  std::uint32_t unsupported_ticks_ = 0;  // since the follower last supported this leader
  std::uint32_t load_wait_ticks_ = 0;    // until the next load may be asked for
};

}  // namespace raft
