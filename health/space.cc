#include "health/space.h"

#include <algorithm>

namespace health {
namespace {

/// A put is in the write-ahead file, the log's tables, the history and perhaps the latest rows.
constexpr std::uint64_t kCopiesOfAPut = 4;
/// Fewer are a trial after a start, and have filled nothing.
constexpr std::uint64_t kMinLatePutBytes = 256 << 10;

}  // namespace

void FillWatch::add(const Reading& reading) {
  // For the puts that come until a compaction has freed something.
  const std::uint64_t margin = std::clamp(reading.reserve_bytes / 4 * 3, reading.total_bytes / 20,
                                          reading.total_bytes / 20 * 3);
  is_low_ = reading.free_bytes < reading.reserve_bytes + 2 * margin;
  const bool is_nearly_full = reading.free_bytes < reading.reserve_bytes + margin;
  late_put_bytes_ = is_nearly_full ? late_put_bytes_ + reading.put_bytes : 0;

  const auto lost = static_cast<std::int64_t>(free_bytes_ - reading.free_bytes -
                                              kCopiesOfAPut * reading.put_bytes);
  const auto unflushed = static_cast<std::int64_t>(reading.reserve_bytes / 4);
  unexplained_bytes_ = std::max(unexplained_bytes_ + lost, -unflushed);
  free_bytes_ = reading.free_bytes;
}

bool FillWatch::is_filled_by_puts() const {
  return late_put_bytes_ >= kMinLatePutBytes && unexplained_bytes_ <= 0;
}

}  // namespace health
