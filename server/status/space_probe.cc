#include "server/status/space_probe.h"

#include <algorithm>

#include "base/clock.h"

namespace server {
namespace {

/// The file exists while less than so many times the reserve is free. On an emptier volume nobody
/// can use up the room before the next measurement.
constexpr std::uint64_t kWatchedReserves = 4;
/// A flush of the log and one of the state make so many files, with a compaction of each.
constexpr std::uint64_t kMinInodes = 16;

std::string megabytes(std::uint64_t bytes) {
  return std::to_string(bytes >> 20) + " MiB";
}

}  // namespace

/// What this member can use of the volume. Requires: mutex_ is held.
std::optional<storage::Volume> SpaceProbe::room() {
  auto volume = storage::measure_volume(path_);
  if (!volume) return std::nullopt;
  volume->free_bytes += file_.held_bytes();
  if (is_installed_.exchange(false)) fill_ = {};
  fill_.add({volume->total_bytes, volume->free_bytes,
             storage::shares_of(volume->total_bytes).reserve_bytes, put_bytes_.exchange(0)});
  used_bytes_ = volume->total_bytes - std::min(volume->total_bytes, volume->free_bytes);
  is_low_ = fill_.is_low();
  is_filled_by_puts_ = fill_.is_filled_by_puts();
  if (faults_.fill_disk.on()) {
    faults_.fill_disk.hit();
    volume->free_bytes = std::min(volume->free_bytes, faults_.fill_disk.strength());
  }
  return volume;
}

void SpaceProbe::note(std::uint64_t free, std::uint64_t reserve, bool low) {
  reserve_bytes_.store(reserve, std::memory_order_relaxed);
  free_bytes_.store(free, std::memory_order_relaxed);
  low_.store(low, std::memory_order_relaxed);
}

void SpaceProbe::measure() {
  const std::lock_guard lock(mutex_);
  const auto volume = room();
  if (!volume) return;
  const std::uint64_t free = volume->free_bytes;
  const std::uint64_t reserve = storage::shares_of(volume->total_bytes).reserve_bytes;
  const bool low = free < (low_ ? reserve + reserve / 4 : reserve);
  const bool takes = !low && free < kWatchedReserves * reserve;
  if (takes) file_.take(reserve / 2);
  if (!takes) file_.shrink_to(low ? reserve / 4 : 0);
  lacks_inodes_ = volume->free_inodes < (lacks_inodes_ ? 4 : 1) * kMinInodes;
  note(free, reserve, low || lacks_inodes_);
}

void SpaceProbe::look(std::uint64_t written_bytes) {
  constexpr std::uint64_t kLookEveryBytes = 64 << 10;
  if ((unlooked_bytes_ += written_bytes) < kLookEveryBytes) return;
  unlooked_bytes_ = 0;
  // While the disk thread measures, it notes the same.
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock.owns_lock()) return;
  const auto volume = room();
  if (!volume) return;
  const std::uint64_t reserve = storage::shares_of(volume->total_bytes).reserve_bytes;
  if (volume->free_bytes >= reserve) return;
  file_.shrink_to(reserve / 4);
  note(volume->free_bytes, reserve, true);
}

bool SpaceProbe::make_room(std::uint64_t bytes) {
  constexpr std::uint64_t kSlackBytes = 64 << 10;  // for partial blocks and metadata
  const std::lock_guard lock(mutex_);
  if (const auto volume = room()) lacks_inodes_ = volume->free_inodes < kMinInodes;
  low_.store(true, std::memory_order_relaxed);
  return file_.shrink_to(file_.held_bytes() - std::min(file_.held_bytes(), bytes + kSlackBytes));
}

void SpaceProbe::note_chunk() {
  constexpr std::uint64_t kForMs = 30'000;  // the leader pauses after a refusal
  awaits_snapshot_until_ms_ = base::boot_ms() + kForMs;
}

void SpaceProbe::defragment() {
  constexpr std::uint64_t kForMs = 10'000;  // a follower may have yet to apply the compaction
  defragments_until_ms_ = base::boot_ms() + kForMs;
}

bool SpaceProbe::defragments() const {
  return base::boot_ms() < defragments_until_ms_;
}

std::string SpaceProbe::advice(std::uint64_t of_bytes) const {
  const std::uint64_t old_bytes = old_bytes_;
  // Up to seven members may share the volume, each with the same history.
  if (old_bytes <= std::max(state_bytes(), of_bytes / 8) / 4)
    return "delete keys, and then remove their old versions with `holdfast compact`";
  return "old versions take about " + megabytes(old_bytes) +
         ": remove that history with `holdfast compact`";
}

std::string SpaceProbe::usage() const {
  return "the state takes " + megabytes(state_bytes()) + " of its quota of " +
         megabytes(quota_bytes_) + " (--quota-bytes)";
}

std::string SpaceProbe::reason() const {
  if (beyond_quota()) return usage() + ": " + advice(state_bytes()) + ", or raise the quota";
  // XFS and ZFS have no free inodes once they have no free blocks.
  if (lacks_inodes_ && free_bytes() >= reserve_bytes())
    return "the volume is out of inodes, although " + megabytes(free_bytes()) +
           " are free: remove files of other programs (`df -i`)";
  return "the disk is nearly full: " + megabytes(free_bytes()) + " are free, " +
         megabytes(reserve_bytes()) + " are kept for deletes: " +
         (base::boot_ms() < awaits_snapshot_until_ms_ ? kSnapshotAdvice : advice(used_bytes_));
}

Room SpaceProbe::read() const {
  return {.free_bytes = free_bytes(),
          .reserve_bytes = reserve_bytes(),
          .state_bytes = state_bytes(),
          .used_bytes = used_bytes_,
          .is_low = is_low_,
          .is_filled_by_puts = is_filled_by_puts_ && !beyond_quota(),
          .is_near_quota = is_near_quota(),
          .why_full = full() ? reason() : ""};
}

bool SpaceProbe::is_near_quota() const {
  return quota_bytes_ != 0 && !beyond_quota() && state_bytes() >= quota_bytes_ / 5 * 4;
}

std::string SpaceProbe::warning() const {
  if (!is_near_quota()) return "";
  return usage() + ". At the quota, writes are refused: " + advice(state_bytes()) +
         ", or raise the quota";
}

}  // namespace server
