// Acts that are done by the faults which members inject into themselves (effect.h).
#include <map>
#include <set>
#include <string>
#include <utility>

#include "lab/caught.h"
#include "lab/effect.h"

namespace lab {
namespace {

using base::Status;
using client::FaultChange;

/// Sets faults. The number of real calls that each has caught proves that they took effect.
class Injected final : public Effect {
 public:
  explicit Injected(std::vector<Injection> injections) : injections_(std::move(injections)) {}

  Status begin(Scene& scene) override {
    for (const Injection& each : injections_) members_.insert(each.member);
    // It would hear of the fault only when it goes on. Until then every other order would wait.
    for (const std::size_t i : members_) {
      const std::string& name = scene.cluster.name(i);
      if (scene.cluster.node(i).state == "paused")
        return {base::Code::kInvalidArgument,
                name + " stands still, and so nobody can tell it of a fault; `resume " + name +
                    "` lets it go on"};
    }
    for (const std::size_t i : members_) {
      const auto before = scene.cluster.fault(i, {});
      if (before.is_ok()) caught_.begin(scene.cluster.name(i), before.value());
    }
    for (const Injection& each : injections_) {
      const auto set = scene.cluster.fault(each.member, each.change);
      if (set.is_ok()) {
        set_.emplace(each.member, each.change.name);
        processes_[each.member] = scene.cluster.node(each.member).process;
        continue;
      }
      const Status undone = end(scene);
      return {set.status().code(), scene.cluster.name(each.member) + ", " + each.change.name +
                                       ": " + set.status().detail() +
                                       (undone.is_ok() ? "" : "; faults that were set stay")};
    }
    return Status::ok();
  }

  Status cut_again(Scene& scene, std::size_t member) override {
    for (const Injection& each : injections_) {
      if (each.member != member || each.change.name != "cut-link") continue;
      const auto set = scene.cluster.fault(member, each.change);
      if (!set.is_ok()) return set.status();
      processes_[member] = scene.cluster.node(member).process;
    }
    return Status::ok();
  }

  std::vector<std::string> prove(Scene& scene) override {
    std::vector<std::string> proofs;
    for (const std::size_t i : members_) {
      // Connections last, so by chance no handshake may have failed yet. Each question makes one.
      constexpr int kHandshakes = 20;
      for (int made = 0; made < kHandshakes && set_.contains({i, "fail-handshakes"}); ++made)
        if (!scene.cluster.status(i)) break;
      const auto now = scene.cluster.fault(i, {});
      if (!now.is_ok()) continue;
      for (std::string& line : caught_.proofs(scene.cluster.name(i), now.value()))
        proofs.push_back(std::move(line));
    }
    return proofs;
  }

  /// Clears only the faults that were set here. The members may have others.
  Status end(Scene& scene) override {
    Status status;
    for (const auto& [i, name] : set_) {
      if (scene.cluster.node(i).process != processes_[i]) continue;  // a new one has no faults
      FaultChange clear;
      clear.kind = FaultChange::Kind::kClear;
      clear.name = name;
      const auto cleared = scene.cluster.fault(i, clear);
      if (!cleared.is_ok() && scene.cluster.runs(i)) status = cleared.status();
    }
    return status;
  }

 private:
  const std::vector<Injection> injections_;
  std::set<std::size_t> members_;
  std::set<std::pair<std::size_t, std::string>> set_;  // member and name of each fault that is on
  std::map<std::size_t, ProcessId> processes_;         // in which they were set
  Caught caught_;
};

/// Lets the clock jump again and again, ahead and behind in turns. Each jump is a fault of its own.
class ClockJumps final : public Effect {
 public:
  explicit ClockJumps(std::vector<std::size_t> victims) : victims_(std::move(victims)) {}

  Status begin(Scene& scene) override { return jump(scene); }
  std::uint64_t go_on(Scene& scene) override {
    constexpr std::uint64_t kBetweenMs = 200;
    seen_ += jump_->prove(scene).size();
    (void)jump_->end(scene);
    (void)jump(scene);
    return kBetweenMs;
  }
  std::vector<std::string> prove(Scene&) override {
    if (seen_ == 0) return {};
    return {std::to_string(seen_) + " jumps by an hour were seen by those who asked for the time"};
  }
  Status end(Scene& scene) override { return jump_->end(scene); }

 private:
  Status jump(Scene& scene) {
    is_ahead_ = !is_ahead_;
    const char* const fault = is_ahead_ ? "clock-ahead" : "clock-behind";
    std::vector<Injection> all;
    for (const std::size_t i : victims_)
      all.push_back({i, {FaultChange::Kind::kSet, fault, {{"by", "1h"}}, 0}});
    jump_ = std::make_unique<Injected>(std::move(all));
    return jump_->begin(scene);
  }

  const std::vector<std::size_t> victims_;
  std::unique_ptr<Injected> jump_;
  bool is_ahead_ = false;
  std::uint64_t seen_ = 0;
};

}  // namespace

std::unique_ptr<Effect> make_effect(const Order& order, const Aim& aim) {
  if (order.act->deed.make != nullptr) return order.act->deed.make(order, aim);
  return std::make_unique<Injected>(injections(order, aim));
}
std::unique_ptr<Effect> make_clock_jumps(const Order&, const Aim& aim) {
  return std::make_unique<ClockJumps>(aim.victims);
}

}  // namespace lab
