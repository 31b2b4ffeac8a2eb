// Measures whether a run gets the CPU, and writes the notes `cpu` (check/availability.h). Loop
// thread.
#pragma once

#include <cstdint>

#include "jepsen/recorder.h"

namespace jepsen {

class CpuNotes {
 public:
  static constexpr std::uint32_t kTickMs = 100;
  /// Must be called every kTickMs.
  void tick(Recorder& recorder);

 private:
  std::uint64_t ticked_ns_ = 0, noted_ns_ = 0;
  std::uint64_t ran_ns_ = 0, waited_ns_ = 0;  // the kernel's totals at the last note
  std::uint64_t stalled_ns_ = 0;              // since then
};

}  // namespace jepsen
