#include "etcd/transport/gzip.h"

#define ZLIB_CONST
#include <zlib.h>

#include <algorithm>

namespace etcd {

GrpcStatus gunzip(std::string_view compressed, std::size_t max_bytes, std::string& to) {
  constexpr int kWithGzipHeader = MAX_WBITS + 16;
  constexpr std::size_t kFirstBytes = 4 << 10;
  z_stream stream{};
  stream.next_in = reinterpret_cast<const Bytef*>(compressed.data());
  stream.avail_in = static_cast<uInt>(compressed.size());
  int result = inflateInit2(&stream, kWithGzipHeader);
  std::size_t size = 0;
  to.clear();
  while (result == Z_OK && size <= max_bytes) {
    if (size == to.size()) to.resize(std::min(std::max(2 * size, kFirstBytes), max_bytes + 1));
    stream.next_out = reinterpret_cast<Bytef*>(to.data() + size);
    stream.avail_out = static_cast<uInt>(to.size() - size);
    result = inflate(&stream, Z_NO_FLUSH);
    size = to.size() - stream.avail_out;
    // A gzip file may have several members (RFC 1952).
    if (result == Z_STREAM_END && stream.avail_in > 0) result = inflateReset(&stream);
  }
  inflateEnd(&stream);
  to.resize(size);
  if (size > max_bytes) return message_too_large(max_bytes);
  if (result != Z_STREAM_END) return {kInternal, "the message is no valid gzip"};
  return {};
}

}  // namespace etcd
