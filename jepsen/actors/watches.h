// The watches of a run. Each writes what it is told into the history. Loop thread.
#pragma once

#include <memory>
#include <vector>

#include "jepsen/api.h"
#include "jepsen/harness.h"
#include "jepsen/workload.h"

namespace jepsen {

/// The feed is the store's own account of all its changes (check/feed.h). A workload that tests
/// watches also has one on each member, which never leaves it, and some that may move.
class Watches {
 public:
  Watches(Harness& harness, Api& api, const Workload& workload, std::uint64_t from);

  /// The feed has told of all revisions up to this one.
  std::uint64_t fed() const { return fed_; }
  /// Waits until all were told of this revision, ends them, and writes down how far the feed has
  /// told. Without that, nobody would miss what follows its last change.
  void reach(std::uint64_t revision);

 private:
  struct Watch {
    std::string name, node;
    std::optional<std::size_t> member;
    std::uint64_t told = 0;
  };
  void begin(Watch& watch, std::uint64_t from);
  void take(Watch& watch, const client::WatchBatch& batch);
  void feed(const client::WatchBatch& batch);
  void note_feed(Value changes, Value others);

  Harness& harness_;
  Api& api_;
  const Workload& workload_;
  std::uint64_t fed_ = 0;
  std::vector<Watch> watches_;
  std::vector<std::unique_ptr<Subscription>> subscriptions_;  // also those that have ended
  std::unique_ptr<Subscription> feed_;
};

}  // namespace jepsen
