#include "storage/volume/files.h"
#include "storage/volume/volume_gate.h"

#include <system_error>

#include <cstdio>

#include <fcntl.h>
#include <mntent.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "storage/volume/pinned_directory.h"

namespace storage {

using base::Code;
using base::Status;

Status file_error(std::string_view what, const std::string& path, int error_number) {
  const bool full = error_number == ENOSPC || error_number == EDQUOT;
  return {full ? Code::kDiskFull : Code::kIo,
          with_given_paths("cannot " + std::string(what) + " " + path + ": ") +
              std::strerror(error_number)};
}

File& File::operator=(File&& other) noexcept {
  if (this != &other) {
    if (descriptor_ >= 0) on_volume(gate_, Io::kMetadata, [&] { return ::close(descriptor_); });
    descriptor_ = other.release();
    gate_ = std::move(other.gate_);
  }
  return *this;
}

File::~File() {
  if (descriptor_ >= 0) on_volume(gate_, Io::kMetadata, [&] { return ::close(descriptor_); });
}

int File::release() {
  return std::exchange(descriptor_, -1);
}

base::Result<File> File::open(const std::string& path, int flags, unsigned mode) {
  const int descriptor =
      on_volume(path, Io::kMetadata, [&] { return ::open(path.c_str(), flags | O_CLOEXEC, mode); });
  if (descriptor < 0) return file_error("open", path, errno);
  return File(descriptor, VolumeGate::of(path));
}

base::Result<std::optional<std::string>> read_file(const std::string& path) {
  const auto gate = VolumeGate::of(path);
  const auto open = [&] {
    return on_volume(gate, Io::kMetadata,
                     [&] { return ::open(path.c_str(), O_RDONLY | O_CLOEXEC); });
  };
  int descriptor = open();
  // A start draws grave conclusions from a missing file.
  if (descriptor < 0 && errno == ENOENT) descriptor = open();
  const File file(descriptor, gate);
  if (file.descriptor() < 0) {
    if (errno == ENOENT) return std::optional<std::string>();
    return file_error("open", path, errno);
  }
  std::string bytes;
  char buffer[1 << 16];
  while (true) {
    const ssize_t n = on_volume(gate, Io::kRead,
                                [&] { return ::read(file.descriptor(), buffer, sizeof buffer); });
    if (n == 0) return std::optional(std::move(bytes));
    if (n > 0) bytes.append(buffer, static_cast<std::size_t>(n));
    if (n < 0 && errno != EINTR) return file_error("read", path, errno);
  }
}

Status write_at(const File& file, const std::string& path, std::string_view bytes,
                std::uint64_t offset) {
  while (!bytes.empty()) {
    const ssize_t n = on_volume(file.gate(), Io::kWrite, [&] {
      return ::pwrite(file.descriptor(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
    });
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return file_error("write", path, errno);
    bytes.remove_prefix(static_cast<std::size_t>(n));
    offset += static_cast<std::uint64_t>(n);
  }
  return Status::ok();
}

Status replace_file(const std::string& path, std::string_view bytes) {
  const std::string temporary = path + ".tmp";
  auto file = File::open(temporary, O_WRONLY | O_CREAT | O_TRUNC);
  if (!file) return file.status();
  if (Status status = write_at(file.value(), temporary, bytes, 0); !status.is_ok()) return status;
  if (on_volume(path, Io::kSync, [&] { return ::fsync(file->descriptor()); }) != 0)
    return file_error("sync", temporary, errno);
  if (on_volume(path, Io::kMetadata, [&] { return ::rename(temporary.c_str(), path.c_str()); }) !=
      0)
    return file_error("rename", temporary, errno);
  return sync_directory(std::filesystem::path(path).parent_path());
}

Status sync_directory(const std::string& path) {
  auto directory = File::open(path.empty() ? "." : path, O_RDONLY | O_DIRECTORY);
  if (!directory) return directory.status();
  if (on_volume(path, Io::kSync, [&] { return ::fsync(directory->descriptor()); }) != 0)
    return file_error("sync", path, errno);
  return Status::ok();
}

Status make_directory(const std::string& path) {
  if (on_volume(path, Io::kMetadata, [&] { return ::mkdir(path.c_str(), 0700); }) != 0) {
    if (errno == EEXIST) return Status::ok();
    return file_error("make the directory", path, errno);
  }
  return sync_directory(std::filesystem::path(path).parent_path());
}

namespace {

/// The type of the file system that holds `directory`, such as "nfs4", and where it is mounted.
std::string file_system_of(const std::string& directory) {
  std::error_code error;
  const std::string path = std::filesystem::canonical(directory, error).string() + "/";
  std::string type = "unknown", place;
  FILE* mounts = ::setmntent("/proc/self/mounts", "r");
  if (mounts == nullptr) return type;
  while (const mntent* each = ::getmntent(mounts)) {
    std::string root = each->mnt_dir;
    if (root.back() != '/') root += '/';
    if (!path.starts_with(root) || root.size() < place.size()) continue;
    place = root;
    type = each->mnt_type;
  }
  ::endmntent(mounts);
  return type + ", mounted at " + place;
}

std::string cannot_exchange(const std::string& directory) {
  return "the file system of " + directory + " (" + file_system_of(directory) +
         ") cannot exchange two directories in one step, which a snapshot needs: put the data "
         "directory on ext4, XFS, Btrfs, or OpenZFS 2.2 or later";
}

/// These two return 0, or the number of the error.
int try_rmdir(const std::string& path) {
  return ::rmdir(path.c_str()) != 0 ? errno : 0;
}
int try_exchange(const std::string& one, const std::string& other) {
  const int failed = on_volume(one, Io::kMetadata, [&] {
    return ::renameat2(AT_FDCWD, one.c_str(), AT_FDCWD, other.c_str(), RENAME_EXCHANGE);
  });
  return failed != 0 ? errno : 0;
}

}  // namespace

base::Status exchange_directories(const std::string& one, const std::string& other) {
  const std::string parent = std::filesystem::path(one).parent_path();
  const int error_number = try_exchange(one, other);
  // Only a plain rename minds what the other directory holds.
  if (error_number == ENOTEMPTY) return {Code::kIo, cannot_exchange(parent)};
  if (error_number != 0) return file_error("exchange with " + other, one, error_number);
  return sync_directory(parent);
}

base::Result<std::string> check_exchange(const std::string& directory) {
  const std::string one = directory + "/exchange.one", other = directory + "/exchange.other";
  for (const std::string& each : {one, other}) {
    if (::mkdir(each.c_str(), 0700) != 0 && errno != EEXIST) {
      return file_error("make the directory", each, errno);
    }
    try_rmdir(each + "/mark");  // of a process that was killed here
  }
  // A full volume is tried without the mark.
  on_volume(one, Io::kMetadata, [&] { return ::mkdir((one + "/mark").c_str(), 0700); });
  const int error_number = try_exchange(one, other);
  // Unlike a stat, a removal is not answered from the kernel's cache of names.
  const bool has_stayed = try_rmdir(one + "/mark") == 0;
  try_rmdir(other + "/mark");
  bool is_lost = false;
  for (const std::string& each : {one, other})
    if (try_rmdir(each) == ENOENT) is_lost = true;
  if (error_number == 0) return has_stayed || is_lost ? cannot_exchange(directory) : std::string();
  if (error_number != EINVAL && error_number != ENOSYS) {
    return file_error("exchange with " + other, one, error_number);
  }
  return Status(Code::kUnsupported, cannot_exchange(directory));
}

base::Status remove_file(const std::string& path) {
  const int failed = on_volume(path, Io::kMetadata, [&] { return ::unlink(path.c_str()); });
  return failed != 0 && errno != ENOENT ? file_error("remove", path, errno) : Status::ok();
}

/// File by file: as one call, the removal of a large state would look like a disk that hangs.
base::Status remove_directory(const std::string& path) {
  std::error_code error;
  std::vector<std::string> children;
  on_volume(path, Io::kMetadata, [&] {
    if (std::filesystem::is_symlink(path, error)) return;
    for (std::filesystem::directory_iterator at(path, error), end; !error && at != end;
         at.increment(error))
      children.push_back(at->path());
  });
  for (const std::string& child : children) (void)remove_file(child);
  on_volume(path, Io::kMetadata, [&] { std::filesystem::remove_all(path, error); });
  return error ? file_error("remove", path, error.value()) : base::Status::ok();
}

}  // namespace storage
