// The watches of a run. Each writes what it is told into the history. Loop thread.
#pragma once

#include <memory>
#include <vector>

#include "jepsen/actors/watch_log.h"
#include "jepsen/api.h"
#include "jepsen/harness.h"
#include "jepsen/workload.h"

namespace jepsen {

/// The feed is the store's own account of all its changes (check/feed.h). A workload that tests
/// watches also has one on each member, which never leaves it, and some that may move.
class Watches {
 public:
  Watches(Harness& harness, Api& api, const Workload& workload, std::uint64_t from);

  Revisions& revisions() { return revisions_; }
  /// Waits until all were told of this revision, ends them, and writes down how far the feed has
  /// told. Without that, nobody would miss what follows its last change.
  void reach(std::uint64_t revision);

 private:
  struct Watch {
    WatchLog log;
    std::unique_ptr<WatchStream> stream;
    std::uint64_t told = 0;
  };
  void begin(Watch& watch, std::uint64_t from);
  void lose_feed(const base::Status& why, base::Revision resume);
  void feed(const client::WatchBatch& batch);
  void note_feed(Value changes, Value others);

  Harness& harness_;
  const Workload& workload_;
  Revisions revisions_;
  std::vector<Watch> watches_;
  std::unique_ptr<WatchStream> feed_;
  bool is_feed_lost_ = false;
};

}  // namespace jepsen
