#include "client/guard/mark.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <sstream>
#include <utility>

#include "base/hash.h"
#include "base/ids.h"
#include "base/partial_file.h"
#include "base/text.h"

namespace client::guard {
namespace {

using base::Code;
using base::Result;
using base::Status;

constexpr char kHead[] = "holdfast guard mark 1";

Status failed(const std::string& what, const std::string& path) {
  const int error = errno;
  return Status(error == ENOSPC || error == EDQUOT ? Code::kDiskFull : Code::kIo,
                what + " " + path + ": " + std::strerror(error));
}

std::string checksum(std::uint64_t token) {
  base::Hasher hasher;
  return base::to_hex(hasher.add(std::string_view(kHead)).add(token).value());
}

Status replace(const std::string& path, const std::string& bytes) {
  return base::write_file(path, bytes, base::PartialFile::Kind::kLikeOld);
}

}  // namespace

Admitted::~Admitted() {
  if (lock_fd_ < 0) return;
  (void)::flock(lock_fd_, LOCK_UN);  // close() is not enough: a forked child may have it open, too
  ::close(lock_fd_);
}

void Admitted::keep_over_exec() const {
  (void)::fcntl(lock_fd_, F_SETFD, 0);  // it was opened with FD_CLOEXEC
}

Result<std::uint64_t> Mark::read() const {
  const int fd = ::open(path_.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0 && errno == ENOENT) return std::uint64_t{0};
  if (fd < 0) return failed("opening", path_);
  char buffer[256];
  const ssize_t got = ::read(fd, buffer, sizeof buffer);
  const Status failure = got < 0 ? failed("reading", path_) : Status::ok();
  ::close(fd);
  if (!failure.is_ok()) return failure;
  const std::string text(buffer, static_cast<std::size_t>(got));
  const std::string head = std::string(kHead) + "\n";
  std::uint64_t token = 0;
  if (text.starts_with(head)) token = std::strtoull(text.c_str() + head.size(), nullptr, 10);
  if (token == 0 || text != head + std::to_string(token) + "\n" + checksum(token) + "\n")
    return Status(
        Code::kCorrupt,
        path_ +
            " holds no mark, so nobody is admitted. Look at what it guards, and then let "
            "the next holder of the lock make a new mark: holdfast lock NAME -- sh -c " +
            base::shell_word("rm -- " + base::shell_word(path_) + "; holdfast guard run --mark " +
                             base::shell_word(path_) + " -- true"));
  return token;
}

std::string Mark::describe_admitted() const {
  std::string who = "another process";
  struct stat lock {};
  std::ifstream all(::stat((path_ + ".lock").c_str(), &lock) == 0 ? "/proc/locks" : "");
  // A line reads "1: FLOCK ADVISORY WRITE 4711 08:01:INODE 0 EOF". A waiter's has "->" first.
  for (std::string line; std::getline(all, line);) {
    std::string unused, kind, pid, file;
    std::istringstream(line) >> unused >> kind >> unused >> unused >> pid >> file;
    if (kind == "FLOCK" && pid != "0" && file.ends_with(":" + std::to_string(lock.st_ino)))
      who = "process " + pid;
  }
  const Result<std::uint64_t> token = read();
  return token.is_ok() && token.value() != 0 ? who + ", with token " + std::to_string(token.value())
                                             : who;
}

Status Mark::write(std::uint64_t token) const {
  return replace(path_,
                 std::string(kHead) + "\n" + std::to_string(token) + "\n" + checksum(token) + "\n");
}

Result<Admitted> Mark::admit(std::uint64_t token) const {
  auto admitted = admit(token, true);
  if (!admitted.is_ok()) return admitted.status();
  return std::move(*admitted.value());
}

Result<std::optional<Admitted>> Mark::try_admit(std::uint64_t token) const {
  return admit(token, false);
}

Result<std::optional<Admitted>> Mark::admit(std::uint64_t token, bool waits) const {
  if (token == 0) return Status(Code::kInvalidArgument, "a lock's token is not 0");
  const std::string lock_path = path_ + ".lock";
  // Whoever may open this file may lock it, and so keep everybody else out.
  const int fd = ::open(lock_path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return failed("opening", lock_path);
  std::optional<Admitted> admitted(std::in_place, fd);
  while (::flock(fd, waits ? LOCK_EX : LOCK_EX | LOCK_NB) != 0) {
    if (errno == EINTR) continue;
    if (errno != EWOULDBLOCK) return failed("locking", lock_path);
    admitted.reset();
    break;
  }
  const Result<std::uint64_t> mark = read();
  if (!mark.is_ok()) return mark.status();
  if (token < mark.value())
    return Status(Code::kFenced, "token " + std::to_string(token) + "; " + path_ + " has seen " +
                                     std::to_string(mark.value()));
  if (!admitted) return admitted;
  if (token > mark.value()) {
    const Status written = write(token);
    if (!written.is_ok()) return written;
  }
  return admitted;
}

Status replace_file(const Mark& mark, std::uint64_t token, const std::string& path,
                    const std::string& bytes) {
  const Result<Admitted> admitted = mark.admit(token);
  return admitted.is_ok() ? replace(path, bytes) : admitted.status();
}

}  // namespace client::guard
