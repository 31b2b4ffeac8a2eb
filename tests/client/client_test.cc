// The client library against members that misbehave on real sockets. The tests cover retries,
// members that fall silent, changes of leader, and writes whose outcome is unknown.
#include "client/client.h"

#include "tests/client/client_fixture.h"

namespace client {
namespace {

using base::Applied;
using base::Code;
using Submit = FakeMember::Submit;

TEST_F(ClientTest, WritesAndReadsThroughTheLeader) {
  make_three();
  open();
  const Outcome written = put("a", "1");
  ASSERT_TRUE(written.status.is_ok()) << written.status.to_string();
  EXPECT_EQ(written.result.revision, base::Revision(1));
  EXPECT_EQ(written.header.member, base::MemberId(1));
  const Outcome read = wait(client_->get("a"));
  ASSERT_TRUE(read.status.is_ok());
  EXPECT_EQ(std::get<kv::RangeResult>(read.result.results.at(0)).items.at(0).value, "1");
  EXPECT_TRUE(member(1).writes.empty());
  EXPECT_TRUE(member(2).writes.empty());
}

TEST_F(ClientTest, FindsALeaderThatItWasNotToldOf) {
  make_three();
  for (int i : {1, 2}) member(static_cast<std::size_t>(i)).peers = {member(0).address()};
  Options options;
  options.endpoints = {member(1).address()};
  open(options);
  EXPECT_TRUE(put("a", "1").status.is_ok());
  EXPECT_EQ(member(0).writes.size(), 1u);
  EXPECT_EQ(client_->endpoints().size(), 2u);
}

TEST_F(ClientTest, FollowsTheHintWithTheSameSequence) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).leads = false;
  member(0).leader_hint = member(2).address();
  member(2).leads = true;
  member(2).term = 2;
  ASSERT_TRUE(put("b", "2").status.is_ok());
  EXPECT_LT(took_ms_, 300u);
  ASSERT_EQ(member(2).writes.size(), 1u);
  EXPECT_EQ(member(2).writes[0].sequence, 2u);
  expect_one_identity_a_key();
}

TEST_F(ClientTest, WritesThatWaitForANewLeaderKeepTheirOrder) {
  make_three();
  open();
  ASSERT_TRUE(put("first", "v").status.is_ok());
  std::size_t leader = 0;
  for (const std::string old_leader : {"names the new one", "names nobody", "freezes"}) {
    FakeMember &old = member(leader), &next = member((leader + 1) % 3);
    leader = (leader + 1) % 3;
    old.leads = false;
    old.frozen = old_leader == "freezes";
    if (old_leader == "names the new one") old.leader_hint = next.address();
    next.leads = true;
    next.term = old.term + 1;
    next.writes.clear();
    kj::Vector<kj::Promise<void>> puts;
    for (int i = 0; i < 10; ++i) puts.add(client_->put(std::to_string(i), "v").ignoreResult());
    ASSERT_TRUE(run(kj::joinPromises(puts.releaseAsArray()), 5000));
    std::string order;
    for (const Arrival& each : next.writes) order += each.key;
    EXPECT_EQ(order, "0123456789") << "the old leader " << old_leader;
  }
}

TEST_F(ClientTest, AWriteDoesNotPassOneWhoseRefusalIsUnderWay) {
  make_three();
  open();
  ASSERT_TRUE(put("first", "v").status.is_ok());
  member(0).leads = false;
  member(0).leader_hint = member(1).address();
  member(0).before_outcomes = [this] { return time_->afterDelay(50 * kj::MILLISECONDS); };
  member(1).leads = true;
  member(1).term = 2;
  kj::Vector<kj::Promise<void>> puts;
  for (const char* key : {"a", "b", "c"}) {
    puts.add(client_->put(key, "v").ignoreResult());
    (void)run(kj::NEVER_DONE, 30);
  }
  ASSERT_TRUE(run(kj::joinPromises(puts.releaseAsArray()), 5000));
  std::string order;
  for (const Arrival& each : member(1).writes) order += each.key;
  EXPECT_EQ(order, "abc");
}

