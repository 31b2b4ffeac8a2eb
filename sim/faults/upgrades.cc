#include "sim/faults/upgrades.h"

#include <string>

#include "sim/member/pipeline_host.h"

namespace sim {

void Upgrades::go_on(Time end) {
  queue_.after(random_.between(20, 600) * kMillisecond, [this, end] {
    if (queue_.now() >= end) return;
    if (random_.chance(3)) {
      finalize();
    } else if (!finalized_ || random_.chance(4)) {
      // Compilers evaluate arguments in different orders.
      const bool back = random_.chance(5);
      swap(random_.below(cluster_.size()),
           back ? cluster_.options().old_program : kv::kMaxClusterVersion);
    }
    go_on(end);
  });
}

void Upgrades::swap(std::size_t number, kv::ClusterVersion max) {
  Node& node = cluster_.node(number);
  if (node.program() == max || losses_.waits_for_word() || !losses_.may_end(number)) return;
  const std::string what = max == kv::kMaxClusterVersion ? "upgraded" : "rolled back";
  journal_.count("program " + what);
  journal_.line("n" + std::to_string(number) + " is " + what);
  node.install_program(max);
  cluster_.crash(number, Crash::kKill, random_.between(5, 200) * kMillisecond);
}

void Upgrades::finalize() {
  const auto leader = cluster_.leader();
  if (!leader || finalized_) return;
  // A cluster that was founded below the old program's version may rise to that one beside it.
  const kv::ClusterVersion version = cluster_.node(*leader).status().position.cluster_version;
  const bool is_due = version == cluster_.options().old_program;
  // A leader with the old program can only answer that there is nothing left to do.
  const bool is_new = cluster_.node(*leader).program() == kv::kMaxClusterVersion;
  PipelineHost* host = cluster_.node(*leader).pipeline();
  if (host == nullptr) return;
  server::MemberChange change;
  change.kind = server::MemberChange::Kind::kFinalize;
  host->call_native(change, {}, [this, is_due, is_new](server::Answer&& outcome) {
    if (!outcome.status.is_ok()) return journal_.count("finalize refused");
    if (!is_new) return;
    finalized_ = true;
    // A later generation may have inherited its version.
    if (!is_due || cluster_.options().generation > 0) return;
    journal_.count("upgrade finalized");
    for (const schema::Member& member : outcome.members) {
      const Node& node = cluster_.node(number_of(member.id));
      const bool is_same = member.voter && member.incarnation == node.incarnation();
      if (is_same && !node.has_run_new_program())
        journal_.violation("finalized beside the old program of node " +
                           std::to_string(number_of(member.id)));
    }
  });
}

}  // namespace sim
