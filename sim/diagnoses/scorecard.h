// How well the failure detector does, over the seeds of the campaign that checks diagnoses. It
// compares two versions of the detector where both pass each seed. Take the difference between two
// sets of seeds as its noise. Pure.
//
// - False: diagnoses that are untrue or linger. Also each `dead` of a member that has stuttered for
//   25 s; two of these fail the seed.
// - Missed: faults that were named late, or never.
// - Named after: the time from a fault until another member names it.
// - Needless transfers: changes away from a leader that had no fault of its own. Full links cost
//   one.
// - Pause: a seed's longest time without a commit, while clients write and a majority has no fault.
//   Slow worlds count, too.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/diagnoses/diagnosis.h"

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
