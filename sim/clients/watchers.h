// Clients that watch all changes. Each reads them in slices from one member, goes on at another one
// when that fails, and compares all that it is told with the ledger (ledger.h). Part of the
// workload (workload.h). Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <vector>

#include "base/random.h"
#include "kv/changes.h"
#include "sim/clients/workload.h"

namespace sim {

/// Each of these is a violation when broken:
/// - A watch is told the events of the ledger's model, in order, each once, and in whole revisions.
/// - With each event it is told the value before, if it asked for that.
/// - It is told that a revision was compacted only if it was.
class Watchers {
 public:
  Watchers(Workload& workload, std::size_t count);
  void begin();

 private:
  struct Watcher {
    std::size_t target = 0;
    bool previous = true;  // asks for the value before each event
    kv::Revision after;
    std::size_t at = 0;  // how many events of the model it has been told
    std::map<std::string, kv::KeyValue> latest;
  };
  void step(std::size_t number);
  void take(Watcher& watcher, const kv::Changes& changes);
  void skip(Watcher& watcher, kv::Revision to);
  void see(Watcher& watcher, const kv::Event& event);

  Workload& workload_;
  base::Random random_;
  std::vector<Watcher> watchers_;
};

}  // namespace sim
