// The fates of a managed call, such as one at the etcd port.
#include "tests/server/managed_call.h"
#include "kv/state_machine.h"
#include "storage/state/memory_engine.h"

namespace server {
namespace {

using base::Applied;

// ---- Writes: the same fates at the leader and at a follower ----

class ManagedWrite : public ManagedCall, public ::testing::WithParamInterface<base::MemberId> {
 protected:
  ManagedWrite() { member_.leads = GetParam(); }
};
INSTANTIATE_TEST_SUITE_P(At, ManagedWrite, ::testing::Values(kSelf, kOther),
                         [](const auto& at) { return at.param == kSelf ? "Leader" : "Follower"; });

TEST_P(ManagedWrite, GoesToTheLeaderInASessionThatIsOpenedOnce) {
  const Asked first = put(), second = put();
  open_session();
  const Attempt one = member_.take(), two = member_.take();
  EXPECT_EQ(one.to, GetParam());
  EXPECT_EQ(one.write->session, two.write->session);
  EXPECT_EQ(one.write->sequence + 1, two.write->sequence);
  reply(two);
  EXPECT_EQ(second.code(), Code::kOk);
  EXPECT_TRUE(first.waits());
  // The outcome of the first one must be kept, since it may be sent again.
  put();
  EXPECT_EQ(member_.take().write->acknowledged_below, one.write->sequence);
}

TEST_P(ManagedWrite, AnAnswerThatIsLostAfterTheCommitIsAskedForAgainAtTheNextLeader) {
  const Asked asked = first_put();
  member_.leads = kThird;
  const Attempt lost = lose(Code::kLeadershipLost), again = member_.take();
  EXPECT_EQ(again.to, kThird);
  EXPECT_EQ(again.write->session, lost.write->session);
  EXPECT_EQ(again.write->sequence, lost.write->sequence);
  reply(again);
  EXPECT_EQ(asked.code(), Code::kOk);
}

TEST_P(ManagedWrite, ARefusalAfterAnUnknownAttemptLeavesTheOutcomeUnknown) {
  for (const Code code : {Code::kDiskFull, Code::kPermissionDenied, Code::kOtherHistory}) {
    member_.start();
    const Asked asked = first_put();
    lose(Code::kDisconnected);
    fail(member_.take(), code);
    EXPECT_EQ(asked.status().applied(), Applied::kUnknown);
  }
}

TEST_P(ManagedWrite, ARefusalAfterRefusalsIsTold) {
  const Asked asked = first_put();
  lose(Code::kNotLeader);
  lose(Code::kSuperseded);
  fail(member_.take(), Code::kDiskFull);
  EXPECT_EQ(asked.code(), Code::kDiskFull);
}

TEST_P(ManagedWrite, ARefusalThatTheSessionRecordsSettlesAnUnknownAttempt) {
  for (const Code code : {Code::kLeaseNotFound, Code::kPermissionDenied, Code::kTooLarge}) {
    member_.start();
    const Asked asked = first_put();
    lose(Code::kDisconnected);
    reply(member_.take(), code);
    EXPECT_EQ(asked.code(), code);
  }
}

TEST_P(ManagedWrite, ARefusalThatTheSessionDoesNotRecordSettlesNothing) {
  const Asked asked = first_put();
  lose(Code::kDisconnected);
  reply(member_.take(), Code::kSequenceTooFar);
  EXPECT_EQ(asked.status().applied(), Applied::kUnknown);
}

TEST_P(ManagedWrite, GoesOnInANewSessionIfItsOwnHasEndedAndNothingWasApplied) {
  const Asked asked = first_put();
  const Attempt refused = lose(Code::kNotLeader);
  reply(member_.take(), Code::kUnknownSession);
  member_.pass(kPauseMs);
  open_session();
  const Attempt again = member_.take();
  EXPECT_NE(again.write->session, refused.write->session);
  reply(again);
  EXPECT_EQ(asked.code(), Code::kOk);
}

TEST_P(ManagedWrite, IsNotSentAgainIfItsSessionEndsAfterAnUnknownAttempt) {
  const Asked asked = first_put();
  lose(Code::kDisconnected);
  reply(member_.take(), Code::kUnknownSession);
  member_.pass(kTimeoutMs);
  EXPECT_EQ(asked.status().applied(), Applied::kUnknown);
  EXPECT_TRUE(member_.attempts.empty());
  put();
  EXPECT_TRUE(member_.take().opens_session);
}

/// The other write may be an attempt of this one, whose bytes were altered.
TEST_P(ManagedWrite, IsNotSentInANewSessionIfAnotherWriteHasItsSequence) {
  for (const Code before : {Code::kOk, Code::kNotLeader, Code::kDisconnected}) {
    member_.start();
    const Asked asked = first_put();
    if (before != Code::kOk) lose(before);
    reply(member_.take(), Code::kSequenceReused);
    member_.pass(kPauseMs);
    EXPECT_EQ(asked.status().applied(), Applied::kUnknown);
    EXPECT_TRUE(std::ranges::none_of(member_.attempts, &Attempt::opens_session));
    const Asked next = first_put();
    reply(member_.take());
    EXPECT_EQ(next.code(), Code::kOk) << "in a new session";
  }
}

TEST_P(ManagedWrite, HasNoEffectIfItsSessionCannotBeOpened) {
  const Asked asked = put();
  refuse_until_answered(asked, Code::kDisconnected);
  EXPECT_EQ(asked.status().applied(), Applied::kNo);
}

TEST_P(ManagedWrite, HearsWhyItsSessionIsRefusedAlsoAfterALostAttempt) {
  const Asked asked = put();
  lose(Code::kDisconnected);
  reply(member_.take(), Code::kUnauthenticated);
  EXPECT_EQ(asked.code(), Code::kUnauthenticated);
}

TEST_P(ManagedWrite, WaitsWhileTheWindowOfItsSessionIsFull) {
  member_.options.limits.session_window = 2;
  member_.start();
  first_put();
  put();
  put();
  const Attempt one = member_.take();
  reply(member_.take());
  EXPECT_TRUE(member_.attempts.empty());
  reply(one);
  EXPECT_EQ(member_.take().write->sequence, 3u);
}

TEST_P(ManagedWrite, IsRefusedOnceAFailoverWouldBeOver) {
  const Asked asked = first_put();
  const std::uint64_t began_ms = member_.now_ms();
  member_.leads = {};
  refuse_until_answered(asked, Code::kNoLeader);
  EXPECT_EQ(asked.code(), Code::kNoLeader);
  EXPECT_GE(member_.now_ms(), began_ms + kFailoverMs);
  EXPECT_LE(member_.now_ms(), began_ms + kFailoverMs + 2 * kPauseMs);
}

TEST_P(ManagedWrite, WaitsForALeaderUntilItsDeadlineIfItMayHaveBeenApplied) {
  const Asked asked = first_put();
  const std::uint64_t began_ms = member_.now_ms();
  member_.leads = {};
  lose(Code::kLeadershipLost);
  refuse_until_answered(asked, Code::kNoLeader);
  EXPECT_EQ(asked.code(), Code::kTimeout);
  EXPECT_EQ(member_.now_ms(), began_ms + kTimeoutMs);
}

TEST_P(ManagedWrite, IsUnknownAtItsDeadlineWhileUnderWayAndIgnoresALateAnswer) {
  const Asked asked = first_put();
  member_.pass(kTimeoutMs - 10);
  EXPECT_TRUE(asked.waits());
  member_.pass(10);
  reply(member_.take());
  EXPECT_EQ(asked.code(), Code::kTimeout);
}

TEST_P(ManagedWrite, IsUnknownAtItsDeadlineInThePauseAfterAnUnknownAttempt) {
  const Asked asked = first_put();
  member_.pass(kTimeoutMs - 10);
  lose(Code::kDisconnected);
  EXPECT_EQ(asked.code(), Code::kTimeout);
  EXPECT_TRUE(member_.attempts.empty());
}

TEST_P(ManagedWrite, IsAuditedOnlyAtTheLeader) {
  write(kv::CompactOperation{base::Revision(5)});
  open_session();
  reply(member_.take());
  EXPECT_EQ(member_.audited_changes.size(), GetParam() == kSelf ? 1u : 0u);
}

TEST_F(ManagedCall, AFullMailboxIsTriedAgain) {
  member_.leads = kSelf;
  member_.mailbox_is_full = true;
  const Asked asked = get();
  member_.mailbox_is_full = false;
  member_.pass(kPauseMs);
  serve(member_.take());
  EXPECT_EQ(asked.code(), Code::kOk);
}

TEST_F(ManagedCall, TheDeadlineMovesWhileALongEntryIsAppliedButNotForEver) {
  const Asked asked = first_put();
  member_.waits_us = 2'000'000;
  member_.pass(3 * kTimeoutMs);
  EXPECT_TRUE(asked.waits());
  member_.pass(Pipeline::kMaxTimeoutMs - 3 * kTimeoutMs);
  EXPECT_EQ(asked.code(), Code::kTimeout);
}

// ---- Reads ----

TEST_F(ManagedCall, AReadThatThisMemberRefusesGoesToTheLeaderAndIsNeverUnknown) {
  const Asked asked = get();
  EXPECT_EQ(lose(Code::kQuarantined).to, kSelf);
  const Attempt forwarded = member_.take();
  EXPECT_EQ(forwarded.to, kOther);
  fail(forwarded, Code::kProtocol);
  EXPECT_EQ(asked.code(), Code::kUnavailable);
}

TEST_F(ManagedCall, AReadEndsWithItsLastRefusalAlsoAfterALostAttempt) {
  const Asked asked = get();
  lose(Code::kDisconnected);
  refuse_until_answered(asked, Code::kOverloaded);
  EXPECT_EQ(asked.code(), Code::kOverloaded);
}

TEST_F(ManagedCall, AReadThatWaitsForALaggingStateGoesToTheLeader) {
  const Asked asked = get();
  const Attempt here = member_.take();
  member_.pass(ReadLag::max_wait_ms(false, 0));
  const Attempt there = member_.take();
  EXPECT_EQ(there.to, kOther);
  serve(there, 7);
  serve(here, 8);
  ASSERT_EQ(asked.code(), Code::kOk);
  EXPECT_EQ(asked.answers->front().result.revision, base::Revision(7));
  get();
  EXPECT_EQ(member_.take().to, kOther);
  member_.pass(ReadLag::kRememberMs);
  get();
  EXPECT_EQ(member_.take().to, kSelf);
}

TEST_F(ManagedCall, AForwardedReadTakesTheFirstGoodAnswer) {
  for (const bool fails_here : {false, true}) {
    const Asked asked = get();
    const Attempt here = member_.take();
    ASSERT_EQ(here.to, kSelf) << "a late answer of the leader is no lag of this member";
    member_.pass(ReadLag::max_wait_ms(false, 0));
    const Attempt there = member_.take();
    fails_here ? fail(here, Code::kUnavailable) : serve(here, 7);
    EXPECT_EQ(asked.waits(), fails_here);
    member_.pass(ReadLag::kRememberMs);
    serve(there, 8);
    ASSERT_EQ(asked.answers->size(), 1u);
    EXPECT_EQ(asked.answers->front().result.revision, base::Revision(fails_here ? 8 : 7));
  }
}

TEST_F(ManagedCall, ASerializableReadThatLacksAnAcknowledgedWriteBecomesLinearizable) {
  catch_up();
  first_put();
  reply(member_.take(), Code::kOk, 9);
  const Asked asked = get(true);
  const Attempt stale = member_.take();
  EXPECT_TRUE(stale.serializable);
  serve(stale, 8);
  const Attempt again = member_.take();
  EXPECT_FALSE(again.serializable);
  serve(again, 9);
  EXPECT_EQ(asked.code(), Code::kOk);
}

TEST_F(ManagedCall, WithoutALeaderASerializableReadHasAllAcknowledgedWritesOrFails) {
  catch_up();
  first_put();
  reply(member_.take(), Code::kOk, 9);
  member_.leads = {};
  member_.pass(kFailoverMs);
  const Asked early = get(true);
  while (early.waits()) {
    serve(member_.take(), 8);
    member_.pass(kPauseMs);
  }
  EXPECT_EQ(early.code(), Code::kLagging);
  const Asked later = get(true);
  serve(member_.take(), 9);
  EXPECT_EQ(later.code(), Code::kOk);
}

// ---- A member that is sick ----

TEST_F(ManagedCall, CallsUnderWayFollowTheNewLeader) {
  member_.leads = kSelf;
  const Asked write = first_put();
  const Attempt first = member_.take();
  const Asked read = get();
  member_.take();
  member_.leads = kOther;
  member_.pass(100);
  EXPECT_TRUE(member_.attempts.empty()) << "a sound member should get the time to answer";
  member_.pass(500);
  const Attempt second = member_.take();
  EXPECT_EQ(second.write->session, first.write->session);
  EXPECT_EQ(second.write->sequence, first.write->sequence);
  reply(second);
  serve(member_.take());
  reply(first);
  EXPECT_EQ(write.code(), Code::kOk);
  EXPECT_EQ(read.code(), Code::kOk);
}

TEST_F(ManagedCall, AStalledMemberPassesEvenItsNewestReadOnAtOnce) {
  member_.leads = kSelf;
  const Asked read = get();
  member_.take();
  member_.stalled = true;
  member_.leads = kOther;
  member_.pass(10);
  serve(member_.take());
  EXPECT_EQ(read.code(), Code::kOk);
}

TEST_F(ManagedCall, ALargeWriteStaysWhileItIsBeingApplied) {
  member_.leads = kSelf;
  delete_range();
  open_session();
  member_.take();
  member_.waits_us = 1000;
  member_.leads = kOther;
  member_.pass(2000);
  EXPECT_TRUE(member_.attempts.empty());
  member_.stalled = true;
  member_.pass(kPauseMs);
  EXPECT_EQ(member_.attempts.size(), 1u);
}

class ResentWrite : public ManagedCall {
 protected:
  ResentWrite() {
    member_.leads = kSelf;
    write_ = first_put();
    first_ = member_.take();
    member_.leads = kOther;
    member_.pass(600);
    second_ = member_.take();
  }
  void applied(const Attempt& attempt, std::size_t results) {
    RequestOutcome outcome;
    outcome.reply.repeated = &attempt == &second_;
    outcome.reply.result.succeeded = true;
    outcome.reply.result.results.resize(results);
    member_.answer(attempt, std::move(outcome));
  }
  std::size_t results() const {
    EXPECT_EQ(write_.code(), Code::kOk);
    return write_.answers->at(0).result.results.size();
  }
  Asked write_;
  Attempt first_, second_;
};

TEST_F(ResentWrite, TakesTheFirstAnswerIfThatComesFirst) {
  applied(first_, 1);
  applied(second_, 0);
  EXPECT_EQ(results(), 1u);
}

TEST_F(ResentWrite, WaitsForTheResultsThatItsRepetitionLacks) {
  applied(second_, 0);
  member_.pass(2000);
  applied(first_, 1);
  EXPECT_EQ(results(), 1u);
}

TEST_F(ResentWrite, DoesNotWaitWithAWholeRepetition) {
  applied(second_, 1);
  EXPECT_EQ(results(), 1u);
}

TEST_F(ResentWrite, IsCalledAppliedBeforeItsDeadline) {
  applied(second_, 0);
  member_.pass(kTimeoutMs - 1000);
  EXPECT_EQ(results(), 0u);
}

TEST_F(ResentWrite, IsCalledAppliedIfTheFirstAttemptFails) {
  applied(second_, 0);
  fail(first_, Code::kLeadershipLost);
  member_.pass(kPauseMs);
  EXPECT_EQ(results(), 0u);
}

TEST_F(ManagedCall, AWriteThatHasFollowedTheLeaderIsNeverCalledNotApplied) {
  member_.leads = kSelf;
  const Asked write = first_put();
  member_.take();
  member_.leads = kOther;
  member_.pass(600);
  fail(member_.take(), Code::kDiskFull);
  EXPECT_EQ(write.status().applied(), Applied::kUnknown);
}

TEST_F(ManagedCall, ProbesFailOnlyWhileAllWritesHang) {
  const auto hangs_after = [this](std::uint64_t ms) {
    member_.pass(ms);
    return !member_.pipeline->why_writes_hang().empty();
  };
  EXPECT_FALSE(hangs_after(10'000));
  first_put();
  member_.take();
  EXPECT_FALSE(hangs_after(2000));
  EXPECT_TRUE(hangs_after(1000));
  put();
  reply(member_.take());
  EXPECT_FALSE(hangs_after(10));
  EXPECT_TRUE(hangs_after(5000)) << "the first one has timed out";
  EXPECT_FALSE(hangs_after(kTimeoutMs));
}

// ---- A deadline and a cancel in each stage ----

class ManagedStage : public ManagedCall, public ::testing::WithParamInterface<Call::Stage> {
 protected:
  /// A call that waits in the stage. What it waits for never comes by itself.
  Asked reach(Stage stage) {
    switch (stage) {
      case Stage::kAdmission:
        member_.options.admission.calls_per_connection = 1;
        member_.start();
        occupy([this] { return get(); });
        return put();
      case Stage::kRights:
        member_.leads = kSelf;
        return begin(MoveLeaderRequest{"n2"});
      case Stage::kPassword:
        member_.leads = kSelf;
        return begin(HashRequest{"secret"});
      case Stage::kTurn:
        member_.waits_us = 2 * Turns::kWaitUs;  // so there are no more turns than at first
        occupy([this] { return delete_range(); });
        open_session();
        return delete_range();
      case Stage::kSession:
        return put();
      case Stage::kLoop:
        member_.leads = kSelf;
        return first_put();
      case Stage::kReader:
        return long_read();
      case Stage::kRetry: {
        const Asked asked = first_put();
        member_.pass(kTimeoutMs - 10);
        fail(member_.take(), Code::kNotLeader);
        return asked;
      }
      default:
        return first_put();
    }
  }
  bool was_sent() const { return GetParam() == Stage::kLoop || GetParam() == Stage::kLeader; }
  /// Lets everything succeed that is under way. Returns how many of the writes were puts.
  int finish_the_rest() {
    int puts = 0;
    for (member_.run_work(); !member_.attempts.empty(); member_.run_work()) {
      const Attempt next = member_.attempts.front();
      if (next.write && std::holds_alternative<kv::PutOperation>(next.write->transaction.then[0]))
        ++puts;
      next.opens_session ? open_session() : reply(member_.take());
    }
    member_.pass(kTimeoutMs);
    EXPECT_TRUE(member_.attempts.empty());
    return puts;
  }

 private:
  /// Begins another call, which stays for long.
  void occupy(const std::function<Asked()>& other) {
    timeout_ms_ = 10 * kTimeoutMs;
    other();
    timeout_ms_ = kTimeoutMs;
  }
  Asked long_read() {
    const base::SessionId session(1);
    const kv::Write two{
        session, 1, 0, {.then = {kv::PutOperation{"a", "1"}, kv::PutOperation{"b", "2"}}}};
    const kv::AppliedEntry entries[] = {
        {base::Index(1), base::Term(1), base::HybridTime(1), {}, kv::OpenSession{session}, {}},
        {base::Index(2), base::Term(1), base::HybridTime(2), {}, two, {}}};
    EXPECT_TRUE(state_->apply(entries, {}).is_ok());
    const Asked asked = get();
    RequestOutcome outcome;
    outcome.is_read = true;
    outcome.unfinished = std::make_shared<UnfinishedRead>();
    outcome.unfinished->reading =
        state_->begin_read({.then = {kv::RangeOperation{{"a", "z"}}}}, 1).value();
    member_.answer(member_.take(), std::move(outcome));
    return asked;
  }

  const std::unique_ptr<kv::StateMachine> state_ =
      kv::StateMachine::open(
          std::make_unique<storage::MemoryEngine>(std::make_shared<storage::MemoryStateDisk>()))
          .value();
};
std::string name_of_stage(const ::testing::TestParamInfo<Call::Stage>& stage) {
  constexpr const char* kNames[] = {"Admission", "Rights", "Password", "Turn",   "Window",
                                    "Session",   "Loop",   "Reader",   "Leader", "Retry"};
  return kNames[static_cast<int>(stage.param)];
}
INSTANTIATE_TEST_SUITE_P(In, ManagedStage,
                         ::testing::Values(Call::Stage::kAdmission, Call::Stage::kRights,
                                           Call::Stage::kPassword, Call::Stage::kTurn,
                                           Call::Stage::kSession, Call::Stage::kLoop,
                                           Call::Stage::kReader, Call::Stage::kLeader,
                                           Call::Stage::kRetry),
                         name_of_stage);

TEST_P(ManagedStage, ADeadlineSaysNotAppliedUnlessTheCallWasSent) {
  const Asked asked = reach(GetParam());
  ASSERT_EQ(asked.call->stage, GetParam());
  member_.pass(GetParam() == Stage::kReader ? Pipeline::kMaxTimeoutMs : kTimeoutMs);
  EXPECT_EQ(asked.status().applied(), was_sent() ? Applied::kUnknown : Applied::kNo);
  EXPECT_EQ(finish_the_rest(), was_sent() ? 1 : 0);
  EXPECT_EQ(asked.answers->size(), 1u);
  EXPECT_TRUE(member_.pipeline->is_idle());
  EXPECT_EQ(caller_->connection->calls, 0u);
}

TEST_P(ManagedStage, ACancelledCallIsNeitherAnsweredNorSentAndLeavesNothingBehind) {
  const Asked asked = reach(GetParam());
  ASSERT_EQ(asked.call->stage, GetParam());
  member_.pipeline->cancel(asked.call);
  EXPECT_EQ(finish_the_rest(), was_sent() ? 1 : 0);
  EXPECT_TRUE(asked.waits());
  EXPECT_TRUE(member_.pipeline->is_idle());
  EXPECT_EQ(caller_->connection->calls, 0u);
}

TEST_P(ManagedWrite, IsNotRetriedAfterItsCancel) {
  member_.pipeline->cancel(first_put().call);
  lose(Code::kDisconnected);
  EXPECT_TRUE(member_.attempts.empty());
  EXPECT_TRUE(member_.pipeline->is_idle());
}

TEST_F(ManagedCall, AnIdleSessionIsClosedOnlyIfItIsOfAUser) {
  const auto write_and_idle = [&] {
    const Asked asked = first_put();
    reply(member_.take());
    EXPECT_EQ(asked.code(), Code::kOk);
    std::uint64_t idle_ms = 0;
    for (; member_.attempts.empty() && idle_ms < 2 * Sessions::kIdleMs; idle_ms += 10)
      member_.pass(10);
    EXPECT_GE(idle_ms, Sessions::kIdleMs);
  };
  write_and_idle();
  EXPECT_TRUE(member_.attempts.empty());

  const auto ada = std::make_shared<Caller>();
  ada->author.user = "ada";
  caller_ = ada;
  for (int i = 0; i < 2; ++i) {
    write_and_idle();
    const Attempt close = member_.take();
    EXPECT_TRUE(close.closes_session);
    reply(close);
  }
}

}  // namespace
}  // namespace server
