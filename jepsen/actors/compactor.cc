// Compacts the store at its newest revision or at its newest delete. It works in spells, because a
// compaction ends each watch that lags, and so would hide how such a watch catches up.
#include "base/clock.h"
#include "jepsen/actors.h"

namespace jepsen {
namespace {

constexpr char kCompaction[] = "a compaction";
constexpr char kAtDelete[] = "a compaction at a delete";

class Compactor final : public Actor {
 public:
  explicit Compactor(const WatchStage& stage)
      : stage_(stage), random_(stage.harness.how.seed * 43), store_(stage.api.connect(0, false)) {
    stage.harness.cases.expect(kCompaction);
  }
  ~Compactor() noexcept override = default;

  void begin() override { working_ = begin_spell().eagerlyEvaluate(nullptr); }
  void end() override { working_ = nullptr; }

 private:
  std::uint64_t draw_ms(std::uint64_t least, std::uint64_t most) {
    return random_.between(least, most) * stage_.harness.how.time_scale;
  }
  kj::Promise<void> sleep(std::uint64_t ms) {
    return stage_.harness.loop.timer().afterDelay(ms * kj::MILLISECONDS);
  }

  kj::Promise<void> begin_spell() {
    spell_ends_ms_ = base::boot_ms() + draw_ms(7000, 12'000);
    return go_on();
  }

  kj::Promise<void> go_on() {
    if (base::boot_ms() >= spell_ends_ms_)
      return sleep(draw_ms(10'000, 20'000)).then([this] { return begin_spell(); });
    return sleep(draw_ms(300, 1200)).then([this] { return compact(); }).then([this] {
      return go_on();
    });
  }

  /// The checkers need every change, so nothing is compacted before the feed was told of it.
  kj::Promise<void> compact() {
    Revisions& known = stage_.revisions;
    const bool at_delete = known.newest_delete > known.compacted && !random_.chance(3);
    const std::uint64_t revision = at_delete ? known.newest_delete : known.fed;
    if (revision <= known.compacted) return kj::READY_NOW;
    return store_->write({.then = {kv::CompactOperation{base::Revision(revision)}}})
        .then([this, revision, at_delete](const client::Outcome& outcome) {
          if (!outcome.status.is_ok()) return;
          stage_.revisions.compacted = revision;
          stage_.harness.cases.meet(kCompaction);
          if (at_delete) stage_.harness.cases.meet(kAtDelete);
        });
  }

  const WatchStage stage_;
  base::Random random_;
  std::unique_ptr<Store> store_;
  std::uint64_t spell_ends_ms_ = 0;
  kj::Promise<void> working_ = nullptr;
};

}  // namespace

std::unique_ptr<Actor> make_compactor(const WatchStage& stage) {
  return std::make_unique<Compactor>(stage);
}

}  // namespace jepsen
