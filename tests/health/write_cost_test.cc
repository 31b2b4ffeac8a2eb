// The path of a write, as the leader's row tells it. The write window is sized by that.
#include "health/write_cost.h"

#include <gtest/gtest.h>

#include <vector>

namespace health {
namespace {

using base::MemberId;

struct LinkTimes {
  double median_trip_ms, trip_ms, append_ms;  // the last two are of the last round
};

/// The path from the member `from` of three. The first one leads, and its links are alike.
WritePath path_from(unsigned from, const LinkTimes& times) {
  const std::vector<MemberId> voters{MemberId(1), MemberId(2), MemberId(3)};
  const auto steady = [](double ms) { return Delay{ms, ms, ms}; };
  Matrix matrix;
  for (const MemberId id : voters) {
    Row row;
    row.observer = id;
    row.sequence = 1;
    row.leads = id == voters.front();
    for (const MemberId peer : voters) {
      if (peer == id) continue;
      row.links.push_back({.peer = peer,
                           .round_trip_ms = times.median_trip_ms,
                           .heard_for_ms = 60'000,
                           .trip = steady(times.trip_ms),
                           .append = steady(row.leads ? times.append_ms : 0)});
    }
    EXPECT_TRUE(matrix.take(row, 1000, 0));
  }
  const Timeouts timeouts;
  return WriteCosts({matrix, matrix.rows().at(MemberId(from)).row, voters, 1000, timeouts})
      .write_path();
}

TEST(WritePaths, AWriteAtAFollowerTravelsToTheLeaderFirst) {
  EXPECT_DOUBLE_EQ(path_from(1, {10, 10, 10}).trip_ms, 10);
  EXPECT_DOUBLE_EQ(path_from(2, {10, 10, 10}).trip_ms, 20);
}

TEST(WritePaths, ALongerRouteCountsBeforeTheMedianHasFollowed) {
  const WritePath path = path_from(1, {.median_trip_ms = 1, .trip_ms = 200, .append_ms = 210});
  EXPECT_DOUBLE_EQ(path.trip_ms, 200);
  EXPECT_FALSE(path.links_queue);
}

TEST(WritePaths, AQueueOfAppendsIsNoLongerRoute) {
  const WritePath path = path_from(1, {.median_trip_ms = 1, .trip_ms = 100, .append_ms = 400});
  EXPECT_DOUBLE_EQ(path.trip_ms, 1);
  EXPECT_TRUE(path.links_queue);
}

TEST(WritePaths, ALateReportAloneIsNoLongerRoute) {
  EXPECT_DOUBLE_EQ(path_from(1, {.median_trip_ms = 1, .trip_ms = 200, .append_ms = 1}).trip_ms, 1);
}

}  // namespace
}  // namespace health
