// Original: reads the log and the state of a member directory in format 1, and changes no file. The
// log has today's rows (log_rows.h), but all in one column family, and no list of openings. Blocks.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "kv/engine.h"
#include "kv/position.h"
#include "raft/entry.h"
#include "storage/log/log_guard.h"

namespace storage::format1 {

class Original {
 public:
  /// Errors: kIo; kCorrupt: the state is damaged, or entries are missing between it and the log.
  static base::Result<std::unique_ptr<Original>> open(const std::string& member_directory);
  ~Original();

  /// Of the state. A member without a state has applied nothing.
  const kv::Position& position() const { return position_; }
  /// The last readable entry that follows the state; the state's own if none does.
  base::Index last() const { return last_; }
  /// The highest term that the member knew of.
  base::Term term() const { return log_.hard_state.term; }
  /// Why the member may lack entries that it has acknowledged; empty: it does not.
  const std::string& loss() const { return loss_; }

  /// Errors: kIo; kCorrupt, also if the log does not have the entry.
  base::Result<raft::EntryPtr> entry(base::Index index) const;
  using VisitRows = std::function<base::Status(const std::vector<kv::EngineRow>&)>;
  /// Visits all rows of the state in order, some at a time, until there is an error.
  base::Status read_rows(const VisitRows& visit) const;

 private:
  struct Database;
  Original();
  base::Status open_state(const std::string& member_directory);
  base::Status open_log(const std::string& member_directory);
  base::Status find_last();

  std::unique_ptr<Database> state_, entries_;  // null: there is none
  kv::Position position_;
  ReadableLog log_;
  base::Index last_;
  std::string loss_;
};

}  // namespace storage::format1
