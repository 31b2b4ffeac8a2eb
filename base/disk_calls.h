// What the calls of a member to its volume have taken: storage/volume/volume_gate.h counts it, and
// the failure detector judges it.
#pragma once

#include <cstdint>
#include <vector>

namespace base {

struct DiskCall {
  enum class Kind : std::uint8_t { kRead, kWrite, kSync, kMetadata };
  Kind kind = Kind::kRead;
  bool is_foreground = false;  // clients wait for it, unlike for a compaction or a backup
  std::uint64_t began_us = 0;  // on the boot-time clock
  bool operator==(const DiskCall&) const = default;
};

/// The reads in the foreground, since the process began.
struct DiskReads {
  /// A slow read takes longer than the seek of a spinning disk, plus its bytes at 25 MB/s.
  static constexpr std::uint64_t kSlowUs = 20'000, kBytesPerUs = 25;
  std::uint64_t all = 0, slow = 0, slow_us = 0;
};

/// For how long the calling thread has waited for reads in the foreground.
inline thread_local std::uint64_t thread_read_us = 0;

/// Tells whether this thread has waited so long for reads, since this was made, that others should
/// get their turn. It asks no clock, and a read from a cache does not count.
class ReadPatience {
 public:
  bool operator()() const { return waited_us() >= DiskReads::kSlowUs; }
  std::uint64_t waited_us() const { return thread_read_us - began_us_; }

 private:
  std::uint64_t began_us_ = thread_read_us;
};

struct DiskCalls {
  std::vector<DiskCall> pending;  // the oldest first
  DiskReads reads;
};

}  // namespace base
