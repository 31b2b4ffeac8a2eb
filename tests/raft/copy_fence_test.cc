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

}  // namespace
}  // namespace raft
