#include "cli/locks/fence_record.h"

#include <gtest/gtest.h>

namespace client::ctl {
namespace {

TEST(FenceRecords, AreReadAsTheyWereWritten) {
  for (const FenceState state : {FenceState::kUses, FenceState::kIntent, FenceState::kFailed,
                                 FenceState::kOff, FenceState::kStopped}) {
    const auto read = fence_record_of(to_json({state, "db \"1\"", 12, "db2", {}}));
    ASSERT_TRUE(read.is_ok()) << read.status().to_string();
    EXPECT_EQ(read.value().state, state);
    EXPECT_EQ(read.value().machine, "db \"1\"");
    EXPECT_EQ(read.value().incarnation, 12u);
    EXPECT_EQ(read.value().by, "db2");
    EXPECT_EQ(read.value().is_over(), state == FenceState::kOff || state == FenceState::kStopped);
  }
}

/// Nobody may take a key that somebody else wrote for the word that a machine is off.
TEST(FenceRecords, WhatIsNoRecordIsRefused) {
  for (const char* text :
       {"", "hello", "[]", "{}", R"({"state":"off"})", R"({"state":"off","machine":"n1"})",
        R"({"state":"asleep","machine":"n1","incarnation":1})",
        R"({"state":"off","machine":"n1","incarnation":-1})",
        R"({"state":"off","machine":1,"incarnation":1})",
        R"({"state":["off"],"machine":"n1","incarnation":1})"})
    EXPECT_EQ(fence_record_of(text).status().code(), base::Code::kCorrupt) << text;
}

}  // namespace
}  // namespace client::ctl
