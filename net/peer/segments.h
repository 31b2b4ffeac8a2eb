// What TCP itself has counted of a connection. Any thread.
#pragma once

#include <cstdint>

namespace net::peer {

struct Segments {
  std::uint64_t sent = 0;  // those with data
  std::uint64_t lost = 0;  // sent again, without those that the other side then had twice
};

/// Zeros if the kernel does not tell. A system call.
Segments segments_of(int descriptor);

}  // namespace net::peer
