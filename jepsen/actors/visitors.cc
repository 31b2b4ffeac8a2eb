// Watches that come and go as those of real clients do. They begin in the past, in the future or at
// a compaction, ask for progress, stay at a member that is silent, or stop reading for a while.
#include <algorithm>

#include "base/clock.h"
#include "jepsen/actors.h"

namespace jepsen {
namespace {

constexpr char kPast[] = "a watch from the past";
constexpr char kFuture[] = "a watch from the future";
constexpr char kAtCompaction[] = "a watch from a compaction";
constexpr char kOvertaken[] = "a watch that was told of a compaction";
constexpr char kProgress[] = "a notice of progress";
constexpr char kSilence[] = "a watch that outlasted its member's silence";
constexpr char kUnread[] = "a watch that was not read for seconds";

/// One stream after another, each for a while.
class Visitor {
 public:
  enum class Kind : std::uint8_t {
    kBrief,     // for a fraction of a second, at any member
    kPatient,   // for seconds, and never leaves while its member is silent
    kFarAhead,  // for the whole run, from a revision that the store never reaches
    kSlow,      // several watches on a stream that is not read
  };

  Visitor(const WatchStage& stage, Kind kind, std::size_t member, std::uint64_t number)
      : stage_(stage),
        kind_(kind),
        member_(member),
        name_("visitor-" + std::to_string(number)),
        random_(stage.harness.how.seed * 41 + number) {}

  void tick() {
    if (stream_ == nullptr) {
      if (now_ms() >= due_ms_ && stage_.revisions.fed > 0) begin();
      return;
    }
    if (asks_for_progress_ && random_.chance(3)) stream_->ask_for_progress();
    if (now_ms() >= adds_at_ms_) add_behind_the_stall();
    // What a member has to catch up on may follow its first word after a silence.
    if (kind_ == Kind::kPatient && !is_leaving_ && heard_ms_ >= due_ms_) {
      is_leaving_ = true;
      due_ms_ = after(1000, 1000);
    }
    if (is_leaving_ && now_ms() >= due_ms_) end();
  }

  void end() {
    stream_ = nullptr;
    for (const auto& log : std::exchange(logs_, {})) log->ended();
    due_ms_ = kind_ == Kind::kSlow ? after(500, 3000) : after(0, 200);
  }

 private:
  static std::uint64_t now_ms() { return base::boot_ms(); }
  std::uint64_t after(std::uint64_t least_ms, std::uint64_t most_ms) {
    return now_ms() + random_.between(least_ms, most_ms) * stage_.harness.how.time_scale;
  }

  void begin() {
    constexpr std::uint64_t kFar = 1'000'000'000;
    const bool moves = kind_ == Kind::kBrief || kind_ == Kind::kSlow;
    if (moves) member_ = random_.below(stage_.api.member_names().size());
    stream_ = stage_.api.open_stream({member_, /*is_patient=*/true});
    heard_ms_ = now_ms();
    is_leaving_ = moves;
    began_at_ = stage_.revisions.fed + 1;
    switch (kind_) {
      case Kind::kBrief:
        return begin_brief();
      case Kind::kPatient:
        due_ms_ = after(1000, 4000);
        return add(began_at_, nullptr);
      case Kind::kFarAhead:
        return add(began_at_ + kFar, nullptr);
      case Kind::kSlow:
        return begin_slow();
    }
  }

  void begin_brief() {
    constexpr std::uint64_t kMostBehind = 150, kMostAhead = 40;
    const Revisions& known = stage_.revisions;
    due_ms_ = after(150, 700);
    const bool has_compaction = known.compacted != 0 && known.compacted + kMostBehind > known.fed;
    if (has_compaction && random_.chance(2)) {
      add(known.compacted, kAtCompaction);
    } else if (random_.chance(2)) {
      add(known.fed - std::min(random_.between(1, kMostBehind), known.fed - known.first), kPast);
    } else {
      add(known.fed + random_.between(2, kMostAhead), kFuture);
    }
    // Only a stream with one watch asks, because a notice does not say which watches it means.
    asks_for_progress_ = random_.chance(2);
    if (asks_for_progress_) stream_->ask_for_progress();
  }

