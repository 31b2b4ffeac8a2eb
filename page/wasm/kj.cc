// What the serialization of Cap'n Proto needs of KJ, without what WebAssembly lacks: threads,
// signals, stack traces and exceptions. Stands in for exception.c++, debug.c++ and mutex.c++ of KJ.
// The simulator reads only what it has written itself. So a message that cannot be read is a bug of
// this program, and ends it.
#include <cstdio>
#include <cstdlib>

#include <kj/debug.h>
#include <kj/exception.h>
#include <kj/mutex.h>

#include "lab/effect.h"

namespace {

[[noreturn]] void fail(const char* file, int line, const char* what) {
  std::fprintf(stderr, "Cap'n Proto failed at %s:%d: %s\n", file, line, what);
  std::abort();
}

}  // namespace

namespace kj {

Exception::Exception(Type type, const char* file, int line, String description) noexcept
    : file(file), line(line), type(type), description(mv(description)), traceCount(0) {}
Exception::~Exception() noexcept {}

void throwFatalException(Exception&& exception, uint) {
  fail(exception.getFile(), exception.getLine(), exception.getDescription().cStr());
}
void throwRecoverableException(Exception&& exception, uint) {
  throwFatalException(mv(exception));
}

String getStackTrace() {
  return nullptr;
}

UnwindDetector::UnwindDetector() : uncaughtCount(0) {}
bool UnwindDetector::isUnwinding() const {
  return false;
}
void UnwindDetector::catchExceptionsAsSecondaryFaults(_::Runnable& runnable) const {
  runnable.run();
}

namespace _ {

LogSeverity Debug::minSeverity = LogSeverity::FATAL;
void Debug::logInternal(const char*, int, LogSeverity, const char*, ArrayPtr<String>) {}

void Debug::Fault::init(const char* file, int line, Exception::Type, const char* condition,
                        const char* arguments, ArrayPtr<String>) {
  fail(file, line, condition != nullptr ? condition : arguments);
}
void Debug::Fault::init(const char* file, int line, int, const char* condition,
                        const char* arguments, ArrayPtr<String>) {
  fail(file, line, condition != nullptr ? condition : arguments);
}
void Debug::Fault::fatal() {
  std::abort();
}
Debug::Fault::~Fault() noexcept(false) {}

// There is one thread, so nobody ever waits for a lock.
Mutex::Mutex() : futex(0) {}
Mutex::~Mutex() {}
bool Mutex::lock(Exclusivity, Maybe<Duration>, NoopSourceLocation) {
  return true;
}
void Mutex::unlock(Exclusivity, Waiter*) {}
void Mutex::assertLockedByCaller(Exclusivity) const {}

}  // namespace _
}  // namespace kj

// C++ code that would throw calls these. Nothing here catches.
extern "C" void* __cxa_allocate_exception(std::size_t) {
  fail("C++", 0, "an exception was thrown");
}
extern "C" void __cxa_throw(void*, void*, void (*)(void*)) {
  std::abort();
}

// The list of acts names these, which work on real processes. The simulator does the same in its
// own way (sim/steps.h).
namespace lab {

#define NOT_HERE(name)                                     \
  std::unique_ptr<Effect> name(const Order&, const Aim&) { \
    fail("lab", 0, #name);                                 \
  }
NOT_HERE(make_clock_jumps)
NOT_HERE(make_kill)
NOT_HERE(make_stop)
NOT_HERE(make_pause)
NOT_HERE(make_starve)
NOT_HERE(make_power_loss)
NOT_HERE(make_torn_write)
NOT_HERE(make_failing_disk)
NOT_HERE(make_bit_flip)
NOT_HERE(make_truncation)
NOT_HERE(make_wipe)
NOT_HERE(make_lost_volume)
NOT_HERE(make_old_copy)
NOT_HERE(make_transfer)
NOT_HERE(make_membership)
NOT_HERE(make_compaction)
NOT_HERE(make_lag)

}  // namespace lab
