#include "net/checked_frame.h"

#include <cstdint>

#include "base/bytes.h"
#include "base/hash.h"

namespace net {
namespace {

constexpr std::size_t kPaddingBytes = 4;

std::uint32_t padding_for(std::uint64_t hash_of_sizes) {
  return static_cast<std::uint32_t>(hash_of_sizes) | 1;
}

std::uint64_t hash_sizes(std::string_view table) {
  return base::hash64(table.substr(0, table.size() - kPaddingBytes));
}

base::LittleEndianWriter begin_table(MessageSegments segments, std::size_t count) {
  base::LittleEndianWriter table(table_bytes(count));
  table.u32(static_cast<std::uint32_t>(count - 1));
  for (const auto& segment : segments) table.u32(static_cast<std::uint32_t>(segment.size()));
  return table;
}

}  // namespace

FrameEnds plain_frame(MessageSegments segments) {
  base::LittleEndianWriter table = begin_table(segments, segments.size());
  if (segments.size() % 2 == 0) table.u32(0);
  return {table.take()};
}

FrameEnds checked_frame(MessageSegments segments) {
  const bool is_even = segments.size() % 2 == 0;
  base::LittleEndianWriter table = begin_table(segments, segments.size() + (is_even ? 2 : 1));
  if (is_even) table.u32(0);
  std::uint64_t hash = base::hash64(table.u32(1).view());
  table.u32(padding_for(hash));
  for (const auto& segment : segments) {
    const auto bytes = segment.asChars();
    if (bytes.size() > 0) hash = base::hash64({bytes.begin(), bytes.size()}, hash);
  }
  return {table.take(), base::LittleEndianWriter(sizeof hash).u64(hash).take()};
}

bool is_checked(std::string_view table) {
  if (base::LittleEndianReader(table).u32() % 2 == 0) return false;
  base::LittleEndianReader end(table.substr(table.size() - 2 * kPaddingBytes));
  return end.u32() == 1 && end.u32() != 0;
}

bool is_intact_table(std::string_view table) {
  return base::LittleEndianReader(table.substr(table.size() - kPaddingBytes)).u32() ==
         padding_for(hash_sizes(table));
}

bool is_intact_frame(std::string_view frame) {
  base::LittleEndianReader sizes(frame);
  const std::size_t before_checksum = sizes.u32();
  std::size_t at = table_bytes(before_checksum + 1);
  std::uint64_t hash = hash_sizes(frame.substr(0, at));
  for (std::size_t i = 0; i < before_checksum; ++i) {
    const std::size_t bytes = sizes.u32() * sizeof(capnp::word);
    if (bytes > 0) hash = base::hash64(frame.substr(at, bytes), hash);
    at += bytes;
  }
  return base::LittleEndianReader(frame.substr(at)).u64() == hash;
}

}  // namespace net
