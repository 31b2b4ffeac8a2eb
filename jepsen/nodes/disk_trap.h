// Delays, holds or fails the syncs of a node that knows nothing of it. A seccomp filter hands these
// system calls to the node's keeper, which answers as the run has told it in shared memory. That
// needs no root, and reaches static programs and all children. Main thread.
//
// A sync is fsync, fdatasync, sync, syncfs, msync with MS_SYNC, a write with RWF_SYNC or RWF_DSYNC,
// or an open with O_SYNC or O_DSYNC. Writes to a file that is open in that way are not seen.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <string>

#include <kj/io.h>

namespace jepsen {

/// The memory that a run shares with the keepers of one node.
class Disk {
 public:
  enum class Mode : std::uint8_t { kWell, kSlow, kHangs, kFails };
  struct State {
    // The run writes these.
    std::atomic<Mode> mode;
    std::atomic<std::uint64_t> delay_ms;
    // The keeper writes these.
    std::atomic<std::uint64_t> caught;  // syncs in another mode than kWell
    std::atomic<bool> has_opened_with_sync;
    std::atomic<bool> has_tried_async_io;  // that was refused
    std::atomic<bool> has_foreign_calls;   // of another architecture, whose syncs are not seen
  };

  /// Why no syncs can be trapped here. Empty: they can.
  static const std::string& obstacle();

  Disk();
  explicit Disk(int descriptor);
  ~Disk();
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;

  int descriptor() const { return file_; }
  State* operator->() const { return state_; }

 private:
  kj::AutoCloseFd file_;
  State* state_;
};

/// The keeper's side.
class DiskTrap {
 public:
  explicit DiskTrap(int disk);

  /// After a fork, the child calls the first, and the parent the second.
  bool install();
  void take_listener();

  /// Readable if take_call() has work.
  int listener() const { return listener_; }
  void take_call();
  /// For how long release_calls() has no work, unless the mode changes. -1: for ever.
  int wait_ms() const;
  void release_calls();

 private:
  struct Held {
    std::uint64_t id, until_ms;
  };
  /// Without an error, the kernel carries the call out.
  void answer(std::uint64_t id, int error = 0);

  Disk disk_;
  kj::AutoCloseFd parent_end_, child_end_, listener_;
  std::deque<Held> held_;
};

}  // namespace jepsen
