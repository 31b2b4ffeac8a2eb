// A library for LD_PRELOAD that makes one write, sync or rename fail with EIO.
// tests/operations/run_errors_test.py uses it.
//
// It acts on the files below the folder that FAILING_CALL_FOLDER names, and only while the file
// FOLDER.plan exists. A call is named by its function and its path without digits, as in
// "fdatasync member/state/MANIFEST-". Each one becomes a line of FOLDER.calls. If the plan is
// "3 NAME", the third call of that name fails, and its line ends with " failed".
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <string>

namespace {

bool fails(const char* function, const std::filesystem::path& path) {
  static const auto& folder = *new std::string(std::getenv("FAILING_CALL_FOLDER"));
  static auto& counts = *new std::map<std::string, int>;
  static std::mutex mutex;
  std::string plan;
  if (!path.native().starts_with(folder + "/") ||
      !std::getline(std::ifstream(folder + ".plan"), plan))
    return false;
  std::string name = function + (" " + path.native().substr(folder.size() + 1));
  std::erase_if(name, [](char letter) { return letter >= '0' && letter <= '9'; });
  const std::lock_guard lock(mutex);
  const bool is_planned = plan == std::to_string(++counts[name]) + " " + name;
  // A stream would come back here by its write().
  const std::string line = name + (is_planned ? " failed\n" : "\n");
  const int calls = ::open((folder + ".calls").c_str(), O_WRONLY | O_APPEND | O_CREAT, 0600);
  ::syscall(SYS_write, calls, line.data(), line.size());
  ::close(calls);
  if (is_planned) errno = EIO;
  return is_planned;
}

std::filesystem::path path_of(int descriptor, const char* name = "") {
  std::error_code ignored;
  const auto at = std::filesystem::read_symlink(
      descriptor == AT_FDCWD ? "/proc/self/cwd" : "/proc/self/fd/" + std::to_string(descriptor),
      ignored);
  return std::filesystem::weakly_canonical(*name == '\0' ? at : at / name, ignored);
}

}  // namespace

#define FAIL_OR_CALL(function, path, ...)                                                     \
  static const auto real = reinterpret_cast<decltype(&function)>(dlsym(RTLD_NEXT, __func__)); \
  return fails(__func__, path) ? -1 : real(__VA_ARGS__)

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" {

ssize_t write(int fd, const void* bytes, size_t size) {
  FAIL_OR_CALL(write, path_of(fd), fd, bytes, size);
}
ssize_t writev(int fd, const iovec* parts, int count) {
  FAIL_OR_CALL(writev, path_of(fd), fd, parts, count);
}
ssize_t pwrite(int fd, const void* bytes, size_t size, off_t offset) {
  FAIL_OR_CALL(pwrite, path_of(fd), fd, bytes, size, offset);
}
int ftruncate(int fd, off_t size) noexcept {
  FAIL_OR_CALL(ftruncate, path_of(fd), fd, size);
}
int fsync(int fd) {
  FAIL_OR_CALL(fsync, path_of(fd), fd);
}
int fdatasync(int fd) {
  FAIL_OR_CALL(fdatasync, path_of(fd), fd);
}
int sync_file_range(int fd, off64_t offset, off64_t size, unsigned flags) {
  FAIL_OR_CALL(sync_file_range, path_of(fd), fd, offset, size, flags);
}
int rename(const char* from, const char* to) noexcept {
  FAIL_OR_CALL(rename, path_of(AT_FDCWD, to), from, to);
}
int renameat2(int from_fd, const char* from, int to_fd, const char* to, unsigned flags) noexcept {
  FAIL_OR_CALL(renameat2, path_of(to_fd, to), from_fd, from, to_fd, to, flags);
}

}  // extern "C"
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
