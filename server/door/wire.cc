#include "server/door/wire.h"

#include <algorithm>
#include <vector>

#include "base/clock.h"
#include "base/text.h"
#include "base/wire_names.h"
#include "schema/codec.h"
#include "schema/members_codec.h"
#include "schema/status_codec.h"

namespace server {
namespace {

/// An empty member has no configuration. Its flags tell `status` whom else to ask.
std::vector<schema::PeerStatus> listed_peers(const Shared& shared, const NodeStatus& status) {
  std::vector<schema::PeerStatus> peers;
  for (const MemberConfig& each : shared.config.members) {
    const auto reach = status.reach.find(each.id);
    if (reach == status.reach.end()) continue;
    peers.push_back({.member = each.id,
                     .name = each.name,
                     .link_up = reach->second.failures.empty(),
                     .match = {},
                     .client_address = each.client_address});
  }
  return peers;
}

}  // namespace

void write_answer(const Answer& answer, const Shared& shared, schema::Outcome::Builder to) {
  schema::write(answer.header, to.initHeader());
  to.setLeader(answer.leader.value);
  to.setLeaderAddress(client_address_of(shared, answer.leader));
  if (!answer.members.empty())
    schema::write(answer.members, to.initMembers(static_cast<unsigned>(answer.members.size())));
  schema::write_status(answer.status, to);
  to.setRepeated(answer.repeated);
  to.setRecorded(answer.recorded);
  if (!answer.status.is_ok()) return;
  if (answer.lacks_results) to.setDetail("applied, but its results are too large to return");
  to.setSession(answer.session.value);
  if (!answer.open_change.empty()) to.setOpenChange(base::printable(answer.open_change));
  if (!answer.secret.empty()) to.setSecret(answer.secret);
  schema::write(answer.result, to.initResult());
}

std::string client_address_of(const Shared& shared, base::MemberId member) {
  return known_member(shared, member).client_address;
}

FaultPeers fault_peers(const Shared& shared) {
  FaultPeers peers;
  const auto status = shared.board.read();
  for (const raft::PeerStatus& peer : status->replica.core.peers) {
    peers.emplace_back(known_member(shared, peer.id).name, peer.id);
  }
  peers.emplace_back("clients", net::kClients);
  return peers;
}

schema::MemberStatus status_of(const Shared& shared, const std::string& http_address, bool brief) {
  // Read first: a loop that was stuck publishes its status before it shows that it turns.
  const std::uint64_t loop_ms = shared.activities.loop.at_ms.load(std::memory_order_acquire);
  const auto status = shared.board.read();
  const ReplicaStatus& replica = status->replica;
  const MemberView view{shared.config.self, base::boot_ms(), shared.limits.tick_ms,
                        [&](base::MemberId id) { return known_member(shared, id); }};
  schema::MemberStatus to = member_status(view, replica.core, conditions_of(shared));
  to.header = header_of(shared, replica.position);  // the digest belongs to this one
  to.header.term = replica.core.term;               // the role and the vote belong to this one
  to.role = role_name(replica.core, shared.config.self, loop_ms, base::boot_ms(), shared.limits);
  const bool stuck = to.role == base::role::kStuck;
  // Otherwise clients would wait for the stuck leader until their deadline.
  if (stuck) {
    to.leader = {};
    to.leader_name.clear();
  }
  to.name = shared.config.name;
  if (replica.core.configuration.voters.empty() && !replica.core.last)
    to.peers = listed_peers(shared, *status);
  if (!stuck) {
    to.stops_to_outage = status->observer.stops_to_outage;
    to.load_after_a_stop = status->observer.load_after_a_stop;
  }
  to.log_syncs = shared.log.syncs();
  to.log_bytes = shared.log.size_bytes();
  to.state_bytes = shared.space.state_bytes();
  to.sessions = shared.sessions();
  to.written_ms =
      to.header.lacks_writes ? replica.last_write.time().milliseconds() : shared.written_ms();
  to.cannot_found = replica.cannot_found;
  to.digest = replica.position.digest;
  to.authentication = shared.rights.read()->enabled;
  to.compacted = replica.position.compacted;
  to.retention = replica.position.retention;
  to.version = HOLDFAST_VERSION;
  to.cluster_version = replica.position.cluster_version;
  to.max_cluster_version = shared.config.max_cluster_version;
  to.agreement = status->observer.agreement;
  if (to.cluster_version < to.max_cluster_version) to.diverged = shared.diverged;
  to.http_address = http_address;
  to.etcd_address = shared.config.etcd_address();
  to.applied_entries = replica.applied_entries;
  for (const ProtectionRow& row : kProtections)
    if (!(shared.config.protections.*row.on)) to.protections_off.emplace_back(row.name);
  if (!shared.config.stall_reactions) to.protections_off.emplace_back("stall-reactions");
  if (!brief) to.terms = replica.terms;
  if (shared.config.allow_faults && !brief) to.faults = shared.faults.list(fault_peers(shared));
  return to;
}

}  // namespace server
