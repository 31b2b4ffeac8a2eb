#include "client/call.h"

#include <gtest/gtest.h>

#include <vector>

namespace client {
namespace {

using base::Applied;
using base::Code;
using base::Status;

Call write_call() {
  Call call;
  call.kind = Call::Kind::kWrite;
  return call;
}

TEST(Conclusion, ADefiniteRefusalStaysDefiniteIfNoAttemptIsInDoubt) {
  EXPECT_EQ(conclusion(write_call(), Status(Code::kNoLeader, "x")).code(), Code::kNoLeader);
}

TEST(Conclusion, ADefiniteRefusalAfterADoubtfulAttemptIsUnknown) {
  Call call = write_call();
  call.attempts.note(Status(Code::kLeadershipLost, "n1"));
  for (const Code code : {Code::kNoLeader, Code::kInvalidArgument, Code::kSuperseded}) {
    const Status end = conclusion(call, Status(code, "later"));
    EXPECT_EQ(end.code(), Code::kLeadershipLost);
    EXPECT_EQ(end.applied(), Applied::kUnknown);
  }
}

TEST(Conclusion, ASealIsTheLastWordWhateverWasInDoubt) {
  Call call = write_call();
  call.attempts.note(Status(Code::kLeadershipLost, "n1"));
  EXPECT_EQ(conclusion(call, Status(Code::kSealed, "sequence 7"), true).code(), Code::kSealed);
}

/// The session stores these refusals as the outcome of the write. So they also settle an earlier
/// attempt whose answer was lost. (A refused lease grant was once reported as unknown after a
/// kill.)
TEST(Conclusion, WhatTheSessionKeepsIsTheLastWordToo) {
  Call call = write_call();
  call.attempts.note(Status(Code::kDisconnected, "n1"));
  for (const Code code : {Code::kFenced, Code::kLeaseNotFound, Code::kLeaseExists, Code::kCompacted,
                          Code::kFutureRevision}) {
    EXPECT_EQ(conclusion(call, Status(code, "x"), true).code(), code);
  }
  // A member with another history answers kOtherHistory without looking for the write, so the
  // answer proves nothing about the first attempt.
  EXPECT_EQ(conclusion(call, Status(Code::kOtherHistory, "x")).applied(), Applied::kUnknown);
}

TEST(Conclusion, AReadIsNeverUnknown) {
  Call call;
  for (const Code code :
       {Code::kTimeout, Code::kDisconnected, Code::kLeadershipLost, Code::kInternal}) {
    EXPECT_EQ(conclusion(call, Status(code, "x")).applied(), Applied::kNo);
  }
}

TEST(Conclusion, AQuestionAboutTheMembersIsNeverUnknown) {
  Call call;
  call.kind = Call::Kind::kMembers;
  EXPECT_EQ(conclusion(call, Status(Code::kTimeout, "x")).applied(), Applied::kNo);
  call.change.kind = MemberChange::Kind::kRemove;
  EXPECT_EQ(conclusion(call, Status(Code::kTimeout, "x")).applied(), Applied::kUnknown);
}

std::vector<Code> failures() {
  std::vector<Code> all;
  for (int code = 1; code <= static_cast<int>(base::kLastCode); ++code) all.push_back(Code(code));
  return all;
}

TEST(Attempts, OnlyTheSessionRulesOutAnUnknownAttemptForAllPairsOfCodes) {
  for (const Code first : failures()) {
    for (const Code second : failures()) {
      const Status earlier(first, "first"), last(second, "second");
      SCOPED_TRACE(earlier.to_string() + ", then " + last.to_string());
      Attempts attempts;
      attempts.note(earlier);
      const bool stays_open = earlier.applied() == Applied::kUnknown;
      const Status told = attempts.conclude(last, true);
      EXPECT_EQ(told.code(), stays_open && last.applied() == Applied::kNo ? first : second);
      EXPECT_EQ(told.applied(), stays_open ? Applied::kUnknown : last.applied());
      EXPECT_EQ(attempts.conclude(last, true, true).code(), second);
      EXPECT_EQ(attempts.conclude(last, false).applied(), Applied::kNo);
      EXPECT_TRUE(attempts.conclude(Status::ok(), true).is_ok());

      attempts.note(last);
      const bool in_doubt =
          earlier.applied() == Applied::kUnknown || last.applied() == Applied::kUnknown;
      EXPECT_EQ(attempts.at_deadline(false), in_doubt ? Code::kTimeout : second);
      EXPECT_EQ(attempts.at_deadline(true), Code::kTimeout);
      attempts.rule_out();
      EXPECT_EQ(base::traits(attempts.at_deadline(false)).applied, Applied::kNo);
    }
  }
}

TEST(AtDeadline, DependsOnWhatWasSent) {
  Call call = write_call();
  EXPECT_EQ(at_deadline(call, 100).code(), Code::kTimeoutBeforeSend);
  call.attempts.note(Status(Code::kOverloaded, "n1"));
  EXPECT_EQ(at_deadline(call, 100).code(), Code::kOverloaded);
  call.attempt = 7;
  EXPECT_EQ(at_deadline(call, 100).code(), Code::kTimeout);
  call.attempt = 0;
  call.attempts.note(Status(Code::kDisconnected, "n1"));
  EXPECT_EQ(at_deadline(call, 100).applied(), Applied::kUnknown);
}

}  // namespace
}  // namespace client
