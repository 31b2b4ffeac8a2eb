#include "jepsen/nodes/disk_trap.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <vector>

#include <kj/debug.h>

#include "base/clock.h"

namespace jepsen {
namespace {

#ifdef __aarch64__
constexpr std::uint32_t kOwnArchitecture = AUDIT_ARCH_AARCH64;
#else
constexpr std::uint32_t kOwnArchitecture = AUDIT_ARCH_X86_64;
#endif
// Linux 5.19: only a fatal signal ends the wait for an answer, as with a real disk.
constexpr unsigned kWaitKillable = 1U << 5;
// Linux 6.6: the caller and the keeper hand the CPU to each other.
constexpr unsigned long kSetListenerFlags = SECCOMP_IOW(4, std::uint64_t), kWakeAtOnce = 1;

struct TrappedCall {
  enum Kind : std::uint8_t { kSync, kOpen, kAsyncIo };
  int number;
  Kind kind;
  std::uint32_t argument = 0, flags = 0;  // only if that argument has one of these; 0: always
};
constexpr TrappedCall kTrappedCalls[] = {
    {SYS_fsync, TrappedCall::kSync},
    {SYS_fdatasync, TrappedCall::kSync},
    {SYS_sync, TrappedCall::kSync},
    {SYS_syncfs, TrappedCall::kSync},
    {SYS_msync, TrappedCall::kSync, 2, MS_SYNC},
    {SYS_pwritev2, TrappedCall::kSync, 5, RWF_SYNC | RWF_DSYNC},
    {SYS_openat, TrappedCall::kOpen, 2, O_SYNC},  // which includes O_DSYNC
#ifdef SYS_open
    {SYS_open, TrappedCall::kOpen, 1, O_SYNC},
#endif
    {SYS_io_uring_setup, TrappedCall::kAsyncIo},
    {SYS_io_setup, TrappedCall::kAsyncIo}};

/// Returns the listener, or -1.
int install_filter() {
  constexpr std::uint16_t kLoad = BPF_LD | BPF_W | BPF_ABS, kIfEqual = BPF_JMP | BPF_JEQ;
  constexpr sock_filter kNotify{BPF_RET, 0, 0, SECCOMP_RET_USER_NOTIF},
      kAllow{BPF_RET, 0, 0, SECCOMP_RET_ALLOW};
  // A filter cannot read the flags of openat2, and programs fall back to openat.
  std::vector<sock_filter> code = {{kLoad, 0, 0, offsetof(seccomp_data, arch)},
                                   {kIfEqual, 1, 0, kOwnArchitecture},
                                   kNotify,
                                   {kLoad, 0, 0, offsetof(seccomp_data, nr)},
                                   {kIfEqual, 0, 1, SYS_openat2},
                                   {BPF_RET, 0, 0, SECCOMP_RET_ERRNO | ENOSYS}};
  for (const TrappedCall& call : kTrappedCalls) {
    constexpr std::uint32_t kArguments = offsetof(seccomp_data, args), kWidth = 8;
    std::vector<sock_filter> body = {kNotify};
    if (call.flags != 0)
      body = {{kLoad, 0, 0, kArguments + kWidth * call.argument},
              {BPF_JMP | BPF_JSET, 0, 1, call.flags},
              kNotify,
              kAllow};
    code.push_back({kIfEqual, 0, static_cast<std::uint8_t>(body.size()),
                    static_cast<std::uint32_t>(call.number)});
    code.insert(code.end(), body.begin(), body.end());
  }
  code.push_back(kAllow);
  const sock_fprog program{static_cast<std::uint16_t>(code.size()), code.data()};
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return -1;
  return static_cast<int>(syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                                  SECCOMP_FILTER_FLAG_NEW_LISTENER | kWaitKillable, &program));
}

/// There is no way back from a filter, so a child tries it.
std::string try_filter() {
  const pid_t child = fork();
  if (child == 0) _exit(install_filter() < 0 ? errno : 0);
  int status = 0;
  if (child < 0 || waitpid(child, &status, 0) < 0) return "no process can be made";
  const int error = WIFEXITED(status) ? WEXITSTATUS(status) : EPERM;
  if (error == 0) return "";
  if (error == EINVAL) return "this kernel lacks that filter. Use Linux 5.19 or later";
  if (error == EBUSY)
    return "another program traps the system calls here already, as WSL and some managers of "
           "containers do. Use a virtual machine";
  return std::string("this process may install no filter: ") + std::strerror(error) +
         ". Start a container with `--security-opt seccomp=unconfined`";
}

/// A message of one byte, which carries a descriptor.
struct Handover {
  char byte = 0;
  iovec data{&byte, 1};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
  msghdr message{nullptr, 0, &data, 1, control.data(), control.size(), 0};

