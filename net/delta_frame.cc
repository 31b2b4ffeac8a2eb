#include "net/delta_frame.h"

#include <algorithm>

#include <capnp/serialize-packed.h>
#include <capnp/serialize.h>

#include "base/bytes.h"
#include "base/hash.h"

namespace net {
namespace {

constexpr std::size_t kDeltaHeadBytes = 8;
constexpr unsigned kDeltaMark = 0b1000'0000, kDeltaMask = 0b1100'0000;

std::uint32_t checksum_of_words(kj::ArrayPtr<const capnp::word> words) {
  return static_cast<std::uint32_t>(
      base::hash64({words.asChars().begin(), words.asChars().size()}));
}

std::span<std::uint64_t> head_of(kj::ArrayPtr<capnp::word> words, std::size_t size) {
  return {reinterpret_cast<std::uint64_t*>(words.begin()), size};  // a word is one such number
}

/// How many of its bytes are not zero. Packing leaves out the others.
std::size_t set_bytes(std::uint64_t word) {
  constexpr std::uint64_t kOnes = 0x0101'0101'0101'0101, kLow = 0x7f * kOnes;
  return (((((word & kLow) + kLow) | word) >> 7) & kOnes) * kOnes >> 56;
}

/// How many words of the standard format lie before `secret`.
std::size_t words_before(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments,
                         const void* secret) {
  std::size_t words = segments.size() / 2 + 1;  // the table
  for (const auto& segment : segments) {
    const std::uintptr_t offset = reinterpret_cast<std::uintptr_t>(secret) -
                                  reinterpret_cast<std::uintptr_t>(segment.begin());
    if (offset < segment.asBytes().size()) return words + offset / sizeof(capnp::word);
    words += segment.size();
  }
  return words;
}

}  // namespace

std::size_t DeltaFrames::nearest(std::span<const std::uint64_t> head, std::size_t likely) const {
  const auto distance = [&](std::size_t slot) {
    const std::vector<std::uint64_t>& other = slots_[slot].head;
    std::size_t bytes = 0;
    for (std::size_t i = 0; i < head.size(); ++i)
      bytes += set_bytes(head[i] ^ (i < other.size() ? other[i] : 0));
    return bytes;
  };
  std::size_t best = likely, fewest = distance(likely);
  if (2 * fewest <= distance(0)) return likely;
  for (std::size_t slot = 0; slot < kSlots; ++slot)
    if (const std::size_t bytes = distance(slot); bytes < fewest) fewest = bytes, best = slot;
  return best;
}

/// Messages of one size are mostly of one kind. A new size takes the oldest slot.
std::size_t DeltaFrames::place_for(std::size_t size) const {
  std::size_t oldest = 1;
  for (std::size_t slot = 1; slot < kSlots; ++slot) {
    if (slots_[slot].head.size() == size) return slot;
    if (slots_[slot].used < slots_[oldest].used) oldest = slot;
  }
  return oldest;
}

void DeltaFrames::mix(std::span<std::uint64_t> head, std::size_t slot) const {
  const std::vector<std::uint64_t>& other = slots_[slot].head;
  for (std::size_t i = 0; i < std::min(head.size(), other.size()); ++i) head[i] ^= other[i];
}

void DeltaFrames::keep(std::size_t slot) {
  slots_[slot].head.swap(head_);
  slots_[slot].used = ++frames_;
}

std::optional<std::string> DeltaFrames::pack(
    kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments, const void* secret) {
  if (capnp::computeSerializedSizeInWords(segments) * sizeof(capnp::word) > kMostBytes)
    return std::nullopt;
  kj::Array<capnp::word> flat = capnp::messageToFlatArray(segments);
  const std::uint32_t checksum = checksum_of_words(flat);
  const auto head = head_of(flat, std::min(words_before(segments, secret), kHeadWords));
  const std::size_t to = place_for(head.size()), from = nearest(head, to);
  head_.assign(head.begin(), head.end());
  mix(head, from);
  keep(to);

  constexpr std::size_t kMostForAWord = 10;
  std::string frame(kDeltaHeadBytes + kMostForAWord * (flat.size() + 1), '\0');
  kj::ArrayOutputStream out(
      kj::arrayPtr(frame.data() + kDeltaHeadBytes, frame.data() + frame.size()).asBytes());
  capnp::_::PackedOutputStream(out).write(flat.begin(), flat.asBytes().size());
  const std::size_t packed = out.getArray().size();
  base::LittleEndianWriter fields(kDeltaHeadBytes);
  fields.u16(static_cast<std::uint16_t>(packed))
      .u8(static_cast<std::uint8_t>(kDeltaMark | from << 3 | to))
      .u8(static_cast<std::uint8_t>(head.size()))
      .u32(checksum);
  fields.view().copy(frame.data(), kDeltaHeadBytes);
  frame.resize(kDeltaHeadBytes + packed);
  return frame;
}

std::optional<std::size_t> DeltaFrames::frame_bytes(std::string_view begin) {
  const std::uint32_t fields = base::LittleEndianReader(begin).u32();
  if ((fields >> 16 & kDeltaMask) != kDeltaMark) return std::nullopt;
  return kDeltaHeadBytes + (fields & 0xffff);
}

std::optional<kj::Array<capnp::word>> DeltaFrames::unpack(std::string_view frame) {
  base::LittleEndianReader numbers(frame);
  const std::uint32_t fields = numbers.u32(), checksum = numbers.u32();
  const std::size_t from = fields >> 19 & 7, to = fields >> 16 & 7, size = fields >> 24;
  const auto packed =
      kj::arrayPtr(frame.data(), frame.size()).asBytes().slice(kDeltaHeadBytes, frame.size());
  kj::Array<capnp::word> flat;
  const auto failure = kj::runCatchingExceptions([&] {
    const std::size_t words = capnp::computeUnpackedSizeInWords(packed);
    if (words == 0 || words < size || words * sizeof(capnp::word) > kMostBytes) return;
    flat = kj::heapArray<capnp::word>(words);
    kj::ArrayInputStream in(packed);
    capnp::_::PackedInputStream(in).read(flat.begin(), flat.asBytes().size());
  });
  if (failure != nullptr || flat == nullptr || to == 0) return std::nullopt;
  const auto head = head_of(flat, size);
  mix(head, from);
  if (checksum_of_words(flat) != checksum) return std::nullopt;
  head_.assign(head.begin(), head.end());
  keep(to);
  return flat;
}

}  // namespace net
