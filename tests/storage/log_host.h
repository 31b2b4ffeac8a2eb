// LogHost: a member directory with a RocksDB log, which tests can copy, damage and open again.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "storage/log/identity.h"
#include "storage/log/rocks_log.h"
#include "storage/volume/files.h"
#include "tests/conformance/log_writer.h"
#include "tests/conformance/scratch.h"

namespace storage_test {

namespace fs = std::filesystem;

/// Each opening raises the epoch, as DataDirectory does.
class LogHost {
 public:
  LogHost() = default;
  /// Copies the files of `other` as they are now.
  explicit LogHost(const LogHost& other) : initialised_(other.initialised_), epoch_(other.epoch_) {
    fs::copy(other.path(), path(),
             fs::copy_options::recursive | fs::copy_options::overwrite_existing);
  }

  base::Result<std::unique_ptr<storage::RocksLog>> try_open(
      storage::VolumeFaults* faults = nullptr) {
    const base::Opening opening{++epoch_, 5};
    CHECK(storage::write_opening(path(), opening).is_ok());
    auto log = storage::RocksLog::open(
        {.member_directory = path(),
         .identity = {base::ClusterId(1), base::MemberId(2), base::Incarnation(3)},
         .opening = opening,
         .initialised = initialised_,
         .faults = faults});
    initialised_ = initialised_ || log.is_ok();
    return log;
  }
  std::unique_ptr<storage::RocksLog> open(storage::VolumeFaults* faults = nullptr) {
    auto log = try_open(faults);
    CHECK(log.is_ok(), log.status().to_string());
    return std::move(log).value();
  }

  const std::string& path() const { return scratch_.path(); }
  fs::path log_directory() const { return path() + "/log"; }
  fs::path watermark() const { return path() + "/watermark"; }
  fs::path evidence() const { return path() + "/evidence"; }
  /// What an opening collects before it has judged the log.
  fs::path undecided_evidence() const { return path() + "/evidence.undecided"; }
  bool quarantined() const { return fs::exists(path() + "/QUARANTINE"); }

  /// The log's write-ahead files, oldest first.
  std::vector<fs::path> write_ahead_files() const {
    std::vector<fs::path> files;
    for (const auto& file : fs::directory_iterator(log_directory())) {
      if (file.path().extension() == ".log") files.push_back(file.path());
    }
    std::sort(files.begin(), files.end());
    return files;
  }
  fs::path newest_write_ahead_file() const { return write_ahead_files().back(); }

 private:
  conformance::ScratchDirectory scratch_;
  bool initialised_ = false;
  std::uint64_t epoch_ = 0;
};

inline std::string read(const fs::path& path) {
  auto bytes = storage::read_file(path.string());
  CHECK(bytes.is_ok() && bytes.value().has_value(), path.string());
  return *bytes.value();
}

/// Where the last record of an undamaged write-ahead file ends. While the file is open, zeros
/// follow.
inline std::size_t end_of_records(const fs::path& path) {
  constexpr std::size_t kBlockBytes = 32768, kHeaderBytes = 7;
  const std::string bytes = read(path);
  const auto byte = [&](std::size_t at) {
    return std::size_t{static_cast<unsigned char>(bytes[at])};
  };
  std::size_t end = 0;
  for (;;) {
    const std::size_t left = kBlockBytes - end % kBlockBytes;
    const std::size_t header = left < kHeaderBytes ? end + left : end;
    if (header + kHeaderBytes > bytes.size() || byte(header + 6) == 0) return end;
    end = header + kHeaderBytes + byte(header + 4) + 256 * byte(header + 5);
  }
}

inline void write(const fs::path& path, std::string_view bytes) {
  CHECK(storage::replace_file(path.string(), bytes).is_ok(), path.string());
}

inline void flip(const fs::path& path, std::size_t at, unsigned bit) {
  std::string bytes = read(path);
  bytes.at(at) = static_cast<char>(bytes[at] ^ 1 << bit);
  write(path, bytes);
}

inline void append(storage::LogStore& log, const raft::PersistRequest& request) {
  const base::Status status = log.append({&request, 1});
  CHECK(status.is_ok(), status.to_string());
}

/// Appends `entries` entries, one at a time, each with a payload of `payload_bytes`.
inline void fill(storage::LogStore& log, conformance::LogWriter& writer, std::size_t entries,
                 std::size_t payload_bytes = 8) {
  for (std::size_t i = 0; i < entries; ++i) {
    append(log, writer.append({std::string(payload_bytes, static_cast<char>('a' + i % 26))}));
  }
}

}  // namespace storage_test
