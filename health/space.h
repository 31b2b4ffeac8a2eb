// When old versions must go, so that they do not fill the volume. Each member judges its own
// volume, and tells the result in its health reports. The leader acts on those (docs/rationale.md).
// Any thread.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace health {

/// What a member with little room reports. One with enough room reports nothing.
struct LowSpace {
  /// It asks for a compaction up to `compact_to`, if the history still begins at `compacted`. Zero:
  /// it asks for none.
  base::Revision compacted{}, compact_to{};
  bool operator==(const LowSpace&) const = default;
};

/// Tells whether puts have nearly filled a volume, or something else has.
class FillWatch {
 public:
  struct Reading {
    std::uint64_t total_bytes = 0, free_bytes = 0;
    std::uint64_t reserve_bytes = 0;  // puts are refused when less is free
    std::uint64_t put_bytes = 0;      // since the last reading
  };
  void add(const Reading& reading);

  /// This holds well before is_filled_by_puts(). So when puts have filled one of several equal
  /// volumes, the others are low already, and no transfer to them is tried.
  bool is_low() const { return is_low_; }
  bool is_filled_by_puts() const;

 private:
  bool is_low_ = false;
  std::uint64_t free_bytes_ = 0;
  /// The room that was lost beyond what puts can explain. Negative: puts are still to be flushed.
  std::int64_t unexplained_bytes_ = 0;
  std::uint64_t late_put_bytes_ = 0;  // since the volume is nearly full
};

}  // namespace health
