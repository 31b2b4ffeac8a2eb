#include "storage/volume/quota.h"

#include <fcntl.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <sys/ioctl.h>
#include <sys/quota.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>

#include "storage/volume/files.h"
#include "storage/volume/volume_gate.h"

namespace storage {
namespace {

/// Empty if it cannot be read.
std::string text_of(const std::string& path) {
  const auto text = read_file(path);
  return text ? text->value_or("") : "";
}

/// Where the kernel shows the quota group of a subvolume. Unlike its ioctls, that needs no
/// privilege. Empty if it does not say.
std::string group_folder(const File& directory) {
  btrfs_ioctl_fs_info_args file_system{};
  btrfs_ioctl_ino_lookup_args subvolume{};
  subvolume.objectid = BTRFS_FIRST_FREE_OBJECTID;
  const bool is_known = on_volume(directory.gate(), Io::kMetadata, [&] {
    return ::ioctl(directory.descriptor(), BTRFS_IOC_FS_INFO, &file_system) == 0 &&
           ::ioctl(directory.descriptor(), BTRFS_IOC_INO_LOOKUP, &subvolume) == 0;
  });
  if (!is_known) return "";
  std::string uuid;
  for (const unsigned char byte : file_system.fsid)
    uuid += {"0123456789abcdef"[byte >> 4], "0123456789abcdef"[byte & 15]};
  for (const std::size_t at : {8U, 13U, 18U, 23U}) uuid.insert(at, "-");
  return "/sys/fs/btrfs/" + uuid + "/qgroups/0_" + std::to_string(subvolume.treeid) + "/";
}

}  // namespace

std::optional<Quota> subvolume_quota(const std::string& directory) {
  const auto opened = File::open(directory, O_RDONLY | O_DIRECTORY);
  const std::string folder = opened ? group_folder(opened.value()) : "";
  if (folder.empty()) return std::nullopt;
  const auto number = [&](const std::string& name) -> std::uint64_t {
    return std::strtoull(text_of(folder + name).c_str(), nullptr, 10);
  };
  for (const std::string counted : {"referenced", "exclusive"}) {
    const std::uint64_t limit = number("max_" + counted);
    // New data is only reserved until the next commit of the file system.
    if (limit != 0) return Quota{limit, number(counted) + number("rsv_data")};
  }
  return std::nullopt;
}

std::optional<Quota> user_quota(const std::string& directory) {
  // A filter of system calls may end the process for this one, so it is not made in vain.
  static const bool is_any_mounted = [] {
    const std::string mounts = text_of("/proc/self/mounts");
    return mounts.find(",usrquota") != std::string::npos ||
           mounts.find(",usrjquota") != std::string::npos;
  }();
  if (!is_any_mounted) return std::nullopt;
  const auto opened = File::open(directory, O_RDONLY | O_DIRECTORY);
  dqblk found{};
  const bool is_known =
      opened && on_volume(opened->gate(), Io::kMetadata, [&] {
        return ::syscall(SYS_quotactl_fd, opened->descriptor(),
                         QCMD(unsigned{Q_GETQUOTA}, USRQUOTA), ::geteuid(), &found) == 0;
      });
  // The soft limit becomes a hard one after some days.
  const std::uint64_t blocks =
      found.dqb_bsoftlimit != 0 ? found.dqb_bsoftlimit : found.dqb_bhardlimit;
  if (!is_known || blocks == 0) return std::nullopt;
  return Quota{blocks * QIF_DQBLKSIZE, found.dqb_curspace};
}

}  // namespace storage
