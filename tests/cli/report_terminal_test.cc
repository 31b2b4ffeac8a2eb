// What print() lets through depends on who reads it.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <cstdlib>

#include "cli/command/report.h"

namespace client::ctl {
namespace {

/// What arrives at `from` of a value that is printed to `to`. Closes both.
std::string value_through(int to, int from) {
  std::FILE* file = ::fdopen(to, "w");
  EXPECT_EQ(print(file, "é\x1b[2J\xff.", kExitOk), kExitOk);
  std::string arrived;
  for (char byte = 0; byte != '.' && ::read(from, &byte, 1) == 1;) arrived += byte;
  EXPECT_EQ(std::fclose(file), 0);
  ::close(from);
  return arrived;
}

TEST(PrintedValue, IsExactInAPipe) {
  std::array<int, 2> ends{};
  ASSERT_EQ(::pipe(ends.data()), 0);
  EXPECT_EQ(value_through(ends[1], ends[0]), "é\x1b[2J\xff.");
}

TEST(PrintedValue, IsNotObeyedByATerminal) {
  const int screen = ::posix_openpt(O_RDWR | O_NOCTTY);
  ASSERT_EQ(::unlockpt(screen), 0);
  const int terminal = ::open(::ptsname(screen), O_WRONLY | O_NOCTTY);
  ASSERT_GE(terminal, 0);
  EXPECT_EQ(value_through(terminal, screen), "é\\x1b[2J\\xff.");
}

}  // namespace
}  // namespace client::ctl
