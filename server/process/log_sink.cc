// See log_sink.h. The caller's thread formats the line. spdlog has the bounded queue, and the
// thread that writes.
#include "server/process/log_sink.h"

#include <poll.h>
#include <spdlog/async.h>
#include <spdlog/async_logger.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <mutex>
#include <unordered_map>

#include "base/clock.h"
#include "base/duration.h"
#include "base/text.h"

namespace server {
namespace {

constexpr std::size_t kPipeBuffer = 4096;  // after POLLOUT a pipe has room for so many bytes
constexpr int kLastWaitMs = 200;
/// Messages are fixed texts, so there are fewer than this. If somebody writes figures into a
/// message all the same, the memory stays bounded.
constexpr std::size_t kMaxRepeatKeys = 256;

/// Writes whole lines. It waits while `fd` is full, until hurry() is called: then it waits once
/// more for kLastWaitMs, and drops what is left.
class FdSink : public spdlog::sinks::base_sink<std::mutex> {
 public:
  FdSink(int fd, base::FaultSwitch* blocked) : fd_(fd), blocked_(blocked) {}
  void hurry() { hurried_.store(true, std::memory_order_relaxed); }
  std::uint64_t dropped() const { return dropped_.load(std::memory_order_relaxed); }
  /// How many lines were written or dropped here.
  std::uint64_t done() const { return done_.load(std::memory_order_relaxed); }

 protected:
  void sink_it_(const spdlog::details::log_msg& message) override {
    write_line(message);
    done_.fetch_add(1, std::memory_order_relaxed);
  }
  void flush_() override {}

 private:
  void write_line(const spdlog::details::log_msg& message) {
    std::string line(message.payload.data(), message.payload.size());
    line += '\n';
    for (std::size_t done = 0; done < line.size();) {
      if (!wait_for_room()) {
        dropped_.fetch_add(1, std::memory_order_relaxed);
        return;
      }
      const auto wrote =
          ::write(fd_, line.data() + done, std::min(kPipeBuffer, line.size() - done));
      // This is the log, so the error cannot be logged.
      if (wrote < 0 && errno != EINTR && errno != EAGAIN) {
        dropped_.fetch_add(1, std::memory_order_relaxed);
        return;
      }
      if (wrote > 0) done += static_cast<std::size_t>(wrote);
    }
  }

  /// Waits until `fd` takes something. Every 20 ms it looks whether hurry() was called and whether
  /// the fault has ended, since neither wakes it. Returns false if there is no room after hurry().
  bool wait_for_room() {
    for (;;) {
      const bool last = hurried_.load(std::memory_order_relaxed);
      const bool blocked = blocked_ != nullptr && blocked_->on();
      if (blocked) blocked_->hit();
      pollfd waiting{blocked ? -1 : fd_, POLLOUT, 0};
      if (::poll(&waiting, 1, last ? (patient_ ? kLastWaitMs : 0) : 20) > 0) return true;
      if (last) {
        patient_ = false;
        return false;
      }
    }
  }

