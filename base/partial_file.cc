#include "base/partial_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

namespace base {
namespace {

/// The file goes to the disk in such steps. A member on the same disk would otherwise wait, with
/// the sync of its log, behind gigabytes, and lose its leadership.
constexpr std::size_t kSyncBytes = 4 << 20;

Status cannot(const char* what, const std::string& path) {
  const int error = errno;
  return {error == ENOSPC || error == EDQUOT ? Code::kDiskFull : Code::kIo,
          std::string("cannot ") + what + " " + path + ": " + std::strerror(error)};
}

bool has_name(int descriptor, const std::string& path) {
  struct stat opened = {}, named = {};
  return ::fstat(descriptor, &opened) == 0 && ::lstat(path.c_str(), &named) == 0 &&
         opened.st_dev == named.st_dev && opened.st_ino == named.st_ino;
}

/// The last holder may have renamed the file before it let go. On a file system without locks,
/// only the check in commit() is left.
bool try_lock(int descriptor, const std::string& path) {
  return (::flock(descriptor, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) &&
         has_name(descriptor, path);
}

Status sync_folder_of(const std::string& path) {
  const std::string folder = std::filesystem::path(path).parent_path().string();
  const int directory =
      ::open(folder.empty() ? "." : folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const bool synced = directory >= 0 && ::fsync(directory) == 0;
  Status status = synced ? Status::ok() : cannot("sync the folder of", path);
  if (directory >= 0) ::close(directory);
  return status;
}

}  // namespace

void PartialFile::discard() {
  if (descriptor_ < 0) return;
  if (has_name(descriptor_, partial_)) ::unlink(partial_.c_str());
  ::close(std::exchange(descriptor_, -1));
}

Status PartialFile::busy() const {
  return {Code::kInvalidArgument,
          "another command writes " + path_ + ": try again when it has exited"};
}

Status PartialFile::check_target() const {
  struct stat there = {};
  if (kind_ == Kind::kLikeOld || ::lstat(path_.c_str(), &there) != 0) return Status::ok();
  if (kind_ == Kind::kNew) return {Code::kInvalidArgument, path_ + " exists: name a new file"};
  if (S_ISREG(there.st_mode)) return Status::ok();
  return {Code::kInvalidArgument, path_ + " is no regular file, so it is not replaced"};
}

/// What has the name already is removed, and never used: somebody else may have put a file there,
/// to read what is written, or a link, to lead it elsewhere.
Status PartialFile::create(unsigned mode) {
  constexpr int kFlags = O_WRONLY | O_NOFOLLOW | O_CLOEXEC;
  const int old = ::open(partial_.c_str(), kFlags | O_NONBLOCK);
  const bool is_left = old >= 0 ? try_lock(old, partial_) : errno != ENOENT;
  const bool stays = is_left && ::unlink(partial_.c_str()) != 0 && errno != ENOENT;
  Status status = stays ? cannot("open", partial_) : Status::ok();
  if (old >= 0) ::close(old);
  if (stays) return status;
  descriptor_ = ::open(partial_.c_str(), kFlags | O_CREAT | O_EXCL, mode);
  if (descriptor_ < 0) return errno == EEXIST ? busy() : cannot("open", partial_);
  if (try_lock(descriptor_, partial_)) return Status::ok();
  ::close(std::exchange(descriptor_, -1));
  return busy();
}

Status PartialFile::open() {
  discard();
  size_ = synced_size_ = 0;
  if (Status status = check_target(); !status.is_ok()) return status;
  if (kind_ != Kind::kLikeOld) return create(0600);
  struct stat old = {};
  if (::stat(path_.c_str(), &old) != 0)
    return errno == ENOENT ? create(0644) : cannot("look at", path_);
  // The bytes may be secret. So at no time may anybody read them who could not read the old ones.
  if (Status status = create(0600); !status.is_ok()) return status;
  // Only root may give files away. For all others the file stays their own.
  const bool given = ::fchown(descriptor_, old.st_uid, old.st_gid) == 0 || errno == EPERM;
  if (given && ::fchmod(descriptor_, old.st_mode & 0777) == 0) return Status::ok();
  return cannot("set the permissions of", partial_);
}

Status PartialFile::overwrite(std::uint64_t at, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = ::pwrite(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(at));
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return cannot("write", partial_);
    bytes.remove_prefix(static_cast<std::size_t>(n));
    at += static_cast<std::uint64_t>(n);
  }
  return Status::ok();
}

Status PartialFile::append(std::string_view bytes) {
  if (Status status = overwrite(size_, bytes); !status.is_ok()) return status;
  size_ += bytes.size();
  if (size_ < synced_size_ + kSyncBytes) return Status::ok();
  synced_size_ = size_;
  // Waits for the step before, and begins this one.
  const int begun =
      ::sync_file_range(descriptor_, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
  // It reports a lost write once, and fsync() would not do so again. Some systems lack the call.
  const bool is_lost = begun != 0 && (errno == EIO || errno == ENOSPC || errno == EDQUOT);
  return is_lost ? cannot("sync", partial_) : Status::ok();
}

Status PartialFile::commit() {
  const bool syncs = kind_ != Kind::kUnsynced;
  if (syncs && ::fsync(descriptor_) != 0) return cannot("sync", partial_);
  // The writing may take long enough for somebody to make a file of either name.
  if (Status status = check_target(); !status.is_ok()) return status;
  if (!has_name(descriptor_, partial_))
    return {Code::kInvalidArgument,
            partial_ + " was removed or replaced while it was written: try again"};
  if (std::rename(partial_.c_str(), path_.c_str()) != 0) return cannot("rename", partial_);
  ::close(std::exchange(descriptor_, -1));
  return syncs ? sync_folder_of(path_) : Status::ok();
}

Status write_file(const std::string& path, std::string_view bytes, PartialFile::Kind kind) {
  PartialFile file(path, kind);
  Status status = file.open();
  if (status.is_ok()) status = file.append(bytes);
  return status.is_ok() ? file.commit() : status;
}

}  // namespace base
