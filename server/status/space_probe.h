// How much room this member has: on the volume that holds its data directory, and below its quota.
// When the room is used up, writes that store something are refused, so that enough is left for
// deletes and compactions. Any thread may read; the comments say who writes.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>

#include "health/space.h"
#include "server/loop/readings.h"
#include "server/process/process_faults.h"
#include "storage/volume/volume.h"

namespace server {

/// The member keeps a reserve on the volume (storage::Shares). When the volume fills up, half of
/// the reserve becomes a file, so that nobody else can use it. Once less than the reserve is free,
/// the member refuses writes that store something, and frees half of this file for deletes and
/// compactions. Another program may take that room, so the rest goes only to writes that fail.
/// It accepts writes again once a quarter more than the reserve is free.
///
/// Invariant: full() is false until the room was measured, and if it cannot be measured.
class SpaceProbe {
 public:
  static constexpr char kSnapshotAdvice[] =
      "the leader's snapshot must fit beside the old state: enlarge the volume, or remove history "
      "from the snapshot with `holdfast compact`";

  /// `quota_bytes`: for the state on the disk; 0: none. `faults` outlives it.
  SpaceProbe(const std::string& member_directory, ProcessFaults& faults,
             std::uint64_t quota_bytes = 0)
      : path_(member_directory),
        faults_(faults),
        quota_bytes_(quota_bytes),
        file_(member_directory) {}

  /// Asks the file system, and takes or removes the file. Disk thread, ten times a second.
  void measure();
  /// Call this after each write. Once they add up, it asks the file system, too, and notes only if
  /// the reserve is reached. Fast clients use up a small volume between two calls of measure(), and
  /// the disk thread may be busy for longer. Log thread.
  void look(std::uint64_t written_bytes);
  /// A write of so many bytes has found the volume full. Returns whether room was freed. Any
  /// thread.
  bool make_room(std::uint64_t bytes);
  /// Tells how large the state is on the disk. Apply thread.
  void note_state(std::uint64_t bytes) { state_bytes_.store(bytes, std::memory_order_relaxed); }
  /// Entries of so many bytes have stored something. Apply thread.
  void note_puts(std::uint64_t bytes) { put_bytes_.fetch_add(bytes, std::memory_order_relaxed); }
  /// A snapshot has replaced the state, so what that takes is no file of another program.
  void note_install() {
    is_installed_ = true;
    awaits_snapshot_until_ms_ = 0;
  }
  /// A chunk of a snapshot has come, for the advice. Disk thread.
  void note_chunk();
  /// How much of the state are old versions, for the advice. `awaits_space`: see is_urgent(). Loop
  /// thread.
  void note_history(std::uint64_t old_bytes, bool awaits_space) {
    old_bytes_ = old_bytes;
    awaits_space_ = awaits_space;
  }
  /// An operator wants the room of all compacted history back. Any thread.
  void defragment();
  bool defragments() const;
  /// Whether puts are refused, or soon will be, unless compacted history goes at once.
  bool is_urgent() const { return full() || awaits_space_; }

  /// All that the loop needs for a turn. `is_low` and `is_filled_by_puts` are those of
  /// health::FillWatch: neither an injected fault nor a quota makes them true. `used_bytes` are
  /// those of all programs on the volume.
  Room read() const;

  /// Whether writes that store something must be refused.
  bool full() const { return low_.load(std::memory_order_relaxed) || beyond_quota(); }
  /// The error text for these writes: what is used up, and what to do. Requires: full().
  std::string reason() const;
  /// A warning if four fifths of the quota are used, but not all of it; empty otherwise.
  std::string warning() const;

  /// What this member can use of the volume. That includes the file.
  std::uint64_t free_bytes() const { return free_bytes_.load(std::memory_order_relaxed); }
  std::uint64_t reserve_bytes() const { return reserve_bytes_.load(std::memory_order_relaxed); }
  std::uint64_t state_bytes() const { return state_bytes_.load(std::memory_order_relaxed); }
  std::uint64_t quota_bytes() const { return quota_bytes_; }

 private:
  std::optional<storage::Volume> room();
  void note(std::uint64_t free, std::uint64_t reserve, bool low);
  bool beyond_quota() const { return quota_bytes_ != 0 && state_bytes() >= quota_bytes_; }
  bool is_near_quota() const;
  std::string usage() const;
  std::string advice(std::uint64_t of_bytes) const;

  const std::string path_;
  ProcessFaults& faults_;
  const std::uint64_t quota_bytes_;
  std::mutex mutex_;
  storage::Reserve file_;  // guarded by mutex_
  std::atomic<bool> low_{false}, lacks_inodes_{false};
  std::uint64_t unlooked_bytes_ = 0;  // log thread
  std::atomic<std::uint64_t> free_bytes_{UINT64_MAX};
  std::atomic<std::uint64_t> reserve_bytes_{0};
  std::atomic<std::uint64_t> state_bytes_{0};
  health::FillWatch fill_;  // guarded by mutex_
  std::atomic<bool> is_low_{false}, is_filled_by_puts_{false}, awaits_space_{false},
      is_installed_{false};
  std::atomic<std::uint64_t> used_bytes_{0}, put_bytes_{0}, old_bytes_{0}, defragments_until_ms_{0},
      awaits_snapshot_until_ms_{0};
};

}  // namespace server
