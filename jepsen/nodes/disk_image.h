// A copy of a node's directory, to which a power loss takes it back. Any thread.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "base/status.h"

namespace jepsen {

bool has_file(const std::filesystem::path& folder);

class DiskImage {
 public:
  explicit DiskImage(const std::string& folder) : folder_(folder), copy_(folder + ".image") {}

  /// The command that makes the copy, while nothing writes to the folder.
  std::vector<std::string> command() const { return {"cp", "-a", folder_ / ".", copy_}; }
  /// Lets the copy have these files themselves, and so all that is still written to them. Returns
  /// the names of those that are in the folder.
  base::Result<std::vector<std::string>> share(
      const std::vector<std::filesystem::path>& files) const;

  /// Puts the copy in the place of the folder. Returns how many bytes of its files were new or
  /// different. Zeros beyond the old end of a file do not count, since stores reserve space so.
  base::Result<std::uint64_t> restore() const;

 private:
  std::filesystem::path folder_, copy_;
};

}  // namespace jepsen