  const int fd_;
  base::FaultSwitch* const blocked_;
  std::atomic<bool> hurried_{false};
  std::atomic<std::uint64_t> dropped_{0}, done_{0};
  bool patient_ = true;  // whether the last wait is still to come; writing thread only
};

spdlog::level::level_enum to_spdlog(LogLevel level) {
  return static_cast<spdlog::level::level_enum>(level);
}

/// Any text becomes valid JSON on one line, which a terminal does not obey.
void append_escaped(std::string& out, std::string_view text) {
  std::string quoted;
  for (const char character : text) {
    if (character == '"' || character == '\\') quoted += '\\';
    quoted += character;
  }
  out += base::printable_json(quoted);
}

void append_quoted(std::string& out, std::string_view text) {
  out += '"';
  append_escaped(out, text);
  out += '"';
}

void append_value(std::string& out, const LogField& field) {
  if (const auto* text = std::get_if<std::string>(&field.value)) {
    append_quoted(out, *text);
  } else if (const auto* number = std::get_if<std::uint64_t>(&field.value)) {
    out += std::to_string(*number);
  } else {
    out += std::get<bool>(field.value) ? "true" : "false";
  }
}

}  // namespace

std::string_view name_of(LogLevel level) {
  static constexpr std::string_view kNames[] = {"trace", "debug", "info", "warn", "error"};
  return kNames[static_cast<std::size_t>(level)];
}

std::string format_line(LogFormat format, LogLevel level, std::uint64_t wall_ms,
                        std::string_view node, std::string_view message,
                        std::initializer_list<LogField> fields) {
  std::string line;
  if (format == LogFormat::kJson) {
    line += "{\"level\":\"";
    line += name_of(level);
    line += "\",\"ts\":\"" + base::format_moment(wall_ms) + "\",\"node\":";
    append_quoted(line, node);
    line += ",\"msg\":";
    append_quoted(line, message);
    for (const auto& field : fields) {
      line += ',';
      append_quoted(line, field.name);
      line += ':';
      append_value(line, field);
    }
    return line += '}';
  }
  line += base::format_moment(wall_ms);
  line += ' ';
  line += name_of(level);
  line += ' ';
  append_escaped(line, node);
  line += ": ";
  append_escaped(line, message);
  for (const auto& field : fields) {
    const auto* text = std::get_if<std::string>(&field.value);
    if (text != nullptr && text->empty()) continue;
    line += ' ';
    line += field.name;
    line += '=';
    append_value(line, field);
  }
  return line;
}

bool is_journal(int fd, const char* journal_stream) {
  struct stat file {};
  return journal_stream != nullptr && ::fstat(fd, &file) == 0 &&
         std::to_string(file.st_dev) + ":" + std::to_string(file.st_ino) == journal_stream;
}

class LogSink::Impl {
 public:
  explicit Impl(LogOptions options)
      : options_(std::move(options)),
        sink_(std::make_shared<FdSink>(options_.fd, options_.blocked)),
        pool_(std::make_shared<spdlog::details::thread_pool>(options_.queue_lines, 1)),
        logger_(std::make_shared<spdlog::async_logger>(
            "holdfast", sink_, pool_, spdlog::async_overflow_policy::overrun_oldest)) {
    logger_->set_level(to_spdlog(options_.level));
  }
  ~Impl() {
    sink_->hurry();
    pool_.reset();  // its thread writes the lines that are left, or drops them, and ends
  }

  void write(LogLevel level, std::string_view message, std::initializer_list<LogField> fields) {
    if (!admit(message)) return;
    queued_.fetch_add(1, std::memory_order_relaxed);
    static constexpr std::string_view kPriorities[] = {"<7>", "<7>", "<6>", "<4>", "<3>"};
    std::string line =
        format_line(options_.format, level, base::wall_ms(), options_.node, message, fields);
    if (options_.priorities) line.insert(0, kPriorities[static_cast<std::size_t>(level)]);
    logger_->log(to_spdlog(level), spdlog::string_view_t(line));
  }
  void wait_until_written(std::uint32_t timeout_ms) const {
    const std::uint64_t end_ms = base::boot_ms() + timeout_ms;
    const std::uint64_t lines = queued_.load(std::memory_order_relaxed);
    while (sink_->done() + pool_->overrun_counter() < lines && base::boot_ms() < end_ms) {
      (void)::poll(nullptr, 0, 1);
    }
  }
  std::uint64_t dropped() const { return pool_->overrun_counter() + sink_->dropped(); }
  std::uint64_t suppressed() const { return suppressed_.load(std::memory_order_relaxed); }

 private:
  struct Repeats {
    std::uint64_t since_ms = 0;
    std::uint32_t count = 0;
  };

  // Whether to write this line. Of one message, only `repeats_per_second` lines are written in a
  // second.
  bool admit(std::string_view message) {
    if (message == kAudit) return true;
    const std::uint64_t now = base::boot_ms();
    std::lock_guard lock(mutex_);
    if (repeats_.size() >= kMaxRepeatKeys) repeats_.clear();
    Repeats& repeats = repeats_[std::string(message)];
    if (now - repeats.since_ms >= 1000) repeats = {now, 0};
    if (++repeats.count <= options_.repeats_per_second) return true;
    suppressed_.fetch_add(1, std::memory_order_relaxed);
    return false;
  }

  const LogOptions options_;
  std::shared_ptr<FdSink> sink_;
  std::shared_ptr<spdlog::details::thread_pool> pool_;
  std::shared_ptr<spdlog::async_logger> logger_;
  std::atomic<std::uint64_t> suppressed_{0}, queued_{0};
  std::mutex mutex_;
  std::unordered_map<std::string, Repeats> repeats_;  // guarded by mutex_
};

LogSink::LogSink(LogOptions options)
    : level_(options.level), impl_(std::make_unique<Impl>(std::move(options))) {}
LogSink::~LogSink() = default;

void LogSink::write(LogLevel level, std::string_view message,
                    std::initializer_list<LogField> fields) {
  if (enabled(level)) impl_->write(level, message, fields);
}
void LogSink::wait_until_written(std::uint32_t timeout_ms) const {
  impl_->wait_until_written(timeout_ms);
}
std::uint64_t LogSink::dropped() const {
  return impl_->dropped();
}
std::uint64_t LogSink::suppressed() const {
  return impl_->suppressed();
}

}  // namespace server
