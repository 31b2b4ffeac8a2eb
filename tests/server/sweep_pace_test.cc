#include "server/threads/sweep_pace.h"

#include <gtest/gtest.h>

namespace server {
namespace {

using base::Revision;

TEST(SweepPace, RestsMostOfTheTimeWhileNobodyWrites) {
  SweepPace pace;
  pace.reached(Revision(1'000'000));
  EXPECT_EQ(pace.rest_us(1000), 0u);
  pace.worked(5000, 100, 50);
  pace.reached(Revision(1'000'000));
  EXPECT_EQ(pace.rest_us(5000), 100u * SweepPace::kRest);
  EXPECT_EQ(pace.rest_us(5000 + 100 * SweepPace::kRest), 0u);
}

TEST(SweepPace, RemovesMoreThanIsWritten) {
  SweepPace pace;
  pace.reached(Revision(1000));
  pace.reached(Revision(1100));
  pace.worked(5000, 100, 100);
  EXPECT_EQ(pace.rest_us(5000), 0u) << "as much was removed as was written";
  pace.worked(6000, 100, 25);
  EXPECT_EQ(pace.rest_us(6000), 100u * SweepPace::kRest);
}

TEST(SweepPace, OwesNothingOnceAllIsRemoved) {
  SweepPace pace;
  pace.reached(Revision(1000));
  pace.reached(Revision(9000));
  pace.worked(5000, 100, 1);
  EXPECT_TRUE(pace.is_behind());
  pace.done();
  EXPECT_EQ(pace.rest_us(5000), 100u * SweepPace::kRest);
}

}  // namespace
}  // namespace server
