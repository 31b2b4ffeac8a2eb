// A file that a command makes: it is there whole, or not at all. Blocks.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "storage/files.h"

namespace server {

/// It is written as PATH.partial, with mode 0600, and removed unless commit() succeeds.
class OutputFile {
 public:
  /// Errors: kInvalidArgument: PATH exists; kLocked: another command writes it; kIo.
  static base::Result<std::unique_ptr<OutputFile>> create(const std::string& path);
  ~OutputFile();
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;

  // Errors: kIo, kDiskFull.
  base::Status append(std::string_view bytes);
  base::Status overwrite(std::uint64_t at, std::string_view bytes);
  base::Status commit();

  std::uint64_t size() const { return size_; }
  const std::string& partial_path() const { return partial_; }
  /// A place for a folder that goes with this object. It is beside the file, where there is room.
  std::string scratch_path() const { return partial_ + "-rows"; }

 private:
  OutputFile(const std::string& path, storage::File file)
      : path_(path), partial_(path + ".partial"), file_(std::move(file)) {}

  const std::string path_, partial_;
  const storage::File file_;
  std::uint64_t size_ = 0;
  bool is_committed_ = false;
};

}  // namespace server
