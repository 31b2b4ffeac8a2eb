// Remembers that a new program has failed a scrub before its upgrade was finalized. The member then
// discards its state and gets a sound one, so nothing else would show it after the restart. The
// file DIR/member/DIVERGED has a hash of the program and the reason. All calls block.
#pragma once

#include <string>

#include "base/status.h"

namespace server {

/// Errors: kIo, kDiskFull.
base::Status write_divergence(const std::string& member_directory, const std::string& reason);
/// The reason, if the running program has written it. Otherwise empty.
std::string read_divergence(const std::string& member_directory);

}  // namespace server
