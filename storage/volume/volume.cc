#include "storage/volume/volume.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "storage/volume/quota.h"

namespace storage {

/// The reserve is 32 memtables. One compaction merges up to 20 new files, each of which was a
/// memtable, with the first level, which has 4 (state_options.cc). At the same time a flush of the
/// state writes up to 4, and one of the log 1. On a machine that is short of CPU time, more than 20
/// files may wait (docs/rationale.md).
Shares shares_of(std::uint64_t total_bytes) {
  constexpr std::uint64_t kMiB = 1 << 20;
  const std::uint64_t memtable_bytes = std::clamp(total_bytes / 160, kMiB, 8 * kMiB);
  return {.memtable_bytes = memtable_bytes,
          .reserve_bytes = std::min(32 * memtable_bytes, total_bytes / 3),
          .log_bytes = std::max(total_bytes / 16, 2 * kMiB),
          .pending_bytes = 2 * memtable_bytes};
}

std::optional<Volume> measure_volume(const std::string& path) {
  const auto gate = VolumeGate::of(path);
  struct statfs volume {};
  if (on_volume(gate, Io::kMetadata, [&] { return ::statfs(path.c_str(), &volume); }) != 0)
    return std::nullopt;
  // Btrfs and others have no fixed number of inodes, and report none.
  const auto block_bytes = static_cast<std::uint64_t>(volume.f_frsize);
  Volume measured{volume.f_blocks * block_bytes, volume.f_bavail * block_bytes,
                  volume.f_files != 0 ? volume.f_ffree : UINT64_MAX};
  if (const auto quota =
          volume.f_type == BTRFS_SUPER_MAGIC ? subvolume_quota(path) : user_quota(path)) {
    const auto [limit, used] = *quota;
    measured.total_bytes = std::min(measured.total_bytes, limit);
    measured.free_bytes = std::min(measured.free_bytes, limit - std::min(limit, used));
  }
  if (gate != nullptr) gate->note_measured(measured);
  return measured;
}

Volume volume_at(const std::string& path) {
  const auto gate = VolumeGate::of(path);
  auto volume = gate != nullptr ? gate->measured() : std::nullopt;
  if (!volume) volume = measure_volume(path);
  if (!volume) volume = measure_volume(std::filesystem::path(path).parent_path().string());
  return volume.value_or(Volume{UINT64_MAX, 0});
}

Shares shares_at(const std::string& path) {
  return shares_of(volume_at(path).total_bytes);
}

void Reserve::take(std::uint64_t bytes) {
  if (held_bytes_ >= bytes) return;
  const auto file = File::open(path_, O_WRONLY | O_CREAT);
  if (!file) return;
  if (on_volume(path_, Io::kWrite, [&] {
        return ::fallocate(file->descriptor(), 0, 0, static_cast<off_t>(bytes));
      }) == 0) {
    held_bytes_ = bytes;
  } else {
    give_back();
  }
}

bool Reserve::shrink_to(std::uint64_t bytes) {
  if (held_bytes_ <= bytes) return false;
  held_bytes_ = bytes;
  if (bytes == 0 || on_volume(path_, Io::kWrite, [&] {
                      return ::truncate(path_.c_str(), static_cast<off_t>(bytes));
                    }) != 0)
    give_back();
  return true;
}

void Reserve::give_back() {
  (void)remove_file(path_);
  held_bytes_ = 0;
}

}  // namespace storage
