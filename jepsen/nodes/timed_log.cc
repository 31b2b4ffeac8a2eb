#include "jepsen/nodes/timed_log.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <string>

#include <kj/debug.h>

#include "base/clock.h"

namespace jepsen {

TimedLog::TimedLog(std::uint64_t began_us) : began_us_(began_us) {
  std::array<int, 2> ends{};
  KJ_SYSCALL(pipe2(ends.data(), O_CLOEXEC));
  reader_ = kj::AutoCloseFd(ends[0]), writer_ = kj::AutoCloseFd(ends[1]);
  fcntl(reader_, F_SETFL, O_NONBLOCK);
}

TimedLog::~TimedLog() {
  while (pass_on()) continue;
  if (is_within_line_) std::putchar('\n');
}

bool TimedLog::pass_on() {
  std::array<char, 1 << 16> bytes;
  const ssize_t size = read(reader_, bytes.data(), bytes.size());
  if (size == 0) reader_ = nullptr;
  if (size <= 0) return false;
  const double at_s = static_cast<double>(base::boot_us() - began_us_) / 1e6;
  std::array<char, 32> time{};
  std::snprintf(time.data(), time.size(), "%9.3f ", at_s);
  std::string timed;
  for (std::string_view left(bytes.data(), static_cast<std::size_t>(size)); !left.empty();) {
    const std::string_view line = left.substr(0, std::min(left.find('\n'), left.size()) + 1);
    if (!is_within_line_) timed += time.data();
    timed += line;
    is_within_line_ = !line.ends_with('\n');
    left.remove_prefix(line.size());
  }
  std::fwrite(timed.data(), 1, timed.size(), stdout);
  std::fflush(stdout);
  return true;
}

std::optional<double> take_time(std::string_view& line) {
  const std::size_t begin = line.find_first_not_of(' '), end = line.find(' ', begin);
  double at_s = 0;
  if (end == std::string_view::npos ||
      std::from_chars(line.data() + begin, line.data() + end, at_s).ptr != line.data() + end)
    return std::nullopt;
  line.remove_prefix(end + 1);
  return at_s;
}

}  // namespace jepsen
