#include "jepsen/cpu_notes.h"

#include <utility>

#include "base/scheduler_times.h"

namespace jepsen {

void CpuNotes::tick(Recorder& recorder) {
  constexpr std::uint64_t kTickNs = kTickMs * kNsPerMs;
  const std::uint64_t now_ns = recorder.now_ns();
  // A paused machine or cgroup shows in no run queue.
  const std::uint64_t gap_ns = now_ns - std::exchange(ticked_ns_, now_ns);
  if (gap_ns > 2 * kTickNs) stalled_ns_ += gap_ns - kTickNs;
  if (now_ns < noted_ns_ + 5 * kTickNs) return;
  const auto [now_ms, ran_ns, waited_ns] =
      base::read_scheduler_times().value_or(base::SchedulerTimes{0, ran_ns_, waited_ns_});
  const auto ms = [](std::uint64_t ns) {
    return Value::of(static_cast<std::int64_t>((ns + kNsPerMs / 2) / kNsPerMs));
  };
  recorder.note("harness", "cpu",
                Value::map()
                    .set("span_ms", ms(now_ns - std::exchange(noted_ns_, now_ns)))
                    .set("ran_ms", ms(ran_ns - std::exchange(ran_ns_, ran_ns)))
                    .set("waited_ms", ms(waited_ns - std::exchange(waited_ns_, waited_ns)))
                    .set("stalled_ms", ms(std::exchange(stalled_ns_, 0))));
}

}  // namespace jepsen
