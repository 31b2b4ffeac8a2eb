// Acts that are done by signals, and by disk faults that end a process (effect.h).
#include <algorithm>
#include <cstdlib>

#include "lab/effect.h"

namespace lab {
namespace {

using base::Status;
using client::FaultChange;

/// The victims' processes are gone until the act ends. Then other processes take their place.
class Down : public Effect {
 public:
  explicit Down(std::vector<std::size_t> victims) : victims_(std::move(victims)) {}

  Status begin(Scene& scene) override {
    const bool any_runs = std::any_of(victims_.begin(), victims_.end(),
                                      [&](std::size_t i) { return scene.cluster.runs(i); });
    if (!any_runs) {
      return {base::Code::kInvalidArgument,
              scene.cluster.name(victims_.front()) +
                  " does not run any more; `healthy` stands for the next member that does"};
    }
    for (const std::size_t i : victims_) before_.push_back(scene.cluster.node(i).process);
    const Status down = take_down(scene);
    if (!down.is_ok()) clear_faults(scene);
    return down;
  }
  std::vector<std::string> prove(Scene& scene) override {
    std::vector<std::string> proofs;
    for (std::size_t place = 0; place < victims_.size(); ++place) {
      if (!is_gone(scene, place)) continue;
      const Node& node = scene.cluster.node(victims_[place]);
      proofs.push_back(node.name + ": process " + std::to_string(before_[place].pid) +
                       " is gone, " + node.last_exit);
    }
    return proofs;
  }
  Status end(Scene& scene) override {
    clear_faults(scene);
    Status status;
    for (const std::size_t i : victims_) {
      const Status started = scene.cluster.start(i);
      if (!started.is_ok()) status = started;
    }
    return status;
  }

 protected:
  virtual Status take_down(Scene& scene) = 0;
  const std::vector<std::size_t> victims_;

  /// Whether the process that was there at the beginning is gone.
  bool is_gone(Scene& scene, std::size_t place) const {
    const std::size_t i = victims_[place];
    return !scene.cluster.runs(i) || scene.cluster.node(i).process != before_[place];
  }

 private:
  /// A fault that was meant to end a process stays if there was nothing to sync. Without this it
  /// would end the process later, when nobody expects that.
  void clear_faults(Scene& scene) const {
    for (const std::size_t i : victims_)
      if (scene.cluster.runs(i))
        (void)scene.cluster.fault(i, {FaultChange::Kind::kClear, "", {}, 0});
  }
  std::vector<ProcessId> before_;  // the processes at the beginning, one for each of victims_
};

class Kill final : public Down {
 public:
  using Down::Down;

 protected:
  Status take_down(Scene& scene) override {
    scene.cluster.kill(victims_);
    return Status::ok();
  }
};

class Stop final : public Down {
 public:
  using Down::Down;

  /// A member that crashed while it ended, or had to be killed in the end, did not stop as it was
  /// told to.
  std::vector<std::string> prove(Scene& scene) override {
    const bool all_obeyed = std::all_of(victims_.begin(), victims_.end(), [&](std::size_t i) {
      return scene.cluster.node(i).exit_code == 0;
    });
    return all_obeyed ? Down::prove(scene) : std::vector<std::string>();
  }

 protected:
  Status take_down(Scene& scene) override {
    constexpr std::uint64_t kStopMs = 5000;
    scene.cluster.stop(victims_, kStopMs * scene.cluster.time_scale());
    return Status::ok();
  }
};

/// The syncs of the victim's log fail, so it ends by itself.
class FailingDisk final : public Down {
 public:
  using Down::Down;

 protected:
  Status take_down(Scene& scene) override {
    for (const std::size_t i : victims_) {
      const auto set = scene.cluster.fault(i, {FaultChange::Kind::kSet, "fail-log-sync", {}, 0});
      if (!set.is_ok() && scene.cluster.runs(i)) return set.status();
    }
    return Status::ok();
  }
};

/// A loss of power. The faults make the member keep in its memory whatever is not synced, so
/// SIGKILL destroys it.
class PowerLoss final : public Down {
 public:
  using Down::Down;

  std::vector<std::string> prove(Scene& scene) override {
    std::vector<std::string> proofs = Down::prove(scene);
    if (held_ == 0) return {};
    proofs.push_back(std::to_string(held_) + " writes were held in memory until their sync");
    return proofs;
  }

