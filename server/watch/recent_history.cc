#include "server/watch/recent_history.h"

namespace server {
namespace {

/// Also bounds the number of parts, however few changes each has.
std::size_t room_for(const WatchRing& part) {
  constexpr std::size_t kPartBytes = 32 << 10;
  return part.bytes() + kPartBytes;
}

}  // namespace

std::shared_ptr<WatchRing> RecentHistory::find(kv::Revision after, std::uint64_t now_ms) {
  const auto at = parts_.upper_bound(after);
  if (at == parts_.end() || at->second.part->after() > after) return nullptr;
  at->second.used_ms = now_ms;
  return at->second.part;
}

void RecentHistory::keep(const std::shared_ptr<WatchRing>& part, std::uint64_t now_ms) {
  if (part->through() == part->after() || find(part->after(), now_ms) != nullptr) return;
  // Parts that lie within it would hide it from find().
  for (auto at = parts_.upper_bound(part->after());
       at != parts_.end() && at->first <= part->through(); at = parts_.erase(at))
    bytes_ -= room_for(*at->second.part);
  if (bytes_ + room_for(*part) > kBytes) return;
  bytes_ += room_for(*part);
  parts_[part->through()] = {part, now_ms};
}

void RecentHistory::expire(std::uint64_t now_ms) {
  std::erase_if(parts_, [&](const auto& each) {
    const bool is_unused = now_ms >= each.second.used_ms + kUnusedMs;
    if (is_unused) bytes_ -= room_for(*each.second.part);
    return is_unused;
  });
}

}  // namespace server
