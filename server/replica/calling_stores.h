// The peers with data that call an empty member. They have it in their configuration, with another
// directory. So its volume is missing, or their cluster was forgotten, and a founding would put an
// empty store beside theirs. Pure. Loop thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/natural_order.h"

namespace server {

class CallingStores {
 public:
  static constexpr std::uint64_t kRememberMs = 60'000;

  /// `who`: its name and address, for people.
  void heard(base::MemberId peer, std::string who, std::uint64_t now_ms) {
    std::erase_if(peers_, [&](const auto& each) { return is_old(each.second, now_ms); });
    peers_[peer] = {std::move(who), now_ms};
  }
  /// That peer is empty now.
  void forget(base::MemberId peer) { peers_.erase(peer); }
  /// Those of the last minute, as a list for people. Empty: there were none.
  std::string names(std::uint64_t now_ms) const {
    std::vector<std::string> all;
    for (const auto& [id, peer] : peers_)
      if (!is_old(peer, now_ms)) all.push_back(peer.who);
    return all.empty() ? "" : base::list_of_names(std::move(all));
  }

 private:
  struct Peer {
    std::string who;
    std::uint64_t heard_ms = 0;
  };
  static bool is_old(const Peer& peer, std::uint64_t now_ms) {
    return now_ms >= peer.heard_ms + kRememberMs;
  }

  std::map<base::MemberId, Peer> peers_;
};

}  // namespace server
