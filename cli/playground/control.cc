#include "cli/playground/control.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string_view>
#include <utility>

namespace client::ctl::playground {
namespace {

constexpr std::size_t kLineBytes = 1 << 20;

/// The address of the socket in `directory`. The path of the directory may be longer than
/// sockaddr_un allows, so the address goes through an open descriptor of the directory.
class Address {
 public:
  explicit Address(const std::string& directory)
      : fd_(open(directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)) {
    address_.sun_family = AF_UNIX;
    std::snprintf(address_.sun_path, sizeof address_.sun_path, "/proc/self/fd/%d/control.sock",
                  fd_);
  }
  ~Address() {
    if (fd_ >= 0) close(fd_);
  }
  Address(const Address&) = delete;
  Address& operator=(const Address&) = delete;
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&address_); }
  static constexpr socklen_t kSize = sizeof(sockaddr_un);

 private:
  int fd_;
  sockaddr_un address_{};
};

void set_timeout(int fd, int seconds) {
  const timeval timeout{seconds, 0};
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
}

bool send_all(int fd, std::string_view text) {
  while (!text.empty()) {
    const ssize_t sent = send(fd, text.data(), text.size(), MSG_NOSIGNAL);
    if (sent <= 0) return false;
    text.remove_prefix(static_cast<std::size_t>(sent));
  }
  return true;
}

/// Reads up to the end of the line, which is cut off. Returns false after an error or a timeout, or
/// if the line is too long.
bool receive_line(int fd, std::string* line) {
  char buffer[4096];
  line->clear();
  while (line->size() < kLineBytes) {
    const ssize_t got = recv(fd, buffer, sizeof buffer, 0);
    if (got <= 0) return false;
    line->append(buffer, static_cast<std::size_t>(got));
    if (line->back() == '\n') {
      line->pop_back();
      return true;
    }
  }
  return false;
}

struct Descriptor {
  int fd;
  ~Descriptor() {
    if (fd >= 0) close(fd);
  }
};

}  // namespace

base::Result<std::string> request(const std::string& directory, const std::string& line,
                                  int seconds) {
  const auto unavailable = [](const std::string& why) {
    return base::Status(base::Code::kUnavailable, "the playground's supervisor " + why);
  };
  const Address address(directory);
  const Descriptor socket_fd{socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  set_timeout(socket_fd.fd, seconds);
  if (connect(socket_fd.fd, address.get(), Address::kSize) != 0)
    return unavailable(std::string("cannot be reached: ") + std::strerror(errno));
  std::string answer;
  if (!send_all(socket_fd.fd, line + "\n") || !receive_line(socket_fd.fd, &answer))
    return unavailable("did not answer");
  // "CODE TEXT", as Request::answer() writes it.
  const std::size_t space = answer.find(' ');
  const std::string text = space == std::string::npos ? "" : answer.substr(space + 1);
  const auto code = static_cast<base::Code>(std::atoi(answer.c_str()));
  if (code == base::Code::kOk) return text;
  return base::Status(code, text);
}

Request::Request(Request&& other) noexcept
    : line_(other.line_), fd_(std::exchange(other.fd_, -1)) {}
Request::~Request() {
  if (fd_ >= 0) close(fd_);
}

void Request::answer(const base::Result<std::string>& answer) const {
  const base::Status status = answer.status();
  (void)send_all(fd_, std::to_string(static_cast<int>(status.code())) + " " +
                          (answer.is_ok() ? answer.value() : status.detail()) + "\n");
}

base::Result<ControlSocket> ControlSocket::listen(const std::string& directory) {
  const Address address(directory);
  unlink((directory + "/control.sock").c_str());
  ControlSocket socket_fd(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  constexpr int kBacklog = 16;
  if (socket_fd.fd_ < 0 || bind(socket_fd.fd_, address.get(), Address::kSize) != 0 ||
      chmod((directory + "/control.sock").c_str(), S_IRUSR | S_IWUSR) != 0 ||
      ::listen(socket_fd.fd_, kBacklog) != 0)
    return base::Status(base::Code::kIo,
                        directory + "/control.sock: " + std::string(std::strerror(errno)));
  return socket_fd;
}

ControlSocket::ControlSocket(ControlSocket&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
ControlSocket::~ControlSocket() {
  if (fd_ >= 0) close(fd_);
}

std::optional<Request> ControlSocket::take() const {
  const int fd = accept4(fd_, nullptr, nullptr, SOCK_CLOEXEC);
  if (fd < 0) return std::nullopt;
  set_timeout(fd, 1);
  std::string line;
  const bool is_whole = receive_line(fd, &line);
  Request request(fd, std::move(line));
  if (!is_whole) return std::nullopt;
  return request;
}

}  // namespace client::ctl::playground
