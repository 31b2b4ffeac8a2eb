// Those who take part in a run besides the clients and the steady watches: holders of a lock,
// keepers of leases, watches that come and go, and a compactor. Each writes what happens to it into
// the history, as notes. Loop thread.
#pragma once

#include <memory>
#include <string>

#include "base/random.h"
#include "jepsen/actors/watch_log.h"
#include "jepsen/harness.h"
#include "lab/cluster.h"

namespace jepsen {

struct Stage {
  lab::Cluster& cluster;
  Recorder& recorder;
  std::string folder;
  std::uint64_t seed = 1;
};

class Actor {
 public:
  virtual ~Actor() = default;
  virtual void begin() = 0;
  /// Ends what the actor does. If it must still see something, this waits for it, for a minute at
  /// most. Runs the loop.
  virtual void end() = 0;
};

/// Each kind has so many holders. Both kinds take the same lock.
inline constexpr std::size_t kHolders = 4;
std::unique_ptr<Actor> make_holders(Stage stage);
std::unique_ptr<Actor> make_leases(Stage stage);

struct EtcdMembers;
std::unique_ptr<Actor> make_etcd_holders(Harness& harness, const EtcdMembers& members,
                                         std::size_t first_number = 1);
std::unique_ptr<Actor> make_etcd_leases(Harness& harness, const EtcdMembers& members);

struct WatchStage {
  Harness& harness;
  Api& api;
  const Workload& workload;
  Revisions& revisions;
};
std::unique_ptr<Actor> make_visitors(const WatchStage& stage);
std::unique_ptr<Actor> make_compactor(const WatchStage& stage);

}  // namespace jepsen
