// Writes log lines to stderr. The caller never waits, because a thread of spdlog writes the lines:
// a full pipe must not hold up a member. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <variant>

#include "base/fault_switch.h"

namespace server {

enum class LogLevel : std::uint8_t { kTrace, kDebug, kInfo, kWarn, kError };
enum class LogFormat : std::uint8_t { kConsole, kJson };

std::string_view name_of(LogLevel level);

/// One field of a log line. The name is in kebab-case. The value is never data of a client.
struct LogField {
  std::string_view name;
  std::variant<std::string, std::uint64_t, bool> value;
};

/// Formats a line, without the line break. `wall_ms` is in milliseconds since 1970. The JSON form
/// is one object with level, ts (UTC), node, msg and the fields. Bytes that are not printable ASCII
/// are escaped, so that a line is always one line of valid JSON. The console form leaves out fields
/// with an empty text.
std::string format_line(LogFormat format, LogLevel level, std::uint64_t wall_ms,
                        std::string_view node, std::string_view message,
                        std::initializer_list<LogField> fields);

/// Whether `fd` leads to journald. `journal_stream`: the variable JOURNAL_STREAM, or null.
bool is_journal(int fd, const char* journal_stream);

struct LogOptions {
  std::string node;
  LogFormat format = LogFormat::kConsole;
  LogLevel level = LogLevel::kInfo;
  int fd = 2;
  std::size_t queue_lines = 4096;
  /// An injected fault: while it is on, `fd` takes nothing, as if nobody read it. Outlives the
  /// sink.
  base::FaultSwitch* blocked = nullptr;
  /// How many lines with the same message are written; more are only counted.
  std::uint32_t repeats_per_second = 10;
  bool priorities = false;  // each line begins with its syslog priority, which journald takes off
};

/// Invariants:
/// - write() never waits for the reader of `fd`. If too many lines are waiting, the oldest are
///   dropped and counted;
/// - the destructor waits for at most 200 ms if nobody reads `fd`.
class LogSink {
 public:
  /// Lines with this message are never left out as repeats.
  static constexpr std::string_view kAudit = "audit";

  explicit LogSink(LogOptions options);
  ~LogSink();
  LogSink(const LogSink&) = delete;
  LogSink& operator=(const LogSink&) = delete;

  /// Any thread. `message` is a fixed text, so that lines that say the same can be counted
  /// (repeats_per_second).
  void write(LogLevel level, std::string_view message, std::initializer_list<LogField> fields = {});
  /// Waits until all lines so far were written or dropped, but for `timeout_ms` at most. For a
  /// process that is about to end without the destructor.
  void wait_until_written(std::uint32_t timeout_ms) const;
  bool enabled(LogLevel level) const { return level >= level_; }
  /// Lines that were dropped because the reader was slow, or the write failed.
  std::uint64_t dropped() const;
  /// Lines that were left out as repeats.
  std::uint64_t suppressed() const;

 private:
  class Impl;
  const LogLevel level_;
  std::unique_ptr<Impl> impl_;
};

}  // namespace server
