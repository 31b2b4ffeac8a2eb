#include "server/door/outage_survey.h"

#include "client/client.h"
#include "server/door/published_status.h"

namespace server {

void OutageSurvey::tick(std::uint64_t now_ms) {
  constexpr std::uint64_t kAskEveryMs = 200;
  const auto status = shared_.board.read();
  if (status->replica.core.leader) return leaderless_.clear();
  if (now_ms < next_ms_ || is_left_out(*status) || !PublishedStatus(shared_).is_cut_off()) return;
  next_ms_ = now_ms + kAskEveryMs;
  for (const raft::Member& voter : status->replica.core.configuration.voters) {
    if (voter.id != shared_.config.self && asked_.insert(voter.id).second) ask(voter.id);
  }
}

void OutageSurvey::ask(base::MemberId voter) {
  constexpr std::uint32_t kAnswerMs = 500;
  auto answered = client::status(loop_, known_member(shared_, voter).client_address,
                                 kAnswerMs * shared_.config.time_scale);
  tasks_.add(answered.then([this, voter](base::Result<client::MemberStatus>&& told) {
    asked_.erase(voter);
    leaderless_.erase(voter);
    if (told && told->header.member == voter && !told->leader) leaderless_.insert(voter);
  }));
}

}  // namespace server
