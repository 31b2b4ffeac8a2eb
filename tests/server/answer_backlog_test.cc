#include "server/door/answer_backlog.h"

#include <gtest/gtest.h>

namespace server {
namespace {

constexpr std::size_t kAnswerBytes = 1 << 20;

/// How many bytes one identity gets into a socket that takes nothing after `sent`.
std::size_t fill(AnswerBacklog& backlog, AnswerBacklog::Share& share, std::uint64_t sent) {
  std::size_t bytes = 0;
  while (backlog.admits(share, kAnswerBytes, sent)) bytes += kAnswerBytes;
  return bytes;
}

TEST(AnswerBacklog, RefusesTheIdentityThatTakesMostAndServesTheOthers) {
  AnswerBacklog backlog;
  AnswerBacklog::Share greedy, modest;
  EXPECT_EQ(fill(backlog, greedy, 0), AnswerBacklog::kFullBytes);
  EXPECT_TRUE(backlog.admits(modest, kAnswerBytes, 0));
  EXPECT_TRUE(backlog.admits(greedy, AnswerBacklog::kSmallBytes, 0));
  EXPECT_TRUE(backlog.admits(greedy, kAnswerBytes, 3 * kAnswerBytes));
}

TEST(AnswerBacklog, IsBoundedForAnyNumberOfIdentities) {
  AnswerBacklog backlog;
  std::size_t bytes = 0;
  for (int i = 0; i < 1000; ++i) {
    AnswerBacklog::Share share;
    bytes += fill(backlog, share, 0);
  }
  EXPECT_EQ(bytes, 3 * AnswerBacklog::kFullBytes);
}

TEST(AnswerBacklog, StaysSqueezedUntilTheSocketHasTakenAll) {
  AnswerBacklog backlog;
  AnswerBacklog::Share share;
  const std::size_t held = fill(backlog, share, 0);
  backlog.squeeze();
  EXPECT_EQ(fill(backlog, share, held / 2), 0U);
  EXPECT_EQ(fill(backlog, share, held), AnswerBacklog::kFullBytes);
}

}  // namespace
}  // namespace server
