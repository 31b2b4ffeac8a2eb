// Who is alive in a cluster of more than Observer::kMostInMatrix members: the messages of SWIM
// travel where rows travel, and its findings stand beside those of the matrix.
#include <algorithm>

#include "server/detector/observer.h"

namespace server {

using base::MemberId;
using health::Condition;

/// With whom this member exchanges rows. It is among them itself.
std::vector<MemberId> Observer::row_partners(const raft::Configuration& configuration,
                                             std::uint64_t now_us) const {
  if (answers_rows_) {
    std::vector<MemberId> callers = {options_.self};
    for (const auto& [id, peer] : peers_)
      if (now_us - peer.heard_us <= std::uint64_t{timeouts_.fresh_ms} * 3000) callers.push_back(id);
    return callers;
  }
  if (!in_pool_) return configuration.ids();
  if (configuration.find_voter(options_.self) != nullptr) return voters_;
  return {options_.self};
}

/// Members that the cluster has not heard from yet are left out. Nobody has started them.
void Observer::follow_pool(const raft::Configuration& configuration) {
  std::vector<MemberId> members = configuration.ids();
  in_pool_ = members.size() > kMostInMatrix;
  std::erase_if(members, [&](MemberId id) { return !configuration.find(id)->incarnation; });
  swim_.follow(in_pool_ ? std::move(members) : std::vector<MemberId>());
}

void Observer::send(const std::vector<health::SwimLetter>& letters) {
  for (const health::SwimLetter& each : letters) {
    port_.send_rows(each.to, encode_swim(each.message));
  }
}

/// What SWIM finds of the members that this one does not judge by rows. Rows come ten times a
/// second and tell more, so voters judge each other by them.
std::vector<Condition> Observer::judge_pool(const raft::Configuration& configuration,
                                            std::uint64_t now_us) const {
  if (!in_pool_) return {};
  // A voter that hears a majority of the voters is not cut off, however many learners are dead.
  const bool is_connected =
      configuration.find_voter(options_.self) != nullptr && hears_majority(now_us);
  std::vector<Condition> found =
      swim_.judge([this](MemberId id) { return port_.name_of(id); }, is_connected);
  if (configuration.find_voter(options_.self) == nullptr) return found;
  std::erase_if(found, [&](const Condition& each) {
    return configuration.find_voter(each.subject) != nullptr;
  });
  return found;
}

}  // namespace server
