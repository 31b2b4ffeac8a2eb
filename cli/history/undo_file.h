// The old values that `holdfast undo` will write. A compaction may take them from the store at any
// time, even one that the undo's own puts set off. So they are first copied to a file in $TMPDIR.
// It has the format of `export`, and is of use even if the undo is killed. Blocks. Main thread.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>

#include "cli/history/undo_keys.h"
#include "schema/dump/sorted_keys.h"
#include "schema/dump/writer.h"

namespace client::ctl {

/// Only this user can read the file. It is removed after an error, and with this object unless it
/// is kept.
class UndoFile {
 public:
  explicit UndoFile(base::Revision to) : to_(to) {}
  ~UndoFile() { discard(); }
  UndoFile(const UndoFile&) = delete;
  UndoFile& operator=(const UndoFile&) = delete;

  /// Requires: the keys come in order. finish() reports errors.
  void add(const UndoChange& change);
  /// Syncs the file. Errors: kInvalidArgument, such as for a lack of room.
  base::Status finish();

  // The others require that finish() has succeeded.
  /// Visits the changes after the first `skipped`. Errors: those of `visit`; kInvalidArgument.
  base::Status read(std::uint64_t skipped, const std::function<base::Status(UndoChange)>& visit);
  /// Empty if no change has a value.
  const std::string& path() const { return path_; }
  /// Lets the file outlive this process. Returns its path.
  std::string keep();

 private:
  base::Status open();
  base::Status write(const UndoChange& change);
  void discard();

  const base::Revision to_;
  base::Status status_;
  std::string path_;
  std::FILE* file_ = nullptr;
  std::uint64_t max_bytes_ = 0;
  std::optional<schema::DumpWriter> writer_;
  schema::SortedKeys index_;  // for each change, what an export cannot hold
};

}  // namespace client::ctl
