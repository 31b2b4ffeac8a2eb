// A message between members as its difference from an earlier one of the same connection. Ids,
// terms and most figures of a heartbeat or a health report do not change, so little is left to
// pack.
//
//   u16 size of the packed bytes; u8 0b10FFFTTT; u8 head; u32 checksum; the packed bytes
//
// Both ends keep the heads of some earlier messages in slots. The first `head` words of the message
// are XORed with slot FFF, and then replace slot TTT. Slot 0 stays empty. The checksum is of the
// message itself, so it also shows if the two ends differ in a slot. The third byte tells this
// frame from a standard one, which has 0 there, and from a packed one (net/packed_frame.h).
//
// LZ4's streaming mode is no better: it cannot shorten the last bytes of a message, and most
// messages are tiny.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/common.h>
#include <kj/array.h>

namespace net {

/// One end of one direction of a connection. Any one thread.
class DeltaFrames {
 public:
  /// A larger message is mostly keys and values.
  static constexpr std::size_t kMostBytes = 16 << 10;

  /// Nothing if the message is larger than kMostBytes. `secret` is null or points into a segment.
  /// What lies from there on is compared with no other message. Under TLS, the size of a frame
  /// would otherwise tell how much two values have in common.
  std::optional<std::string> pack(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments,
                                  const void* secret);
  /// The size of the frame that begins with these bytes, of which there are at least four. Nothing
  /// if they begin no such frame.
  static std::optional<std::size_t> frame_bytes(std::string_view begin);
  /// The message in the standard format. Nothing if the frame is damaged.
  std::optional<kj::Array<capnp::word>> unpack(std::string_view frame);

 private:
  static constexpr std::size_t kSlots = 8, kHeadWords = 255;
  // An idle member finds its caches cold, so a frame touches little memory.
  struct Slot {
    std::vector<std::uint64_t> head;
    std::uint64_t used = 0;  // by which frame it was last written
  };

  std::size_t nearest(std::span<const std::uint64_t> head, std::size_t likely) const;
  std::size_t place_for(std::size_t size) const;
  void mix(std::span<std::uint64_t> head, std::size_t slot) const;
  void keep(std::size_t slot);

  std::array<Slot, kSlots> slots_{};
  std::vector<std::uint64_t> head_;  // of the present message
  std::uint64_t frames_ = 0;
};

}  // namespace net
