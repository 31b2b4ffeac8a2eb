// The flag of server/pipeline/ack_flag.h, as the empty file member/ACKS-AHEAD. Any thread.
#pragma once

#include <string>

#include "base/status.h"

namespace server {

/// True also if nobody can tell.
bool has_ack_flag(const std::string& member_directory);
/// Only a raised flag is synced: one that comes back after a crash does no harm.
/// Errors: kIo, kDiskFull.
base::Status store_ack_flag(const std::string& member_directory, bool raised);

}  // namespace server
