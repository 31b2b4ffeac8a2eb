// How much is used of the limits that fill up over time. The metrics and the condition `at-limit`
// read it. Any thread.
#pragma once

#include <array>
#include <cstdint>
#include <mutex>
#include <string>

#include "kv/rights.h"

namespace server {

enum class Limit : std::uint8_t { kLeases, kRevocations, kWatches, kWatchStreams };
/// The labels of the metric, by Limit.
inline constexpr std::array kLimitNames = {"leases", "revocations", "watches", "watch-streams"};

/// A user may hold no more than are still free. So refusals can begin when half is used, and the
/// largest share counts twice.
struct LimitUse {
  std::uint64_t used = 0, max = 1;
  std::uint64_t largest_share = 0;

  /// `user` holds `count` of `used`.
  void add_share(const std::string& user, std::uint64_t count, const kv::Rights& rights);
  /// At 1, somebody is refused.
  double ratio() const;
};

class LimitBoard {
 public:
  void publish(Limit limit, const LimitUse& use);
  LimitUse read(Limit limit) const;
  /// Which limits are reached, and what to do. Empty: none. Only the leader names those of the
  /// whole cluster, or `status` would show them for each member.
  std::string reached(bool leads) const;

 private:
  mutable std::mutex mutex_;
  std::array<LimitUse, kLimitNames.size()> uses_;
};

}  // namespace server
