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
  if (!wanted_) store(true);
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
  if (!is_raised()) return;
  if (!inherited_ && logged >= needed_ && now_ms >= used_ms_ + pause_ms_) return store(false);
  if (!was_refused_ || now_ms < next_try_ms_) return;
  was_refused_ = false;
  next_try_ms_ = now_ms + kTryEveryMs;
  disk_.store_ack_flag(true, [this](bool stored) { was_refused_ = !stored; });
}

void AckFlag::store(bool raised) {
  wanted_ = raised;
  ++stores_;
  disk_.store_ack_flag(raised, [this](bool stored) {
    --stores_;
    was_refused_ = !stored;
    if (is_raised()) raised_();
  });
}

}  // namespace server
