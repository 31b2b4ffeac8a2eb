// Restore drills: copies of the disks of one running node, or of all, start elsewhere and call the
// originals. Part of the Nemesis (nemesis.h). Runs on the thread of the simulation.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "raft/copy_fence.h"
#include "sim/member/cluster.h"

namespace sim {

/// Stands for the part of net/peer/links.cc that feeds each member's raft::CopyFence. No copy ever
/// learns of its refusal, so only the fences keep it out. Whatever they let through meets the usual
/// checks. A call is left out only where nothing is promised: at a process that has not refused
/// this copy yet, and cannot reach the original.
class Copies {
 public:
  Copies(EventQueue& queue, Journal& journal, Cluster& cluster, std::uint64_t seed);
  /// Starts copies now and then, until `end`.
  void go_on(Time end);

 private:
  struct Copy {
    Copy(const EventQueue& queue, std::size_t nodes)
        : journal(queue), checks(journal, nodes, false) {}
    Journal journal;  // what happens within a copy is not judged
    Checks checks;
    std::unique_ptr<Node> node;
    std::set<std::uint64_t> refused_by;  // the nonces of these processes
  };
  using Delivery = std::function<void(Node&)>;

  void start(std::size_t number);
  void call(const std::weak_ptr<Copy>& from, base::MemberId to, Delivery delivery);
  bool is_heard(const std::shared_ptr<Copy>& copy, std::size_t at);
  bool answers(std::size_t original, std::size_t at);

  EventQueue& queue_;
  Journal& journal_;
  Cluster& cluster_;
  const Options& options_;
  base::Random random_;
  std::vector<std::shared_ptr<Copy>> running_;
  /// By the nonce of the process that has it, and the number of the other node.
  std::map<std::pair<std::uint64_t, std::size_t>, raft::CopyFence> fences_;
};

}  // namespace sim
