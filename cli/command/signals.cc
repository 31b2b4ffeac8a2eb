#include "cli/command/signals.h"

#include <poll.h>
#include <unistd.h>

#include <asio/io_context.hpp>

#include <csignal>
#include <utility>

#include "cli/command/report.h"

namespace client::ctl {
namespace {

volatile std::sig_atomic_t deferred_signal = 0;

}  // namespace

bool is_ignored(int signal) {
  struct sigaction action {};
  return ::sigaction(signal, nullptr, &action) != 0 || action.sa_handler == SIG_IGN;
}

Signals::Signals(net::Loop& loop, std::function<void(int signal)> on_signal)
    : loop_(loop), on_signal_(std::move(on_signal)), set_(loop.io(), SIGINT, SIGTERM) {
  if (!is_ignored(SIGHUP)) set_.add(SIGHUP);
  wait();
}

void Signals::wait() {
  set_.async_wait([this](const asio::error_code& error, int signal) {
    if (error || is_ignoring_) return;
    if (caught_ == 0) caught_ = signal;
    if (on_signal_) on_signal_(signal);
    loop_.stop();
    wait();
  });
}

void when_reader_is_gone(net::Loop& loop, std::function<void()> gone) {
  // Asio would make the pipe non-blocking, also for the other programs that write to it.
  constexpr std::uint32_t kPollMs = 250;
  loop.every(kPollMs, [gone = std::move(gone)] {
    pollfd output{STDOUT_FILENO, 0, 0};
    if (::poll(&output, 1, 0) <= 0 || (output.revents & (POLLERR | POLLHUP)) == 0) return;
    note("the output cannot be written: its reader has gone");
    gone();
  });
}

DeferredSignals::DeferredSignals() {
  for (const int each : {SIGINT, SIGTERM, SIGHUP}) {
    if (is_ignored(each)) continue;
    struct sigaction action {};
    action.sa_handler = [](int signal) { deferred_signal = signal; };
    action.sa_flags = SA_RESETHAND;
    ::sigaction(each, &action, nullptr);
  }
}

DeferredSignals::~DeferredSignals() {
  if (came()) (void)std::raise(deferred_signal);
}

bool DeferredSignals::came() {
  return deferred_signal != 0;
}

}  // namespace client::ctl
