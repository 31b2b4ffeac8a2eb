// How a leader raises the cluster version (kv/cluster_version.h): at the request of an operator, or
// by itself in a new cluster. It does so only if every member can apply the new version, learners
// included. Loop thread.
//
// Each member must show that by an answer after the request, since an older report may be from
// before a rollback. A member that is rolled back in the last moment exits at the entry, and says
// why. Until then it counts as stalled, so it is not promoted.
#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "server/replica/replica.h"
#include "storage/codec.h"

namespace server {
namespace {

/// The newest version that every member can apply. 0: some member has not reported yet.
kv::ClusterVersion common_version(const raft::CoreStatus& leader, kv::ClusterVersion leaders_max) {
  kv::ClusterVersion version = leaders_max;
  for (const raft::PeerStatus& peer : leader.peers)
    version = std::min(version, peer.progress.max_cluster_version);
  return version;
}

}  // namespace

/// A program that is too old for the cluster ends at the first entry that it does not know, and
/// says why. Until then it counts as stalled, so that it is neither promoted nor made the leader.
void Replica::receive(raft::Message message) {
  if (is_fenced() || is_other_cluster(message.cluster)) return;
  const auto* vote = std::get_if<raft::RequestVote>(&message.body);
  if (vote != nullptr && !vote->last_index && !vote->quarantined && !cluster_ &&
      !why_cannot_found().empty())
    return;
  std::visit(
      [this](auto& body) {
        if constexpr (requires { body.progress; }) {
          const kv::ClusterVersion max = body.progress.max_cluster_version;
          if (max != 0 && max < position_.cluster_version) body.progress.stalled = true;
        }
      },
      message.body);
  const bool waits = !pending_.empty() || ports_.apply->has_clients() || ports_.apply->watched();
  step(raft::Receive{std::move(message), waits});
}

/// Proposes the upgrade, or finishes its request. Returns false if it has to wait for the members.
bool Replica::try_finalize(HeldChange& held, const raft::CoreStatus& core) {
  // A repeated request succeeds, also if the members are held back at an earlier version.
  if (position_.cluster_version == max_cluster_version_ &&
      max_cluster_version_ > kv::kFirstClusterVersion) {
    finish_members(held.request, core.configuration, core.term);
    return true;
  }
  // If there is no rise that all can follow, the refusal names those that lack the newest version.
  const kv::ClusterVersion common = common_version(core, max_cluster_version_);
  const kv::ClusterVersion version =
      common > position_.cluster_version ? common : kv::kMaxClusterVersion;
  const base::Status ready = check_upgrade(core, max_cluster_version_, version, held.proof);
  if (ready.is_ok()) {
    queued_writes_.push_back({held.request, {}, storage::encode(kv::Upgrade{version}), true});
    return true;
  }
  if (waits_for_members(held, core)) return false;
  if (position_.applied.next() < held.proof) {
    fail(held.request, base::Code::kTimeout,
         "earlier entries are not applied yet, and a finalize may be among them", core.leader);
    return true;
  }
  fail(held.request, ready.code(), ready.detail(), core.leader);
  return true;
}

/// All voters have elected the first leader, so their first reports come a round trip later.
void Replica::upgrade_new_cluster() {
  const raft::CoreStatus core = core_.status();
  const kv::ClusterVersion version = common_version(core, max_cluster_version_);
  const bool leads = core.role == raft::Role::kLeader;
  founding_ = leads && version == 0;
  if (leads && version > position_.cluster_version)
    queued_writes_.push_back({kOwnRequest, {}, storage::encode(kv::Upgrade{version}), true});
}

}  // namespace server