 protected:
  Status take_down(Scene& scene) override {
    constexpr std::uint64_t kSlowMs = 800;
    // Syncs are slow at first, so that something is not synced yet when the power goes.
    const std::vector<FaultChange> changes = {
        {FaultChange::Kind::kSet, "slow-log-sync", {{"delay", "60ms"}}, 0},
        {FaultChange::Kind::kSet, "lose-log-unsynced", {}, 0},
        {FaultChange::Kind::kSet, "lose-state-unsynced", {}, 0}};
    for (const std::size_t i : victims_) {
      for (const FaultChange& change : changes) {
        const auto set = scene.cluster.fault(i, change);
        if (!set.is_ok()) return set.status();
      }
    }
    scene.cluster.sleep_ms(kSlowMs * scene.cluster.time_scale());
    for (const std::size_t i : victims_) {
      const auto all = scene.cluster.fault(i, {});
      for (const auto& fault : all.is_ok() ? all.value() : std::vector<client::Fault>())
        if (fault.on && fault.name.starts_with("lose-")) held_ += fault.hits;
    }
    scene.cluster.kill(victims_);
    return Status::ok();
  }

 private:
  std::uint64_t held_ = 0;
};

/// The process ends by itself when half of a sync is on the disk, so no signal is sent here.
class TornWrite final : public Down {
 public:
  using Down::Down;

 protected:
  Status take_down(Scene& scene) override {
    constexpr int kTries = 400;
    constexpr std::uint64_t kBetweenMs = 50;
    for (std::size_t place = 0; place < victims_.size(); ++place) {
      const std::size_t i = victims_[place];
      // An error is no problem: the process may end before it has answered.
      (void)scene.cluster.fault(i, {FaultChange::Kind::kSet, "tear-log-sync", {}, 0});
      for (int tries = 0; tries < kTries && !is_gone(scene, place); ++tries)
        scene.cluster.sleep_ms(kBetweenMs);
      if (!is_gone(scene, place)) return {base::Code::kTimeout, "no sync was torn"};
    }
    return Status::ok();
  }
};

/// hold() keeps a process from running, and resume() lets it go on.
class Held : public Effect {
 public:
  explicit Held(std::vector<std::size_t> victims) : victims_(std::move(victims)) {}

  Status begin(Scene& scene) override {
    for (const std::size_t i : victims_) {
      const Status held = hold(scene.cluster, i);
      if (held.is_ok()) continue;
      (void)end(scene);
      return held;
    }
    return Status::ok();
  }
  std::vector<std::string> prove(Scene& scene) override {
    // A starved process runs now and then, so one look is not enough.
    constexpr int kLooks = 30;
    constexpr std::uint64_t kBetweenMs = 7;
    std::vector<std::string> proofs;
    for (const std::size_t i : victims_) {
      int looks = 1;
      while (scene.cluster.kernel_state(i) != 'T' && ++looks <= kLooks)
        scene.cluster.sleep_ms(kBetweenMs);
      if (looks <= kLooks)
        proofs.push_back(scene.cluster.name(i) + ": the kernel says that its process is stopped");
    }
    return proofs;
  }
  Status end(Scene& scene) override {
    // An error is no problem: a process that has ended in the meantime need not go on.
    for (const std::size_t i : victims_) (void)scene.cluster.resume(i);
    return Status::ok();
  }

 protected:
  virtual Status hold(Cluster& cluster, std::size_t i) = 0;

 private:
  const std::vector<std::size_t> victims_;
};

class Pause final : public Held {
 public:
  using Held::Held;

 protected:
  Status hold(Cluster& cluster, std::size_t i) override { return cluster.pause(i); }
};

class Starve final : public Held {
 public:
  Starve(std::vector<std::size_t> victims, base::Result<std::uint32_t> share)
      : Held(std::move(victims)), share_(std::move(share)) {}

 protected:
  Status hold(Cluster& cluster, std::size_t i) override {
    return share_.is_ok() ? cluster.starve(i, share_.value()) : share_.status();
  }

 private:
  const base::Result<std::uint32_t> share_;
};

}  // namespace

std::unique_ptr<Effect> make_kill(const Order&, const Aim& aim) {
  return std::make_unique<Kill>(aim.victims);
}
std::unique_ptr<Effect> make_stop(const Order&, const Aim& aim) {
  return std::make_unique<Stop>(aim.victims);
}
std::unique_ptr<Effect> make_pause(const Order&, const Aim& aim) {
  return std::make_unique<Pause>(aim.victims);
}
std::unique_ptr<Effect> make_starve(const Order& order, const Aim& aim) {
  return std::make_unique<Starve>(aim.victims, order.cpu_share());
}
std::unique_ptr<Effect> make_power_loss(const Order&, const Aim& aim) {
  return std::make_unique<PowerLoss>(aim.victims);
}
std::unique_ptr<Effect> make_torn_write(const Order&, const Aim& aim) {
  return std::make_unique<TornWrite>(aim.victims);
}
std::unique_ptr<Effect> make_failing_disk(const Order&, const Aim& aim) {
  return std::make_unique<FailingDisk>(aim.victims);
}

}  // namespace lab
