#include "storage/log/wal_scan.h"

#include <array>
#include <string>

#include "base/bytes.h"

namespace storage {
namespace {

// The file consists of blocks of 32 KiB, which hold fragments. A fragment begins with the masked
// CRC-32C of its type and payload (4 bytes), the payload's length (2) and the type (1).
constexpr std::size_t kBlockBytes = 32768;
constexpr std::size_t kHeaderBytes = 7;
enum FragmentType : unsigned { kFull = 1, kFirst = 2, kMiddle = 3, kLast = 4 };

// The fragments of one record make up a write batch: a sequence number (8 bytes), a count (4) and
// the operations. Each batch of the log begins with a claim, as "log data": the tag 3, the length,
// and the claim. The length is a varint, and fits into one byte.
constexpr std::size_t kBatchHeaderBytes = 12;
constexpr char kLogDataTag = 3;
constexpr std::size_t kClaimAt = kBatchHeaderBytes + 2;
constexpr std::size_t kPrefixBytes = kClaimAt + kClaimBytes;
static_assert(kClaimBytes < 128);

constexpr std::array<std::uint32_t, 256> make_crc_table() {
  std::array<std::uint32_t, 256> table{};
  for (std::uint32_t byte = 0; byte < table.size(); ++byte) {
    std::uint32_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) crc = crc >> 1 ^ (crc & 1 ? 0x82f63b78u : 0);
    table[byte] = crc;
  }
  return table;
}
constexpr auto kCrcTable = make_crc_table();

std::uint32_t mask(std::uint32_t crc) {
  return (crc >> 15 | crc << 17) + 0xa282ead8u;
}

std::optional<Claim> claim_in(std::string_view prefix) {
  if (prefix[kBatchHeaderBytes] != kLogDataTag) return std::nullopt;
  if (prefix[kBatchHeaderBytes + 1] != static_cast<char>(kClaimBytes)) return std::nullopt;
  return decode_claim(prefix.substr(kClaimAt, kClaimBytes));
}

/// Joins the fragments of each record, but only as far as the claim at its beginning reaches.
class Scanner {
 public:
  void block(std::string_view block) {
    while (block.size() >= kHeaderBytes) {
      base::LittleEndianReader header(block);
      const std::uint32_t checksum = header.u32();
      const std::size_t length = header.u16();
      const std::uint8_t type = header.u8();
      const bool fits = kHeaderBytes + length <= block.size();
      // After a damaged fragment it is unknown where the next one begins. So the rest of the block
      // is skipped.
      if (!fits || mask(crc32c(block.substr(6, 1 + length))) != checksum) {
        collecting_ = false;
        return;
      }
      fragment(type, block.substr(kHeaderBytes, length));
      block.remove_prefix(kHeaderBytes + length);
    }
  }
  const std::optional<Claim>& highest() const { return highest_; }

 private:
  void fragment(unsigned type, std::string_view payload) {
    if (type == kFull || type == kFirst) {
      prefix_.clear();
      collecting_ = true;
    } else if (type != kMiddle && type != kLast) {
      collecting_ = false;
    }
    if (!collecting_) return;
    prefix_.append(payload.substr(0, kPrefixBytes - prefix_.size()));
    if (prefix_.size() < kPrefixBytes) return;
    collecting_ = false;
    const auto claim = claim_in(prefix_);
    if (claim && (!highest_ || highest_->ordinal < claim->ordinal)) highest_ = claim;
  }

  std::string prefix_;       // the beginning of the current record
  bool collecting_ = false;  // the record is undamaged so far, and its claim still incomplete
  std::optional<Claim> highest_;
};

}  // namespace

std::uint32_t crc32c(std::string_view bytes) {
  std::uint32_t crc = ~0u;
  for (const char byte : bytes) {
    crc = crc >> 8 ^ kCrcTable[(crc ^ static_cast<unsigned char>(byte)) & 0xff];
  }
  return ~crc;
}

std::optional<Claim> highest_claim_in_wal(std::string_view file) {
  Scanner scanner;
  for (std::size_t at = 0; at < file.size(); at += kBlockBytes) {
    scanner.block(file.substr(at, kBlockBytes));
  }
  return scanner.highest();
}

}  // namespace storage
