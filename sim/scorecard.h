// How well the failure detector does, over the seeds of the campaign that checks diagnoses. It
// compares two versions of the detector where both pass each seed. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/diagnosis.h"

namespace sim {

class Scorecard {
 public:
  void add(const DiagnosisSeed& seed);
  /// A table in Markdown, with a row for each kind of seed.
  std::string text() const;

 private:
  struct Score {
    std::size_t seeds = 0, false_diagnoses = 0, missed = 0, needless_transfers = 0;
    std::vector<std::uint64_t> named_ms, pauses_ms;
  };
  std::map<std::string, Score> scores_;
};

}  // namespace sim
