// Drives a run with one of the workloads.
#include "jepsen/actors/watches.h"
#include "jepsen/driver.h"
#include "jepsen/drivers/api_callers.h"

namespace jepsen {
namespace {

class WorkloadDriver final : public Driver {
 public:
  WorkloadDriver(Harness& harness, System& system)
      : harness_(harness),
        system_(system),
        workload_(make_workload(harness.how.workload, values_,
                                {harness.how.keys, harness.how.operations_a_key, harness.how.seed,
                                 &harness.cases, harness.how.may_damage()})),
        callers_(harness, *system.api()),
        load_(harness, callers_, *workload_),
        watches_(harness, *system.api(), *workload_, system.first_revision()),
        actors_(system.actors()) {
    harness.progress = [this] { return load_.progress(); };
    // The checkers need every change. So nothing is compacted before the feed was told of it.
    harness.compactable = [this] { return watches_.revisions().fed; };
    prepare();
    const WatchStage stage{harness, *system.api(), *workload_, watches_.revisions()};
    if (has_watches(harness.how.workload)) actors_.push_back(make_visitors(stage));
    if (compacts(harness.how.workload) && harness.how.may_damage())
      actors_.push_back(make_compactor(stage));
    for (auto& actor : actors_) actor->begin();
    load_.begin();
  }
  ~WorkloadDriver() noexcept override = default;

  void end() override {
    (void)harness_.let_run(kAfterFaultsMs);
    if (!load_.end() || !harness_.goes_on()) return;
    harness_.say("healed, " + harness_.progress() + "; last reads");
    // Actors end now, because they may still have to see something, and that needs members that
    // answer.
    for (auto& actor : actors_) actor->end();
    const std::size_t open = callers_.resolve_unknown();
    if (open > 0) harness_.say(std::to_string(open) + " outcomes stay unknown");
    if (!load_.last_reads(kPatienceMs)) harness_.wrong("clients", "a last read was not answered");
    if (const auto revision = system_.settle()) watches_.reach(*revision);
  }

 private:
  /// A write that fails is left out. The calls are then a little less awkward.
  void prepare() {
    const auto store = system_.api()->connect(0, false);
    for (const kv::Transaction& each : workload_->preparations())
      (void)harness_.loop.wait(store->write(each).ignoreResult(), kPatienceMs);
  }

  Harness& harness_;
  System& system_;
  Values values_;
  std::unique_ptr<Workload> workload_;
  ApiCallers callers_;
  Load load_;
  Watches watches_;
  std::vector<std::unique_ptr<Actor>> actors_;
};

}  // namespace

std::unique_ptr<Driver> drive_workload(Harness& harness, System& system) {
  return std::make_unique<WorkloadDriver>(harness, system);
}

}  // namespace jepsen
