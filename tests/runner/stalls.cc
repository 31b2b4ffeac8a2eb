// A library for LD_PRELOAD that stalls single threads at random, as a busy machine does once in a
// while. A test that counts on the order of two threads or members then fails often instead of
// rarely. `scripts/test --stalls` uses it.
#include <dlfcn.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <random>
#include <thread>

namespace {

constexpr int kLongestStallMs = 300;
constexpr int kLongestCalmMs = 1000;

void stall_if_due() {
  using Clock = std::chrono::steady_clock;
  thread_local std::minstd_rand random(std::random_device{}());
  const auto up_to = [](int ms) { return std::chrono::milliseconds(random() % ms); };
  thread_local Clock::time_point due = Clock::now() + up_to(kLongestCalmMs);
  if (Clock::now() < due) return;
  std::this_thread::sleep_for(up_to(kLongestStallMs));
  due = Clock::now() + up_to(kLongestCalmMs);
}

/// Calls the C library's function of this name, and may return late.
template <auto Function>
int late(const char* name, auto... arguments) {
  static const auto real = reinterpret_cast<decltype(Function)>(dlsym(RTLD_NEXT, name));
  const int result = real(arguments...);
  const int error = errno;
  stall_if_due();
  errno = error;
  return result;
}

}  // namespace

extern "C" {

int epoll_wait(int epfd, epoll_event* events, int maxevents, int timeout) {
  return late<epoll_wait>(__func__, epfd, events, maxevents, timeout);
}
int fdatasync(int fildes) {
  return late<fdatasync>(__func__, fildes);
}
int pthread_cond_wait(pthread_cond_t* cond, pthread_mutex_t* mutex) {
  return late<pthread_cond_wait>(__func__, cond, mutex);
}
int pthread_cond_clockwait(pthread_cond_t* cond, pthread_mutex_t* mutex, clockid_t clock_id,
                           const timespec* abstime) {
  return late<pthread_cond_clockwait>(__func__, cond, mutex, clock_id, abstime);
}

}  // extern "C"
