// Counts the keys for the metrics. The state stores no such number, so this reads a frozen state,
// slowly. The loop thread begins a count, and the disk thread makes it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>

#include "kv/state_machine.h"

namespace server {

/// Invariants:
/// - One count runs at a time, and only if the revision has changed since the last one.
/// - After a count comes a pause of kPauseFactor times its length, and of kMinPauseMs at least.
/// - A count that nobody has asked for is given up after kUnaskedSlices. So a large state is read
///   only while its metrics are.
class KeyCounter {
 public:
  static constexpr std::size_t kSliceBytes = std::size_t{128} << 10;
  static constexpr std::uint64_t kSliceEveryMs = 5;
  static constexpr std::uint64_t kUnaskedSlices = 8;
  static constexpr std::uint64_t kAskedForMs = 600'000;  // after each scrape
  static constexpr std::uint64_t kMinPauseMs = 1000;
  static constexpr std::uint64_t kPauseFactor = 20;

  // Any thread.
  /// Whether a count is due. If so, begin() must follow. `scraped_ms`: when the metrics were read.
  bool take_turn(base::Revision revision, std::uint64_t scraped_ms, std::uint64_t now_ms);
  /// Nothing if the last count was given up, or none has ended yet.
  std::optional<std::uint64_t> keys() const;

  // Disk thread.
  void begin(kv::StateSnapshot frozen, std::uint64_t now_ms);
  bool counts() const { return count_.has_value(); }
  /// Reads a slice if it is time. A frozen state keeps removed rows on the disk, so with
  /// `is_disk_full` the count is given up. It leaves errors to the reads that matter.
  void advance(std::uint64_t now_ms, bool is_disk_full);

 private:
  struct Count {
    kv::StateSnapshot frozen;
    std::uint64_t began_ms = 0;
    bool is_asked_for = false;
    kv::EngineCursor cursor = {};
    std::uint64_t keys = 0;
    std::uint64_t slices = 0;
    std::uint64_t next_slice_ms = 0;
  };
  void end(std::optional<std::uint64_t> keys, std::uint64_t now_ms);

  std::optional<Count> count_;
  mutable std::mutex mutex_;  // guards all below
  std::optional<std::uint64_t> keys_;
  base::Revision counted_;     // the revision of keys_
  bool is_given_up_ = false;   // the last count
  bool is_asked_for_ = false;  // the last turn
  std::uint64_t next_turn_ms_ = 0;
};

}  // namespace server
