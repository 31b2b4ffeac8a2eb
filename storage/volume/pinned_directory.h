// A path can come to name another directory while a member runs: a volume is mounted late, or a
// folder is renamed. RocksDB would then delete the tables there as obsolete. So a member reaches
// all its files through a descriptor. RocksDB takes only paths, so that is /proc/self/fd/N. Any
// thread.
#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "storage/volume/files.h"

namespace storage {

class PinnedDirectory {
 public:
  /// Errors: kIo.
  static base::Result<std::unique_ptr<PinnedDirectory>> open(const std::string& given_path);
  ~PinnedDirectory();
  PinnedDirectory(const PinnedDirectory&) = delete;
  PinnedDirectory& operator=(const PinnedDirectory&) = delete;

  /// Names this directory while this object lives. Without /proc it is the given path.
  const std::string& path() const { return path_; }

 private:
  PinnedDirectory(File file, const std::string& given_path);

  const File file_;
  std::string path_;
};

/// Replaces the path() of each pinned directory by its given path, for messages and lookups.
std::string with_given_paths(std::string text);
base::Status with_given_paths(const base::Status& status);

/// Whether the given path of a pinned directory surely names another one by now, or none. An I/O
/// error proves nothing.
bool is_displaced(const std::string& pinned_path);

}  // namespace storage
