#include "server/threads/contacts.h"

#include <algorithm>
#include <utility>

#include "net/names.h"

namespace server {

void Contacts::follow(const raft::Configuration& configuration, std::uint64_t now_ms) {
  std::vector<net::peer::PeerAddress> before = std::exchange(members_, {});
  if (configuration.voters.empty()) members_ = flags_;
  for (const base::MemberId id : configuration.ids()) {
    const raft::Member& member = *configuration.find(id);
    names_[id] = member.name;
    if (id == self_) continue;
    auto address = net::parse_address(member.peer_address);
    const auto flag = std::find_if(flags_.begin(), flags_.end(),
                                   [id](const auto& each) { return each.id == id; });
    if (address.is_ok()) {
      members_.push_back({id, std::move(address).value(), member.incarnation});
    } else if (flag != flags_.end()) {
      members_.push_back(*flag);
    }
  }
  // A removed leader must hear that its removal is committed before it can go. A removed follower
  // that asks for votes must hear that it was removed.
  for (auto& address : before) {
    if (!is_member(address.id)) guests_.push_back({std::move(address), now_ms + kGuestMs});
  }
}

bool Contacts::introduced(net::peer::PeerAddress peer, std::uint64_t now_ms) {
  if (is_member(peer.id)) return false;
  std::erase_if(guests_, [&](const Guest& guest) { return guest.address.id == peer.id; });
  if (guests_.size() >= kMostGuests) return false;
  guests_.push_back({std::move(peer), now_ms + kGuestMs});
  return true;
}

bool Contacts::is_member(base::MemberId id) const {
  return std::any_of(members_.begin(), members_.end(),
                     [id](const auto& each) { return each.id == id; });
}

std::vector<net::peer::PeerAddress> Contacts::all(std::uint64_t now_ms) {
  std::erase_if(guests_, [now_ms](const Guest& each) { return each.until_ms <= now_ms; });
  auto all = members_;
  for (net::peer::PeerAddress& each : guests()) all.push_back(std::move(each));
  return all;
}

std::vector<net::peer::PeerAddress> Contacts::guests() const {
  std::vector<net::peer::PeerAddress> all;
  for (const Guest& each : guests_) {
    if (!is_member(each.address.id)) all.push_back(each.address);
  }
  return all;
}

std::string Contacts::name_of(base::MemberId id) const {
  const auto at = names_.find(id);
  return at == names_.end() || at->second.empty() ? base::to_hex(id.value) : at->second;
}

std::vector<base::MemberId> Contacts::ids_of(const std::string& name) const {
  std::vector<base::MemberId> ids;
  for (const auto& [id, known] : names_) {
    if (known == name) ids.push_back(id);
  }
  return ids;
}

}  // namespace server