/// The address of a member may later belong to a member of another cluster, while a follower still
/// names it as the leader's address.
TEST_F(ClientTest, AMemberOfAnotherClusterGetsNoWrite) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  FakeState other_state;
  FakeMember other(loop_, other_state, 9);
  other.cluster = 8;
  other.leads = true;
  member(0).leads = false;
  member(0).leader_hint = other.address();
  after(300, [this] {
    member(1).leads = true;
    member(1).term = 2;
  });
  ASSERT_TRUE(put("b", "2").status.is_ok());
  EXPECT_EQ(state_.values["b"], "2");
  EXPECT_TRUE(other.writes.empty());
  EXPECT_TRUE(other_state.sessions.empty());
}

TEST_F(ClientTest, AStrangerThatAloneAnswersAtFirstIsLeftWithTheAddressesThatItNamed) {
  make_three();
  member(2).cluster = 8;
  FakeMember named(loop_, state_, 9);
  named.cluster = 8;
  member(2).peers = {named.address()};
  member(0).stop();
  member(1).stop();
  open();
  after(500, [&] {
    EXPECT_GT(named.connections, 0u);
    member(0).start();
  });
  EXPECT_TRUE(put("a", "1").status.is_ok());
  EXPECT_EQ(client_->endpoints().size(), 3u);
  EXPECT_TRUE(member(2).calls.empty());
}

/// An address can be written in several ways, for example with IPv6, and the parser returns only
/// one of them. The client once looked up its connection under the wrong text, and the process
/// ended.
TEST_F(ClientTest, AnEndpointMayBeWrittenInAnotherWay) {
  add().leads = true;
  std::string endpoint = member(0).address();
  endpoint.insert(endpoint.find(':') + 1, "0");
  Options options;
  options.endpoints = {endpoint};
  open(options);
  EXPECT_TRUE(put("a", "1").status.is_ok());
}

TEST_F(ClientTest, EveryAttemptOfACallCarriesItsTrace) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).submit = Submit::kApplyAndDrop;
  member(0).times = 1;
  const Outcome outcome = put("b", "2");
  ASSERT_TRUE(outcome.repeated);
  EXPECT_NE(outcome.trace, 0u);
  std::size_t attempts = 0;
  for (const Arrival& arrival : member(0).writes) {
    if (arrival.key != "b") {
      EXPECT_NE(arrival.trace, outcome.trace) << "two calls share one trace id";
      continue;
    }
    ++attempts;
    EXPECT_EQ(arrival.trace, outcome.trace);
  }
  EXPECT_EQ(attempts, 2u);
}

TEST_F(ClientTest, AFrozenLeaderDoesNotHoldItsClients) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).frozen = true;
  after(300, [this] {
    member(1).leads = true;
    member(1).term = 2;
  });
  for (auto i : {1, 2}) member(static_cast<std::size_t>(i)).leader_hint = member(0).address();
  const Outcome outcome = put("b", "2");
  ASSERT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
  EXPECT_LT(took_ms_, 1500u);
  EXPECT_EQ(state_.values["b"], "2");
  expect_one_identity_a_key();
}

