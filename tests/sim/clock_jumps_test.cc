// All clocks jump under load, and come back. The test knows what the store held at each true
// moment, and asks the members for those moments. HOLDFAST_JUMPS=N tries N seeds.
#include <gtest/gtest.h>

#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "sim/simulation.h"

namespace sim {
namespace {

class JumpingCluster {
 public:
  static constexpr Time kStep = 100 * kMillisecond;

  JumpingCluster(std::uint64_t seed, std::size_t nodes) : simulation(seed, options_of(nodes)) {
    simulation.start();
    pass(2 * kSecond);
    call(kv::OpenSession());
    pass(kSecond);
    write(kv::RetainOperation{{.age_ms = 3'600'000}});
    pass(kSecond);
  }
  void pass(Time time) {
    for (; time >= kStep; time -= kStep) {
      if (writes) write(kv::PutOperation{"k", std::to_string(steps())});
      simulation.queue().after(kStep, [] {});
      simulation.run_until(revisions_.size() * kStep);
      revisions_.push_back(model().revision);
    }
  }
  void set_clocks(std::int64_t offset_ms, Time apart) {
    tell("the clocks are off by " + std::to_string(offset_ms) +
         (writes ? " ms" : " ms, without writes"));
    for (std::size_t i = 0; i < simulation.cluster().size(); ++i) {
      simulation.cluster().node(i).set_clock_offset(offset_ms);
      pass(apart);
    }
  }
  void tell(const std::string& what) { story += "\nstep " + std::to_string(steps()) + ": " + what; }
  std::size_t steps() const { return revisions_.size(); }
  const kv::Model& model() { return simulation.ledger().model(); }

  /// Returns false if the member refuses. An answer must be that of a revision within the time by
  /// which clocks may differ.
  bool reads_rightly(std::size_t node, std::size_t step) {
    const base::HybridTime time(kWallAtStartMs + step * kStep / kMillisecond, 0);
    const kv::RangeOperation all{.range = {"k", ""}, .time = time};
    auto outcome = std::make_shared<std::optional<server::RequestOutcome>>();
    simulation.cluster().node(node).read({.then = {all}},
                                         [outcome](const auto& it) { *outcome = it; });
    while (!*outcome && !simulation.journal().violation()) pass(kStep);
    refusal = *outcome ? (*outcome)->status.to_string() : "no answer";
    if (!*outcome || !(*outcome)->status.is_ok()) return false;
    const auto& items = std::get<kv::RangeResult>((*outcome)->result.results.at(0)).items;
    const base::Revision found = items.empty() ? kv::kFirstRevision : items[0].modify_revision;
    EXPECT_GE(found, revisions_.at(step - 6)) << "step " << step;
    EXPECT_LE(found, revisions_.at(step + 6)) << "step " << step;
    return true;
  }

  Simulation simulation;
  std::string story, refusal;
  bool writes = false;  // at each step

 private:
  void call(server::Call::Body body) {
    if (const auto leader = simulation.cluster().leader())
      simulation.cluster().node(*leader).call(std::move(body), [this](const auto& outcome) {
        if (!session_) session_ = outcome.reply.session;
      });
  }
  void write(kv::Operation operation) {
    ++sequence_;
    call(kv::Write{session_, sequence_, sequence_, {.then = {std::move(operation)}}});
  }
  static Options options_of(std::size_t nodes) {
    Options options;
    options.nodes = nodes;
    options.clients = options.readers = options.holders = options.watchers = options.writers = 0;
    return options;
  }
  std::vector<base::Revision> revisions_;  // at each step
  base::SessionId session_;
  std::uint64_t sequence_ = 0;
};

void jump_and_read(std::uint64_t seed) {
  base::Random random(seed);
  const std::size_t nodes = 1 + 2 * random.below(3);
  JumpingCluster cluster(seed, nodes);
  cluster.writes = true;
  cluster.pass(3 * kSecond);
  ASSERT_GT(cluster.model().revision, base::Revision(20));
  const std::size_t first_jump = cluster.steps();
  bool may_catch_up = true;
  for (auto jumps = random.between(1, 2); jumps > 0; --jumps) {
    const bool is_far = random.chance(4), is_behind = random.chance(4),
               crashes = jumps == 1 && !is_behind && random.chance(3);
    const auto by_ms =
        static_cast<std::int64_t>(is_far ? 30ULL * 86'400'000 : random.between(2000, 6000));
    may_catch_up = may_catch_up && (is_behind || !is_far);
    cluster.writes = !random.chance(4);
    cluster.set_clocks(is_behind ? -by_ms : by_ms, random.below(2) * JumpingCluster::kStep);
    cluster.pass(random.between(500, 1000) * kMillisecond);
    // docs/limits.md says which jumps a leader that has restarted cannot tell apart.
    const auto leader = cluster.simulation.cluster().leader();
    if (crashes && leader) {
      cluster.tell("the leader restarts");
      cluster.simulation.cluster().crash(*leader, Crash::kKill, 200 * kMillisecond);
    }
    cluster.pass((crashes ? 500 : random.below(8000)) * kMillisecond);
    cluster.set_clocks(0, random.below(2) * JumpingCluster::kStep);
    cluster.writes = !random.chance(4);
    cluster.pass(random.between(1500, 4000) * kMillisecond);
  }
  SCOPED_TRACE(std::to_string(nodes) + " members" + cluster.story);
  const auto read_all = [&] {
    for (std::size_t step = 15, end = cluster.steps() - 7; step < end;
         step += random.between(1, 9)) {
      const bool is_read = cluster.reads_rightly(random.below(nodes), step);
      EXPECT_TRUE(is_read || step + 5 > first_jump)
          << "step " << step << " is before the jump: " << cluster.refusal;
    }
  };
  read_all();
  cluster.pass(8 * kSecond);
  EXPECT_TRUE(cluster.reads_rightly(0, cluster.steps() - 7) || !may_catch_up);
  read_all();
  EXPECT_EQ(cluster.model().retention.age_ms, 3'600'000U);
  EXPECT_EQ(cluster.model().compacted, kv::kFirstRevision);
  EXPECT_EQ(cluster.simulation.journal().violation().value_or(""), "");
}

TEST(ClockJumps, LeaveNoWrongAnswerAndEarlierTimesReadable) {
  const char* seeds = std::getenv("HOLDFAST_JUMPS");
  for (int seed = 1; seed <= (seeds != nullptr ? std::atoi(seeds) : 20); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    jump_and_read(static_cast<std::uint64_t>(seed));
  }
}

}  // namespace
}  // namespace sim
