// Lock tokens for resources outside of Holdfast, such as a file. A mark file keeps the highest
// token that the resource has seen. Whoever comes with a lower token has lost the lock since, and
// is refused. Any thread, and any number of processes on one machine.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/status.h"

namespace client::guard {

/// The permission to use the resource. While this object lives, nobody else gets one.
class Admitted {
 public:
  explicit Admitted(int lock_fd) : lock_fd_(lock_fd) {}
  ~Admitted();
  Admitted(Admitted&& other) noexcept : lock_fd_(other.lock_fd_) { other.lock_fd_ = -1; }
  Admitted& operator=(Admitted&&) = delete;
  Admitted(const Admitted&) = delete;
  Admitted& operator=(const Admitted&) = delete;

  /// If this process now turns into another program (execve), that program is admitted in its
  /// place, and so is whatever the program starts. Nobody else is admitted until all have ended.
  void keep_over_exec() const;

 private:
  int lock_fd_;
};

/// Invariants:
/// - The mark on disk never falls. A higher token is durable there before its owner is admitted.
/// - Nobody else is admitted between the check of a token and the end of the work that it permits:
///   others wait until the Admitted object is gone.
class Mark {
 public:
  /// `path` is the mark file. Processes wait for each other at the file PATH.lock beside it.
  explicit Mark(std::string path) : path_(std::move(path)) {}

  /// Blocks the thread while somebody else is admitted. Errors: kFenced if the token is below the
  /// mark, which the text names; kInvalidArgument if the token is 0; kIo; kDiskFull; kCorrupt if
  /// the mark file is damaged. After kCorrupt nobody is admitted until a person has repaired the
  /// file.
  base::Result<Admitted> admit(std::uint64_t token) const;
  /// The same for an event loop, which may not block: empty while somebody else is admitted.
  base::Result<std::optional<Admitted>> try_admit(std::uint64_t token) const;
  /// Who is admitted, for people: "process 4711, with token 7".
  std::string describe_admitted() const;
  /// The highest token so far; 0 if nobody was admitted yet. Errors: kIo, kCorrupt.
  base::Result<std::uint64_t> read() const;
  const std::string& path() const { return path_; }

 private:
  base::Result<std::optional<Admitted>> admit(std::uint64_t token, bool waits) const;
  base::Status write(std::uint64_t token) const;

  const std::string path_;
};

/// Replaces a whole file durably, if the token is admitted. The file keeps its permissions, and its
/// owner if this process may set it. Errors: as Mark::admit.
base::Status replace_file(const Mark& mark, std::uint64_t token, const std::string& path,
                          const std::string& bytes);

}  // namespace client::guard
