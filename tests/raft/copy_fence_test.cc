// Which of two processes with one data directory is heard.
#include "raft/copy_fence.h"

#include <gtest/gtest.h>

namespace raft {
namespace {

using Standing = CopyFence::Standing;

ProcessId process_of(std::uint64_t incarnation, std::uint64_t nonce) {
  return {base::Incarnation(incarnation), nonce};
}

TEST(CopyFence, ACopyStaysOutWhileItsOriginalRestarts) {
  const ProcessId original = process_of(1, 1), copy = process_of(1, 2), next = process_of(1, 3);
  CopyFence fence;
  EXPECT_EQ(fence.judge(copy), Standing::kInDoubt) << "before the first dial";
  fence.answers(original);
  EXPECT_EQ(fence.judge(copy), Standing::kInDoubt);
  fence.answers_after(copy, original);
  EXPECT_EQ(fence.judge(original), Standing::kHeard);
  EXPECT_EQ(fence.judge(next), Standing::kInDoubt);
  fence.unreachable();
  EXPECT_EQ(fence.judge(copy), Standing::kCopy);
  EXPECT_EQ(fence.judge(next), Standing::kHeard);
}

TEST(CopyFence, NobodyElseIsRefused) {
  for (const ProcessId caller : {process_of(1, 1), process_of(2, 2), ProcessId()}) {
    CopyFence fence;
    fence.answers_after(caller, process_of(1, 1));
    fence.answers(process_of(1, 1));
    EXPECT_EQ(fence.judge(caller), Standing::kHeard);
  }
}

TEST(CopyFence, AProcessThatWakesDoesNotDisplaceItsSuccessor) {
  const ProcessId frozen = process_of(1, 1), moved = process_of(1, 2), restarted = process_of(1, 3);
  CopyFence fence;
  fence.answers(frozen);
  fence.unreachable();
  fence.hears(moved);
  fence.hears(frozen);
  fence.answers(moved);
  fence.unreachable();
  fence.hears(frozen);
  EXPECT_TRUE(fence.has_displaced(moved, frozen));
  EXPECT_FALSE(fence.has_displaced(frozen, moved));
  EXPECT_FALSE(fence.has_displaced(moved, restarted));
  fence.reinstate();
  fence.hears(moved);
  EXPECT_FALSE(fence.has_displaced(moved, frozen));
}

}  // namespace
}  // namespace raft
