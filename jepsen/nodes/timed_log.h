// Copies what a node prints to standard output, with the run's time before each line:
// "   12.345 text". Any one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include <kj/io.h>

namespace jepsen {

class TimedLog {
 public:
  /// `began_us` is by base::boot_us().
  explicit TimedLog(std::uint64_t began_us);
  /// Copies what is left, and ends the last line.
  ~TimedLog();

  /// The ends of the pipe. The reader is -1 once all writers are closed.
  int writer() const { return writer_; }
  int reader() const { return reader_; }
  void close_writer() { writer_ = nullptr; }
  /// Does not wait. Returns whether there was anything.
  bool pass_on();

 private:
  const std::uint64_t began_us_;
  kj::AutoCloseFd reader_, writer_;
  bool is_within_line_ = false;
};

/// Takes the time off such a line, and returns it in seconds. Nothing if the line has none.
std::optional<double> take_time(std::string_view& line);

}  // namespace jepsen