  /// With several watches, the member's buffers for the stream fill within the stall.
  void begin_slow() {
    constexpr int kWatches = 6;
    const std::uint64_t reads_again_ms = after(3000, 7000);
    const std::uint64_t margin_ms = std::uint64_t{700} * stage_.harness.how.time_scale;
    stream_->stop_reading(reads_again_ms - now_ms());
    adds_at_ms_ = reads_again_ms - margin_ms;
    due_ms_ = reads_again_ms + 2 * margin_ms;
    for (int i = 0; i < kWatches; ++i) add(began_at_, i == 0 ? kUnread : nullptr);
  }

  /// A client that is behind begins its next watch where it stands, which may be compacted by now.
  void add_behind_the_stall() {
    adds_at_ms_ = UINT64_MAX;
    add(began_at_, nullptr);
  }

  /// `met`: the hard case that the first event of this watch shows; null: none.
  void add(std::uint64_t from, const char* met) {
    const auto log = logs_.emplace_back(std::make_shared<WatchLog>(
        stage_.harness.recorder, stage_.workload, name_ + "." + std::to_string(++watches_),
        stage_.api.member_names()[member_]));
    log->began(from);
    const auto told = [this, log, met = std::make_shared<const char*>(met)](const auto& batch) {
      log->told(batch);
      Cases& cases = stage_.harness.cases;
      if (batch.events.empty() && asks_for_progress_) cases.meet(kProgress);
      if (batch.events.empty()) return;
      if (*met != nullptr) cases.meet(std::exchange(*met, nullptr));
      const std::uint64_t silent_ms = now_ms() - std::exchange(heard_ms_, now_ms());
      if (kind_ == Kind::kPatient && silent_ms > Api::kCallMs * stage_.harness.how.time_scale)
        cases.meet(kSilence);
    };
    const auto ended = [this, log](const base::Status& why, base::Revision resume) {
      if (!resume) return stage_.harness.wrong(log->name(), "a watch ended: " + why.to_string());
      stage_.harness.cases.meet(kOvertaken);
      is_leaving_ = true;
    };
    stream_->add({from, true, told, ended});
  }

  const WatchStage stage_;
  const Kind kind_;
  std::size_t member_;
  const std::string name_;
  base::Random random_;
  std::uint64_t watches_ = 0;
  std::uint64_t due_ms_ = 0;  // when the next stream begins, or the present one may end
  // Of the present stream.
  std::unique_ptr<WatchStream> stream_;
  std::vector<std::shared_ptr<WatchLog>> logs_;
  std::uint64_t began_at_ = 0;
  std::uint64_t heard_ms_ = 0;
  std::uint64_t adds_at_ms_ = UINT64_MAX;
  bool is_leaving_ = false;  // it ends at due_ms_
  bool asks_for_progress_ = false;
};

class Visitors final : public Actor {
 public:
  explicit Visitors(const WatchStage& stage) : stage_(stage) {
    using Kind = Visitor::Kind;
    const auto add = [this](Kind kind, std::size_t member) {
      all_.push_back(std::make_unique<Visitor>(stage_, kind, member, all_.size() + 1));
    };
    for (const Kind kind : {Kind::kBrief, Kind::kBrief, Kind::kBrief, Kind::kSlow}) add(kind, 0);
    for (std::size_t member = 0; member < stage.api.member_names().size(); ++member) {
      add(Kind::kPatient, member);
      add(Kind::kFarAhead, member);
    }
    // The others depend on the faults, on the length of the run, or on what the store supports.
    stage.harness.cases.demand(kPast);
    for (const char* each : {kFuture, kAtCompaction, kOvertaken, kProgress, kSilence, kUnread})
      stage.harness.cases.expect(each);
  }
  ~Visitors() noexcept override = default;

  void begin() override { ticking_ = tick().eagerlyEvaluate(nullptr); }
  void end() override {
    ticking_ = nullptr;
    for (const auto& visitor : all_) visitor->end();
  }

 private:
  kj::Promise<void> tick() {
    constexpr int kLookMs = 25;
    return stage_.harness.loop.timer().afterDelay(kLookMs * kj::MILLISECONDS).then([this] {
      for (const auto& visitor : all_) visitor->tick();
      return tick();
    });
  }

  const WatchStage stage_;
  std::vector<std::unique_ptr<Visitor>> all_;
  kj::Promise<void> ticking_ = nullptr;
};

}  // namespace

std::unique_ptr<Actor> make_visitors(const WatchStage& stage) {
  return std::make_unique<Visitors>(stage);
}

}  // namespace jepsen
