#include "server/door/published_status.h"

#include <algorithm>

#include "server/door/outage_survey.h"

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
          .promote = member.promote,
          .replaced = member.replaced && member.incarnation};
}

}  // namespace

std::vector<schema::Member> members_of(const raft::Configuration& configuration,
                                       const Shared& shared) {
  std::vector<schema::Member> members;
  for (const base::MemberId id : configuration.ids())
    members.push_back(member_of(*configuration.find(id), configuration, shared));
  return members;
}

base::Status PublishedStatus::check_certificate(const Caller& caller) const {
  base::Status own = server::check_certificate(shared_, caller.certificate);
  if (own.is_ok()) return server::check_certificate(shared_, caller.forwarded);
  // Its client is not to blame, and should try another member.
  return caller.is_follower ? base::Status(base::Code::kUnavailable, own.detail()) : own;
}

base::Index PublishedStatus::logged() const {
  const auto status = shared_.board.read();
  return std::min(status->replica.core.commit, status->replica.core.durable);
}

bool PublishedStatus::is_stalled() const {
  const auto status = shared_.board.read();
  return std::ranges::any_of(status->observer.conditions, [this](const auto& each) {
    return each.subject == shared_.config.self && each.kind == health::ConditionKind::kStalled;
  });
}

bool PublishedStatus::others_may_serve() const {
  const auto status = shared_.board.read();
  return survey_ == nullptr ? server::others_may_serve(*status)
                            : server::others_may_serve(*status, survey_->leaderless());
}

bool PublishedStatus::is_cut_off() const {
  using Kind = health::ConditionKind;
  const auto status = shared_.board.read();
  return std::ranges::any_of(status->observer.conditions, [this](const auto& each) {
    return each.subject == shared_.config.self &&
           (each.kind == Kind::kNoQuorum || each.kind == Kind::kIsolated ||
            each.kind == Kind::kNoMember);
  });
}

}  // namespace server
