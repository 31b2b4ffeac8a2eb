// Writes the history of a run while it goes on, one line for each event. Each line leaves this
// process at once, so that it is not lost if the process dies. Loop thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "jepsen/history/event.h"

namespace jepsen {

class Recorder {
 public:
  /// Errors: kIo, naming the file.
  static base::Result<Recorder> open(const std::string& path);
  Recorder(Recorder&& other) noexcept;
  Recorder& operator=(Recorder&&) = delete;
  ~Recorder();

  /// Writes the event, with the time if it has none. Returns its place in the history. After a
  /// failure nothing more is written, because a history with a gap proves nothing.
  std::uint64_t record(Event event);
  /// Writes an event that is not of a client.
  std::uint64_t note(std::string actor, std::string f, Value value, std::string node = "");
  /// The time since the file was opened, by the monotonic clock.
  std::uint64_t now_ns() const;
  const base::Status& status() const { return status_; }

 private:
  explicit Recorder(int fd);
  int fd_;
  std::uint64_t start_ns_;
  std::uint64_t index_ = 0;
  base::Status status_;
};

}  // namespace jepsen
