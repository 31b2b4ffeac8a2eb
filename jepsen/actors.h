// Those who take part in a run besides the clients and watches: holders of a lock, and keepers of
// leases. Each writes what happens to it into the history, as notes. Loop thread.
#pragma once

#include <memory>
#include <string>

#include "base/random.h"
#include "jepsen/recorder.h"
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

std::unique_ptr<Actor> make_holders(Stage stage);
std::unique_ptr<Actor> make_leases(Stage stage);

}  // namespace jepsen
