// What a write would cost if a member led, stage by stage, as the rows of the members have it. This
// is the one measure of slowness, whatever its cause. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "health/link_load.h"
#include "health/link_queues.h"
#include "health/matrix.h"

namespace health {

/// Where followers wait for the CPU, a leader waits more often: it has more to do. So it may be
/// worse by so many times their waits. Measured under overload, and beside twenty busy processes.
inline constexpr double kLoopWaits = 4, kApplyWaits = 2;

/// Any stage may include so many standstills of a loop.
inline constexpr double kStandstills = 2;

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

  /// The same member at another distance from a majority.
  Estimate at_distance(double ms) const;
};

/// "disk: its reads or log syncs take 60 ms".
std::string describe(const WriteCost& cost, Stage stage, bool is_past = false);

/// The delays of a member. Those of 0.1.0 tell only the median of their fsyncs.
OwnDelays delays_of(const Row& row);

/// The costs of one moment, as the member `self` sees them.
class WriteCosts {
 public:
  /// Requires: `matrix` has the row of `self`. All arguments outlive this object.
  WriteCosts(const Matrix& matrix, base::MemberId self, const std::vector<base::MemberId>& voters,
             std::uint64_t now_ms, const Timeouts& timeouts);

  /// Of `self`, in the last round.
  WriteCost own() const;
  /// The same, as far as it can be blamed on `self`. A link has two ends. So the network counts
  /// only if most links of `self` are slow, or if `has_load` and the leader's appends reach another
  /// follower much sooner.
  WriteCost own_share(bool has_load) const;
  /// The stage to blame if `self` costs `own`. It gets the figure that shows it.
  Stage blame(WriteCost& own, const WriteCost& other) const;
  /// Of another member. Nothing without a recent row, or if it hears no majority.
  std::optional<Estimate> of(base::MemberId id) const;
  /// The cheapest of the other voters, if it were as far from a majority as `self` is.
  std::optional<Estimate> best_other() const;
  /// Whether appends of `self` wait much longer on the link to this voter than on its best link.
  /// Such a member gets few entries, so it has little to do and seems cheap.
  bool is_backlogged(base::MemberId id) const;
  LinkQueues link_queues() const;
  /// The times of the slowest link that carries entries from or to `self`.
  LinkRound slowest_appends() const;
  /// The stage in which writes wait longest at the leader. Nothing if none takes long.
  std::optional<Stage> bottleneck() const;
  /// How long a majority of the voters needs for its fsyncs.
  double majority_disk_ms() const;
  /// Each majority has a member whose loop stands still for so long at times.
  double majority_standstill_ms() const;
  /// Whether all voters measure their delays. Those of 0.1.0 do not.
  bool are_complete() const;

 private:
  using Figure = double Delay::*;

  const Row* row_of(base::MemberId id) const;
  std::optional<double> link_ms(const Row& row, const LinkView& link, Figure figure) const;
  std::optional<WriteCost> cost_of(const Row& row, Figure figure) const;

  const Matrix& matrix_;
  const Row& own_;
  const std::vector<base::MemberId>& voters_;
  const std::uint64_t now_ms_;
  const Timeouts& timeouts_;
  const Row* leader_ = nullptr;
};

}  // namespace health
