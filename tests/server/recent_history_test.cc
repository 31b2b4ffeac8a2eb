#include "server/watch/recent_history.h"

#include <gtest/gtest.h>

namespace server {
namespace {

using kv::Revision;

std::shared_ptr<WatchRing> part_of(std::uint64_t after, std::uint64_t through,
                                   std::size_t bytes = 0) {
  auto part = std::make_shared<WatchRing>(SIZE_MAX);
  part->restart(Revision(after));
  kv::Change change;
  change.event.item = {
      .key = "k", .value = std::string(bytes, 'v'), .modify_revision = Revision(through)};
  part->add({.after = Revision(after), .through = Revision(through), .changes = {change}});
  return part;
}

TEST(RecentHistory, FindsOnlyAPartWithTheNextRevision) {
  RecentHistory recent;
  const auto wide = part_of(10, 20), late = part_of(15, 30);
  for (const auto& part : {part_of(12, 14), late, wide}) recent.keep(part, 0);
  EXPECT_EQ(recent.find(Revision(9), 0), nullptr);
  EXPECT_EQ(recent.find(Revision(10), 0), wide);
  EXPECT_EQ(recent.find(Revision(20), 0), late);
  EXPECT_EQ(recent.find(Revision(30), 0), nullptr);
}

TEST(RecentHistory, HasRoomAgainOnceItsPartsAreUnused) {
  RecentHistory recent;
  const auto first = part_of(0, 1, RecentHistory::kBytes / 2),
             second = part_of(1, 2, RecentHistory::kBytes / 2);
  recent.keep(first, 0);
  recent.keep(second, 0);
  EXPECT_EQ(recent.find(Revision(1), 0), nullptr);
  EXPECT_EQ(recent.find(Revision(0), 1), first);
  recent.expire(RecentHistory::kUnusedMs);
  EXPECT_EQ(first.use_count(), 2);
  recent.expire(RecentHistory::kUnusedMs + 1);
  EXPECT_EQ(first.use_count(), 1);
  recent.keep(second, 0);
  EXPECT_EQ(recent.find(Revision(1), 0), second);
}

}  // namespace
}  // namespace server
