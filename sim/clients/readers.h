// Clients that read the keys as they were at a past time, or read from any member with a bound on
// how old its state may be. Part of the workload (workload.h). Runs on the thread of the
// simulation.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "base/random.h"
#include "sim/clients/caller.h"
#include "sim/clients/workload.h"

namespace sim {

/// Each of these is a violation when broken, besides those of the Judge:
/// - A read that may be at most so old misses nothing that was committed before that, if all clocks
///   are right.
/// - A read at a past time is refused as compacted only if that time was compacted.
class Readers {
 public:
  Readers(Workload& workload, std::size_t count);
  void begin();

 private:
  struct Reader {
    Caller caller;
    server::Seen seen{};  // the newest of all answers
    Time asked = 0;
  };

  void step(Reader& reader);
  void again(Reader& reader);
  void read_at_a_time(Reader& reader);
  void read_with_a_bound(Reader& reader);
  void check_freshness(const Reader& reader, Time bound, base::Index applied) const;
  kv::RangeOperation choose_range();

  Workload& workload_;
  base::Random random_;
  std::vector<std::unique_ptr<Reader>> readers_;
  /// The last committed index at each time; the newest last.
  std::deque<std::pair<Time, base::Index>> committed_;
};

}  // namespace sim
