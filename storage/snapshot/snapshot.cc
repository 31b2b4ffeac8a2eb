#include "storage/snapshot/snapshot.h"

#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/hash.h"

namespace storage {
namespace {

using base::Code;
using base::LittleEndianReader;
using base::LittleEndianWriter;
using base::Result;
using base::Status;

constexpr std::size_t kChunkChecksumBytes = 8;

/// A chunk's bytes, and the checksum with which they end.
std::pair<std::string, std::uint64_t> encode_chunk(kv::ClusterVersion version, std::uint64_t number,
                                                   std::uint64_t checksum_before,
                                                   const std::vector<kv::EngineRow>& rows) {
  constexpr std::size_t kFrameBytes = 32, kRowHeadBytes = 9;
  std::size_t bytes = kFrameBytes;
  for (const kv::EngineRow& row : rows) bytes += kRowHeadBytes + row.key.size() + row.value.size();
  LittleEndianWriter out(bytes);
  out.u8(static_cast<std::uint8_t>(version));
  out.u64(number).u64(checksum_before).u32(static_cast<std::uint32_t>(rows.size()));
  for (const kv::EngineRow& row : rows) {
    out.u8(static_cast<std::uint8_t>(row.space)).sized(row.key).sized(row.value);
  }
  const std::uint64_t checksum = base::hash64(out.view());
  return {out.u64(checksum).take(), checksum};
}

Status corrupt(std::uint64_t number, const std::string& why) {
  return {Code::kCorrupt, "chunk " + std::to_string(number) + " of a snapshot " + why};
}

template <class Row>
bool before(const Row& last, const kv::EngineRow& row) {
  return last.space != row.space ? last.space < row.space : last.key < row.key;
}

}  // namespace

raft::SnapshotMeta meta_of(const kv::Position& position) {
  return {position.applied, position.term, position.hash, position.time, position.configuration};
}

SnapshotReader::SnapshotReader(kv::StateSnapshot snapshot, std::size_t chunk_bytes)
    : snapshot_(std::move(snapshot)), chunk_bytes_(chunk_bytes), places_{Place()} {}

Result<SnapshotReader::Chunk> SnapshotReader::read(std::uint64_t number) {
  if (number >= places_.size()) {
    return Status(Code::kInvalidArgument, "the snapshot has no chunk " + std::to_string(number));
  }
  const Place place = places_[number];
  auto page = snapshot_.rows->read(place.cursor, chunk_bytes_);
  if (!page.is_ok()) return page.status();
  auto [bytes, checksum] =
      encode_chunk(position().cluster_version, number, place.checksum_before, page->rows);
  const bool newest = number + 1 == places_.size();
  if (newest && page->next) places_.push_back({*page->next, checksum});
  return Chunk{std::make_shared<const std::string>(std::move(bytes)), !page->next.has_value()};
}

Status SnapshotWriter::add(const std::string& chunk) {
  if (chunk.size() < kChunkChecksumBytes) return corrupt(next_, "is too short");
  const std::string_view body =
      std::string_view(chunk).substr(0, chunk.size() - kChunkChecksumBytes);
  const std::uint64_t checksum =
      LittleEndianReader(std::string_view(chunk).substr(body.size())).u64();
  if (base::hash64(body) != checksum) return corrupt(next_, "fails its checksum");
  LittleEndianReader reader(body);
  if (const auto format = reader.u8(); format == 0 || format > kv::kMaxClusterVersion) {
    return {Code::kNewerFormat, "a snapshot of format " + std::to_string(format)};
  }
  const bool follows = reader.u64() == next_ && reader.u64() == checksum_before_;
  if (!follows) return corrupt(next_, "is another one");
  std::vector<kv::EngineRow> rows;
  for (std::uint32_t left = reader.u32(); reader.ok() && left > 0; --left) {
    const std::uint8_t space = reader.u8();
    kv::EngineRow row;
    row.key = reader.sized();
    row.value = reader.sized();
    if (!reader.ok() || space >= kv::kSpaces) return corrupt(next_, "cannot be decoded");
    row.space = static_cast<kv::Space>(space);
    const bool is_sorted = rows.empty() ? !last_ || before(*last_, row) : before(rows.back(), row);
    if (!is_sorted) return corrupt(next_, "is not sorted");
    rows.push_back(std::move(row));
  }
  if (!reader.at_end()) return corrupt(next_, "cannot be decoded");
  if (Status status = incoming_->add(rows); !status.is_ok()) return status;
  if (!rows.empty()) last_ = kv::EngineCursor{rows.back().space, rows.back().key};
  checksum_before_ = checksum;
  ++next_;
  return Status::ok();
}

Result<std::unique_ptr<kv::IncomingEngine>> SnapshotWriter::finish(const raft::SnapshotMeta& meta) {
  auto position = kv::adopt_rows(*incoming_);
  if (!position.is_ok()) return position.status();
  if (meta_of(position.value()) != meta) {
    return Status(Code::kCorrupt, "a snapshot at entry " + std::to_string(meta.index.value) +
                                      " holds the state at another: entry " +
                                      std::to_string(position->applied.value));
  }
  if (Status status = incoming_->finish(); !status.is_ok()) return status;
  return std::move(incoming_);
}

}  // namespace storage
