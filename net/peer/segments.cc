#include "net/peer/segments.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>

namespace net::peer {

Segments segments_of(int descriptor) {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return {};
  const std::uint32_t needless = std::min(info.tcpi_total_retrans, info.tcpi_dsack_dups);
  return {info.tcpi_data_segs_out, info.tcpi_total_retrans - needless};
}

}  // namespace net::peer
