// Watermark: a small file that says how far the Raft log is durable, and repeats term and vote.
// When a member starts, the log guard (log_guard.h) compares the log with it.
//
// The file has two slots for records, each with a checksum. They are written in turn, so one of
// them survives a torn write. Every sync of the log is followed by a write here. The file itself is
// synced when term or vote change, and otherwise within 100 ms. So it is exact after the process
// was killed, and may be a little old after a power cut.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "base/status.h"
#include "storage/log/log_guard.h"
#include "storage/volume/faults.h"
#include "storage/volume/files.h"

namespace storage {

/// Invariant: it states only what was durable before.
class Watermark {
 public:
  /// The newest readable record; nullopt if there is no file, or neither slot is readable. Errors:
  /// kIo.
  static base::Result<std::optional<WatermarkRecord>> read(const std::string& path);
  /// Opens or creates the file, and writes `record` into both slots, synced. `faults` may be null.
  /// Errors: kIo, kDiskFull.
  static base::Result<std::unique_ptr<Watermark>> open(const std::string& path,
                                                       const WatermarkRecord& record,
                                                       VolumeFaults* faults);

  /// One thread at a time. Overwrites the older slot, without a sync. Errors: kIo, kDiskFull.
  base::Status write(const Claim& claim, const raft::HardState& hard_state);
  /// Any thread. On return, everything that was written before the call is durable. Errors: kIo.
  base::Status sync();
  /// One thread. Like sync(), but while nothing is written only each tenth call reaches the disk.
  /// That one shows a disk that fails under an idle member.
  base::Status sync_if_due();

 private:
  Watermark(std::string path, File file, VolumeFaults* faults);

  const std::string path_;
  const File file_;
  VolumeFaults* const faults_;
  std::uint64_t sequence_ = 0;        // of the newest record
  std::atomic<bool> written_{false};  // since the last sync_if_due()
  int skipped_syncs_ = 0;
};

}  // namespace storage
