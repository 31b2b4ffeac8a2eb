#include "jepsen/nodes/client_process.h"

#include <fcntl.h>
#include <unistd.h>

#include <asio/posix/stream_descriptor.hpp>
#include <asio/read_until.hpp>
#include <cerrno>
#include <cstring>

#include <kj/io.h>

#include "base/excerpt.h"

namespace jepsen {

struct ClientProcess::Pipes : std::enable_shared_from_this<Pipes> {
  static constexpr std::size_t kLineMax = 64 << 20;
  static constexpr char kBlanks[] = " \t\r\n";

  explicit Pipes(asio::io_context& io) : input(io), output(io) {}

  void read_line() {
    asio::async_read_until(output, asio::dynamic_buffer(unread, kLineMax), '\n',
                           [self = shared_from_this()](std::error_code error, std::size_t size) {
                             self->take_line(error, size);
                           });
  }

  void take_line(std::error_code error, std::size_t size) {
    if (error == asio::error::not_found)
      return answer->fulfill(base::Status(base::Code::kCorrupt, "prints a line of over 64 MiB"));
    if (error) return answer->fulfill(base::Status(base::Code::kUnavailable, error.message()));
    std::string line = unread.substr(0, size);
    unread.erase(0, size);
    line.erase(line.find_last_not_of(kBlanks) + 1);
    if (line.empty()) return read_line();
    answer->fulfill(std::move(line));
  }

  /// What it has printed since its last answer, which would pass for the next one.
  std::string surplus() {
    char more[256];
    std::error_code nothing;
    unread.append(more, output.read_some(asio::buffer(more), nothing));
    unread.erase(0, unread.find_first_not_of(kBlanks));
    return unread.substr(0, unread.find('\n'));
  }

  asio::posix::stream_descriptor input, output;
  std::string unread;
  kj::Own<kj::PromiseFulfiller<base::Result<std::string>>> answer;  // null: nothing was asked yet
};

base::Result<std::unique_ptr<ClientProcess>> ClientProcess::start(
    net::Loop& loop, const std::string& command, const std::vector<std::string>& variables,
    const std::string& log_path) {
  int input[2], output[2];
  if (pipe2(input, O_CLOEXEC) != 0 || pipe2(output, O_CLOEXEC) != 0)
    return base::Status(base::Code::kIo, std::string("gets no pipe: ") + std::strerror(errno));
  const kj::AutoCloseFd its_input(input[0]), its_output(output[1]);
  std::unique_ptr<ClientProcess> client(new ClientProcess);
  client->pipes_ = std::make_shared<Pipes>(loop.io());
  client->pipes_->input.assign(input[1]);
  client->pipes_->output.assign(output[0]);
  client->pipes_->input.non_blocking(true);
  client->pipes_->output.non_blocking(true);
  client->tree_ =
      std::make_unique<ProcessTree>(command, variables, log_path, Wiring{input[0], output[1]});
  return client;
}

ClientProcess::~ClientProcess() {
  tree_ = nullptr;
  std::error_code ignored;
  (void)pipes_->output.close(ignored);
}

kj::Promise<base::Result<std::string>> ClientProcess::ask(const std::string& line) {
  const std::string surplus = pipes_->answer.get() == nullptr ? "" : pipes_->surplus();
  if (!surplus.empty())
    return base::Result<std::string>(base::Status(
        base::Code::kCorrupt, "prints `" + base::excerpt(surplus) +
                                  "` after an answer; print one line for each call, and all other "
                                  "output to standard error"));
  // A pipe takes so short a line whole. If it takes nothing, no answer comes.
  std::error_code ignored;
  (void)pipes_->input.write_some(asio::buffer(line + "\n"), ignored);
  auto pair = kj::newPromiseAndFulfiller<base::Result<std::string>>();
  pipes_->answer = kj::mv(pair.fulfiller);
  pipes_->read_line();
  return kj::mv(pair.promise);
}

}  // namespace jepsen
