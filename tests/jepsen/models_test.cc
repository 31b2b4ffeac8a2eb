// Each model gets the verdict of a judge that tries all orders and snapshots, and passes a
// simulated store that keeps it. Neither of those knows of cycles.
#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>

#include "jepsen/check/kinds.h"
#include "jepsen/check_command.h"
#include "jepsen/history/files.h"
#include "tests/jepsen/drawn.h"
#include "tests/sim/effort.h"

namespace jepsen::drawn {
namespace {

enum class Isolation : std::uint8_t { kSerial, kSnapshot, kCommitted };
/// Who sees all that had ended before it began.
enum class Fresh : std::uint8_t { kNobody, kWriters, kAll };
struct Level {
  const char *model, *allowed;
  Isolation isolation;
  Fresh fresh;
};
constexpr Level kStoreLevels[] = {
    {"strict-serializable", "", Isolation::kSerial, Fresh::kAll},
    {"strict-serializable", "stale read", Isolation::kSerial, Fresh::kWriters},
    {"serializable", "", Isolation::kSerial, Fresh::kNobody},
    {"strong-snapshot-isolation", "", Isolation::kSnapshot, Fresh::kAll},
    {"strict-serializable", "G2-item", Isolation::kSnapshot, Fresh::kAll},
    {"snapshot-isolation", "", Isolation::kSnapshot, Fresh::kNobody},
    {"read-committed", "", Isolation::kCommitted, Fresh::kNobody},
};

using Lists = std::map<int, Content>;

Content list_in(const Lists& lists, int key) {
  return lists.contains(key) ? lists.at(key) : Content();
}
bool appends_any(const Call& call) {
  return std::ranges::any_of(call.steps, &Step::changes);
}
Lists after(Lists lists, const Call& call, std::size_t steps = SIZE_MAX) {
  for (std::size_t i = 0; i < std::min(steps, call.steps.size()); ++i)
    if (call.steps[i].changes()) lists[call.steps[i].key].push_back(call.steps[i].written[0]);
  return lists;
}
Content read_from(const Lists& snapshot, const Call& call, std::size_t step) {
  return list_in(after(snapshot, call, step), call.steps[step].key);
}
bool has_conflict(const Lists& snapshot, const Lists& now, const Call& call) {
  return std::ranges::any_of(call.steps, [&](const Step& each) {
    return each.changes() && list_in(snapshot, each.key) != list_in(now, each.key);
  });
}

/// Commits one call after the other, in each order.
class LevelJudge {
 public:
  LevelJudge(const Calls& calls, const Level& level) : calls_(calls), level_(level) {}

  bool passes() { return !has_lost_write() && can_go_on(); }

 private:
  bool was_read(const Call& writer, int before) const {
    for (const Call& call : calls_.all)
      for (const Step& read : call.steps)
        for (const Step& write : writer.steps)
          if (call.ended == Ended::kOk && call.returned < before && write.changes() &&
              write.key == read.key && std::ranges::count(read.found, write.written[0]) > 0)
            return true;
    return false;
  }
  bool has_lost_write() const {
    for (const Call& last : calls_.all)
      for (const Call& call : calls_.all)
        for (const Step& write : call.steps)
          if (last.began > calls_.last_reads && write.changes() && write.key == last.steps[0].key &&
              std::ranges::count(last.steps[0].found, write.written[0]) == 0 &&
              (call.ended == Ended::kOk || was_read(call, last.began)))
            return true;
    return false;
  }

