#include "client/partial_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "base/new_file.h"

namespace client {

using base::Status;

/// The file goes to the disk in such steps. A member on the same disk would otherwise wait, with
/// the sync of its log, behind gigabytes, and lose its leadership.
constexpr std::size_t kSyncBytes = 4 << 20;

PartialFile::~PartialFile() {
  if (descriptor_ < 0) return;
  ::close(descriptor_);
  ::unlink(partial().c_str());
}

Status PartialFile::failed(const std::string& what) const {
  // With this code the caller does not try another member, which would not help, and does not call
  // the outcome unknown.
  return {base::Code::kInvalidArgument,
          "cannot " + what + " " + partial() + ": " + std::strerror(errno)};
}

Status PartialFile::open() {
  std::error_code error;
  const std::filesystem::file_status there = std::filesystem::symlink_status(path_, error);
  if (std::filesystem::exists(there) && !std::filesystem::is_regular_file(there))
    return {base::Code::kInvalidArgument, path_ + " is no regular file, so it is not replaced"};
  if (descriptor_ >= 0) ::close(descriptor_);
  descriptor_ = base::open_new_file(partial(), 0600);
  return descriptor_ < 0 ? failed("open") : Status::ok();
}

Status PartialFile::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = ::write(descriptor_, bytes.data(), bytes.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return failed("write");
    bytes.remove_prefix(static_cast<std::size_t>(n));
    unsynced_bytes_ += static_cast<std::size_t>(n);
  }
  if (unsynced_bytes_ < kSyncBytes) return Status::ok();
  unsynced_bytes_ = 0;
  // Waits for the step before, and begins this one.
  const int begun =
      ::sync_file_range(descriptor_, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
  // It reports a lost write once, and fsync() would not do so again. Some systems lack the call.
  return begun != 0 && (errno == EIO || errno == ENOSPC || errno == EDQUOT) ? failed("sync")
                                                                            : Status::ok();
}

Status PartialFile::commit() {
  if (::fsync(descriptor_) != 0) return failed("sync");
  if (std::rename(partial().c_str(), path_.c_str()) != 0) return failed("rename");
  ::close(std::exchange(descriptor_, -1));
  const std::string folder = std::filesystem::path(path_).parent_path().string();
  const int directory = ::open(folder.empty() ? "." : folder.c_str(), O_RDONLY | O_DIRECTORY);
  const bool synced = directory >= 0 && ::fsync(directory) == 0;
  const Status status = synced ? Status::ok() : failed("sync the folder of");
  if (directory >= 0) ::close(directory);
  return status;
}

}  // namespace client
