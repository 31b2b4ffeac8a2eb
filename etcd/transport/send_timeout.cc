#include "etcd/transport/send_timeout.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <utility>

namespace etcd {
namespace {

/// Errors are ignored: the socket may be closed by now.
class SendTimeout {
 public:
  SendTimeout(net::Socket& socket, const Memory& memory, std::function<bool()> waits)
      : socket_(socket), memory_(memory), waits_(std::move(waits)) {}
  ~SendTimeout() { lift(false); }
  SendTimeout(const SendTimeout&) = delete;
  SendTimeout& operator=(const SendTimeout&) = delete;

  kj::Promise<void> follow(kj::Timer& timer) {
    constexpr kj::Duration kEvery = 5 * kj::SECONDS;
    return timer.afterDelay(kEvery).then([this, &timer] {
      lift(waits_() && !memory_.is_short());
      return follow(timer);
    });
  }

 private:
  void lift(bool lifted) {
    if (std::exchange(lifted_, lifted) == lifted) return;
    if (lifted) {
      socklen_t size = sizeof usual_ms_;
      ::getsockopt(socket_.descriptor(), IPPROTO_TCP, TCP_USER_TIMEOUT, &usual_ms_, &size);
      // Without the timeout, the kernel counts keep-alive probes, of which it sends one in 5 s.
      constexpr int kProbes = 120;
      ::setsockopt(socket_.descriptor(), IPPROTO_TCP, TCP_KEEPCNT, &kProbes, sizeof kProbes);
    }
    const int ms = lifted ? 0 : usual_ms_;
    ::setsockopt(socket_.descriptor(), IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof ms);
  }

  net::Socket& socket_;
  const Memory& memory_;
  const std::function<bool()> waits_;
  int usual_ms_ = 0;
  bool lifted_ = false;
};

}  // namespace

kj::Promise<void> allow_pauses(kj::Timer& timer, net::Socket& socket, const Memory& memory,
                               std::function<bool()> waits) {
  auto timeout = kj::heap<SendTimeout>(socket, memory, std::move(waits));
  auto followed = timeout->follow(timer);
  return followed.attach(kj::mv(timeout)).eagerlyEvaluate(nullptr);
}

}  // namespace etcd
