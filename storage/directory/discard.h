// Opens the state, and discards a state or a log that must not be used any more. It is not repaired
// in place. A file marks it, and the next start sets it aside: it renames it to
// DIR/member/discarded-state or discarded-log. The member then gets its data anew, from its log or
// from a leader.
//
// A state may also be unreadable because its disk fails, and then a new state would not help. So
// before a state is blamed, the disk must show that it can keep a new one. And an I/O error may
// pass. So after an I/O error the next start reads the whole state, and sets it aside only if that
// fails. All calls block.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "base/status.h"
#include "kv/state_machine.h"
#include "storage/state/memory_budget.h"
#include "storage/state/state_verdict.h"
#include "storage/volume/faults.h"

namespace storage {

/// Marks the state, so that the next start sets it aside. Durable on return. Errors: kIo,
/// kDiskFull.
base::Status mark_state_for_discard(const std::string& member_directory, const std::string& reason);
/// The same for the log. Term and vote survive in the watermark.
base::Status mark_log_for_discard(const std::string& member_directory, const std::string& reason);
/// If the state is marked, renames it to DIR/member/discarded-state and writes the reason into a
/// file REASON there. An earlier discarded state is removed. If this is interrupted, the next start
/// completes it. Call it before the state is opened. Errors: kIo, kDiskFull.
base::Status discard_marked_state(const std::string& member_directory);
/// The same for the log: DIR/member/discarded-log. Call it before the log is opened.
base::Status discard_marked_log(const std::string& member_directory);

/// Decides what must happen after a failure of the state while the member runs. Each failure is
/// judged for itself: an I/O error that has passed says nothing about damage that is found later.
/// Any thread.
class StateGuard {
 public:
  /// `faults`: those injected into the state's disk; outlives the guard; null: none.
  /// `holds_only_copy`: whether nobody and no log could bring the state back now. It is then never
  /// marked.
  StateGuard(
      std::string member_directory, VolumeFaults* faults,
      std::function<bool()> holds_only_copy = [] { return false; })
      : member_directory_(std::move(member_directory)),
        faults_(faults),
        holds_only_copy_(std::move(holds_only_copy)) {}

  /// For a failure that ends the member. Tries whether the disk can keep a new state, and returns
  /// the error to end with:
  /// - If the disk cannot, it is to blame, and the state stays: kIo.
  /// - If the state is damaged, it is marked, so that the next start sets it aside: kCorrupt.
  /// - An I/O error although the disk works may pass. If all members share a disk, such an error
  ///   hits all of them, so it must not cost their states. It only makes the next start read the
  ///   whole state: kIo.
  base::Status judge(const base::Status& failure);
  /// For a failed read that somebody will ask for again, such as a part of a snapshot. Returns ok
  /// if the member goes on, and otherwise the error to end with.
  ///
  /// The member goes on after the first I/O error, because that may pass. Ending at once would also
  /// be dangerous: all members read their whole states at the same moment to compare them, so one
  /// bad moment of a shared disk would end them all. If reading fails at the same place again, the
  /// member ends as with judge(). It could otherwise lead for ever without being able to send
  /// anybody a snapshot. While the disk itself fails, the member goes on, since a new start would
  /// need the same disk.
  base::Status judge_repeatable(const base::Status& failure);

 private:
  /// What judge() does. Requires: the lock is held.
  base::Status decide(const base::Status& failure) const;

  const std::string member_directory_;
  VolumeFaults* const faults_;
  const std::function<bool()> holds_only_copy_;
  std::mutex mutex_;         // one judgement at a time
  std::string failed_read_;  // why reading the state last failed; empty: it did not
};

struct OpenedState {
  std::unique_ptr<kv::StateMachine> machine;
  /// Why open_state() could not use the state that was there, and has set it aside. Empty if it
  /// could, and also if that state was marked before.
  std::string set_aside_reason;
  /// What of the state cannot be read, though it is used, because `member` is the only voter.
  std::string damage;
};
/// Opens DIR/member/state. If the state is damaged, or stands at an impossible position, it is set
/// aside, and an empty one takes its place. If an I/O error has ended the member before, this first
/// reads the whole state, which takes as long as the disk needs. `member`: the one that the state
/// belongs to; zero: the log can bring the state back, even if there is no other voter. Errors:
/// kIo: the disk fails or a file cannot be used now, and the state stays; kDiskFull; kNewerFormat.
base::Result<OpenedState> open_state(const std::string& member_directory, base::MemberId member,
                                     VolumeFaults* faults, const MemoryBudget& memory = {});

/// Opens DIR/member/state and sets nothing aside: a state that cannot be used is an error.
base::Result<std::unique_ptr<kv::StateMachine>> open_state_as_it_is(
    const std::string& member_directory, VolumeFaults* faults);

}  // namespace storage
