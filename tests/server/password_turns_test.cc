#include "server/pipeline/password_turns.h"

#include <gtest/gtest.h>

#include <set>
#include <vector>

namespace server {
namespace {

/// The requests whose turn comes next. Each is done before the next one is asked for.
std::vector<std::uint64_t> next(PasswordTurns& turns, std::size_t count) {
  std::vector<std::uint64_t> requests;
  while (requests.size() < count) {
    requests.push_back(turns.take().value_or(0));
    turns.ended();
  }
  return requests;
}

TEST(PasswordTurns, EverybodyHasAQueue) {
  PasswordTurns turns;
  for (std::uint64_t id = 1; id <= 50; ++id) turns.add("flood", id, id);
  turns.add("person", 0, 100);
  turns.add("another", 0, 200);
  const std::vector<std::uint64_t> first = next(turns, 3);
  EXPECT_EQ(std::set<std::uint64_t>(first.begin(), first.end()),
            (std::set<std::uint64_t>{1, 100, 200}));
  EXPECT_EQ(next(turns, 2), (std::vector<std::uint64_t>{2, 3}));
}

TEST(PasswordTurns, WhoAsksForTheFirstTimeComesFirst) {
  PasswordTurns turns;
  for (std::uint64_t id = 1; id <= PasswordTurns::kMostInQueue; ++id)
    EXPECT_EQ(turns.add("machine", id, id), std::nullopt);
  EXPECT_EQ(turns.add("machine", 0, 1000), PasswordTurns::kMostInQueue)
      << "there is no room for the connection that has asked most often";
  EXPECT_EQ(next(turns, 2), (std::vector<std::uint64_t>{1000, 1}));
}

TEST(PasswordTurns, FewAreUnderWayAtOnce) {
  PasswordTurns turns;
  for (std::uint64_t id = 1; id <= 10; ++id) turns.add("machine", id, id);
  for (std::size_t i = 0; i < PasswordTurns::kMostAtOnce; ++i) EXPECT_TRUE(turns.take());
  EXPECT_FALSE(turns.take());
  turns.ended();
  EXPECT_TRUE(turns.take());
}

}  // namespace
}  // namespace server
