#include "storage/log/log_rows.h"

#include "base/bytes.h"
#include "base/hash.h"

namespace storage {
namespace {

using base::LittleEndianReader;
using base::LittleEndianWriter;

constexpr std::uint8_t kRowVersion = 1;
constexpr char kEntryKind = 'e';
constexpr std::size_t kEntryKeyBytes = 9;
constexpr std::size_t kChecksumBytes = 8;
constexpr std::uint64_t kClaimMagic = 0x6d69616c632d6668;  // "hf-claim"

std::uint64_t checksum(std::string_view key, std::string_view body) {
  return base::hash64(body, base::hash64(key));
}

/// Appends a checksum to the value. It includes the key, so that a value under a wrong key is
/// noticed.
std::string with_checksum(std::string_view key, LittleEndianWriter& body) {
  body.u64(checksum(key, body.view()));
  return body.take();
}

/// The value without its checksum; nullopt if the checksum or the version is wrong.
std::optional<LittleEndianReader> without_checksum(std::string_view key, std::string_view value) {
  if (value.size() < kChecksumBytes) return std::nullopt;
  const std::string_view body = value.substr(0, value.size() - kChecksumBytes);
  if (LittleEndianReader(value.substr(body.size())).u64() != checksum(key, body))
    return std::nullopt;
  LittleEndianReader reader(body);
  if (reader.u8() != kRowVersion) return std::nullopt;
  return reader;
}

}  // namespace

std::string entry_key(base::Index index) {
  return base::BigEndianWriter(kEntryKeyBytes).u8(kEntryKind).u64(index.value).take();
}

std::optional<base::Index> index_of_key(std::string_view key) {
  if (key.size() != kEntryKeyBytes || key[0] != kEntryKind) return std::nullopt;
  return base::Index(base::BigEndianReader(key.substr(1)).u64());
}

std::string encode_row(const raft::HardState& hard_state) {
  LittleEndianWriter body;
  body.u8(kRowVersion).u64(hard_state.term.value).u64(hard_state.vote.value);
  body.u64(hard_state.vote_opening.epoch).u64(hard_state.vote_opening.nonce);
  return with_checksum(kHardStateKey, body);
}

std::optional<raft::HardState> decode_hard_state(std::string_view value) {
  auto body = without_checksum(kHardStateKey, value);
  if (!body) return std::nullopt;
  raft::HardState hard_state;
  hard_state.term = base::Term(body->u64());
  hard_state.vote = base::MemberId(body->u64());
  hard_state.vote_opening.epoch = body->u64();
  hard_state.vote_opening.nonce = body->u64();
  if (!body->at_end()) return std::nullopt;
  return hard_state;
}

std::string encode_row(const raft::EntryId& marker) {
  LittleEndianWriter body;
  body.u8(kRowVersion).u64(marker.index.value).u64(marker.term.value).u64(marker.hash.value);
  return with_checksum(kMarkerKey, body);
}

std::optional<raft::EntryId> decode_marker(std::string_view value) {
  auto body = without_checksum(kMarkerKey, value);
  if (!body) return std::nullopt;
  raft::EntryId marker;
  marker.index = base::Index(body->u64());
  marker.term = base::Term(body->u64());
  marker.hash = base::ChainHash{body->u64()};
  if (!body->at_end()) return std::nullopt;
  return marker;
}

std::string encode_row(base::Ordinal ordinal) {
  LittleEndianWriter body;
  body.u8(kRowVersion).ordinal(ordinal);
  return with_checksum(kOrdinalKey, body);
}

std::optional<base::Ordinal> decode_ordinal(std::string_view value) {
  auto body = without_checksum(kOrdinalKey, value);
  if (!body) return std::nullopt;
  const base::Ordinal ordinal = body->ordinal();
  if (!body->at_end()) return std::nullopt;
  return ordinal;
}

std::string encode_row(const std::vector<raft::EarlierOpening>& openings) {
  LittleEndianWriter body;
  body.u8(kRowVersion).u64(openings.size());
  for (const raft::EarlierOpening& each : openings) {
    body.u64(each.opening.epoch).u64(each.opening.nonce).ordinal(each.recovered);
  }
  return with_checksum(kOpeningsKey, body);
}

std::optional<std::vector<raft::EarlierOpening>> decode_openings(std::string_view value) {
  auto body = without_checksum(kOpeningsKey, value);
  if (!body) return std::nullopt;
  std::vector<raft::EarlierOpening> openings;
  for (std::uint64_t left = body->u64(); left > 0 && body->ok(); --left) {
    raft::EarlierOpening& each = openings.emplace_back();
    each.opening.epoch = body->u64();
    each.opening.nonce = body->u64();
    each.recovered = body->ordinal();
  }
  if (!body->at_end()) return std::nullopt;
  return openings;
}

std::string encode_row(const raft::Entry& entry, base::Ordinal ordinal) {
  constexpr std::size_t kFieldBytes = 64;  // at most
  LittleEndianWriter body(kFieldBytes + entry.payload.size());
  body.u8(kRowVersion).u8(static_cast<std::uint8_t>(entry.kind)).ordinal(ordinal);
  body.u64(entry.term.value).u64(entry.time.value).u64(entry.hash.value).raw(entry.payload);
  return with_checksum(entry_key(entry.index), body);
}

std::optional<EntryRow> decode_entry(base::Index index, std::string_view value) {
  auto body = without_checksum(entry_key(index), value);
  if (!body) return std::nullopt;
  EntryRow row;
  auto entry = std::make_shared<raft::Entry>();
  const std::uint8_t kind = body->u8();
  if (kind > static_cast<std::uint8_t>(raft::EntryKind::kConfiguration)) return std::nullopt;
  entry->kind = static_cast<raft::EntryKind>(kind);
  row.ordinal = body->ordinal();
  entry->index = index;
  entry->term = base::Term(body->u64());
  entry->time = base::HybridTime(body->u64());
  entry->hash = base::ChainHash{body->u64()};
  entry->payload = body->rest();
  if (!body->ok()) return std::nullopt;
  row.entry = std::move(entry);
  return row;
}

std::string encode_claim(const Claim& claim) {
  LittleEndianWriter bytes;
  bytes.u64(kClaimMagic).ordinal(claim.ordinal).u64(claim.last.value).u64(claim.term.value);
  return bytes.checksum().take();
}

std::optional<Claim> decode_claim(std::string_view bytes) {
  const auto body = base::without_checksum(bytes);
  if (!body) return std::nullopt;
  LittleEndianReader reader(*body);
  if (reader.u64() != kClaimMagic) return std::nullopt;
  Claim claim;
  claim.ordinal = reader.ordinal();
  claim.last = base::Index(reader.u64());
  claim.term = base::Term(reader.u64());
  if (!reader.at_end()) return std::nullopt;
  return claim;
}

std::string to_string(base::Ordinal ordinal) {
  return std::to_string(ordinal.epoch) + "." + std::to_string(ordinal.counter);
}

}  // namespace storage