/// A member to which thousands of clients connect at once answers late. If each of them gave up and
/// connected again, it would never get done.
TEST_F(ClientTest, AMemberThatAnswersLateIsGivenMoreTime) {
  add().leads = true;
  member(0).before_status = [this] { return time_->afterDelay(1000 * kj::MILLISECONDS); };
  Options options = timeout(10'000);
  options.leaderless_ms = options.timeout_ms;
  open(options);
  EXPECT_TRUE(put("a", "1").status.is_ok());
  EXPECT_EQ(member(0).connections, 1u);
}

/// The first member names the leader, and each answer takes longer than Options::silence_ms.
TEST_F(ClientTest, DistantMembersAreNeitherSilentNorLeaderless) {
  make_three();
  for (const auto& each : members_) {
    each->peers = {member(0).address()};
    each->before_status =
        each->before_outcomes = [this] { return time_->afterDelay(900 * kj::MILLISECONDS); };
  }
  Options options;
  options.endpoints = {member(1).address()};
  open(options);
  EXPECT_TRUE(put("a", "1").status.is_ok());
  for (int i = 0; i < 3; ++i)
    EXPECT_TRUE(wait(client_->read({}, Consistency::kSerializable)).status.is_ok());
  EXPECT_EQ(member(0).reads + member(1).reads, 3u) << "a read was sent twice";
  run(kj::NEVER_DONE, 2000);  // no late answer may outlive the clock
}

TEST_F(ClientTest, ASlowSessionExtendsTheTimeoutOnlyIfThatIsAskedFor) {
  add().leads = true;
  member(0).before_outcomes = [this] { return time_->afterDelay(600 * kj::MILLISECONDS); };
  for (const bool extends : {true, false}) {
    Options options = timeout(1000);
    options.session_extends_timeout = extends;
    open(options);
    EXPECT_EQ(put("a", "1").status.is_ok(), extends);
  }
  run(kj::NEVER_DONE, 1000);  // no late answer may outlive the clock
}

TEST_F(ClientTest, OnlyWhoGetsTheCallsGetsManyConnections) {
  make_three();
  Options options;
  options.connections = 4;
  open(options);
  for (int i = 0; i < 8; ++i) ASSERT_TRUE(put("a", "1").status.is_ok());
  EXPECT_EQ(member(0).connections, 4u);
  EXPECT_EQ(member(1).connections, 1u);
  EXPECT_EQ(member(2).connections, 1u);
}

TEST_F(ClientTest, AFrozenSeedDoesNotDelayAnyone) {
  make_three();
  member(1).frozen = true;
  member(2).frozen = true;
  Options options;
  options.endpoints = {member(1).address(), member(2).address(), member(0).address()};
  open(options);
  ASSERT_TRUE(put("a", "1").status.is_ok());
  EXPECT_LT(took_ms_, 300u);
}

TEST_F(ClientTest, AWriteWhoseAnswerWasLostIsRepeatedUnderItsOwnSequence) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).submit = Submit::kApplyAndDrop;
  member(0).times = 1;
  const Outcome outcome = put("b", "2");
  ASSERT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
  EXPECT_TRUE(outcome.repeated);
  EXPECT_EQ(outcome.result.revision, base::Revision(2));
  EXPECT_EQ(state_.revision, 2u) << "the write was applied twice";
  EXPECT_EQ(state_.repeated, 1u);
  expect_one_identity_a_key();
}

/// Cap'n Proto notices the damage only when the client reads the answer, and then throws. That
/// exception once ended the process.
TEST_F(ClientTest, ADamagedAnswerIsAnAnswerThatWasLost) {
  make_three();
  member(0).damaged = 1;  // the answer to the client's first question for its status
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  EXPECT_EQ(member(0).damaged, 0u);
  member(0).damaged = 1;
  const Outcome outcome = put("b", "2");
  ASSERT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
  EXPECT_TRUE(outcome.repeated);
  EXPECT_EQ(state_.revision, 2u);
  expect_one_identity_a_key();
}

TEST_F(ClientTest, LostLeadershipIsRetriedAtTheNextLeader) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).submit = Submit::kApplyAndFail;
  member(0).code = Code::kLeadershipLost;
  member(0).leads = true;
  member(0).times = 1;
  after(50, [this] {
    member(0).leads = false;
    member(1).leads = true;
    member(1).term = 2;
  });
  const Outcome outcome = put("b", "2");
  ASSERT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
  EXPECT_TRUE(outcome.repeated);
  EXPECT_EQ(state_.revision, 2u);
  expect_one_identity_a_key();
}

TEST_F(ClientTest, WithoutALeaderCallsEndEarlyAndSurelyNotApplied) {
  make_three();
  member(0).leads = false;
  open();
  const Outcome written = put("a", "1");
  EXPECT_EQ(written.status.code(), Code::kNoLeader) << written.status.to_string();
  EXPECT_GE(took_ms_, 1500u);
  EXPECT_LT(took_ms_, 2500u);
  EXPECT_EQ(base::traits(written.status.code()).exit_code, 4);
  const Outcome read = wait(client_->get("a"));
  EXPECT_EQ(read.status.code(), Code::kNoLeader);
  EXPECT_LT(took_ms_, 2500u);
  EXPECT_TRUE(state_.values.empty());
}

