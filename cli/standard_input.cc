#include "cli/standard_input.h"

#include <cstdio>

namespace client::ctl {

base::Result<std::string> read_stdin(std::size_t most, const std::string& what) {
  std::string bytes;
  char buffer[64 * 1024];
  while (std::size_t got = std::fread(buffer, 1, sizeof buffer, stdin)) {
    bytes.append(buffer, got);
    if (bytes.size() > most)
      return base::Status(base::Code::kTooLarge,
                          what + " on stdin has more than " + std::to_string(most) + " bytes");
  }
  if (std::ferror(stdin))
    return base::Status(base::Code::kInvalidArgument, what + " on stdin cannot be read");
  return bytes;
}

}  // namespace client::ctl
