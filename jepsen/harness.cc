#include "jepsen/harness.h"

#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <utility>

#include "base/clock.h"
#include "base/text.h"

namespace jepsen {
namespace {

std::atomic<bool> was_interrupted = false;

}  // namespace

void catch_interruptions() {
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    const auto before = std::signal(number, [](int) { was_interrupted = true; });
    if (number == SIGHUP && before == SIG_IGN) std::signal(number, SIG_IGN);  // nohup
  }
}

bool is_interrupted() {
  return was_interrupted;
}

Harness::Harness(const RunArguments& arguments, Recorder opened)
    : how(arguments), recorder(std::move(opened)) {
  loop.every(CpuNotes::kTickMs, [this] { cpu_.tick(recorder); });
  if (isatty(STDERR_FILENO) == 0) return;
  constexpr std::uint32_t kEveryMs = 500;
  loop.every(kEveryMs, [this] {
    std::fprintf(stderr, "\r\033[K%6.1f s  %s\r", static_cast<double>(recorder.now_ns()) / 1e9,
                 progress().c_str());
  });
}

void Harness::say(const std::string& text) const {
  const char* const over = isatty(STDERR_FILENO) == 0 ? "" : "\r\033[K";
  std::fprintf(stderr, "%s%6.1f s  %s\n", over, static_cast<double>(recorder.now_ns()) / 1e9,
               base::printable(text).c_str());
}

void Harness::wrong(const std::string& who, const std::string& what) {
  // Whoever runs another store may compact it or keep it down, and that breaks no promise.
  if (!how.starts_holdfast()) return abandon(who + ": " + what);
  say(who + ": " + what);
  recorder.note(who, "wrong", Value::text_of(what));
}

void Harness::abandon(const std::string& why) {
  is_abandoned_ = true;
  say(why);
  recorder.note("harness", "abandoned", Value::text_of(why));
}

void Harness::end() {
  // Nothing is left to heal, and a search may take long.
  for (const int number : {SIGINT, SIGTERM}) std::signal(number, SIG_DFL);
  if (!cases.empty()) recorder.note("harness", "cases", cases.to_value());
  if (is_interrupted()) abandon("the run was interrupted");
  if (!is_abandoned_) recorder.note("harness", "end", Value::nil());
}

bool Harness::wait_until(const std::function<bool()>& is_done, std::uint64_t timeout_ms) {
  constexpr std::uint64_t kLookMs = 20;
  const std::uint64_t end_ms = base::boot_ms() + timeout_ms * how.time_scale;
  while (!is_done()) {
    if (base::boot_ms() >= end_ms) return false;
    loop.sleep(kLookMs);
  }
  return true;
}

bool Harness::let_run(std::uint64_t ms) {
  return !wait_until([this] { return !goes_on(); }, ms);
}

}  // namespace jepsen