TEST_F(ClientTest, WithNobodyReachableCallsEndEarlyAndSayWho) {
  make_three();
  open();
  for (const auto& each : members_) each->stop();
  const Outcome outcome = put("a", "1");
  EXPECT_EQ(outcome.status.code(), Code::kUnavailable);
  EXPECT_NE(outcome.status.detail().find(member(1).address()), std::string::npos);
  EXPECT_GE(took_ms_, 1500u);
  EXPECT_LT(took_ms_, 2500u);
}

TEST_F(ClientTest, AWriteThatWasSentEndsUnknownWhenTheLeaderIsGone) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).submit = Submit::kApplyAndDrop;
  after(1, [this] { member(0).leads = true; });
  auto promise = client_->put("b", "2");
  after(100, [this] { member(0).stop(); });
  const Outcome outcome = wait(kj::mv(promise));
  EXPECT_EQ(outcome.status.applied(), Applied::kUnknown) << outcome.status.to_string();
  EXPECT_EQ(base::traits(outcome.status.code()).exit_code, 5);
  EXPECT_GE(took_ms_, 1500u);
  EXPECT_LT(took_ms_, 3000u);
}

TEST_F(ClientTest, AReadNeverEndsUnknown) {
  make_three();
  open(timeout(800));
  member(0).submit = Submit::kHold;
  const Outcome outcome = wait(client_->get("a"));
  EXPECT_EQ(outcome.status.applied(), Applied::kNo) << outcome.status.to_string();
  EXPECT_EQ(base::traits(outcome.status.code()).exit_code, 4);
}

TEST_F(ClientTest, ALeaderThatLivesButDoesNotFinishIsWaitedForUntilTheDeadline) {
  make_three();
  open(timeout(1200));
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).submit = Submit::kHold;
  const Outcome outcome = put("b", "2");
  EXPECT_EQ(outcome.status.code(), Code::kTimeout);
  EXPECT_GE(took_ms_, 1200u);
  EXPECT_LT(took_ms_, 1500u);
  EXPECT_EQ(member(0).writes.size(), 2u)
      << "the leader still answers status calls, so the client must not repeat its write";
}

TEST_F(ClientTest, CallsAtAnOldLeaderAreRepeatedAtTheNew) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).submit = Submit::kHold;
  after(100, [this] {
    member(0).leads = false;
    member(1).leads = true;
    member(1).term = 2;
  });
  ASSERT_TRUE(put("b", "2").status.is_ok());
  EXPECT_LT(took_ms_, 1500u);
  expect_one_identity_a_key();
}

TEST_F(ClientTest, CallsOfOneTurnTravelTogether) {
  make_three();
  open();
  ASSERT_TRUE(put("first", "1").status.is_ok());
  member(0).batches.clear();
  auto promises = kj::heapArrayBuilder<kj::Promise<void>>(300);
  std::uint32_t done = 0;
  for (int i = 0; i < 300; ++i)
    promises.add(client_->put("k" + std::to_string(i), "v").then([&done](Outcome&& outcome) {
      done += outcome.status.is_ok() ? 1 : 0;
    }));
  ASSERT_TRUE(run(kj::joinPromises(promises.finish()), 5000));
  EXPECT_EQ(done, 300u);
  EXPECT_EQ(member(0).batches, (std::vector<std::size_t>{256, 44}));
  expect_one_identity_a_key();
}

