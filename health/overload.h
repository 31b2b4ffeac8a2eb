// Whether clients ask a member for more than it gets done. That is no fault, and so no condition.
// Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "health/condition.h"

namespace health {

struct Overload {
  std::string bottleneck;              // the name of a Stage; empty: not known
  std::uint64_t calls_per_second = 0;  // that succeed
  std::uint64_t bytes_per_second = 0;  // of the writes among them
};

/// "the bottleneck is the network, at 24 calls and 600 kB of writes a second".
std::string describe(const Overload& overload);

/// An overload begins with a second in which calls were mostly held back while others succeeded. It
/// ends after two seconds without that.
class OverloadMeter {
 public:
  struct Reading {
    bool holds_back = false;
    std::optional<Stage> bottleneck;
    std::uint64_t calls = 0, bytes = 0;  // that have succeeded so far
  };

  void tick(std::uint64_t now_ms, const Reading& reading);
  const std::optional<Overload>& overload() const { return overload_; }

 private:
  struct Second {
    std::uint64_t began_ms = 0, calls = 0, bytes = 0;
    std::uint64_t held_ms = 0;
    std::array<std::uint64_t, kStages> stages_ms{};
  };

  Second second_;
  std::uint64_t ticked_ms_ = 0, overloaded_ms_ = 0;
  std::optional<Overload> overload_;
};

}  // namespace health
