// `holdfast status`: says how the cluster is, and what each member says of itself.
#include <unistd.h>

#include <algorithm>

#include "base/clock.h"
#include "cli/command/ask_members.h"
#include "cli/command/report.h"
#include "cli/command/signals.h"
#include "cli/command/verb.h"
#include "cli/diagnose/answers.h"
#include "cli/diagnose/cluster_status.h"
#include "cli/diagnose/story.h"
#include "client/verdict/stores.h"

namespace client::ctl {
namespace {

bool may_lack_a_link(const MemberRow& row) {
  const auto is_down = [](const PeerStatus& peer) { return !peer.link_up; };
  return row.reachable && (!row.status.ready || std::ranges::any_of(row.status.peers, is_down));
}

class StatusVerb final : public Verb {
 public:
  explicit StatusVerb(CLI::App& app) {
    app.add_flag("--watch", watches_, "show it anew each second, until ctrl-C");
  }
  bool waits_for_members() const override { return watches_; }
  bool needs_user() const override { return false; }

  /// The exit code is 0 if somebody leads, 1 if several stores answer, and 4 otherwise. Whoever is
  /// refused hears that, and not that the cluster is down.
  int run(const Global& global) override {
    net::Loop loop;
    if (watches_) return watch(loop, global);
    const auto cluster = ask(loop, global);
    if (!cluster.is_ok()) return fail("status", cluster.status(), global.format);
    const bool json = global.format == Format::kJson;
    if (const std::string why = why_not_pinned(cluster.value(), global.client.cluster);
        !why.empty())
      note("status: warning: " + why);
    return print(stdout, json ? json_of(cluster.value()) : simple_of(cluster.value()),
                 cluster->is_split()       ? kExitFailure
                 : cluster->leader.empty() ? kExitUnavailable
                                           : kExitOk);
  }

 private:
  static base::Result<ClusterStatus> ask(net::Loop& loop, const Global& global) {
    const Answers answers = ask_members(loop, global.client);
    if (const base::Status refusal = refusal_of(answers); !refusal.is_ok()) return refusal;
    ClusterStatus cluster = combine(answers);
    if (std::ranges::any_of(cluster.members, may_lack_a_link))
      cluster.unreached = unreached_of(ask_health(loop, global, answers), "");
    return cluster;
  }

  static int watch(net::Loop& loop, const Global& given) {
    const Signals signals(loop);
    const bool json = given.format == Format::kJson,
               redraws = !json && ::isatty(STDOUT_FILENO) != 0;
    Global global = given;
    while (signals.caught() == 0) {
      const auto cluster = ask(loop, global);
      if (signals.caught() != 0) break;  // the members had no time to answer
      if (!cluster.is_ok()) return fail("status", cluster.status(), global.format);
      if (redraws) std::fputs("\033[H\033[J", stdout);  // print() would escape it
      const std::string text =
          json ? json_of(cluster.value())
               : simple_of(cluster.value()) + "As of " + time_of(base::wall_ms()) + "\n\n";
      if (print(stdout, text, kExitOk) != kExitOk) return kExitFailure;
      // It goes on if the member that was given fails.
      std::vector<std::string>& endpoints = global.client.endpoints;
      if (!cluster->leader.empty()) endpoints = given.client.endpoints;
      for (const MemberRow& row : cluster->members)
        if (row.belongs && row.reachable && std::ranges::count(endpoints, row.endpoint) == 0)
          endpoints.push_back(row.endpoint);
      loop.sleep(1000);
    }
    return kExitOk;
  }

  bool watches_ = false;
};

}  // namespace

void add_status(Verbs& to) {
  to.add<StatusVerb>("status", "show the leader, the members and their problems");
}

}  // namespace client::ctl