TEST_F(ClientTest, ABatchStaysBelowItsBytes) {
  make_three();
  open();
  ASSERT_TRUE(put("first", "1").status.is_ok());
  member(0).batches.clear();
  auto promises = kj::heapArrayBuilder<kj::Promise<void>>(5);
  for (int i = 0; i < 5; ++i)
    promises.add(client_->put("k" + std::to_string(i), std::string(400'000, 'v')).ignoreResult());
  ASSERT_TRUE(run(kj::joinPromises(promises.finish()), 5000));
  EXPECT_EQ(member(0).batches, (std::vector<std::size_t>{2, 2, 1}));
}

TEST_F(ClientTest, RepliesTooLargeTogetherAreAskedForOneByOne) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).submit = Submit::kThrowIfMany;
  auto promises = kj::heapArrayBuilder<kj::Promise<void>>(4);
  std::uint32_t done = 0;
  for (int i = 0; i < 4; ++i)
    promises.add(client_->put("k" + std::to_string(i), "v").then([&done](Outcome&& outcome) {
      done += outcome.status.is_ok() ? 1 : 0;
    }));
  ASSERT_TRUE(run(kj::joinPromises(promises.finish()), 5000));
  EXPECT_EQ(done, 4u);
  expect_one_identity_a_key();
}

// A program repeats a write that surely had no effect. So the client must never say that of a write
// that was applied, also if it was sent again only for its results.
TEST_F(ClientTest, AnAppliedWriteIsNeverCalledOneWithoutEffect) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).submit = Submit::kApplyOnly;
  member(0).before_outcomes = [this] {
    member(0).submit = Submit::kRefuse;
    member(0).code = Code::kDiskFull;
    return kj::READY_NOW;
  };
  auto promises = kj::heapArrayBuilder<kj::Promise<void>>(2);
  std::vector<base::Status> told;
  for (int i = 0; i < 2; ++i)
    promises.add(client_->put("k" + std::to_string(i), "v").then([&told](Outcome&& outcome) {
      told.push_back(outcome.status);
    }));
  ASSERT_TRUE(run(kj::joinPromises(promises.finish()), 5000));
  ASSERT_EQ(told.size(), 2u);
  EXPECT_TRUE(state_.values.contains("k0") && state_.values.contains("k1"));
  for (const base::Status& status : told)
    EXPECT_EQ(status.applied(), base::Applied::kUnknown) << status.to_string();
}

TEST_F(ClientTest, AcknowledgesOnlyWhatIsFinished) {
  make_three();
  open();
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(put("k" + std::to_string(i), "v").status.is_ok());
  for (std::size_t i = 0; i < 5; ++i) {
    EXPECT_EQ(member(0).writes[i].sequence, i + 1);
    EXPECT_EQ(member(0).writes[i].acknowledged_below, i + 1);
  }
}

TEST_F(ClientTest, OverloadIsRetriedAndThenReported) {
  make_three();
  open(timeout(700));
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).submit = Submit::kRefuse;
  member(0).code = Code::kOverloaded;
  member(0).times = 2;
  EXPECT_TRUE(put("b", "2").status.is_ok());
  member(0).times = 0;
  member(0).submit = Submit::kRefuse;
  Outcome outcome = put("c", "3");
  // Now and then the deadline comes while a retry is under way. Then the client cannot know.
  for (int i = 0; i < 10 && outcome.status.applied() == Applied::kUnknown; ++i)
    outcome = put("c", "3");
  EXPECT_EQ(outcome.status.code(), Code::kOverloaded) << outcome.status.to_string();
  EXPECT_GE(took_ms_, 700u);
}

TEST_F(ClientTest, ADefiniteRefusalEndsTheCallAtOnce) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).submit = Submit::kRefuse;
  member(0).code = Code::kDiskFull;
  const Outcome outcome = put("b", "2");
  EXPECT_EQ(outcome.status.code(), Code::kDiskFull);
  EXPECT_EQ(outcome.status.applied(), Applied::kNo);
  EXPECT_LT(took_ms_, 500u);
}

TEST_F(ClientTest, InvalidRequestsAreNotSent) {
  make_three();
  open();
  EXPECT_EQ(put("", "1").status.code(), Code::kInvalidArgument);
  EXPECT_EQ(put(std::string(5000, 'k'), "1").status.code(), Code::kTooLarge);
  EXPECT_EQ(put("a", std::string(1536 * 1024 + 1, 'v')).status.code(), Code::kTooLarge);
  kv::Transaction writing;
  writing.otherwise.push_back(kv::PutOperation{"a", "1", false});
  EXPECT_EQ(wait(client_->read(writing)).status.code(), Code::kInvalidArgument);
  EXPECT_EQ(member(0).connections, 0u);
  EXPECT_FALSE(Client::make(loop_, Options{}).is_ok());
  Options nonsense;
  nonsense.endpoints = {"nonsense"};
  EXPECT_FALSE(Client::make(loop_, nonsense).is_ok());
}

TEST_F(ClientTest, ASerializableReadNeedsNoLeader) {
  make_three();
  member(0).leads = false;
  member(0).frozen = true;
  state_.values["a"] = "1";
  open();
  const Outcome outcome = wait(client_->get("a", Consistency::kSerializable));
  ASSERT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
  EXPECT_LT(took_ms_, 300u);
}

