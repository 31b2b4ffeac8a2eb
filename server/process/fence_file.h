// The file FENCED of a data directory. It says that a newer generation has fenced this member
// (server/replica/generation_fence.h). Without it, old members that restart before the recovered
// one would elect a leader and take writes. An operator deletes it to take a recovery back. Blocks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/status.h"

namespace server {

struct FenceMark {
  std::uint64_t generation = 0;
  std::string by;  // such as "n3 at host:7401"
};

/// Durable when it returns. Errors: kIo, kDiskFull.
base::Status store_fence(const std::string& member_directory, const FenceMark& mark);
/// A file with any other content fences, too. Errors: kIo.
base::Result<std::optional<FenceMark>> read_fence(const std::string& member_directory);

}  // namespace server
