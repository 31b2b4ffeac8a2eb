#include "storage/snapshot/snapshot_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "kv/row.h"
#include "storage/format1/rows.h"
#include "storage/snapshot/closing_digest.h"
#include "storage/volume/files.h"

namespace storage {
namespace {

using base::Code;
using base::LittleEndianReader;
using base::LittleEndianWriter;
using base::Result;
using base::Status;

/// It contains both kinds of line ends. A program that converts these damages it, which is noticed
/// at once.
constexpr std::string_view kMagic = "HOLDFAST\r\n\x1a\n";
constexpr std::size_t kFixedBytes = kMagic.size() + 8 + 8;  // magic, version, size
constexpr std::size_t kBodyBytes = 3 * 8;  // the header's fields before the position
/// No chunk or header is as long as this. A larger size is damage, and no memory must be reserved
/// for it.
constexpr std::uint64_t kMostChunkBytes = 64 << 20;

/// Removes what the position says about the log of the member that saves the file.
kv::Position without_claim(kv::Position position) {
  position.log_ordinal = base::Ordinal();
  return position;
}

std::string encode_header(const SnapshotFileHeader& header) {
  const std::string position = kv::encode_position(header.position);
  LittleEndianWriter out;
  out.raw(kMagic).u64(header.position.cluster_version).u64(kBodyBytes + position.size());
  out.u64(header.cluster.value).u64(header.member.value).u64(header.created_ms).raw(position);
  return out.checksum().take();
}

std::uint64_t number(std::string_view bytes) {
  return LittleEndianReader(bytes).u64();
}

/// Counts the rows instead of keeping them. Only the position is kept.
class RowCount final : public kv::IncomingEngine {
 public:
  RowCount(SnapshotFileSummary& to, const RowVisit& visit) : to_(to), visit_(visit) {}
  Status add(const std::vector<kv::EngineRow>& rows) override {
    for (const kv::EngineRow& row : rows) {
      if (row.space == kv::Space::kLatest) ++to_.keys;
      if (row.space == kv::Space::kHistory) ++to_.events;
      const bool session = row.space == kv::Space::kSessions;
      if (session && row.key.size() == kv::session_key({}).size()) ++to_.sessions;
      if (row.space == kv::Space::kMeta && row.key == kv::kPositionKey) position_ = row.value;
      if (Status status = visit_ ? visit_(row) : Status::ok(); !status.is_ok()) return status;
    }
    return Status::ok();
  }
  Result<std::optional<std::string>> get(kv::Space space, std::string_view key) override {
    if (space == kv::Space::kMeta && key == kv::kPositionKey) return position_;
    return std::optional<std::string>();
  }
  Status finish() override { return Status::ok(); }

