#include "server/status/limit_board.h"

namespace server {

void LimitUse::add_share(const std::string& user, std::uint64_t count, const kv::Rights& rights) {
  if (count > largest_share && rights.users.find(user) != rights.users.end() &&
      !kv::may_do_everything(rights, {.user = user}))
    largest_share = count;
}

double LimitUse::ratio() const {
  const std::uint64_t counted = used + largest_share;
  return counted >= max ? 1 : static_cast<double>(counted) / static_cast<double>(max);
}

void LimitBoard::publish(Limit limit, const LimitUse& use) {
  const std::lock_guard lock(mutex_);
  uses_[static_cast<std::size_t>(limit)] = use;
}

LimitUse LimitBoard::read(Limit limit) const {
  const std::lock_guard lock(mutex_);
  return uses_[static_cast<std::size_t>(limit)];
}

/// It names no user, since whoever can connect may read it.
std::string LimitBoard::reached(bool leads) const {
  std::string text;
  const auto add = [&](Limit limit, const char* things, const char* advice) {
    const LimitUse use = read(limit);
    if (use.ratio() < 1) return;
    text += text.empty() ? "" : "; ";
    text +=
        "there are " + std::to_string(use.used) + " of " + std::to_string(use.max) + " " + things;
    text += use.used >= use.max ? ", so new ones are refused: "
                                : ", and the user who holds " + std::to_string(use.largest_share) +
                                      " gets no more: ";
    text += advice;
  };
  if (leads) {
    add(Limit::kLeases, "leases", "revoke unused ones, and use shorter TTLs");
    add(Limit::kRevocations, "revoked certificates",
        "run `holdfast cert unrevoke` for expired ones");
  }
  add(Limit::kWatches, "watches", "cancel some, or use other members");
  add(Limit::kWatchStreams, "watch streams", "close some, or use other members");
  return text;
}

}  // namespace server
