// Clients that have several writes under way at once in one session; the answers come in any order.
// They grant the same few leases again and again, and move keys between them. Part of the workload
// (workload.h). Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/random.h"
#include "kv/types.h"
#include "sim/clients/caller.h"
#include "sim/clients/workload.h"

namespace sim {

/// Invariant: all tries of one write have the same session, sequence number and transaction. Each
/// try also says anew up to which sequence number all answers have arrived. The Judge checks the
/// replies.
class Writer {
 public:
  explicit Writer(Workload& workload);
  void begin();

 private:
  /// One of the writes that are under way at once.
  struct Slot {
    Caller caller;
    base::SessionId session{};
    std::uint64_t sequence = 0;  // 0: free
  };

  void step();
  void open_session();
  void close_session();
  void start(Slot& slot);
  void send(Slot& slot, const kv::Transaction& transaction);
  void answered(Slot& slot, const kv::Transaction& transaction, const kv::Reply& reply);
  /// The lowest sequence number of the session of `one` that is not answered yet.
  std::uint64_t acknowledged_below(const Slot& one) const;
  kv::Transaction choose();
  kv::Operation put(base::LeaseId lease);

  Workload& workload_;
  base::Random random_;
  Caller session_caller_;
  std::vector<std::unique_ptr<Slot>> slots_;
  base::SessionId session_;
  std::uint64_t sequence_ = 0;
};

class Writers {
 public:
  Writers(Workload& workload, std::size_t count);
  void begin();

 private:
  std::vector<std::unique_ptr<Writer>> writers_;
};

}  // namespace sim
