// Writes numbers and byte strings into bytes, and reads them back, for the formats that Holdfast
// defines itself: rows of the databases, snapshots, configurations. Any thread.
//
// Numbers are little-endian, except in the rows of the state and in the keys of the log. Those are
// big-endian, because a database sorts by bytes, and big-endian numbers then sort by their value.
#pragma once

#include <bit>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/hash.h"
#include "base/ids.h"

namespace base {

template <std::endian kOrder>
class ByteWriter {
 public:
  explicit ByteWriter(std::size_t reserve_bytes = 64) { bytes_.reserve(reserve_bytes); }

  ByteWriter& u8(std::uint8_t number) { return number_of<1>(number); }
  ByteWriter& u16(std::uint16_t number) { return number_of<2>(number); }
  ByteWriter& u32(std::uint32_t number) { return number_of<4>(number); }
  ByteWriter& u64(std::uint64_t number) { return number_of<8>(number); }
  ByteWriter& ordinal(Ordinal ordinal) { return u64(ordinal.epoch).u64(ordinal.counter); }
  /// Appends only the bytes, not their length. The reader must know the length, or read to the end.
  ByteWriter& raw(std::string_view bytes) {
    bytes_.append(bytes);
    return *this;
  }
  /// Appends a 32-bit length, then the bytes. Requires: less than 4 GiB.
  ByteWriter& sized(std::string_view bytes) {
    return u32(static_cast<std::uint32_t>(bytes.size())).raw(bytes);
  }
  /// Appends a checksum of everything before it. To check and remove it, use without_checksum().
  ByteWriter& checksum() requires(kOrder == std::endian::little) { return u64(hash64(bytes_)); }

  const std::string& view() const { return bytes_; }
  std::string take() { return std::move(bytes_); }

 private:
  template <std::size_t kBytes>
  ByteWriter& number_of(std::uint64_t number) {
    char bytes[kBytes];
#pragma GCC unroll 8  // the compiler then makes one instruction of the loop
    for (std::size_t i = 0; i < kBytes; ++i) {
      const std::size_t place = kOrder == std::endian::little ? i : kBytes - 1 - i;
      bytes[i] = static_cast<char>(number >> (8 * place));
    }
    return raw({bytes, kBytes});
  }

  std::string bytes_;
};

/// Reads what a ByteWriter of the same order wrote. Any bytes are safe to read: when they end too
/// early, ok() becomes false, and everything that is read from then on is zero or empty. The
/// strings that are returned point into the bytes that the reader was given.
template <std::endian kOrder>
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

  std::uint8_t u8() { return static_cast<std::uint8_t>(number_of<1>()); }
  std::uint16_t u16() { return static_cast<std::uint16_t>(number_of<2>()); }
  std::uint32_t u32() { return static_cast<std::uint32_t>(number_of<4>()); }
  std::uint64_t u64() { return number_of<8>(); }
  Ordinal ordinal() {
    const std::uint64_t epoch = u64();
    return {epoch, u64()};
  }
  std::string_view raw(std::size_t size_bytes) {
    require(size_bytes <= rest_.size());
    const std::string_view taken = rest_.substr(0, ok_ ? size_bytes : 0);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  std::string_view sized() { return raw(u32()); }
  std::string_view rest() { return raw(rest_.size()); }
  /// For what the format demands of the values. Unless it `holds`, reading fails as if the bytes
  /// had ended here.
  void require(bool holds) {
    if (holds) return;
    ok_ = false;
    rest_ = {};
  }

  bool ok() const { return ok_; }
  /// Whether all reads succeeded and no bytes are left over.
  bool at_end() const { return ok_ && rest_.empty(); }

 private:
  template <std::size_t kBytes>
  std::uint64_t number_of() {
    const std::string_view from = raw(kBytes);
    if (from.empty()) return 0;
    std::uint64_t number = 0;
#pragma GCC unroll 8
    for (std::size_t i = 0; i < kBytes; ++i) {
      const std::size_t place = kOrder == std::endian::little ? i : kBytes - 1 - i;
      number |= std::uint64_t{static_cast<unsigned char>(from[i])} << (8 * place);
    }
    return number;
  }

  std::string_view rest_;
  bool ok_ = true;
};

using BigEndianWriter = ByteWriter<std::endian::big>;
using BigEndianReader = ByteReader<std::endian::big>;
using LittleEndianWriter = ByteWriter<std::endian::little>;
using LittleEndianReader = ByteReader<std::endian::little>;

/// The bytes before the checksum with which LittleEndianWriter::checksum() has ended them; nullopt
/// if it is another one.
inline std::optional<std::string_view> without_checksum(std::string_view bytes) {
  if (bytes.size() < 8) return std::nullopt;
  const std::string_view body = bytes.substr(0, bytes.size() - 8);
  if (LittleEndianReader(bytes.substr(body.size())).u64() != hash64(body)) return std::nullopt;
  return body;
}

}  // namespace base
