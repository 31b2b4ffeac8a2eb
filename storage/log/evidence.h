// What is left of a log that has lost synced data, and the file QUARANTINE.
//
// RocksDB deletes the write-ahead files of the log once it has opened. With them would go the
// claims (log_rows.h) that can prove a loss of synced data. So the log first links these files into
// DIR/member/evidence.undecided. If this opening finds no loss, that folder is removed. If it finds
// one, the folder becomes DIR/member/evidence, for a person to look at. It outlives the quarantine:
// it stays until somebody deletes it, or until another loss takes its place. So it never holds more
// than one log.
//
// The file QUARANTINE exists while the member is in quarantine, and says why.
//
// Most of this runs before the threads start. Later, the disk thread calls keep() or discard(), and
// the log thread writes and removes QUARANTINE.
#pragma once

#include <optional>
#include <string>

#include "base/status.h"
#include "storage/log/log_rows.h"

namespace storage {

/// Each opening collects its files in DIR/member/evidence.undecided/EPOCH. If an opening crashes
/// before it has judged the log, its folder stays, and the next opening reads the claims in there,
/// too.
class EvidenceFolder {
 public:
  EvidenceFolder(std::string member_directory, std::uint64_t epoch);

  /// Links each write-ahead file of `log_directory` into the folder. Of what earlier openings have
  /// left undecided, only two folders stay. Durable on return. Errors: kIo, kDiskFull.
  base::Status collect(const std::string& log_directory);
  /// The highest claim in the write-ahead files that are not decided about, as far as they can be
  /// read. Errors: kIo.
  base::Result<std::optional<Claim>> highest_claim() const;
  /// Copies a small file into the folder, if the file exists. Errors: kIo, kDiskFull.
  base::Status keep_copy(const std::string& path);
  /// An unused name in the folder, where a new directory can be built that is to replace a damaged
  /// one. Errors: kIo, kDiskFull.
  base::Result<std::string> place_for_replacement();
  /// Swaps the directory at `path` with its replacement, so that the damaged one becomes evidence.
  /// After a crash, either all of this has happened or nothing. Errors: kIo, kDiskFull.
  base::Status replace(const std::string& path, const std::string& replacement);

  /// A loss was found: all files that openings have collected become DIR/member/evidence, with a
  /// file REASON. What an earlier loss has left there is removed. Does nothing if no files were
  /// collected. Durable on return. Errors: kIo, kDiskFull.
  base::Status keep(const std::string& reason);
  /// No loss was found: removes the collected files. What an earlier loss has left stays. Errors:
  /// kIo.
  base::Status discard();

 private:
  base::Status make_folder();
  base::Status forget_repetitions();

  const std::string kept_;
  const std::string undecided_;
  const std::string folder_;  // of this opening, in undecided_
};

/// Why this member is in quarantine; nullopt if it is not. Errors: kIo.
base::Result<std::optional<std::string>> read_quarantine(const std::string& member_directory);
/// Ends the quarantine, once a leader has repaired this member. Durable on return. Errors: kIo.
base::Status remove_quarantine(const std::string& member_directory);
/// Begins the quarantine, unless it has begun already: the first reason stays. Durable on return.
/// Errors: kIo, kDiskFull.
base::Status write_quarantine(const std::string& member_directory, const std::string& reason);

}  // namespace storage
