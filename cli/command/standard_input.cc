#include "cli/command/standard_input.h"

#include <unistd.h>

#include <cstdio>

namespace client::ctl {

void prompt_for(const std::string& what) {
  if (::isatty(STDIN_FILENO) != 0 && ::isatty(STDERR_FILENO) != 0)
    std::fprintf(stderr, "Type %s; end with ctrl-D on an empty line:\n", what.c_str());
}

base::Result<std::string> read_stdin(std::size_t most, const std::string& what) {
  prompt_for(what);
  std::string bytes;
  char buffer[64 * 1024];
  // On a terminal, a read after the end would wait for more.
  while (!std::feof(stdin) && !std::ferror(stdin)) {
    bytes.append(buffer, std::fread(buffer, 1, sizeof buffer, stdin));
    if (bytes.size() > most)
      return base::Status(base::Code::kTooLarge,
                          what + " on stdin has more than " + std::to_string(most) + " bytes");
  }
  if (std::ferror(stdin))
    return base::Status(base::Code::kInvalidArgument, what + " on stdin cannot be read");
  return bytes;
}

}  // namespace client::ctl
