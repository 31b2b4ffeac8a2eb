// An external merge sort of keys with their values. What does not fit into its memory goes to
// nameless files in $TMPDIR. Blocks. One thread.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"

namespace schema {

/// $TMPDIR, or else /tmp.
std::string temporary_folder();

struct DumpedKey {
  std::string key{}, value{};
  base::LeaseId lease{};
  std::uint64_t line = 0;  // where it was read; equal keys are sorted by this
  bool operator==(const DumpedKey&) const = default;
};

/// Errors of all functions: kInvalidArgument, if a temporary file cannot be written or read.
class SortedKeys {
 public:
  explicit SortedKeys(std::size_t memory_bytes = 32 << 20);
  ~SortedKeys();
  SortedKeys(const SortedKeys&) = delete;
  SortedKeys& operator=(const SortedKeys&) = delete;

  /// Requires: rewind() was not called yet.
  base::Status add(DumpedKey item);
  /// Lets next() begin with the first key, any number of times.
  base::Status rewind();
  /// Nothing after the last key. Requires: rewind() was called.
  base::Result<std::optional<DumpedKey>> next();

 private:
  struct Run;
  base::Status spill(bool is_last);
  base::Status advance(Run& run);
  static bool is_later(const Run* a, const Run* b);

  const std::size_t memory_bytes_;
  std::vector<DumpedKey> unsorted_;
  std::size_t unsorted_bytes_ = 0;
  std::vector<std::unique_ptr<Run>> runs_;
  std::vector<Run*> heap_;  // the runs that have keys left, by their next one
};

}  // namespace schema
