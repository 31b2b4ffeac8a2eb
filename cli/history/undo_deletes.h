// The keys that are deleted while `holdfast undo` runs. It must not recreate a key that somebody
// has put and deleted since its plan. After a compaction the store has no trace of that, so a watch
// takes note. Loop thread.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_set>

#include "client/watch.h"

namespace client::ctl {

class UndoDeletes {
 public:
  /// Watches the revisions after `newest`, whenever the loop runs.
  UndoDeletes(net::Loop& loop, const Options& options, kv::KeyRange range, base::Revision newest);

  /// Waits until the deletes up to `revision` are known. Errors: kCompacted if the watch has missed
  /// some; kUnavailable.
  base::Status await(base::Revision revision);
  bool contains(const std::string& key) const { return keys_.contains(key); }

 private:
  net::Loop& loop_;
  const std::uint64_t patience_ms_;
  std::unordered_set<std::string> keys_;
  base::Revision known_;
  base::Status ended_;
  Watcher watcher_;
};

}  // namespace client::ctl
