#include "server/door/published_status.h"

#include <algorithm>

#include "net/revocations.h"
#include "net/tls.h"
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

Header header_of(const Shared& shared) {
  return header_of(shared, shared.board.read()->replica.position);
}

Header header_of(const Shared& shared, const kv::Position& position) {
  const auto status = shared.board.read();
  return {.cluster = status->replica.cluster,
          .generation = generation_of(position, status->replica.core),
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

base::Status check_certificate(const Shared& shared, const net::ShownCertificate& shown) {
  if (shown.serial.empty()) return base::Status::ok();
  return check_certificate(shared, shown, shared.board.read()->replica.core.configuration.revoked);
}

base::Status check_certificate(const Shared& shared, const net::ShownCertificate& shown,
                               const std::string& text) {
  // Each call over TLS comes here, so the usual one does not parse the list.
  if (shown.member.empty() && text.find(shown.serial) == std::string::npos)
    return base::Status::ok();
  const net::Revocations revoked(text);
  if (revoked.has_certificate(shown.serial))
    return {base::Code::kUnauthenticated, "the certificate " + shown.serial + " was revoked"};
  const auto credentials = net::process_credentials();
  if (shown.member.empty() || credentials == nullptr ||
      !revoked.has_removed(shown.member, shared.config.cluster_token, credentials->own().cluster))
    return base::Status::ok();
  return {base::Code::kUnauthenticated, "'" + shown.member + "' was removed from the cluster"};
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
