#include "server/pipeline/read_floor.h"

#include <gtest/gtest.h>

namespace server {
namespace {

schema::Header state_at(std::uint64_t applied, std::uint64_t revision) {
  schema::Header state;
  state.applied = base::Index(applied);
  state.revision = base::Revision(revision);
  return state;
}

TEST(ReadFloor, AMemberThatHasJustStartedCatchesUpFirst) {
  ReadFloor floor;
  floor.note_answer(state_at(9, 5), base::Revision(5));
  EXPECT_FALSE(floor.is_reached_by(state_at(9, 5)));
  EXPECT_FALSE(floor.check_without_leader(state_at(9, 5), true).is_ok());
  floor.note_caught_up({});
  EXPECT_TRUE(floor.is_reached_by(state_at(9, 5)));
  EXPECT_TRUE(floor.check_without_leader(state_at(9, 5), true).is_ok());
}

TEST(ReadFloor, ASurvivorServesOnlyAStateWithAllWritesOfItsLog) {
  schema::Header state = state_at(9, 5);
  EXPECT_TRUE(ReadFloor().check_without_leader(state, false).is_ok());
  state.lacks_writes = true;
  EXPECT_EQ(ReadFloor().check_without_leader(state, false).code(), base::Code::kLagging);
}

TEST(ReadFloor, WithoutALeaderOnlyAcknowledgedRevisionsCount) {
  ReadFloor floor;
  floor.note_caught_up({});
  floor.note_answer(state_at(20, 8), base::Revision(6));
  floor.note_answer(state_at(9, 5), base::Revision(5));
  EXPECT_FALSE(floor.is_reached_by(state_at(19, 6)));
  EXPECT_TRUE(floor.check_without_leader(state_at(19, 6), false).is_ok());
  EXPECT_EQ(floor.check_without_leader(state_at(18, 5), false).code(), base::Code::kLagging);
}

/// The member may have caught up by its own probe, which is no answer to a client.
TEST(ReadFloor, AStateThatIsOlderThanTheCatchUpDoesNotReachIt) {
  schema::Header state;
  state.applied = base::Index(9);
  state.revision = base::Revision(5);
  ReadFloor floor;
  floor.note_caught_up(state);
  EXPECT_TRUE(floor.is_reached_by(state));
  state.applied = base::Index(8);
  state.revision = base::Revision(4);
  EXPECT_FALSE(floor.is_reached_by(state));
  EXPECT_EQ(floor.check_without_leader(state, false).code(), base::Code::kLagging);
}

}  // namespace
}  // namespace server
