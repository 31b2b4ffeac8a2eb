// The Unix socket through which the playground's commands talk to its supervisor. Each connection
// carries one request and one answer, of one line each.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/status.h"

namespace client::ctl::playground {

/// How long the supervisor may take for requests that it answers at once, and for orders that it
/// must carry out.
inline constexpr int kAnswerSeconds = 5, kOrderSeconds = 120;

/// Sends a line, waits for at most `seconds`, and returns the answer. Errors: kUnavailable if
/// nobody listens or answers; otherwise the error with which the supervisor refused.
base::Result<std::string> request(const std::string& directory, const std::string& line,
                                  int seconds = kAnswerSeconds);

/// A request that waits for its answer. Invariant: the connection stays open as long as this object
/// exists.
class Request {
 public:
  Request(int fd, std::string line) : line_(std::move(line)), fd_(fd) {}
  Request(Request&& other) noexcept;
  Request& operator=(Request&&) = delete;
  ~Request();
  const std::string& line() const { return line_; }
  void answer(const base::Result<std::string>& answer) const;

 private:
  const std::string line_;
  int fd_;
};

/// The supervisor's end of the socket.
class ControlSocket {
 public:
  /// Replaces a socket that a dead supervisor left behind. Requires: the directory's lock is held.
  /// Errors: kIo.
  static base::Result<ControlSocket> listen(const std::string& directory);
  ControlSocket(ControlSocket&& other) noexcept;
  ControlSocket& operator=(ControlSocket&&) = delete;
  ~ControlSocket();
  /// Returns the next request, if there is one. A connection that sends nothing for a second is
  /// closed.
  std::optional<Request> take() const;

 private:
  explicit ControlSocket(int fd) : fd_(fd) {}
  int fd_;
};

}  // namespace client::ctl::playground
