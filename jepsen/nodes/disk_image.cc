#include "jepsen/nodes/disk_image.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <functional>
#include <numeric>

#include <kj/io.h>

namespace jepsen {
namespace {

/// Their paths are relative. Symbolic links are not followed.
std::vector<std::filesystem::path> files_below(const std::filesystem::path& folder) {
  std::vector<std::filesystem::path> files;
  std::error_code error, gone;
  for (std::filesystem::recursive_directory_iterator at(folder, error), end; at != end;
       at.increment(error)) {
    if (is_regular_file(at->symlink_status(gone)))
      files.push_back(at->path().lexically_relative(folder));
  }
  return files;
}

/// Skips the holes of the newer file.
std::uint64_t changed_bytes(const std::filesystem::path& now, const std::filesystem::path& then) {
  const kj::AutoCloseFd newer(open(now.c_str(), O_RDONLY | O_CLOEXEC)),
      older(open(then.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  std::array<char, 1 << 16> is, was;
  std::uint64_t count = 0;
  ssize_t size = 0;
  for (off_t at = 0; (at = lseek(newer, at, SEEK_DATA)) >= 0; at += size) {
    size = pread(newer, is.data(), is.size(), at);
    if (size <= 0) break;
    const ssize_t old = std::clamp<ssize_t>(pread(older, was.data(), was.size(), at), 0, size);
    std::fill(was.begin() + old, was.begin() + size, 0);
    if (!std::equal(is.begin(), is.begin() + size, was.begin()))
      count = std::inner_product(is.begin(), is.begin() + size, was.begin(), count, std::plus(),
                                 std::not_equal_to());
  }
  return count;
}

}  // namespace

bool has_file(const std::filesystem::path& folder) {
  return !files_below(folder).empty();
}

base::Result<std::vector<std::string>> DiskImage::share(
    const std::vector<std::filesystem::path>& files) const {
  std::vector<std::string> names;
  for (const auto& name : files_below(folder_)) {
    std::error_code error, gone;
    const auto is_it = [&](const auto& file) { return equivalent(file, folder_ / name, gone); };
    if (std::ranges::none_of(files, is_it)) continue;
    if (remove(copy_ / name, error)) create_hard_link(folder_ / name, copy_ / name, error);
    if (error)
      return base::Status(base::Code::kIo, (copy_ / name).string() + ": " + error.message());
    names.push_back(name);
  }
  return names;
}

base::Result<std::uint64_t> DiskImage::restore() const {
  std::uint64_t bytes = 0;
  for (const auto& name : files_below(folder_))
    bytes += changed_bytes(folder_ / name, copy_ / name);
  std::error_code error;
  remove_all(folder_, error);
  if (!error) rename(copy_, folder_, error);
  if (error) return base::Status(base::Code::kIo, folder_.string() + ": " + error.message());
  return bytes;
}

}  // namespace jepsen
