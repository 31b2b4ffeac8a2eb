#include "server/replica/clock_jumps.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace server {
namespace {

using base::HybridTime;
using Kind = kv::Distrust::Kind;

constexpr std::int64_t kMinStepMs = kv::WrongTimes::kSlackMs;
constexpr std::size_t kMaxRemembered = 16;
/// Two small steps that lie so far apart are two corrections, and no jump that has come back.
constexpr std::int64_t kSmallStepMs = 10'000, kUnrelatedMs = 3'600'000;
/// An entry from before the clocks came back may be applied so much later.
constexpr std::uint64_t kInFlightMs = 5000;

HybridTime end_of(std::uint64_t ms) {
  return {ms, UINT16_MAX};
}

HybridTime before(std::uint64_t ms, std::int64_t by_ms) {
  return end_of(ms - std::min(ms, static_cast<std::uint64_t>(by_ms)));
}

/// Whether a leader has logged about the same.
bool is_logged(const kv::Distrust& told, const kv::WrongTimes& logged) {
  if (told.span.through <= told.span.after) return true;
  const std::uint64_t first = told.span.after.milliseconds(),
                      last = told.span.through.milliseconds();
  const std::uint64_t slack = std::min(kv::WrongTimes::kSlackMs, (last - first + 1) / 2);
  const kv::WrongTimes certain{logged.spans};
  return certain.find(end_of(first + slack)) && certain.find(HybridTime(last - slack + 1, 0));
}

}  // namespace

void ClockJumps::observe(std::uint64_t boot_ms, std::uint64_t now_ms, const kv::Position& state) {
  const Level level{static_cast<std::int64_t>(now_ms - boot_ms), now_ms, state.time};
  const std::optional<Level> last = std::exchange(level_, level);
  if (last && std::abs(level.offset_ms - last->offset_ms) > kMinStepMs)
    stepped(*last, level, state);
  std::erase_if(unlogged_, [&](const auto& each) {
    const bool is_applied =
        each.term && each.term == state.term && state.time.milliseconds() > each.first_proposed_ms;
    if (each.told.kind == Kind::kBehind) return is_applied;  // it may leave no span
    return each.told.span.through < state.compacted_time || is_logged(each.told, state.wrong_times);
  });
  if (unlogged_.size() > kMaxRemembered) unlogged_.erase(unlogged_.begin());
}

void ClockJumps::stepped(const Level& from, const Level& to, const kv::Position& state) {
  const std::int64_t step_ms = to.offset_ms - from.offset_ms;
  right_until_ = step_ms < 0 ? before(to.now_ms, -step_ms) : HybridTime();
  // No entry could log a span that ends later.
  for (Unlogged& each : unlogged_) {
    each.term = {};
    HybridTime& through = each.told.span.through;
    through = std::min(through, std::max(end_of(to.now_ms), state.time));
  }
  const auto was_behind = [&](HybridTime after) {
    // The state takes the last kSlackMs for right, and members notice a step within half of that.
    const std::uint64_t back_ms = std::max(to.now_ms, state.time.milliseconds());
    unlogged_.push_back({{Kind::kBehind, {after, end_of(back_ms + kv::WrongTimes::kSlackMs / 2)}}});
  };
  const auto left = std::ranges::find_if(earlier_, [&](const Level& each) {
    const bool is_recent = to.now_ms < each.now_ms + kUnrelatedMs;
    return std::abs(each.offset_ms - to.offset_ms) <= kMinStepMs &&
           (is_recent || std::abs(step_ms) > kSmallStepMs);
  });
  if (left == earlier_.end()) {
    // This process may have started under a clock that was behind. Or this is a second jump ahead.
    // After that, a guess is made again if its timestamps are still in the future, so only a long
    // one may be taken back.
    const auto& guess = state.wrong_times.guess;
    if (guess && end_of(from.now_ms) <= guess->through && to.now_ms >= state.time.milliseconds()) {
      const HybridTime after = before(guess->through.milliseconds(), 1);
      if (after > end_of(from.now_ms + kUnrelatedMs)) return was_behind(after);
      unlogged_.push_back({{Kind::kAhead, {after, end_of(to.now_ms)}}});
    }
    // The end of this jump must not take back a guess that has another cause.
    const bool was_ahead = state.time > end_of(from.now_ms + kv::WrongTimes::kSlackMs);
    if (guess && step_ms < 0 && was_ahead &&
        !kv::WrongTimes{state.wrong_times.spans}.explain(end_of(from.now_ms), state.time))
      unlogged_.push_back({{Kind::kAhead, *guess}});
    earlier_.push_back(from);
    if (earlier_.size() > kMaxRemembered) earlier_.erase(earlier_.begin());
    return;
  }
  std::int64_t lowest = from.offset_ms, highest = from.offset_ms;
  for (auto each = left + 1; each != earlier_.end(); ++each) {
    lowest = std::min(lowest, each->offset_ms);
    highest = std::max(highest, each->offset_ms);
  }
  // A write under a clock that is behind gets a timestamp right after the last one.
  if (lowest < left->offset_ms)
    was_behind(std::max(left->state_time, before(left->now_ms, left->offset_ms - lowest)));
  if (highest > left->offset_ms) {
    unlogged_.push_back(
        {{Kind::kAhead, {end_of(left->now_ms), std::max(end_of(to.now_ms), state.time)}}});
  }
  earlier_.erase(left, earlier_.end());
}

std::optional<kv::Distrust> ClockJumps::due(const kv::Position& state, bool is_ahead) const {
  if (!level_) return std::nullopt;
  // The state cuts it at its own time, which covers the entries that are still in flight.
  const auto open_ended = [](HybridTime after) {
    return kv::Distrust{Kind::kAhead, {after, HybridTime(UINT64_MAX)}};
  };
  const auto is_recent = [&](const kv::TimeSpan& span) {
    return span.through.milliseconds() + kInFlightMs >= level_->now_ms;
  };
  if (!unlogged_.empty()) {
    const kv::Distrust& told = unlogged_.front().told;
    return told.kind == Kind::kAhead && is_recent(told.span) ? open_ended(told.span.after) : told;
  }
  if (!is_ahead || state.wrong_times.explain(end_of(level_->now_ms), state.time))
    return std::nullopt;
  const std::vector<kv::TimeSpan>& spans = state.wrong_times.spans;
  if (!spans.empty() && is_recent(spans.back()) && spans.back().after < end_of(level_->now_ms))
    return open_ended(spans.back().through);
  return {{Kind::kGuess, {right_until_, end_of(level_->now_ms)}}};
}

void ClockJumps::proposed(base::Term term) {
  if (unlogged_.empty() || !level_) return;
  if (std::exchange(unlogged_.front().term, term) != term)
    unlogged_.front().first_proposed_ms = level_->now_ms;
}

base::Status ClockJumps::check(HybridTime time) const {
  kv::WrongTimes known;
  for (const Unlogged& each : unlogged_) {
    if (each.told.kind == Kind::kAhead) known.add(each.told, each.told.span, {});
  }
  return known.check(time);
}

}  // namespace server
