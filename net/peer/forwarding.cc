#include "net/peer/forwarding.h"

#include <string>
#include <string_view>

#include <kj/debug.h>

#include "net/socket.h"

namespace net::peer {
namespace {

/// The first message of Cap'n Proto's RPC has one or two segments, so it begins with 0 or 1.
constexpr std::string_view kGreetingMagic = "FORWARD1";
constexpr std::size_t kGreetingBytes = kGreetingMagic.size() + 3 * sizeof(std::uint64_t);

std::uint64_t take_number(Socket& socket) {
  std::uint64_t number = 0;
  for (int i = 7; i >= 0; --i) number = number << 8 | static_cast<unsigned char>(socket.data()[i]);
  socket.consume(sizeof number);
  return number;
}

}  // namespace

void write_greeting(const Greeting& greeting, Socket& socket) {
  std::string bytes(kGreetingMagic);
  for (const std::uint64_t each :
       {greeting.cluster.value, greeting.from.value, greeting.to.value}) {
    for (int shift = 0; shift < 64; shift += 8) bytes += static_cast<char>(each >> shift);
  }
  socket.write(bytes.data(), bytes.size());
}

kj::Promise<std::optional<Greeting>> read_greeting(Loop& loop, Socket& socket,
                                                   std::uint32_t timeout_ms) {
  using Read = std::optional<Greeting>;
  return socket.fill(1).then([&loop, &socket, timeout_ms](bool any) -> kj::Promise<Read> {
    if (!any || socket.data()[0] != kGreetingMagic[0]) return Read();
    return loop.timer()
        .timeoutAfter(timeout_ms * kj::MILLISECONDS, socket.fill(kGreetingBytes))
        .then([&socket](bool whole) -> kj::Promise<Read> {
          if (!whole || std::string_view(socket.data(), kGreetingMagic.size()) != kGreetingMagic)
            return KJ_EXCEPTION(DISCONNECTED, "this is no greeting");
          socket.consume(kGreetingMagic.size());
          return Read({base::ClusterId(take_number(socket)), base::MemberId(take_number(socket)),
                       base::MemberId(take_number(socket))});
        });
  });
}

}  // namespace net::peer
