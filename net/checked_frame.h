// A Cap'n Proto message with a checksum, which is still a message in the standard format. Any
// thread.
//
// It has an even number of segments, so that its segment table ends with four bytes of padding.
// These hold a checksum of the table, which is never zero. The last segment is one word: the XXH3
// of the table and the other segments. An empty segment before it makes the number even. Nothing
// points to either. So a reader that knows no checksums ignores them, and the sender need not ask.
#pragma once

#include <string>
#include <string_view>

#include <capnp/common.h>
#include <kj/common.h>

namespace net {

using MessageSegments = kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>;

/// What is sent before and after the segments of a message.
struct FrameEnds {
  std::string table;
  std::string checksum{};
};
FrameEnds plain_frame(MessageSegments segments);
FrameEnds checked_frame(MessageSegments segments);

/// The bytes of the segment table: the number of segments less one, then their sizes in words,
/// padded to a whole word.
constexpr std::size_t table_bytes(std::size_t segments) {
  return (segments / 2 + 1) * 8;
}
/// Whether this segment table announces checksums, be they right or wrong.
bool is_checked(std::string_view table);
/// Whether its sizes can be believed. Requires: is_checked(table).
bool is_intact_table(std::string_view table);
/// Requires: the frame begins with an intact table, and has the size that this gives.
bool is_intact_frame(std::string_view frame);

}  // namespace net