TEST_F(ClientTest, SaysWhatItHasSeenUntilItForgets) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  EXPECT_EQ(member(0).seen.applied, base::Index()) << "a new client has not seen any entry";
  ASSERT_TRUE(put("a", "2").status.is_ok());  // whose answer is of revision 1
  ASSERT_TRUE(put("a", "3").status.is_ok());
  EXPECT_EQ(member(0).seen.applied, base::Index(1));
  EXPECT_EQ(member(0).seen.generation, 3u);
  EXPECT_EQ(member(0).seen.hash.value, 7u);
  EXPECT_EQ(member(0).seen.time, base::HybridTime(1, 0));
  client_->accept_history();
  ASSERT_TRUE(put("a", "4").status.is_ok());
  EXPECT_EQ(member(0).seen.applied, base::Index());
}

TEST_F(ClientTest, AMemberOfAnotherHistoryIsLeftForOneThatGoesOn) {
  make_three();
  member(0).submit = FakeMember::Submit::kRefuse;
  member(0).code = Code::kOtherHistory;
  member(1).leads = true;
  member(1).term = 2;
  open();
  EXPECT_TRUE(put("a", "1").status.is_ok());
  EXPECT_EQ(member(1).writes.size(), 1u);
}

TEST_F(ClientTest, OneConfiguredEndpointThatWasLeftBehindIsNotTheEnd) {
  make_three();
  member(1).leads = true;  // it still believes that it leads
  member(1).submit = FakeMember::Submit::kRefuse;
  member(1).code = Code::kOtherHistory;
  member(1).peers = {member(0).address(), member(2).address()};
  Options options;
  options.endpoints = {member(1).address()};
  open(options);
  const Outcome outcome = put("a", "1");
  EXPECT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
  EXPECT_EQ(member(0).writes.size(), 1u);
}

TEST_F(ClientTest, IfNobodyGoesOnFromWhatWasSeenTheCallerIsTold) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  for (int i = 0; i < 3; ++i) {
    member(i).submit = FakeMember::Submit::kRefuse;
    member(i).code = Code::kOtherHistory;
  }
  const Outcome outcome = put("a", "2");
  EXPECT_EQ(outcome.status.code(), Code::kOtherHistory);
  EXPECT_EQ(outcome.status.applied(), base::Applied::kNo);
  EXPECT_LT(took_ms_, 3000u);
}

TEST_F(ClientTest, AMemberThatComesBackIsFound) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).stop();
  after(500, [this] { member(0).start(); });
  const Outcome outcome = put("b", "2");
  ASSERT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
  EXPECT_GE(took_ms_, 450u);
  EXPECT_EQ(state_.revision, 2u);
}

TEST_F(ClientTest, ADroppedClientLeavesNothingBehind) {
  make_three();
  open();
  ASSERT_TRUE(put("a", "1").status.is_ok());
  member(0).submit = Submit::kHold;
  bool rejected = false;
  auto promise =
      client_->put("b", "2").then([](Outcome&&) {}, [&](kj::Exception&&) { rejected = true; });
  client_.reset();
  EXPECT_TRUE(loop_.wait(kj::mv(promise), 1000));
  EXPECT_TRUE(rejected);
}

TEST_F(ClientTest, StatusOfOneMember) {
  make_three();
  auto ask = [&](const std::string& endpoint, std::uint32_t timeout_ms = 30'000) {
    auto answer = std::make_shared<base::Result<MemberStatus>>(
        base::Status(Code::kInternal, "never resolved"));
    EXPECT_TRUE(loop_.wait(
        status(loop_, endpoint, timeout_ms).then([answer](base::Result<MemberStatus>&& a) {
          *answer = std::move(a);
        }),
        60'000));
    return *answer;
  };
  ASSERT_TRUE(ask(member(0).address()).is_ok());
  EXPECT_TRUE(ask(member(0).address()).value().leads());
  member(1).frozen = true;
  EXPECT_EQ(ask(member(1).address(), 300).status().code(), Code::kUnavailable);
  member(2).stop();
  EXPECT_EQ(ask(member(2).address()).status().code(), Code::kUnavailable);
  EXPECT_EQ(ask("nonsense").status().code(), Code::kInvalidArgument);
}

}  // namespace
}  // namespace client
