// `holdfast status`: says how the cluster is, and what each member says of itself.
#include <algorithm>

#include "cli/answers.h"
#include "cli/cluster_status.h"
#include "cli/report.h"
#include "cli/verb.h"

namespace client::ctl {
namespace {

bool may_lack_a_link(const MemberRow& row) {
  const auto is_down = [](const PeerStatus& peer) { return !peer.link_up; };
  return row.reachable && (!row.status.ready || std::ranges::any_of(row.status.peers, is_down));
}

class StatusVerb final : public Verb {
 public:
  explicit StatusVerb(CLI::App& /*app*/) {}
  bool needs_user() const override { return false; }

  /// The exit code is 0 if somebody leads, 1 for a split brain, and 4 otherwise. Whoever is refused
  /// hears that, and not that the cluster is down.
  int run(const Global& global) override {
    net::Loop loop;
    const Answers answers = ask_members(loop, global.client);
    if (const base::Status refusal = refusal_of(answers); !refusal.is_ok())
      return fail("status", refusal, global.format);
    ClusterStatus cluster = combine(answers);
    if (std::ranges::any_of(cluster.members, may_lack_a_link))
      cluster.unreached = unreached_of(ask_health(loop, global, answers), "");
    const bool json = global.format == Format::kJson;
    return print(stdout, json ? json_of(cluster) : simple_of(cluster),
                 cluster.leader.empty() ? kExitUnavailable
                 : cluster.is_split()   ? kExitFailure
                                        : kExitOk);
  }
};

}  // namespace

void add_status(Verbs& to) {
  to.add<StatusVerb>("status", "show the leader, the members and their problems");
}

}  // namespace client::ctl
