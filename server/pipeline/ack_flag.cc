#include "server/pipeline/ack_flag.h"

#include <algorithm>
#include <utility>

namespace server {

AckFlag::AckFlag(ReplicaPort& disk, bool inherited, std::uint64_t pause_ms,
                 std::function<void()> raised)
    : disk_(disk),
      raised_(std::move(raised)),
      pause_ms_(pause_ms),
      wanted_(inherited),
      inherited_(inherited) {}

void AckFlag::raise(std::uint64_t now_ms) {
  used_ms_ = now_ms;
  if (wanted_) return;
  raised_ms_ = now_ms;
  store(true);
}

void AckFlag::limit_wait(std::uint64_t now_ms, std::uint64_t stall_ms) {
  CHECK(wanted_ && !is_raised(), "an answer waits only while the flag is being stored");
  is_overdue_ = now_ms >= raised_ms_ + stall_ms;
  if (is_overdue_) disk_.ack_flag_is_overdue(now_ms - raised_ms_);
}

void AckFlag::acknowledged(base::Index index) {
  CHECK(is_raised(), "a write is acknowledged only under the flag");
  needed_ = std::max(needed_, index);
}

void AckFlag::caught_up(base::Index index) {
  if (std::exchange(inherited_, false)) needed_ = std::max(needed_, index);
}

void AckFlag::tick(std::uint64_t now_ms, base::Index logged) {
  constexpr std::uint64_t kTryEveryMs = 1000;
  if (!wanted_ || stores_ > 0) return;
  if (!inherited_ && logged >= needed_ && now_ms >= used_ms_ + pause_ms_) return store(false);
  if (!was_refused_ || now_ms < next_try_ms_) return;
  was_refused_ = false;
  next_try_ms_ = now_ms + kTryEveryMs;
  disk_.store_ack_flag(true, [this](bool stored) { was_refused_ = !stored; });
}

void AckFlag::store(bool raised) {
  wanted_ = raised;
  is_overdue_ = false;
  ++stores_;
  disk_.store_ack_flag(raised, [this](bool stored) {
    --stores_;
    was_refused_ = !stored;
    if (is_raised()) raised_();
  });
}

}  // namespace server