  cmsghdr* header() { return reinterpret_cast<cmsghdr*>(control.data()); }
};

}  // namespace

const std::string& Disk::obstacle() {
  static const std::string kObstacle = try_filter();
  return kObstacle;
}

Disk::Disk() : Disk(memfd_create("disk", MFD_CLOEXEC)) {}

Disk::Disk(int descriptor) : file_(descriptor) {
  KJ_SYSCALL(fcntl(file_, F_SETFD, FD_CLOEXEC));
  KJ_SYSCALL(ftruncate(file_, sizeof(State)));
  state_ = static_cast<State*>(
      mmap(nullptr, sizeof(State), PROT_READ | PROT_WRITE, MAP_SHARED, file_, 0));
  if (state_ == MAP_FAILED) KJ_FAIL_SYSCALL("mmap", errno);
}

Disk::~Disk() {
  munmap(state_, sizeof(State));
}

DiskTrap::DiskTrap(int disk) : disk_(disk) {
  std::array<int, 2> ends{};
  KJ_SYSCALL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()));
  parent_end_ = kj::AutoCloseFd(ends[0]), child_end_ = kj::AutoCloseFd(ends[1]);
}

bool DiskTrap::install() {
  const int listener = install_filter();
  Handover sent;
  *sent.header() = {CMSG_LEN(sizeof listener), SOL_SOCKET, SCM_RIGHTS};
  std::memcpy(CMSG_DATA(sent.header()), &listener, sizeof listener);
  return listener >= 0 && sendmsg(child_end_, &sent.message, 0) == 1;
}

void DiskTrap::take_listener() {
  child_end_ = nullptr;
  Handover got;
  if (recvmsg(parent_end_, &got.message, MSG_CMSG_CLOEXEC) != 1 || got.message.msg_controllen == 0)
    return;
  int listener = -1;
  std::memcpy(&listener, CMSG_DATA(got.header()), sizeof listener);
  listener_ = kj::AutoCloseFd(listener);
  ioctl(listener_, kSetListenerFlags, kWakeAtOnce);
}

void DiskTrap::take_call() {
  seccomp_notif call{};
  if (ioctl(listener_, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) return;
  if (call.data.arch != kOwnArchitecture) {
    disk_->has_foreign_calls = true;
    return answer(call.id);
  }
  const auto kind = std::ranges::find(kTrappedCalls, call.data.nr, &TrappedCall::number)->kind;
  if (kind == TrappedCall::kAsyncIo) {
    disk_->has_tried_async_io = true;
    return answer(call.id, ENOSYS);
  }
  if (kind == TrappedCall::kOpen) disk_->has_opened_with_sync = true;
  const Disk::Mode mode = disk_->mode;
  if (mode == Disk::Mode::kWell) return answer(call.id);
  ++disk_->caught;
  if (mode == Disk::Mode::kFails) return answer(call.id, EIO);
  held_.push_back(
      {call.id, mode == Disk::Mode::kSlow ? base::boot_ms() + disk_->delay_ms : UINT64_MAX});
}

int DiskTrap::wait_ms() const {
  if (held_.empty() || held_.front().until_ms == UINT64_MAX) return -1;
  const std::uint64_t now_ms = base::boot_ms();
  return static_cast<int>(std::max(held_.front().until_ms, now_ms) - now_ms);
}

void DiskTrap::release_calls() {
  for (; !held_.empty() && (disk_->mode == Disk::Mode::kWell || wait_ms() == 0); held_.pop_front())
    answer(held_.front().id);
}

void DiskTrap::answer(std::uint64_t id, int error) {
  seccomp_notif_resp reply{id, 0, -error, 0};
  if (error == 0) reply.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
  ioctl(listener_, SECCOMP_IOCTL_NOTIF_SEND, &reply);  // fails only if the caller is gone
}

}  // namespace jepsen
