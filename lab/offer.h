// An open load: puts at a fixed rate, from clients that time out and try again. They do not slow
// down with the cluster, so an overload can feed itself. `holdfast playground load` offers one, and
// so does the step `load` of a scenario, also in the simulator. Pure.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/status.h"

namespace lab {

struct Order;  // act.h

struct Offer {
  static constexpr std::uint32_t kMaxRate = 100'000, kMaxAttempts = 100;
  static constexpr std::size_t kMaxValueBytes = 1536 << 10;
  static constexpr std::size_t kConnections = 8;

  std::uint32_t rate = 100, duration_ms = 10'000;
  std::uint32_t burst_rate = 0, burst_ms = 3000;
  std::size_t value_bytes = 256;
  std::uint32_t patience_ms = 1000, attempts = 3;

  /// A second that has begun is played to its end.
  std::uint32_t seconds() const { return (duration_ms + 999) / 1000; }
  /// How many puts begin in this second, which counts from 0.
  std::uint32_t rate_in(std::uint64_t second) const;
  /// Errors: kInvalidArgument if the puts that wait could exhaust the memory.
  base::Status check() const;
};

/// What happened in one second of an offer.
struct OfferSecond {
  std::uint32_t number = 0;  // the first is 1
  std::uint64_t offered = 0;
  std::uint64_t goodput = 0;  // puts that succeeded in time
  std::uint64_t retries = 0, failed = 0;
  std::uint64_t refused = 0;  // attempts that ended with a refusal for overload
};

/// Requires: `order` is one of offer_act(). Errors: kInvalidArgument, naming the option.
base::Result<Offer> offer_of(const Order& order);

}  // namespace lab
