// Clients as those of etcd: each calls any member once, and leaves sessions, retries and the way to
// the leader to the pipeline of that member. Their operations join the history. Runs on the thread
// of the simulation.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "sim/clients/operations.h"
#include "sim/clients/workload.h"

namespace server {
struct Answer;
}

namespace sim {

/// Each of these is a violation when broken, besides those of the history and of PipelineHost:
/// - A write takes effect once, whichever sessions its attempts have used.
/// - A write that was called "not applied" never takes effect. One that succeeded has.
/// - A serializable read shows all that its member has shown before in this process, and all writes
///   that the member has acknowledged in any process. A loss of synced data excuses it.
/// - No call is refused for good, except for a compacted revision.
class ManagedClients {
 public:
  ManagedClients(Workload& workload, std::size_t count);
  ~ManagedClients();

  void begin();
  /// The ledger has committed this write.
  void committed(const kv::Write& write);
  /// Whether no client waits for an answer from a process that still runs.
  bool idle() const;
  /// A client puts a key at this node, even if the workload is stopping. Requires: idle().
  void put_at(std::size_t node);
  bool has_put() const { return has_put_; }

 private:
  struct Client;

  void next(Client& client);
  void call(Client& client);
  void watch_over(Client& client, std::uint64_t call);
  void judge(Client& client, Node& node, const server::Answer& answer, base::Revision floor);
  void take(Client& client, const server::Answer& answer);
  void end(Client& client);

  Workload& workload_;
  std::vector<std::unique_ptr<Client>> clients_;
  // By the numbers of their operations.
  std::map<std::size_t, Judgement> runs_;
  std::set<std::size_t> not_applied_;
  bool has_put_ = false;
};

}  // namespace sim
