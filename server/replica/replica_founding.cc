// An operator's request to found a cluster (raft/founding.cc). The attempt lasts only while the
// request is open, so a failed `holdfast init` leaves nothing that could found one later. Loop
// thread.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/excerpt.h"
#include "base/natural_order.h"
#include "base/text.h"
#include "server/replica/replica.h"

namespace server {
namespace {

std::string founder_name(const raft::Configuration& first, base::MemberId id) {
  const raft::Member* member = first.find(id);
  return member == nullptr ? "another member" : member->name;
}

/// `members`: NAME=ID,… of those that the operator expects in the cluster.
std::string why_not_listed(const raft::Configuration& first, const std::string& self,
                           const std::string& members) {
  for (const std::string& each : base::split_list(members)) {
    const std::string name = each.substr(0, each.find('='));
    const auto listed = std::ranges::find(first.voters, name, &raft::Member::name);
    if (listed == first.voters.end()) {
      return "the --initial-cluster of " + self + " does not name " + base::excerpt(name) +
             ". Give all first members the same list, and only them as endpoints";
    }
    if (each == name + "=" + base::to_hex(listed->id.value)) continue;
    return self + " and " + name + " differ in --cluster-token. Correct the wrong one, and empty " +
           "its data directory";
  }
  return "";
}

std::string why_not_elected(const raft::Configuration& first, const raft::CoreStatus& core,
                            base::MemberId self) {
  std::vector<std::string> silent;
  for (const raft::PeerStatus& peer : core.peers)
    if (!peer.link_up) silent.push_back(founder_name(first, peer.id));
  if (silent.empty()) return founder_name(first, self) + " has not got the vote of every member";
  return founder_name(first, self) + " does not reach " + base::list_of_names(std::move(silent));
}

}  // namespace

std::string Replica::why_cannot_found() const {
  const std::string callers = calling_stores_.names(boot_ms_);
  if (!options_.cannot_found.empty() || callers.empty()) return options_.cannot_found;
  return founder_name(options_.first_configuration, self_) +
         " is empty, but another data directory of it is known to " + callers +
         ". Mount its volume. If you want a new store, stop each member named here, and run "
         "`holdfast init` again a minute later";
}

void Replica::found(Request request, const std::string& members) {
  const raft::Configuration& first = options_.first_configuration;
  const raft::CoreSummary core = core_.summary();
  const std::string self = founder_name(first, self_);
  if (core.last || core.quarantined || core.leader) {
    const std::string who = core.last || core.quarantined ? self : founder_name(first, core.leader);
    return fail(request, base::Code::kClusterExists, who + " belongs to it", core.leader);
  }
  if (const std::string why = why_cannot_found(); !why.empty())
    return fail(request, base::Code::kInvalidArgument, why, {});
  if (const std::string why = why_not_listed(first, self, members); !why.empty())
    return fail(request, base::Code::kInvalidArgument, why, {});
  founders_.push_back(request);
  founding_until_ms_ = boot_ms_ + proof_ms_;
  step(raft::Found{first});
}

void Replica::follow_founding() {
  const raft::Configuration& first = options_.first_configuration;
  const raft::CoreStatus core = core_.status();
  const base::MemberId other = core.leader ? core.leader : core.founding_refused_by;
  base::Status status;
  if (core.role != raft::Role::kLeader && (other || core.last)) {
    status = {base::Code::kClusterExists, founder_name(first, other) + " belongs to it"};
  } else if (core.role != raft::Role::kLeader) {
    // A candidate has heard all voters, and waits for their disks.
    if (boot_ms_ < founding_until_ms_ || core.role == raft::Role::kCandidate) return;
    status = {base::Code::kUnavailable, why_not_elected(first, core, self_)};
  }
  step(raft::Found{});
  for (const Request request : std::exchange(founders_, {})) {
    if (status.is_ok()) {
      finish_members(request, core.configuration, core.term);
    } else {
      fail(request, status.code(), status.detail(), core.leader);
    }
  }
}

}  // namespace server
