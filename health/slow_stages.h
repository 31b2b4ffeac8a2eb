// Which stage of a write makes a member slow, and the figures that show it. Pure.
#pragma once

#include <array>
#include <deque>
#include <optional>
#include <string>

#include "health/matrix.h"
#include "health/slow_score.h"

namespace health {

struct BadRound {
  Stage stage = Stage::kDisk;
  double own_ms = 0;
  double best_ms = 0;  // at the best other member
};
/// "disk: its reads or log syncs take 60 ms".
std::string describe(const BadRound& bad, bool is_past = false);

/// Each stage has a score of its own, so that noise in one stage cannot take over the condition
/// that another has raised.
class SlowStages {
 public:
  /// `count`: see SlowScore::round().
  void round(const std::optional<BadRound>& bad, int count);
  /// Forgets the bad rounds of the stages that are not slow.
  void forget();
  /// The reason of the condition kSlow; in the past tense after a good second. Empty: no stage is
  /// slow.
  std::string reason() const;
  /// The stage that reason() names.
  std::optional<Stage> stage() const;
  /// The worst score of the stages other than the network.
  SlowScore machine() const { return worst({Stage::kDisk, Stage::kApply, Stage::kCpu}).score; }

 private:
  struct Record {
    SlowScore score;
    std::deque<BadRound> evidence;  // the last bad rounds
  };
  const Record& worst(std::initializer_list<Stage> stages) const;

  std::array<Record, kStages> records_;
};

}  // namespace health
