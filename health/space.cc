#include "health/space.h"

#include <algorithm>

namespace health {
namespace {

/// A put is in the write-ahead file, the log's tables, the history and perhaps the latest rows.
constexpr std::uint64_t kCopiesOfAPut = 4;
/// Puts count as the cause only above this size. A few puts after a start have not filled the
/// volume.
constexpr std::uint64_t kMinLatePutBytes = 256 << 10;

}  // namespace

void FillWatch::add(const Reading& reading) {
  // Room for the puts that arrive before a compaction has freed any space.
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
