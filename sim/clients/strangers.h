// Clients that write in sessions which belong to others. Some know the session, like a copy of a
// process that was made while it ran. Others guess its id. Part of the workload (workload.h). Runs
// on the thread of the simulation.
#pragma once

#include <memory>
#include <vector>

#include "base/random.h"
#include "sim/clients/caller.h"
#include "sim/clients/workload.h"

namespace sim {

/// It is a violation if a stranger guesses the id of a session.
class Strangers {
 public:
  Strangers(Workload& workload, std::size_t count);
  void begin();

 private:
  void step(Caller& caller);
  void write(Caller& caller, base::SessionId session, std::uint64_t sequence, bool guessed);

  Workload& workload_;
  base::Random random_;
  std::vector<std::unique_ptr<Caller>> callers_;
};

}  // namespace sim
