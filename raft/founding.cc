// How a cluster begins. A member with an empty directory has no configuration, so it never
// campaigns. It cannot tell a new cluster from one whose volumes are not mounted yet. An operator
// can, and gives one member the first configuration.
//
// Invariant: no cluster is founded unless each of its voters answers and has no entry. The first
// election needs every vote (elects()), and nobody votes for a shorter log.
#include <variant>

#include "raft/impl.h"

namespace raft {

void Core::Impl::on(const Found& found) {
  if (failed_) return;
  if (found.first.voters.empty()) return stop_founding();
  founding_refused_by_ = MemberId();
  if (log_.last() || quarantined_ || known_leader() || !configuration().voters.empty()) return;
  founds_ = true;
  configurations_.front().configuration = found.first;
  configuration_changed();
  if (may_campaign()) become_pre_candidate();
}

/// Ends the attempt if the message shows that its sender has data. Returns whether it has.
bool Core::Impl::refuses_founding(const Message& message) {
  const auto* vote = std::get_if<RequestVoteReply>(&message.body);
  const auto* refusal = std::get_if<Refusal>(&message.body);
  const bool has_data = (vote != nullptr && vote->last_index) ||
                        (refusal != nullptr && refusal->reason != RefusalReason::kRolledBack);
  if (!founds_ || !has_data) return false;
  founding_refused_by_ = message.from;
  stop_founding();
  return true;
}

/// If the configuration stayed, a voter that comes up empty hours later would complete the
/// election.
void Core::Impl::stop_founding() {
  if (!founds_) return;
  founds_ = false;
  if (follower() == nullptr) become_follower(term(), MemberId(), "");
  configurations_.front().configuration = Configuration();
  configuration_changed();
}

}  // namespace raft
