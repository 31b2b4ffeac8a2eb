// When a member tells the clients of managed calls to try another one.
#include <algorithm>

#include "server/pipeline/pipeline.h"

namespace server {

/// Both cases begin before the first call that waits for a leader would fail. Until then calls
/// wait, since a founding or a short cut may end the state.
void Pipeline::judge_standing(std::uint64_t now_ms) {
  const StatusPort& status = ports_.status;
  const std::uint64_t wait_ms = failover_ms(ports_.leader.round_trip_ms());
  if (!status.is_left_out()) belonged_ms_ = now_ms;
  is_left_out_ = now_ms >= belonged_ms_ + wait_ms / 2;
  sends_clients_on_ = is_left_out_ || (now_ms >= led_ms_ + wait_ms && status.is_cut_off() &&
                                       status.others_may_serve());
  if (!sends_clients_on_) return;
  std::vector<CallPtr> waiting;
  for (const auto& [id, call] : calls_)
    if (waits_in_vain(*call)) waiting.push_back(call);
  std::ranges::sort(waiting, {}, &Call::id);
  for (const CallPtr& call : waiting)
    if (!call->has_ended()) turn_away(call);
}

/// Whether the call needs a leader, and no attempt of it was or may still be applied.
bool Pipeline::waits_in_vain(const Call& call) const {
  const bool is_under_way = call.attempt != 0 || call.first_attempt != 0;
  return sends_clients_on_ && call.managed && !call.local && !call.serializable &&
         call.stage != Stage::kReader && !call.may_be_applied() &&
         !(call.has_effect() && is_under_way);
}

void Pipeline::turn_away(const CallPtr& call) {
  end(call,
      answer_of({base::Code::kNoLeader, "this member cannot serve: ask another"}, ports_.status));
}

}  // namespace server
