// Sends the requests of clients to members, and compares each answer with the plain model of
// kv/model.h. Answers that arrive after the client has stopped waiting are compared, too.
// Part of the workload (workload.h). Runs on the thread of the simulation.
#pragma once

#include <cstdint>

#include "kv/types.h"
#include "sim/checks/checks.h"
#include "sim/member/node.h"

namespace sim {

/// Each of these is a violation when broken:
/// - The reply to a write equals, in all its parts, what the model said to this write.
/// - A read returns what the model holds at the index that the answer names.
class Judge {
 public:
  explicit Judge(Checks& checks) : checks_(checks) {}

  void write(Node& node, const kv::Write& write, Node::Answer answer,
             const server::Seen& seen = {});
  /// A linearizable read. Requires: the transaction has only ranges and no compares. The same holds
  /// for read_here().
  void read(Node& node, const kv::Transaction& transaction, const Node::Answer& answer,
            const server::Seen& seen = {});
  /// Reads what this member has, if its state is no older than `max_staleness_ms` (0: any age).
  void read_here(Node& node, const kv::Transaction& transaction, std::uint32_t max_staleness_ms,
                 const Node::Answer& answer, const server::Seen& seen = {});

 private:
  Node::Answer judged(kv::Transaction transaction, Node::Answer answer);

  Checks& checks_;
};

}  // namespace sim
