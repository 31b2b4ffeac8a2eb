// Which log writes are under way, and what each of them makes durable. The core asks here before it
// sends a vote or an acknowledgement, or counts its own log towards a commit: all of these must
// rest on synced data.
//
// Each write has an ordinal, a number that only grows. The log thread reports durable ordinals and
// not indexes. An index may have been overwritten by the time that an older write of it completes.
// Runs on the loop thread, without clock, lock or I/O.
#pragma once

#include <deque>
#include <optional>

#include "raft/core.h"

namespace raft {

/// Invariants (each CHECKed):
/// - Ordinals are strictly increasing. No ordinal completes that was not asked for.
/// - truncate() lowers what the writes under way will make durable. So the completion of an older
///   write never acknowledges an index that was overwritten meanwhile.
class Persistence {
 public:
  /// `durable`: the highest ordinal that the log holds now. New ordinals follow it. `last`: the
  /// last index in the log, which is durable as well.
  Persistence(Opening opening, Ordinal durable, HardState hard_state, Index last);

  // These collect what the present step of the core wants written. take() makes one request of it.
  void write_hard_state(const HardState& hard_state);
  void truncate(Index from);
  /// Asks to remove the mark of the quarantine from the disk. The quarantine is over once the
  /// returned ordinal is durable.
  Ordinal end_quarantine(const HardState& hard_state);
  void append(EntryPtr entry);
  /// Empties the log; it goes on after `start`. The state on disk already holds everything up to
  /// `start`. So that index counts as durable at once, even if this write or an earlier one is
  /// lost.
  void restart(EntryId start);
  /// Ends the step. Returns the request, or nothing if there is nothing to write. `term` is the
  /// core's present term, and `last` the last index of the log.
  std::optional<PersistRequest> take(Term term, Index last);

  /// The log thread has reported that everything up to `ordinal` is durable. Returns false if that
  /// was known before.
  bool complete(Ordinal ordinal);

  bool pending() const { return !outstanding_.empty(); }
  Ordinal durable_ordinal() const { return durable_ordinal_; }
  Ordinal asked_ordinal() const { return asked_ordinal_; }
  Index durable_index() const { return durable_index_; }
  const HardState& durable_hard_state() const { return durable_hard_state_; }
  /// The write that holds the newest term and vote. Whatever rests on them must wait for it.
  Ordinal hard_state_ordinal() const { return hard_state_ordinal_; }
  bool hard_state_durable() const { return hard_state_ordinal_ <= durable_ordinal_; }
  /// The write that makes `index` durable; zero if it is durable already. Requires: take() was
  /// called since `index` was appended.
  Ordinal covering(Index index) const;

 private:
  template <class>
  friend struct Fields;

  struct Outstanding {
    Ordinal ordinal;
    Index last;  // the log is durable up to here once this completes; lowered by truncate()
    std::optional<HardState> hard_state;
  };
  PersistRequest& request();

  const std::uint64_t epoch_;
  Ordinal durable_ordinal_;
  Ordinal asked_ordinal_;
  Ordinal hard_state_ordinal_;
  Index durable_index_;
  HardState durable_hard_state_;
  std::deque<Outstanding> outstanding_;
  std::optional<PersistRequest> request_;  // what the present step has collected
};

}  // namespace raft
