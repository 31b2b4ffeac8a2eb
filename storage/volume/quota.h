// The quotas of a file system that statfs does not show. It does show those of ZFS's datasets, and
// of projects on ext4 and XFS. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace storage {

struct Quota {
  std::uint64_t limit_bytes = 0;
  std::uint64_t used_bytes = 0;
};

/// That of the subvolume which holds `directory`, on Btrfs. Nothing if it has none.
std::optional<Quota> subvolume_quota(const std::string& directory);
/// That of this process's user. Nothing if it has none, or may not ask.
std::optional<Quota> user_quota(const std::string& directory);

}  // namespace storage
