#include "net/packed_frame.h"

#include <array>

#include <capnp/serialize-packed.h>
#include <capnp/serialize.h>
#include <kj/debug.h>

namespace net {
namespace {

constexpr std::size_t kHeadBytes = 4;
constexpr std::string_view kMark = "\xff\xff";

}  // namespace

std::optional<std::string> pack_frame(
    kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
  if (capnp::computeSerializedSizeInWords(segments) * sizeof(capnp::word) > kMostPackedBytes)
    return std::nullopt;
  std::array<kj::byte, 2 * kMostPackedBytes>
      room;  // NOLINT(*-member-init): a word takes ten bytes at most
  kj::ArrayOutputStream out(kj::arrayPtr(room.data(), room.size()));
  capnp::writePackedMessage(out, segments);
  const auto packed = out.getArray().asChars();
  std::string frame;
  frame.reserve(kHeadBytes + packed.size());
  frame += static_cast<char>(packed.size() & 0xff);
  frame += static_cast<char>(packed.size() >> 8);
  frame.append(kMark).append(packed.begin(), packed.size());
  return frame;
}

std::optional<std::size_t> packed_frame_bytes(std::string_view begin) {
  if (begin.substr(2, 2) != kMark) return std::nullopt;
  return kHeadBytes + static_cast<unsigned char>(begin[0]) +
         (std::size_t{static_cast<unsigned char>(begin[1])} << 8);
}

kj::Array<capnp::word> unpack_frame(std::string_view frame) {
  const auto packed = kj::arrayPtr(frame.data() + kHeadBytes, frame.size() - kHeadBytes).asBytes();
  const std::size_t size = capnp::computeUnpackedSizeInWords(packed);
  KJ_REQUIRE(size > 0 && size <= kMostPackedBytes / sizeof(capnp::word),
             "a packed message of an impossible size", size);
  auto words = kj::heapArray<capnp::word>(size);
  kj::ArrayInputStream in(packed);
  capnp::_::PackedInputStream(in).read(words.begin(), size * sizeof(capnp::word));
  return words;
}

}  // namespace net
