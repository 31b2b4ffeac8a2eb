#include "server/threads/member_links.h"

#include <utility>

#include "base/clock.h"
#include "base/excerpt.h"
#include "base/text.h"
#include "net/revocations.h"
#include "server/process/certificates.h"

namespace server {
namespace {

/// How often a member tells the others where it can be reached.
constexpr std::uint64_t kIntroduceEveryMs = 3000;
/// After a certificate was revoked, or a member removed, their connections stay for a moment. So a
/// removed leader can hand over, and a removed member hears that it was removed.
constexpr std::uint64_t kFarewellMs = 500;

}  // namespace

MemberLinks::MemberLinks(net::peer::LinksOptions options, Shared& shared)
    : shared_(shared),
      options_(std::move(options)),
      contacts_(options_.self, options_.peers),
      refusals_(shared.lines),
      reach_(shared.lines, shared.journal) {}

base::Status MemberLinks::start(net::Loop& loop, net::peer::Links::Callbacks callbacks,
                                const raft::Configuration& configuration) {
  auto links = net::peer::Links::start(loop, options_, std::move(callbacks));
  if (!links) return links.status();
  links_ = std::move(links).value();
  // Until it is added, a new member knows nobody's name but from its flags.
  for (const MemberConfig& each : shared_.config.members) contacts_.name(each.id, each.name);
  reach_.compare_flags(shared_.config, configuration);
  members_changed(configuration);
  return base::Status::ok();
}

void MemberLinks::members_changed(const raft::Configuration& configuration) {
  const std::uint64_t now_ms = base::boot_ms();
  contacts_.follow(configuration, now_ms);
  connect(now_ms);
}

void MemberLinks::greet(base::MemberId peer) {
  if (contacts_.is_member(peer)) links_->introduce(peer);
}

void MemberLinks::introduced(net::peer::PeerAddress peer) {
  const std::uint64_t now_ms = base::boot_ms();
  if (member_id_of(shared_.config.cluster_token, peer.name) == peer.id)
    contacts_.name(peer.id, base::printable(base::excerpt(peer.name)));
  if (contacts_.introduced(std::move(peer), now_ms)) connect(now_ms);
}

void MemberLinks::check(std::uint64_t now_ms) {
  links_->check();
  reach_.note(*links_, contacts_, now_ms);
}

void MemberLinks::follow(const raft::CoreStatus& core, std::uint64_t now_ms) {
  follow_revocations(core, now_ms);
  refusals_.note(*links_, now_ms);
  if (now_ms >= next_introduction_ms_) {
    next_introduction_ms_ = now_ms + kIntroduceEveryMs;
    for (const auto& peer : contacts_.members()) links_->introduce(peer.id);
  }
  if (contacts_.has_guests()) connect(now_ms);
}

void MemberLinks::follow_revocations(const raft::CoreStatus& core, std::uint64_t now_ms) {
  if (const auto fewer = revocations_in_quarantine(core); fewer && fewer != revoked_)
    refuse_certificates(revoked_.emplace(*fewer));
  const std::string& revoked = core.configuration.revoked;
  const bool settled = !core.configuration.joint() && core.configuration_index <= core.commit;
  if (revoked == revoked_ || !settled) {
    revoked_since_ms_ = now_ms;
  } else if (now_ms >= revoked_since_ms_ + kFarewellMs) {
    net::Revocations list(revoked);
    const bool is_first = !std::exchange(revoked_, revoked);
    refuse_certificates(revoked);
    shared_.limit_uses.publish(Limit::kRevocations,
                               {list.certificates(), list.certificates() + list.room()});
    list.set_cluster({});
    if (is_first && list.text().empty()) return;
    shared_.lines.write(LogLevel::kInfo, "these certificates are refused", {{"list", list.text()}});
  }
}

std::string MemberLinks::describe(const net::peer::PeerAddress& peer) const {
  return contacts_.name_of(peer.id) + " at " + peer.address.to_string();
}

std::vector<CallingStore> MemberLinks::calling_stores() const {
  std::vector<CallingStore> stores;
  for (const net::peer::PeerAddress& peer : contacts_.guests()) {
    if (has_data(peer.id)) stores.push_back({peer.id, describe(peer)});
  }
  return stores;
}

std::vector<base::MemberId> MemberLinks::refusing() const {
  std::vector<base::MemberId> ids;
  for (const std::string& name : members_that_refuse()) {
    for (const base::MemberId id : contacts_.ids_of(name)) ids.push_back(id);
  }
  return ids;
}

void MemberLinks::add_to(OwnReading& own) const {
  for (const auto& peer : contacts_.members()) {
    const net::peer::Segments segments = links_->segments(peer.id);
    own.segments[peer.id] = {segments.sent, segments.lost};
  }
  own.of_links = conditions_of_links(*links_, contacts_, shared_.config);
  own.original = links_->original();
  own.exposed = shared_.config.exposed();
  own.certificate = certificate_warning();
  own.of_another_time = members_of_another_time();
  own.expired = members_with_expired_certificates();
}

void MemberLinks::add_to(NodeStatus& status) const {
  for (const auto& peer : contacts_.members()) {
    status.links.emplace_back(peer.id, links_->counters(peer.id));
    status.reach.emplace(peer.id, links_->reach(peer.id));
  }
  status.is_copy = !links_->original().empty();
  status.refused_peer_connections = links_->refused_connections();
  status.refused_from_strangers = links_->refused_from_strangers();
}

}  // namespace server
