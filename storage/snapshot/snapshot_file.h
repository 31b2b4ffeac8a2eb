// Snapshot files: `holdfast snapshot save` writes them, and `holdfast snapshot restore` makes a new
// cluster from them. One thread at a time.
//
// A file holds the chunks of snapshot.h between a header and an end. Numbers are u64,
// little-endian:
//   header: 12 bytes of magic, cluster version, size of the next four fields; cluster, member,
//     milliseconds since 1970, position (as kv::encode_position writes it); checksum of the header
//   each chunk: its size, its bytes
//   end: 0, the number of chunks, checksum of the header and of all chunks with their sizes
// In a file of `etcdctl snapshot save`, zeros up to a multiple of 512 bytes and a SHA-256 follow.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/hash.h"
#include "base/ids.h"
#include "base/status.h"
#include "kv/state_machine.h"
#include "storage/snapshot/snapshot.h"

namespace storage {

struct SnapshotFileHeader {
  base::ClusterId cluster;
  base::MemberId member;         // whose state this was
  std::uint64_t created_ms = 0;  // by that member's wall clock
  /// Its log_ordinal is zero, because that would speak of the log of the member that saved the
  /// file.
  kv::Position position;
  bool operator==(const SnapshotFileHeader&) const = default;
};

/// Produces the bytes of a snapshot file, part by part, from a frozen state.
class SnapshotFileSource {
 public:
  SnapshotFileSource(kv::StateSnapshot snapshot, base::ClusterId cluster, base::MemberId member,
                     std::uint64_t created_ms, std::size_t chunk_bytes = kChunkBytes);

  const SnapshotFileHeader& header() const { return header_; }
  struct Part {
    std::string data;
    bool done = false;             // this is the last part
    std::uint64_t file_bytes = 0;  // after measure_first(), in each part with data
  };
  /// Makes next() go through the state twice. The parts of the first pass are empty. Requires:
  /// next() was not called yet.
  void measure_first() { measures_ = true; }
  /// The next part, about as long as a chunk. Requires: the part before it was not the last.
  /// Errors: as EngineSnapshot::read. After an error the file cannot be completed.
  base::Result<Part> next();

 private:
  const SnapshotFileHeader header_;
  SnapshotReader reader_;
  bool measures_ = false;
  std::uint64_t file_bytes_ = 0;
  base::Hasher checksum_;
  std::uint64_t chunks_ = 0;
};

/// Reads a snapshot file from its beginning, and checks every byte.
class SnapshotFile {
 public:
  /// Puts up to `size` bytes at `to`, and returns how many; 0 at the end of the file.
  using Read = std::function<base::Result<std::size_t>(char* to, std::size_t size)>;

  /// Reads the header. Errors: kIo; kNewerFormat; kCorrupt, with what is wrong at which byte.
  static base::Result<SnapshotFile> open(const std::string& path);
  /// The same for bytes that `read` delivers. Errors call their source `path`.
  static base::Result<SnapshotFile> open(const std::string& path, Read read);

  const SnapshotFileHeader& header() const { return header_; }
  /// The next chunk; nullopt after the last one, if the end of the file is correct. Errors: as
  /// open().
  base::Result<std::optional<std::string>> next();
  const std::string& path() const { return path_; }
  /// Whether the chunks hold rows of format 1. load_snapshot_file() converts them.
  bool is_format_1() const { return is_format_1_; }
  std::uint64_t chunks() const { return chunks_; }
  std::uint64_t bytes_read() const { return at_; }

 private:
  SnapshotFile(std::string path, Read read) : path_(std::move(path)), read_(std::move(read)) {}
  base::Status read_header();
  base::Status read_end();
  base::Status read_etcd_trailer();
  /// Reads exactly `size` bytes. `what`: their name in the error's text. Errors: kIo; kCorrupt: the
  /// file ends too early.
  base::Result<std::string> read(std::size_t size, const std::string& what);
  base::Status corrupt(std::uint64_t at, const std::string& why) const;

  std::string path_;
  Read read_;
  std::function<bool()> digest_matches_;  // of etcdctl's trailer; null: there can be none
  SnapshotFileHeader header_;
  bool is_format_1_ = false;
  // Kept until the first chunk is read, since the checksum at the end begins with the header.
  std::string header_bytes_;
  base::Hasher checksum_;
  std::uint64_t chunks_ = 0;
  std::uint64_t at_ = 0;  // bytes read so far
};

/// What an undamaged snapshot file holds.
struct SnapshotFileSummary {
  SnapshotFileHeader header;
  std::uint64_t keys = 0;    // that exist now
  std::uint64_t events = 0;  // puts and deletes in their history
  std::uint64_t sessions = 0;
  std::uint64_t chunks = 0;
  std::uint64_t bytes = 0;  // of the file
};
using RowVisit = std::function<base::Status(const kv::EngineRow& row)>;
/// Reads the whole file. `visit` gets the rows in order, before the end of the file is checked.
/// Errors: as SnapshotFile and `visit`; kCorrupt also if the state in it is not the one that the
/// header names.
base::Result<SnapshotFileSummary> summarize_snapshot_file(const std::string& path,
                                                          const RowVisit& visit = nullptr);

/// Puts the rows of the file into `incoming` and finishes it, as SnapshotWriter does.
base::Result<std::unique_ptr<kv::IncomingEngine>> load_snapshot_file(
    SnapshotFile& file, std::unique_ptr<kv::IncomingEngine> incoming);

}  // namespace storage
