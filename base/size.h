// Whole numbers and numbers of bytes as people write them. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"

namespace base {

/// "4096", "100kB", "1.5 GB", "8GiB" or "8Gi" in bytes. Units with an i count in 1024s and the
/// others in 1000s, as in Kubernetes. The case of the letters does not matter. What a fraction
/// leaves of a byte is dropped. Errors: kInvalidArgument, naming the text.
Result<std::uint64_t> parse_size(std::string_view text);

/// "40.0 MiB".
std::string format_mebibytes(std::uint64_t bytes);

/// Prepares the value of a flag for CLI11, which would read 010 as 8, and both -1 and a number that
/// is too large as the largest that there is. Returns what is wrong; empty: nothing.
std::string tidy_unsigned(std::string& text);

}  // namespace base
