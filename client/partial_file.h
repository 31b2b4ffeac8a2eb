// A file that other programs see only once it is complete. Any thread.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"

namespace client {

/// A file that gets its name only when it is complete and synced. Until then it is called
/// PATH.partial.
class PartialFile {
 public:
  explicit PartialFile(std::string path) : path_(std::move(path)) {}
  /// Removes the file if it was not committed.
  ~PartialFile();
  PartialFile(const PartialFile&) = delete;
  PartialFile& operator=(const PartialFile&) = delete;

  // Errors of all functions: kInvalidArgument, naming the file.
  /// Begins the file, or begins it anew. Refuses to replace what is no regular file: a folder, a
  /// device such as /dev/null, or a link such as /dev/stdout.
  base::Status open();
  base::Status write(std::string_view bytes);
  /// Syncs the file and gives it its name. This replaces an older file of that name.
  base::Status commit();

 private:
  std::string partial() const { return path_ + ".partial"; }
  base::Status failed(const std::string& what) const;

  const std::string path_;
  int descriptor_ = -1;
  std::size_t unsynced_bytes_ = 0;
};

}  // namespace client
