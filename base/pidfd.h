// pidfd_open(2) and pidfd_send_signal(2), which glibc 2.28 and its kernel headers lack.
#pragma once

#include <unistd.h>

namespace base {

/// Returns -1 and sets errno; to ENOSYS before Linux 5.3.
inline int open_pidfd(pid_t pid) {
  constexpr long kPidfdOpen = 434;  // on x86-64 and arm64
  return static_cast<int>(::syscall(kPidfdOpen, pid, 0));
}

/// As kill(2).
inline int signal_pidfd(int pidfd, int signal) {
  constexpr long kPidfdSendSignal = 424;
  return static_cast<int>(::syscall(kPidfdSendSignal, pidfd, signal, nullptr, 0));
}

}  // namespace base
