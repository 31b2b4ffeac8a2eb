#include "storage/volume/pinned_directory.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <map>
#include <mutex>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "storage/volume/volume_gate.h"

namespace storage {
namespace {

constexpr std::string_view kDescriptors = "/proc/self/fd/";

struct Pins {
  std::mutex mutex;
  std::map<std::string, std::string> given_paths;  // by pinned path
};

/// Never destroyed, since RocksDB's threads may outlive main().
Pins& pins() {
  static auto* const all = new Pins;
  return *all;
}

/// Device and inode, or else the error.
struct Inode {
  int error = 0;
  std::pair<dev_t, ino_t> id{};
};

Inode inode_at(const std::string& path) {
  struct stat found {};
  if (on_volume(path, Io::kMetadata, [&] { return ::stat(path.c_str(), &found); }) != 0)
    return {errno};
  return {0, {found.st_dev, found.st_ino}};
}

}  // namespace

base::Result<std::unique_ptr<PinnedDirectory>> PinnedDirectory::open(
    const std::string& given_path) {
  auto file = File::open(given_path, O_RDONLY | O_DIRECTORY);
  if (!file) return file.status();
  return std::unique_ptr<PinnedDirectory>(new PinnedDirectory(std::move(file).value(), given_path));
}

PinnedDirectory::PinnedDirectory(File file, const std::string& given_path)
    : file_(std::move(file)),
      path_(std::string(kDescriptors) + std::to_string(file_.descriptor())) {
  if (inode_at(path_).error != 0) {
    path_ = given_path;
    return;
  }
  const std::lock_guard lock(pins().mutex);
  const bool is_new = pins().given_paths.emplace(path_, given_path).second;
  CHECK(is_new, "a pin ends before its descriptor is closed");
}

PinnedDirectory::~PinnedDirectory() {
  const std::lock_guard lock(pins().mutex);
  pins().given_paths.erase(path_);
}

std::string with_given_paths(std::string text) {
  for (std::size_t at = 0; (at = text.find(kDescriptors, at)) != std::string::npos;) {
    const std::size_t end = text.find_first_not_of("0123456789", at + kDescriptors.size());
    const std::string pinned = text.substr(at, end - at);
    const std::lock_guard lock(pins().mutex);
    const auto found = pins().given_paths.find(pinned);
    const std::string& shown = found == pins().given_paths.end() ? pinned : found->second;
    text.replace(at, pinned.size(), shown);
    at += shown.size();
  }
  return text;
}

base::Status with_given_paths(const base::Status& status) {
  return {status.code(), with_given_paths(status.detail())};
}

bool is_displaced(const std::string& pinned_path) {
  const Inode given = inode_at(with_given_paths(pinned_path));
  if (given.error != 0) return given.error == ENOENT || given.error == ENOTDIR;
  const Inode pinned = inode_at(pinned_path);
  return pinned.error == 0 && pinned.id != given.id;
}

}  // namespace storage
