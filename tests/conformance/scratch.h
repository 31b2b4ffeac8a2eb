// ScratchDirectory: a new directory for a test, removed at its end. It is in memory if the system
// has such a file system, since tests open hundreds of databases. That loses nothing: killing a
// process needs no real disk.
#pragma once

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <string>

#include "base/check.h"

namespace conformance {

class ScratchDirectory {
 public:
  ScratchDirectory() {
    const std::filesystem::path memory = "/dev/shm";
    // Docker gives 64 MiB. On so small a volume, the databases have other sizes.
    constexpr std::uintmax_t kRoomBytes = 1 << 30;
    const bool use_memory = std::getenv("TMPDIR") == nullptr &&
                            ::access(memory.c_str(), W_OK | X_OK) == 0 &&
                            std::filesystem::space(memory).available >= kRoomBytes;
    const auto parent = use_memory ? memory : std::filesystem::temp_directory_path();
    std::string pattern = parent / "holdfast-test-XXXXXX";
    CHECK(::mkdtemp(pattern.data()) != nullptr, "cannot make a scratch directory");
    path_ = pattern;
  }
  ~ScratchDirectory() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

}  // namespace conformance
