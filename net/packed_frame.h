// A small Cap'n Proto message in the packed encoding, which leaves out its zeros. They are most of
// a heartbeat. Members send these to a member of 0.10.0, between messages in the standard format.
// Any thread.
//
//   u16 size of the packed bytes, little-endian; 0xff 0xff; the packed message
//
// Read as the standard format, that would be a table with billions of segments.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <capnp/common.h>
#include <kj/array.h>

namespace net {

/// A larger message is mostly keys and values, which packing does not shrink.
inline constexpr std::size_t kMostPackedBytes = 2048;

/// Nothing if the message is larger than kMostPackedBytes.
std::optional<std::string> pack_frame(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments);
/// The size of the frame that begins with these bytes, of which there are at least four. Nothing if
/// they begin no packed frame.
std::optional<std::size_t> packed_frame_bytes(std::string_view begin);
/// The message in the standard format. Throws if the frame is damaged, or holds too much.
kj::Array<capnp::word> unpack_frame(std::string_view frame);

}  // namespace net
