// Health reports keep their rate, whenever heartbeats leave.
#include "server/detector/report_schedule.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "base/random.h"

namespace server {
namespace {

struct SentReports {
  std::uint64_t all = 0, joined = 0, max_gap_ms = 0;
};

/// In 100 s, with heartbeats that are so far apart.
SentReports reports_beside(std::uint64_t min_ms, std::uint64_t max_ms, bool is_quiet) {
  ReportSchedule schedule(1, 1);
  base::Random random(1);
  SentReports sent;
  for (std::uint64_t ms = 0, heartbeat_ms = 0, last_ms = 0; ms < 100'000; ++ms) {
    const bool joins = ms == heartbeat_ms && schedule.joins_heartbeat(ms * 1000);
    if (ms == heartbeat_ms) heartbeat_ms += random.between(min_ms, max_ms);
    if (!joins && ms * 1000 < schedule.deadline_us()) continue;
    schedule.sent(ms * 1000, (ms + 1234) * 1000, is_quiet);
    sent = {sent.all + 1, sent.joined + (joins ? 1 : 0), std::max(sent.max_gap_ms, ms - last_ms)};
    last_ms = ms;
  }
  return sent;
}

TEST(ReportSchedule, KeepsItsRateWithAnyHeartbeats) {
  for (const std::uint64_t max_ms : {1, 20, 50, 55, 70, 100, 110, 125, 150, 200, 250, 3000}) {
    for (const std::uint64_t min_ms : {std::uint64_t{1}, max_ms}) {
      const SentReports sent = reports_beside(min_ms, max_ms, true);
      EXPECT_GE(sent.all, 995u) << min_ms << " to " << max_ms;
      EXPECT_LE(sent.all, 1050u) << min_ms << " to " << max_ms;
      EXPECT_LE(sent.max_gap_ms, 150u);
    }
  }
}

TEST(ReportSchedule, JoinsHeartbeatsOnlyInAQuietCluster) {
  EXPECT_GE(reports_beside(49, 51, true).joined, 950u);
  const SentReports busy = reports_beside(49, 51, false);
  EXPECT_EQ(busy.joined, 0u);
  EXPECT_GE(busy.all, 995u);
  EXPECT_LE(busy.max_gap_ms, 120u);
}

}  // namespace
}  // namespace server
