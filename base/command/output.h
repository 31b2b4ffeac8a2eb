// The last step of each program's main().
#pragma once

#include <cstdio>

namespace base {

/// Turns exit code 0 into 1 if some of the standard output was lost, as on a full disk.
inline int flush_output(const char* program, int exit_code) {
  if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return exit_code;
  (void)std::fprintf(stderr, "%s: the output cannot be written\n", program);
  return exit_code == 0 ? 1 : exit_code;
}

}  // namespace base
