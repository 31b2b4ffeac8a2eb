#include "server/replica/requests.h"

#include <algorithm>
#include <utility>

namespace server {

void submit(ClientRequest request, Replica& replica, ClientPort& clients, std::uint64_t now_ms,
            const std::function<std::uint32_t(bool is_member)>& patience_ms) {
  if (request.deadline_ms != 0 && now_ms >= request.deadline_ms) {
    // The door has told the client that the time is over. Nothing should be done for nobody.
    RequestOutcome outcome;
    outcome.status = {base::Code::kTimeoutBeforeSend, "its time was over before it was begun"};
    return clients.finish(request.id, std::move(outcome));
  }
  if (auto* write = std::get_if<WriteRequest>(&request.body)) {
    if (write->unawaited && replica.write_later(request.id, write->payload)) return;
    return replica.write(request.id, std::move(write->payload), write->stores_nothing,
                         write->session, request.seen);
  }
  if (const auto* change = std::get_if<MemberChange>(&request.body)) {
    return replica.change_members(request.id, *change);
  }
  if (const auto* move = std::get_if<MoveLeaderRequest>(&request.body)) {
    const bool is_member = find_member(replica.status().core.configuration, move->to) != nullptr;
    // The client should hear of the lag before its deadline.
    constexpr std::uint64_t kDefaultMs = 5000, kMinMs = 100;
    const std::uint64_t left_ms =
        request.deadline_ms == 0 ? kDefaultMs : request.deadline_ms - now_ms;
    const auto catch_up_ms = static_cast<std::uint32_t>(std::max(left_ms * 3 / 4, kMinMs));
    return replica.move_leader(request.id, move->to, patience_ms(is_member), catch_up_ms);
  }
  if (auto* leases = std::get_if<LeasesRequest>(&request.body)) {
    return replica.leases(request.id, std::move(leases->question));
  }
  auto& read = std::get<ReadRequest>(request.body);
  if (read.serializable) {
    if (read.known_commit.index > replica.summary().commit) replica.learn(read.known_commit);
    replica.read_serializable(request.id, std::move(read.transaction), read.max_staleness_ms,
                              request.seen);
  } else {
    replica.read(request.id, std::move(read.transaction), request.seen);
  }
}

}  // namespace server