  /// The first state that has all that the call must see. Beyond the last: something is not there.
  std::size_t oldest_state(const Call& call) const {
    std::size_t oldest = 0;
    if (level_.fresh == Fresh::kNobody || (level_.fresh == Fresh::kWriters && !appends_any(call)))
      return oldest;
    for (const Call& other : calls_.all) {
      if (other.ended == Ended::kOk && other.returned < call.began)
        oldest =
            std::max<std::size_t>(oldest, std::ranges::find(done_, &other) - done_.begin() + 1);
    }
    return oldest;
  }
  bool can_commit(const Call& call) const {
    const auto explains = [&](const Lists& state, std::size_t step) {
      return call.ended != Ended::kOk || !call.steps[step].looks() ||
             read_from(state, call, step) == call.steps[step].found;
    };
    std::vector<bool> is_explained(call.steps.size());
    for (std::size_t at = oldest_state(call); at < states_.size(); ++at) {
      for (std::size_t i = 0; i < call.steps.size(); ++i)
        is_explained[i] = explains(states_[at], i) ||
                          (level_.isolation == Isolation::kCommitted && is_explained[i]);
      const bool is_too_old = level_.isolation == Isolation::kSerial
                                  ? at + 1 < states_.size()
                                  : level_.isolation == Isolation::kSnapshot &&
                                        has_conflict(states_[at], states_.back(), call);
      if (!is_too_old && std::ranges::count(is_explained, false) == 0) return true;
    }
    return false;
  }
  bool can_go_on() {
    bool is_over = true;
    for (const Call& call : calls_.all) {
      if (call.ended == Ended::kFail || std::ranges::count(done_, &call) > 0) continue;
      is_over = is_over && call.ended != Ended::kOk;
      if (!can_commit(call)) continue;
      done_.push_back(&call);
      states_.push_back(after(states_.back(), call));
      if (can_go_on()) return true;
      done_.pop_back();
      states_.pop_back();
    }
    return is_over;
  }

  const Calls& calls_;
  const Level& level_;
  std::vector<const Call*> done_;
  std::vector<Lists> states_{1};
};

/// A store of lists. If it is careless, it sometimes overlooks a conflict, or loses a write.
class LevelStore {
 public:
  LevelStore(base::Random& random, const Level& level, bool is_careless)
      : random_(random), level_(level), is_careless_(is_careless) {}

  Calls run(int count, bool has_last_reads) {
    calls_.model = Model::kLists;
    calls_.keys = 2 + below(3);
    const int processes = 2 + below(4);
    std::map<int, std::pair<std::size_t, std::size_t>> open;  // the call, and its first state
    for (; std::ssize(calls_.all) < count || !open.empty(); ++now_) {
      const int process = below(processes);
      if (const auto ends = open.extract(process)) {
        serve(calls_.all[ends.mapped().first], ends.mapped().second);
      } else if (std::ssize(calls_.all) < count) {
        open[process] = {calls_.all.size(), states_.size() - 1};
        ask(process);
      }
    }
    if (has_last_reads) calls_.last_reads = now_++;
    for (int key = 0; has_last_reads && key < calls_.keys; ++key, now_ += 2)
      calls_.all.push_back({0,
                            now_,
                            now_ + 1,
                            Ended::kOk,
                            {{Step::Does::kRead, key, list_in(states_.back(), key)}}});
    return calls_;
  }

 private:
  int below(std::size_t bound) { return static_cast<int>(random_.below(bound)); }
  void ask(int process) {
    Call& call = calls_.all.emplace_back(Call{process, now_, 0, Ended::kOk, {}});
    for (int left = 1 + below(4); left > 0; --left) {
      Step& step = call.steps.emplace_back(Step{Step::Does::kRead, below(calls_.keys)});
      if (random_.chance(2)) step.does = Step::Does::kAppend, step.written = {++last_};
    }
  }
  void serve(Call& call, std::size_t began) {
    const bool is_fresh =
        level_.fresh == Fresh::kAll || (level_.fresh == Fresh::kWriters && appends_any(call));
    const std::size_t oldest = is_fresh ? began : began - std::min<std::size_t>(began, below(4));
    const bool is_newest = level_.isolation == Isolation::kSerial && appends_any(call);
    const auto draw_state = [&] {
      return is_newest ? states_.back() : states_[oldest + below(states_.size() - oldest)];
    };
    Lists snapshot = draw_state();
    for (std::size_t i = 0; i < call.steps.size(); ++i) {
      if (level_.isolation == Isolation::kCommitted) snapshot = draw_state();
      if (call.steps[i].looks()) call.steps[i].found = read_from(snapshot, call, i);
    }
    call.returned = now_;
    const bool aborts = level_.isolation == Isolation::kSnapshot && !is_careless_ &&
                        has_conflict(snapshot, states_.back(), call);
    call.ended = random_.chance(12) ? Ended::kInfo : aborts ? Ended::kFail : Ended::kOk;
    if (!aborts && !(is_careless_ && random_.chance(12)))
      states_.push_back(after(states_.back(), call));
  }

