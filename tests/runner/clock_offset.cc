// A library for LD_PRELOAD with which a test moves a member's boot-time clock and wall clock ahead.
// The file that CLOCK_OFFSET_FILE names has the seconds, as a 64-bit number, so they outlast a
// restart. Timers keep their real length. tests/operations/aging_test.py uses it.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

#if __GLIBC_PREREQ(2, 31)
using TimeZone = void;
#else
using TimeZone = struct timezone;
#endif

const std::atomic<std::int64_t>* mapped_offset = nullptr;

[[gnu::constructor]] void map_offset() {
  const char* path = std::getenv("CLOCK_OFFSET_FILE");
  const int file = path != nullptr ? ::open(path, O_RDONLY) : -1;
  void* at = ::mmap(nullptr, sizeof *mapped_offset, PROT_READ, MAP_SHARED, file, 0);
  if (at == MAP_FAILED) std::abort();
  mapped_offset = static_cast<const std::atomic<std::int64_t>*>(at);
  ::close(file);
}

/// Other libraries may ask for the time before this one is initialized.
std::int64_t offset_s() {
  return mapped_offset != nullptr ? mapped_offset->load() : 0;
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock_id, timespec* tp) noexcept {
  if (::syscall(SYS_clock_gettime, clock_id, tp) != 0) return -1;
  if (clock_id == CLOCK_BOOTTIME || clock_id == CLOCK_REALTIME) tp->tv_sec += offset_s();
  return 0;
}

// RocksDB reads the wall clock by these two, and waits by the third.
int gettimeofday(timeval* tv, TimeZone*) noexcept {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  *tv = {now.tv_sec, now.tv_nsec / 1000};
  return 0;
}
time_t time(time_t* timer) noexcept {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  if (timer != nullptr) *timer = now.tv_sec;
  return now.tv_sec;
}
int pthread_cond_timedwait(pthread_cond_t* cond, pthread_mutex_t* mutex, const timespec* abstime) {
  static const auto real =
      reinterpret_cast<decltype(&pthread_cond_timedwait)>(dlsym(RTLD_NEXT, __func__));
  const timespec until{abstime->tv_sec - offset_s(), abstime->tv_nsec};
  return real(cond, mutex, &until);
}

}  // extern "C"
