// Those who take part in a run besides the clients: watches, holders of a lock, and keepers of
// leases. Each writes what happens to it into the history, as notes. Loop thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "jepsen/recorder.h"
#include "jepsen/workload.h"
#include "lab/cluster.h"

namespace jepsen {

struct Stage {
  lab::Cluster& cluster;
  Recorder& recorder;
  const Workload& workload;
  std::string folder;
  std::uint64_t seed = 1;
  std::uint32_t watchers = 0;  // at least so many, in a workload that has any
};

class Actor {
 public:
  virtual ~Actor() = default;
  virtual void begin() = 0;
  /// Ends what the actor does. If it must still see something, this waits for it, for a minute at
  /// most. Runs the loop.
  virtual void end() = 0;
};

/// A watch of all keys. It records the store's own account of all its changes, which the checkers
/// need (jepsen/check/feed.h).
class LiveFeed final : public Actor {
 public:
  explicit LiveFeed(Stage stage);
  ~LiveFeed() override;
  void begin() override;
  /// Waits until the feed has told of this revision. Returns false if that takes longer than
  /// timeout_ms.
  bool reach(std::uint64_t revision, std::uint64_t timeout_ms);
  /// Writes down how far the feed has told. Without this, the account would end with its last
  /// change, and nobody would miss later ones.
  void end() override;
  /// The feed has told of all revisions up to this one.
  std::uint64_t told() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

/// One watch on each member, which never leaves its member, and one that may move between members.
std::unique_ptr<Actor> make_watches(Stage stage);
std::unique_ptr<Actor> make_holders(Stage stage);
std::unique_ptr<Actor> make_leases(Stage stage);

/// The actors that take part in a workload.
std::vector<std::unique_ptr<Actor>> actors_of(const std::string& workload, const Stage& stage);

}  // namespace jepsen
