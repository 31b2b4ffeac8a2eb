// What each kind of condition means for reads, writes and reads of old states.
#include "health/condition.h"

#include <gtest/gtest.h>

#include <set>

namespace health {
namespace {

using base::MemberId;

std::vector<ConditionKind> all_kinds() {
  std::vector<ConditionKind> all;
  for (int i = 0; i <= static_cast<int>(ConditionKind::kSplitBrain); ++i) {
    all.push_back(static_cast<ConditionKind>(i));
  }
  return all;
}

TEST(Conditions, HaveNamesThatLeadBackToThem) {
  std::set<std::string_view> names;
  for (const ConditionKind kind : all_kinds()) {
    EXPECT_TRUE(names.insert(name_of(kind)).second) << name_of(kind) << " is the name of two kinds";
    EXPECT_EQ(kind_of(name_of(kind)), kind);
  }
  EXPECT_EQ(name_of(ConditionKind::kOneWay), "one-way");
  EXPECT_EQ(name_of(ConditionKind::kStatesDiffer), "states-differ");
  EXPECT_EQ(kind_of("dancing"), std::nullopt);
}

TEST(Conditions, WhoMayReadMayReadOldStates) {
  for (const ConditionKind kind : all_kinds()) {
    const bool write = hinders(kind, Purpose::kWrite), read = hinders(kind, Purpose::kRead);
    EXPECT_TRUE(write || !read) << name_of(kind)
                                << " hinders reads, so it should hinder writes, too";
    EXPECT_TRUE(read || !hinders(kind, Purpose::kStale)) << name_of(kind);
  }
  EXPECT_TRUE(hinders(ConditionKind::kFull, Purpose::kWrite));
  EXPECT_FALSE(hinders(ConditionKind::kFull, Purpose::kRead));
  EXPECT_TRUE(hinders(ConditionKind::kNoLeader, Purpose::kRead));
  EXPECT_FALSE(hinders(ConditionKind::kNoLeader, Purpose::kStale));
  EXPECT_TRUE(hinders(ConditionKind::kQuarantined, Purpose::kStale));
  EXPECT_FALSE(hinders(ConditionKind::kSlow, Purpose::kWrite))
      << "a slow member should still accept writes";
}

TEST(Conditions, OnlyThoseOfTheMemberHinderIt) {
  const std::vector<Condition> all = {{ConditionKind::kSlow, MemberId(1), {}, "its disk"},
                                      {ConditionKind::kStalled, MemberId(1), {}, "log sync"},
                                      {ConditionKind::kDead, MemberId(2), {}, "nobody hears it"}};
  const std::vector<Condition> found = hindering(all, MemberId(1), Purpose::kWrite);
  ASSERT_EQ(found.size(), 1u);
  EXPECT_EQ(to_string(found.front()), "stalled: log sync");
  EXPECT_TRUE(hindering(all, MemberId(3), Purpose::kWrite).empty());
}

}  // namespace
}  // namespace health