 private:
  SnapshotFileSummary& to_;
  const RowVisit& visit_;
  std::optional<std::string> position_;
};

Status saved_by_newer(const std::string& path, const std::string& what) {
  return {Code::kNewerFormat, path + ": " + what + ": use the newer version that saved it"};
}

Result<std::unique_ptr<kv::IncomingEngine>> load_chunks(
    SnapshotFile& file, std::unique_ptr<kv::IncomingEngine> incoming) {
  SnapshotWriter writer(std::move(incoming));
  for (;;) {
    const std::uint64_t at = file.bytes_read();
    auto chunk = file.next();
    if (!chunk) return chunk.status();
    if (!chunk.value()) break;
    if (Status status = writer.add(*chunk.value()); !status.is_ok()) {
      return Status(status.code(),
                    file.path() + ": at byte " + std::to_string(at) + ": " + status.detail());
    }
  }
  return writer.finish(meta_of(file.header().position));
}

/// `keeps_rows`: whether `incoming` can read what it was given.
Result<std::unique_ptr<kv::IncomingEngine>> load_rows(SnapshotFile& file,
                                                      std::unique_ptr<kv::IncomingEngine> incoming,
                                                      bool keeps_rows) {
  if (!file.is_format_1()) return load_chunks(file, std::move(incoming));
  const format1::RowConverter::Options options{.links = keeps_rows};
  auto loaded = load_chunks(file, std::make_unique<format1::RowConverter>(*incoming, options));
  if (!loaded) return loaded;
  return incoming;
}

}  // namespace

// ---- Writing ----

SnapshotFileSource::SnapshotFileSource(kv::StateSnapshot snapshot, base::ClusterId cluster,
                                       base::MemberId member, std::uint64_t created_ms,
                                       std::size_t chunk_bytes)
    : header_{cluster, member, created_ms, without_claim(snapshot.position)},
      reader_(std::move(snapshot), chunk_bytes) {}

Result<SnapshotFileSource::Part> SnapshotFileSource::next() {
  auto chunk = reader_.read(chunks_);
  if (!chunk) return chunk.status();
  LittleEndianWriter out;
  if (chunks_ == 0) out.raw(encode_header(header_));
  ++chunks_;
  out.u64(chunk->data->size()).raw(*chunk->data);
  if (!measures_) checksum_.add(out.view());
  if (chunk->done) out.u64(0).u64(chunks_).u64(checksum_.value());
  if (!measures_) return Part{out.take(), chunk->done, file_bytes_};
  file_bytes_ += out.view().size();
  if (chunk->done) {
    measures_ = false;
    chunks_ = 0;
  }
  return Part();
}

// ---- Reading ----

Result<SnapshotFile> SnapshotFile::open(const std::string& path) {
  auto file = File::open(path, O_RDONLY);
  if (!file) return file.status();
  const auto digest = std::make_shared<ClosingDigest>();
  auto opened = open(path,
                     [path, digest, held = std::make_shared<File>(std::move(file).value())](
                         char* to, std::size_t size) -> Result<std::size_t> {
                       for (;;) {
                         const ssize_t n = ::read(held->descriptor(), to, size);
                         if (n > 0) digest->add({to, static_cast<std::size_t>(n)});
                         if (n >= 0) return static_cast<std::size_t>(n);
                         if (errno != EINTR) return file_error("read", path, errno);
                       }
                     });
  if (opened) opened->digest_matches_ = [digest] { return digest->matches(); };
  return opened;
}

Result<SnapshotFile> SnapshotFile::open(const std::string& path, Read read) {
  SnapshotFile opened(path, std::move(read));
  if (Status status = opened.read_header(); !status.is_ok()) return status;
  return opened;
}

Status SnapshotFile::corrupt(std::uint64_t at, const std::string& why) const {
  return {Code::kCorrupt, path_ + ": at byte " + std::to_string(at) + ": " + why};
}

Result<std::string> SnapshotFile::read(std::size_t size, const std::string& what) {
  std::string bytes(size, '\0');
  std::size_t got = 0;
  while (got < size) {
    const auto n = read_(bytes.data() + got, size - got);
    if (!n) return n.status();
    if (n.value() == 0) {
      return corrupt(at_ + got, "the file ends within " + what + ": it is truncated");
    }
    got += n.value();
  }
  at_ += size;
  return bytes;
}

Status SnapshotFile::read_header() {
  auto fixed = read(kFixedBytes, "its header");
  if (!fixed) return fixed.status();
  // bbolt has this number after the header of its first page.
  if (fixed->compare(16, 4, "\xed\xda\x0c\xed") == 0) {
    return {Code::kCorrupt, path_ +
                                " is a database of etcd, and no snapshot of Holdfast: `holdfast "
                                "snapshot from-etcd` makes one of it"};
  }
  if (!fixed->starts_with(kMagic)) return corrupt(0, "this is no snapshot of Holdfast");
  LittleEndianReader numbers(std::string_view(fixed.value()).substr(kMagic.size()));
  const std::uint64_t version = numbers.u64();
  if (version == 0) return corrupt(kMagic.size(), "there is no version 0");
  if (version > kv::kMaxClusterVersion) {
    return saved_by_newer(path_, "a snapshot file of version " + std::to_string(version) +
                                     ", this program knows " +
                                     std::to_string(kv::kMaxClusterVersion));
  }
  const std::uint64_t size = numbers.u64();
  if (size < kBodyBytes || size > kMostChunkBytes) return corrupt(at_ - 8, "no header is so long");
  auto body = read(size, "its header");
  if (!body) return body.status();
  auto sum = read(8, "its header");
  if (!sum) return sum.status();
  if (number(sum.value()) != base::hash64(fixed.value() + body.value())) {
    return corrupt(0, "the header fails its checksum");
  }
  header_bytes_ = fixed.value() + body.value() + sum.value();
  LittleEndianReader reader(body.value());
  header_.cluster = base::ClusterId(reader.u64());
  header_.member = base::MemberId(reader.u64());
  header_.created_ms = reader.u64();
  const std::string_view row = reader.rest();
  is_format_1_ = format1::is_position(row);
  auto position = is_format_1_ ? format1::decode_position(row) : kv::decode_position(row);
  if (position.status().code() == Code::kNewerFormat) {
    return saved_by_newer(path_, position.status().detail());
  }
  if (!position) return corrupt(kFixedBytes + kBodyBytes, position.status().detail());
  header_.position = std::move(position).value();
  return Status::ok();
}

Result<std::optional<std::string>> SnapshotFile::next() {
  const std::string what = "chunk " + std::to_string(chunks_);
  const std::uint64_t at = at_;
  auto size = read(8, what);
  if (!size) return size.status();
  const std::uint64_t chunk_bytes = number(size.value());
  if (chunk_bytes == 0) {
    if (Status status = read_end(); !status.is_ok()) return status;
    return std::optional<std::string>();
  }
  if (chunk_bytes > kMostChunkBytes) return corrupt(at, what + ": no chunk is so long");
  auto chunk = read(chunk_bytes, what);
  if (!chunk) return chunk.status();
  checksum_.add(std::exchange(header_bytes_, std::string()) + size.value() + chunk.value());
  ++chunks_;
  return std::optional(std::move(chunk).value());
}

Status SnapshotFile::read_end() {
  const std::uint64_t at = at_;
  auto end = read(16, "its end");
  if (!end) return end.status();
  if (number(end.value()) != chunks_) return corrupt(at, "chunks are missing");
  if (number(std::string_view(end.value()).substr(8)) != checksum_.value()) {
    return corrupt(at + 8, "the file fails the checksum at its end");
  }
  return read_etcd_trailer();
}

/// Takes that trailer, or nothing.
Status SnapshotFile::read_etcd_trailer() {
  constexpr std::size_t kSectorBytes = 512, kDigestBytes = ClosingDigest::kBytes;
  const std::size_t zeros = (kSectorBytes - at_ % kSectorBytes) % kSectorBytes;
  std::string rest(zeros + kDigestBytes + 1, '\0');
  std::size_t got = 0;
  while (got < rest.size()) {
    const auto n = read_(rest.data() + got, rest.size() - got);
    if (!n) return n.status();
    if (n.value() == 0) break;
    got += n.value();
  }
  const bool is_trailer = got == zeros + kDigestBytes && rest.find_first_not_of('\0') >= zeros;
  if (got != 0 && !is_trailer) return corrupt(at_, "there are bytes behind its end");
  if (is_trailer && !(digest_matches_ && digest_matches_()))
    return corrupt(at_ + zeros, "the file fails the SHA-256 at its end");
  at_ += got;
  return Status::ok();
}

Result<std::unique_ptr<kv::IncomingEngine>> load_snapshot_file(
    SnapshotFile& file, std::unique_ptr<kv::IncomingEngine> incoming) {
  return load_rows(file, std::move(incoming), true);
}

Result<SnapshotFileSummary> summarize_snapshot_file(const std::string& path,
                                                    const RowVisit& visit) {
  auto file = SnapshotFile::open(path);
  if (!file) return file.status();
  SnapshotFileSummary summary;
  summary.header = file->header();
  auto loaded = load_rows(file.value(), std::make_unique<RowCount>(summary, visit), false);
  if (!loaded) return loaded.status();
  auto row = loaded.value()->get(kv::Space::kMeta, kv::kPositionKey);
  if (!row) return row.status();
  auto position = kv::decode_position(row.value().value_or(""));
  if (!position) return position.status();
  if (position.value() != summary.header.position) {
    return Status(Code::kCorrupt, path + ": the header says another position than the state in it");
  }
  summary.chunks = file->chunks();
  summary.bytes = file->bytes_read();
  return summary;
}

}  // namespace storage
