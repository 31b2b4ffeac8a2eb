// What a write would cost if a member led, stage by stage, as the rows of the members have it. This
// is the one measure of slowness, whatever its cause. Pure.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "health/link_load.h"
#include "health/samples.h"
#include "health/write_path.h"

namespace health {

/// A cost is clearly worse than another if it is so many times that, and higher by so much.
inline constexpr double kTimesWorse = 1.5, kWorseByMs = 2;

/// Where followers wait for the CPU, a leader waits more often: it has more to do. So it may be
/// worse by so many times their waits. Measured under overload, and beside twenty busy processes.
inline constexpr double kLoopWaits = 4, kApplyWaits = 2;

struct WriteCost {
  std::array<double, kStages> stages_ms{};
  /// The part of the network stage that these links always had. Distance is no fault.
  double distance_ms = 0;

  double& operator[](Stage stage) { return stages_ms[static_cast<std::size_t>(stage)]; }
  double operator[](Stage stage) const { return stages_ms[static_cast<std::size_t>(stage)]; }
  double total_ms() const;
  /// The stage in which this costs most above `other`.
  Stage worst_beside(const WriteCost& other) const;
};

/// What a write would cost at another member.
struct Estimate {
  WriteCost usual, peak;
  double cpu_wait = 0;  // see Row

  /// The same member at another distance from a majority.
  Estimate at_distance(double ms) const;
};

/// The costs of one moment, as the member `self` sees them.
class WriteCosts {
 public:
  explicit WriteCosts(const Samples& samples) : samples_(samples) {}

  const Samples& samples() const { return samples_; }
  /// Of `self`, in the last round.
  WriteCost own() const;
  /// Of another member. Nothing without a recent row, or if it hears no majority.
  std::optional<Estimate> of(base::MemberId id) const;
  /// The cheapest of the other voters, if it were as far from a majority as `self` is.
  std::optional<Estimate> best_other() const;
  /// Whether appends of `self` wait much longer on the link to this voter than on its best link. A
  /// follower behind a saturated link is nearly idle, so its measured latency is too low.
  bool is_backlogged(base::MemberId id) const;
  WritePath write_path() const;
  /// Adds the times of the slowest link that carries entries from or to `self`.
  LinkRound with_slowest_appends(LinkRound round) const;
  /// The stage in which writes wait longest at the leader. Nothing if none takes long.
  std::optional<Stage> bottleneck() const;
  /// How long a majority of the voters needs for its fsyncs, and for how long it stands still.
  WriteCost of_majority() const;

 private:
  using Figure = double Delay::*;

  double majority_ms(std::vector<double>& all_ms) const;
  std::optional<double> link_ms(const Row& row, const LinkView& link, Figure figure) const;
  std::optional<WriteCost> cost_of(const Row& row, Figure figure) const;

  const Samples samples_;
  const Row& own_ = samples_.own;
  const std::vector<base::MemberId>& voters_ = samples_.voters;
  const Row* const leader_ = samples_.leader();
};

}  // namespace health
