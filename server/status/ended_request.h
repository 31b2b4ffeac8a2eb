// What the pipeline tells of each call for the metrics and the traces. Plain data.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"

namespace server {

/// A request that has its outcome. Times are in microseconds on the boot-time clock.
struct EndedRequest {
  std::uint64_t trace = 0;  // the id that the client gave it; 0: none
  std::string_view kind;    // "write" for all that can change something, or "read"
  std::uint64_t began_us = 0, ended_us = 0;
  base::Status status;
  base::Term term;
  base::Index index;  // of its log entry; zero: it has none
};

}  // namespace server
