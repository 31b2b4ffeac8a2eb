#include "lab/upgrades.h"

#include <algorithm>
#include <utility>

#include "lab/caller.h"
#include "lab/effect.h"

namespace lab {
namespace {

using base::Status;

/// Waits until all links are up, and each member has what is committed now. Before that, the next
/// stop may cost the quorum. Another fault may keep it from happening, so this gives up in time.
void await_fault_tolerance(Cluster& cluster) {
  constexpr std::uint64_t kWaitMs = 3000, kLookMs = 20;
  const std::uint64_t end_ms = cluster.now_ms() + kWaitMs * cluster.time_scale();
  base::Index commit;
  for (const auto& status : cluster.statuses()) {
    if (status) commit = std::max(commit, status->commit);
  }
  const auto is_back = [&](const auto& status) {
    return status && status->commit >= commit &&
           std::ranges::all_of(status->peers, [](const auto& peer) { return peer.link_up; });
  };
  while (!std::ranges::all_of(cluster.statuses(), is_back) && cluster.now_ms() < end_ms)
    cluster.sleep_ms(kLookMs);
}

/// Restarts its victims with another program, one at a time, as the manual says.
class Restarts final : public Effect {
 public:
  enum class Kind { kRound, kSwap, kFinalize };
  Restarts(Kind kind, std::vector<std::size_t> victims)
      : kind_(kind), victims_(std::move(victims)) {}

  Status begin(Scene& scene) override {
    Cluster& cluster = scene.cluster;
    for (const auto& each : cluster.statuses()) {
      if (each) version_before_ = std::max<std::uint64_t>(version_before_, each->cluster_version);
    }
    const Status status =
        restart(cluster, kind_ == Kind::kSwap && !cluster.node(victims_[0]).is_old);
    if (!status.is_ok() || kind_ != Kind::kFinalize) return status;
    client::MemberChange change;
    change.kind = client::MemberChange::Kind::kFinalize;
    Caller caller(cluster);
    return caller.wait(caller.client().members(change)).status;
  }
  std::vector<std::string> prove(Scene& scene) override {
    std::vector<std::string> proofs;
    for (const std::size_t i : victims_) {
      const auto status = scene.cluster.status(i);
      if (!status) continue;
      // A release may know the newest cluster version, too.
      const bool is_old = status->max_cluster_version < kv::kMaxClusterVersion ||
                          status->version != HOLDFAST_VERSION;
      const bool has_its_version = kind_ == Kind::kFinalize
                                       ? status->cluster_version == kv::kMaxClusterVersion
                                       : status->cluster_version <= version_before_;
      if (is_old != scene.cluster.node(i).is_old || !has_its_version) return {};
      proofs.push_back(status->name + " runs " + status->version + " at cluster version " +
                       std::to_string(status->cluster_version) + " of " +
                       std::to_string(status->max_cluster_version));
    }
    return proofs;
  }
  Status end(Scene& scene) override {
    return kind_ == Kind::kRound ? restart(scene.cluster, true) : Status::ok();
  }

 private:
  Status restart(Cluster& cluster, bool is_old) const {
    constexpr std::uint64_t kStopMs = 5000, kRejoinMs = 60'000;
    for (const std::size_t i : victims_) {
      if (cluster.node(i).is_old == is_old) continue;
      cluster.stop({i}, kStopMs * cluster.time_scale());
      cluster.let_be_old(i, is_old);
      Status status = cluster.start(i);
      if (status.is_ok()) status = cluster.wait_until(Well::kWhole, kRejoinMs);
      if (!status.is_ok()) return status;
      await_fault_tolerance(cluster);
    }
    return Status::ok();
  }

  const Kind kind_;
  const std::vector<std::size_t> victims_;
  std::uint64_t version_before_ = 0;  // of the cluster
};

template <Restarts::Kind kKind>
Act restarts(const char* name, const char* what, Reach reach) {
  constexpr std::uint32_t kPauseMs = 1500;
  Deed::Make* make = [](const Order&, const Aim& aim) -> std::unique_ptr<Effect> {
    return std::make_unique<Restarts>(kKind, aim.victims);
  };
  return {name, what, reach, {}, kPauseMs, make};
}

}  // namespace

const std::vector<Act>& upgrade_acts() {
  static const std::vector<Act> kUpgradeActs = {
      restarts<Restarts::Kind::kRound>(
          "upgrade", "all members get the new program, one at a time, and then the old one again",
          Reach::kCluster),
      restarts<Restarts::Kind::kSwap>(
          "swap", "it is restarted with the other program, and keeps it", Reach::kMember)};
  return kUpgradeActs;
}

const Act& finalize_act() {
  static const Act kFinalize = restarts<Restarts::Kind::kFinalize>(
      "finalize", "all members get the new program, and the upgrade is finalized", Reach::kCluster);
  return kFinalize;
}

}  // namespace lab
