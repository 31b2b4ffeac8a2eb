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
  if (is_raised() && !inherited_ && logged >= needed_ && now_ms >= used_ms_ + pause_ms_)
    store(false);
}

void AckFlag::store(bool raised) {
  wanted_ = raised;
  ++stores_;
  disk_.store_ack_flag(raised, [this] {
    --stores_;
    if (is_raised()) raised_();
  });
}

}  // namespace server
