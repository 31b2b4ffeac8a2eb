// When a member counts as full, and when as nearly full: by its volume, and by its quota.
#include "server/status/space_probe.h"

#include <gtest/gtest.h>

#include "tests/conformance/scratch.h"

namespace server {
namespace {

constexpr std::uint64_t kUntilHealed = base::FaultSwitch::kForever;
constexpr std::uint64_t kMiB = 1 << 20;

TEST(SpaceProbe, IsFullBelowTheReserveUntilThereIsAQuarterMore) {
  ProcessFaults faults;
  const conformance::ScratchDirectory scratch;
  SpaceProbe space(scratch.path(), faults);
  EXPECT_FALSE(space.full()) << "the disk should not count as full before the first measurement";
  faults.fill_disk.set(0, kUntilHealed);
  space.measure();
  EXPECT_TRUE(space.full());
  EXPECT_EQ(space.free_bytes(), 0u);
  EXPECT_NE(space.reason().find("0 MiB are free"), std::string::npos) << space.reason();

  const std::uint64_t reserve = space.reserve_bytes();
  faults.fill_disk.set(reserve + reserve / 8, kUntilHealed);
  space.measure();
  EXPECT_TRUE(space.full()) << "leadership and clients would go to and fro at the limit";
  faults.fill_disk.set(reserve + reserve / 3, kUntilHealed);
  space.measure();
  EXPECT_FALSE(space.full());
  faults.fill_disk.set(reserve + reserve / 8, kUntilHealed);
  space.measure();
  EXPECT_FALSE(space.full());
}

TEST(SpaceProbe, AVolumeThatDoesNotSayHasRoom) {
  ProcessFaults faults;
  SpaceProbe space("/no/such/place", faults);
  space.measure();
  EXPECT_FALSE(space.full());
}

TEST(SpaceProbe, AQuotaWarnsAtFourFifthsAndEndsAtAllOfIt) {
  ProcessFaults faults;
  SpaceProbe space("/no/such/place", faults, 100 * kMiB);
  space.note_state(79 * kMiB);
  EXPECT_EQ(space.warning(), "");
  space.note_state(80 * kMiB);
  EXPECT_FALSE(space.full());
  EXPECT_NE(space.warning().find("80 MiB of its quota of 100 MiB"), std::string::npos)
      << space.warning();
  EXPECT_NE(space.warning().find("holdfast compact"), std::string::npos) << space.warning();
  space.note_state(100 * kMiB);
  EXPECT_TRUE(space.full());
  EXPECT_EQ(space.warning(), "") << "one condition is enough";
  EXPECT_NE(space.reason().find("raise the quota"), std::string::npos) << space.reason();

  SpaceProbe without("/no/such/place", faults);
  without.note_state(UINT64_MAX);
  EXPECT_FALSE(without.full());
  EXPECT_EQ(without.warning(), "");
}

}  // namespace
}  // namespace server
