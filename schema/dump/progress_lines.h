// Tells a person how far an export or an import is. One thread.
#pragma once

#include <cinttypes>
#include <cstdint>
#include <cstdio>

#include "base/clock.h"

namespace schema {

/// Writes one line a second, so a short run says nothing.
class ProgressLines {
 public:
  /// `to`: null: nothing is written.
  explicit ProgressLines(std::FILE* to) : to_(to) {}

  /// As in "reading: 5000 keys".
  void show(const char* step, std::uint64_t done, const char* unit) {
    if (to_ == nullptr || base::boot_ms() < shown_ms_ + 1000) return;
    shown_ms_ = base::boot_ms();
    std::fprintf(to_, "%s: %" PRIu64 " %s\n", step, done, unit);
  }

 private:
  std::FILE* to_;
  std::uint64_t shown_ms_ = base::boot_ms();
};

}  // namespace schema
