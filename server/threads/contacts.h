// Contacts: which members this one connects to, at which address, and under which name people know
// them. Pure. Loop thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "net/peer/links.h"
#include "raft/configuration.h"

namespace server {

/// There are two kinds of contacts. The members of the configuration stay. A guest is outside of
/// it, and stays for ten seconds after it was removed or has last introduced itself.
class Contacts {
 public:
  static constexpr std::uint64_t kGuestMs = 10'000;
  static constexpr std::size_t kMostGuests = 16;

  /// `flags`: the other members that --initial-cluster names.
  Contacts(base::MemberId self, std::vector<net::peer::PeerAddress> flags)
      : self_(self), flags_(std::move(flags)) {}

  /// The configuration says who the members are, and where they listen. Where it names no address,
  /// or while it has no members, --initial-cluster counts.
  void follow(const raft::Configuration& configuration, std::uint64_t now_ms);
  /// A member has connected to this one, and says where it listens. This member may not know it
  /// yet: it may have lost its disk, or missed a change of the membership. If the other one leads,
  /// this member must be able to answer it, or it would never learn more. Returns false if this
  /// changes nothing.
  bool introduced(net::peer::PeerAddress peer, std::uint64_t now_ms);

  /// The other members of the configuration.
  const std::vector<net::peer::PeerAddress>& members() const { return members_; }
  bool is_member(base::MemberId id) const;
  bool has_guests() const { return !guests_.empty(); }
  std::vector<net::peer::PeerAddress> guests() const;
  /// Everybody to connect to now. Forgets the guests whose time is over.
  std::vector<net::peer::PeerAddress> all(std::uint64_t now_ms);

  /// Notes a name that no configuration has told yet.
  void name(base::MemberId id, std::string name) { names_[id] = std::move(name); }
  /// The id in hexadecimal digits if the member has no name. Knows former members, too.
  std::string name_of(base::MemberId id) const;
  /// Several if a removed member's name was given to a new one.
  std::vector<base::MemberId> ids_of(const std::string& name) const;

 private:
  struct Guest {
    net::peer::PeerAddress address;
    std::uint64_t until_ms = 0;
  };

  const base::MemberId self_;
  const std::vector<net::peer::PeerAddress> flags_;
  std::vector<net::peer::PeerAddress> members_;
  std::vector<Guest> guests_;
  std::map<base::MemberId, std::string> names_;
};

}  // namespace server
