// Tells for how long a client has made no progress. Pure.
#pragma once

#include <cstdint>
#include <utility>

namespace etcd {

class Standstill {
 public:
  /// While watches wait for memory, the port looks at its clients each second. It drops those that
  /// have taken nothing for so many looks.
  static constexpr int kStalledLooks = 2;

  /// Returns at how many looks in a row the port has waited for the client, and `progress` was the
  /// same as at the look before.
  int look(bool waits, std::uint64_t progress) {
    const bool has_moved = std::exchange(progress_, progress) != progress;
    return looks_ = waits && !has_moved ? looks_ + 1 : 0;
  }

 private:
  std::uint64_t progress_ = 0;
  int looks_ = 0;
};

}  // namespace etcd