  base::Random& random_;
  const Level& level_;
  const bool is_careless_;
  Calls calls_;
  std::vector<Lists> states_{1};
  int now_ = 0, last_ = 0;
};

struct DrawnFile {
  DrawnFile(const Calls& calls, base::Random& random) : text(file_of(calls, random)) {
    std::istringstream stream(text);
    history = read_history("drawn", stream).value();
  }
  std::string text;
  History history;
};

Judgement judge_as(const DrawnFile& file, const Level& level) {
  History history = file.history;
  return check(history,
               {.nil_reads = CheckOptions::NilReads::kNoValue,
                .promise = {&model_named(level.model), parse_kinds(level.allowed).value()}});
}
bool is_passed(const Judgement& judgement) {
  return judgement.verdict == Verdict::kValid || judgement.verdict == Verdict::kEmpty;
}
std::string about(std::uint64_t seed, const Level& level, const DrawnFile& file,
                  const Judgement& judgement) {
  return "seed " + std::to_string(seed) + ", " + level.model + " " + level.allowed + "\n" +
         file.text + words_of(judgement);
}

TEST(Models, ListsGetTheVerdictOfTheJudge) {
  const std::uint64_t seeds = sim::effort(8000);
  std::map<const Level*, std::uint64_t> failed;
  std::uint64_t supposed = 0;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    base::Random random(seed);
    const Level& kept = kStoreLevels[random.below(std::size(kStoreLevels))];
    const int count = static_cast<int>(random.between(3, 6));
    const Calls calls = LevelStore(random, kept, seed % 2 == 0).run(count, seed % 5 == 0);
    const DrawnFile file(calls, random);
    for (const Level& level : kStoreLevels) {
      const Judgement judgement = judge_as(file, level);
      ASSERT_NE(judgement.verdict, Verdict::kUnknown) << about(seed, level, file, judgement);
      ASSERT_EQ(is_passed(judgement), LevelJudge(calls, level).passes())
          << about(seed, level, file, judgement);
      failed[&level] += is_passed(judgement) ? 0 : 1;
      supposed += words_of(judgement).find("suppose that") == std::string::npos ? 0 : 1;
    }
  }
  for (const auto& [level, count] : failed) EXPECT_GT(count, seeds / 200) << level->model;
  EXPECT_GT(supposed, seeds / 200) << "too few hang on an order that nobody has read";
}

TEST(Models, AStorePassesItsOwnAndFailsTheStricterOnes) {
  for (const Level& kept : kStoreLevels) {
    std::map<const Level*, int> failed;
    for (std::uint64_t seed = 1; seed <= sim::effort(30); ++seed) {
      base::Random random(seed);
      const DrawnFile file(LevelStore(random, kept, false).run(60, seed % 2 == 0), random);
      const Judgement own = judge_as(file, kept);
      ASSERT_EQ(own.verdict, Verdict::kValid) << about(seed, kept, file, own);
      for (const Level& level : kStoreLevels)
        failed[&level] += is_passed(judge_as(file, level)) ? 0 : 1;
    }
    for (const auto& [level, count] : failed) {
      const bool is_stricter =
          level->isolation < kept.isolation || level->fresh > std::max(kept.fresh, Fresh::kWriters);
      EXPECT_TRUE(!is_stricter || count > 0) << kept.model << " passes " << level->model;
    }
  }
}

TEST(Models, RegistersGetNoWrongVerdict) {
  for (std::uint64_t seed = 1; seed <= sim::effort(8000); ++seed) {
    base::Random random(seed);
    const Calls calls = draw(random);
    if (calls.model != Model::kRegister && calls.model != Model::kTransactions) continue;
    const DrawnFile file(calls, random);
    const bool is_serializable = has_order(calls, {.real_time = false});
    for (const Level& level : kStoreLevels) {
      const Judgement judgement = judge_as(file, level);
      const bool is_exact = level.model == std::string("serializable");
      if (is_exact || (!is_serializable && calls.model == Model::kTransactions)) {
        ASSERT_EQ(is_passed(judgement), is_serializable) << about(seed, level, file, judgement);
      }
      if (is_exact || (is_serializable && level.fresh == Fresh::kNobody)) {
        ASSERT_EQ(judgement.verdict == Verdict::kInvalid, !is_serializable)
            << about(seed, level, file, judgement);
      }
    }
  }
}

}  // namespace
}  // namespace jepsen::drawn
