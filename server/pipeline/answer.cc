#include "server/pipeline/answer.h"

#include <algorithm>
#include <utility>

namespace server {
namespace {

schema::Member member_of(const raft::Member& member, const raft::Configuration& configuration,
                         const Shared& shared) {
  const auto among = [&](const std::vector<raft::Member>& list) {
    return std::any_of(list.begin(), list.end(),
                       [&](const raft::Member& each) { return each.id == member.id; });
  };
  const MemberConfig* flags = shared.config.find(member.id);
  const bool told = !member.peer_address.empty() || flags == nullptr;
  return {.id = member.id,
          .incarnation = member.incarnation,
          .name = member.name.empty() ? known_member(shared, member.id).name : member.name,
          .peer_address = told ? member.peer_address : flags->peer.to_string(),
          .client_address = told ? member.client_address : flags->client_address,
          .voter = among(configuration.voters),
          .outgoing = among(configuration.outgoing),
          .promote = member.promote};
}

}  // namespace

Answer answer_of(RequestOutcome&& outcome, const Shared& shared) {
  Answer answer;
  answer.header = outcome.header;
  answer.leader = outcome.leader;
  answer.index = outcome.index;
  if (outcome.members != nullptr) answer.members = members_of(*outcome.members, shared);
  answer.status = std::move(outcome.status);
  if (!answer.status.is_ok()) return answer;
  answer.is_reply = true;
  if (outcome.reply.code != base::Code::kOk)
    answer.status = {outcome.reply.code, std::move(outcome.reply.detail)};
  answer.repeated = outcome.reply.repeated;
  answer.session = outcome.reply.session;
  answer.result = std::move(outcome.is_read ? outcome.result : outcome.reply.result);
  answer.leases = std::move(outcome.leases);
  answer.counted = std::move(outcome.counted);
  return answer;
}

Answer answer_of(base::Status status, const Shared& shared) {
  Answer answer;
  answer.status = std::move(status);
  answer.header = header_of(shared);
  answer.leader = shared.board.read()->replica.core.leader;
  return answer;
}

Header header_of(const Shared& shared) {
  return header_of(shared, shared.board.read()->replica.position);
}

Header header_of(const Shared& shared, const kv::Position& position) {
  const auto status = shared.board.read();
  return {.cluster = shared.config.cluster,
          .generation = position.generation,
          .member = shared.config.self,
          .revision = position.revision,
          .term = status->replica.core.term,
          .time = position.time,
          .applied = position.applied,
          .hash = position.hash,
          .lacks_writes = status->replica.last_write.is_missing_at(position)};
}

std::vector<schema::Member> members_of(const raft::Configuration& configuration,
                                       const Shared& shared) {
  std::vector<schema::Member> members;
  for (const base::MemberId id : configuration.ids())
    members.push_back(member_of(*configuration.find(id), configuration, shared));
  return members;
}

}  // namespace server
