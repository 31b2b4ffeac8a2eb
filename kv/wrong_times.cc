#include "kv/wrong_times.h"

#include <algorithm>
#include <utility>

#include "base/duration.h"

namespace kv {
namespace {

using base::HybridTime;

void insert_span(TimeSpan span, std::vector<TimeSpan>& spans) {
  if (span.through <= span.after) return;
  std::erase_if(spans, [&](const TimeSpan& each) {
    if (each.through < span.after || span.through < each.after) return false;
    span = {std::min(each.after, span.after), std::max(each.through, span.through)};
    return true;
  });
  spans.insert(std::ranges::upper_bound(spans, span.after, {}, &TimeSpan::after), span);
  if (spans.size() <= WrongTimes::kMaxSpans) return;
  spans[1].after = spans[0].after;
  spans.erase(spans.begin());
}

}  // namespace

std::optional<TimeSpan> WrongTimes::find(HybridTime time) const {
  for (const TimeSpan& each : spans) {
    if (each.contains(time)) return each;
  }
  return guess && guess->contains(time) ? guess : std::nullopt;
}

bool WrongTimes::explain(HybridTime now, HybridTime state_time) const {
  const auto reaches = [&](const TimeSpan& span) {
    return span.after <= now && span.through.milliseconds() + kSlackMs >= state_time.milliseconds();
  };
  return (!spans.empty() && reaches(spans.back())) || (guess && reaches(*guess));
}

base::Status WrongTimes::check(HybridTime time) const {
  const auto span = find(time);
  if (!span) return base::Status::ok();
  return {base::Code::kFutureRevision,
          "the clocks have jumped, so the store cannot tell what it held at a time from " +
              base::format_moment(span->after.milliseconds()) + " to " +
              base::format_moment(span->through.milliseconds()) +
              ": find the revision with `holdfast history`, and give it to --rev or --to-rev"};
}

void WrongTimes::add(const Distrust& told, TimeSpan span, HybridTime oldest) {
  std::erase_if(spans, [&](const TimeSpan& each) { return each.through < oldest; });
  if (told.kind == Distrust::Kind::kGuess) {
    if (const auto earlier = std::exchange(guess, span)) insert_span(*earlier, spans);
    return;
  }
  if (told.kind == Distrust::Kind::kBehind && guess && told.span.after <= guess->through &&
      guess->through <= told.span.through)
    guess.reset();
  insert_span(span, spans);
}

void Leap::follow(HybridTime last, HybridTime next, bool has_history) {
  if (next.milliseconds() > last.milliseconds() + (has_come_back ? kSteadyMs : kMinMs)) {
    if (!is_on_trial() && !has_history) return;
    if (!is_on_trial()) from = last;
    to = next;
  } else if (next.milliseconds() >= to.milliseconds() + kTrialMs) {
    *this = {};
  }
}

void Leap::follow(Distrust::Kind found) {
  has_come_back |=
      is_on_trial() && (found == Distrust::Kind::kAhead || found == Distrust::Kind::kGuess);
}

}  // namespace kv
