#include "storage/log/watermark.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "base/bytes.h"
#include "storage/volume/faults.h"
#include "storage/volume/volume_gate.h"

namespace storage {
namespace {

using base::Status;

/// Each slot has a page of its own, so that one torn write cannot damage both.
constexpr std::size_t kSlotSpacingBytes = 4096;
constexpr std::uint64_t kSlotMagic = 0x746f6c732d6668;  // "hf-slot"
constexpr std::size_t kSlotBytes = 8 + 8 + 4 * 8 + 4 * 8 + 8;

std::string encode_record(const WatermarkRecord& record) {
  base::LittleEndianWriter bytes;
  bytes.u64(kSlotMagic).u64(record.sequence);
  bytes.ordinal(record.claim.ordinal).u64(record.claim.last.value).u64(record.claim.term.value);
  bytes.u64(record.hard_state.term.value).u64(record.hard_state.vote.value);
  bytes.u64(record.hard_state.vote_opening.epoch).u64(record.hard_state.vote_opening.nonce);
  return bytes.checksum().take();
}

std::optional<WatermarkRecord> decode_record(std::string_view bytes) {
  const auto body = base::without_checksum(bytes);
  if (!body) return std::nullopt;
  base::LittleEndianReader reader(*body);
  if (reader.u64() != kSlotMagic) return std::nullopt;
  WatermarkRecord record;
  record.sequence = reader.u64();
  record.claim.ordinal = reader.ordinal();
  record.claim.last = base::Index(reader.u64());
  record.claim.term = base::Term(reader.u64());
  record.hard_state.term = base::Term(reader.u64());
  record.hard_state.vote = base::MemberId(reader.u64());
  record.hard_state.vote_opening.epoch = reader.u64();
  record.hard_state.vote_opening.nonce = reader.u64();
  if (!reader.at_end()) return std::nullopt;
  return record;
}

}  // namespace

base::Result<std::optional<WatermarkRecord>> Watermark::read(const std::string& path) {
  auto bytes = read_file(path);
  if (!bytes) return bytes.status();
  std::optional<WatermarkRecord> newest;
  if (!bytes.value()) return newest;
  const std::string_view file(*bytes.value());
  for (std::size_t at = 0; at < file.size(); at += kSlotSpacingBytes) {
    const auto record = decode_record(file.substr(at, kSlotBytes));
    if (record && (!newest || newest->sequence < record->sequence)) newest = record;
  }
  return newest;
}

Watermark::Watermark(std::string path, File file, VolumeFaults* faults)
    : path_(std::move(path)), file_(std::move(file)), faults_(faults) {}

base::Result<std::unique_ptr<Watermark>> Watermark::open(const std::string& path,
                                                         const WatermarkRecord& record,
                                                         VolumeFaults* faults) {
  auto file = File::open(path, O_RDWR | O_CREAT);
  if (!file) return file.status();
  std::unique_ptr<Watermark> watermark(new Watermark(path, std::move(file).value(), faults));
  watermark->sequence_ = record.sequence;
  // The first slot is synced before the second is written. So a crash always leaves a readable
  // record, the old one or the new one.
  for (int i = 0; i < 2; ++i) {
    Status status = watermark->write(record.claim, record.hard_state);
    if (status.is_ok()) status = watermark->sync();
    if (!status.is_ok()) return status;
  }
  return watermark;
}

Status Watermark::write(const Claim& claim, const raft::HardState& hard_state) {
  if (const int fault = before_write(faults_)) return file_error("write", path_, fault);
  ++sequence_;
  Status status = write_at(file_, path_, encode_record({sequence_, claim, hard_state}),
                           sequence_ % 2 * kSlotSpacingBytes);
  written_ = true;
  return status;
}

Status Watermark::sync_if_due() {
  constexpr int kMaxSkipped = 9;
  // The flag is cleared first: a write during the sync needs another one.
  if (!written_.exchange(false) && ++skipped_syncs_ <= kMaxSkipped) return Status::ok();
  skipped_syncs_ = 0;
  return sync();
}

Status Watermark::sync() {
  if (const int fault = before_sync(faults_)) return file_error("sync", path_, fault);
  if (on_volume(file_.gate(), Io::kSync, [&] { return ::fdatasync(file_.descriptor()); }) != 0)
    return file_error("sync", path_, errno);
  return Status::ok();
}

}  // namespace storage
