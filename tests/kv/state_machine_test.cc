// The state machine as a whole: batches, the stored position, sessions over restarts, and what it
// refuses.
#include "kv/state_machine.h"

#include <gtest/gtest.h>

#include "kv/row.h"
#include "tests/kv/map_engine.h"

namespace kv {
namespace {

using base::Code;

constexpr base::Ordinal kOrdinal{3, 14};

class StateMachineTest : public testing::Test {
 protected:
  StateMachineTest() { open(); }
  void open() {
    machine_.reset();
    auto engine = std::make_unique<MapEngine>(disk_);
    engine_ = engine.get();
    auto opened = StateMachine::open(std::move(engine), limits_, pending_bytes_);
    ASSERT_TRUE(opened.is_ok()) << opened.status().to_string();
    machine_ = std::move(opened).value();
  }
  AppliedEntry entry(std::optional<Command> command) {
    AppliedEntry made;
    made.index = Index(++last_);
    made.term = Term(2);
    made.time = HybridTime(1000 + last_);
    made.hash.value = 7 * last_;
    made.command = std::move(command);
    return made;
  }
  Reply apply(std::optional<Command> command) {
    const std::vector<AppliedEntry> one{entry(std::move(command))};
    auto replies = machine_->apply(one, kOrdinal);
    EXPECT_TRUE(replies.is_ok()) << replies.status().to_string();
    return replies.value().at(0);
  }
  static Write put(SessionId session, std::uint64_t sequence, const std::string& key,
                   const std::string& value, bool previous = false) {
    Write write{session, sequence, 0, {}};
    write.transaction.then.push_back(PutOperation{key, value, previous});
    return write;
  }
  RangeResult get(const std::string& key) {
    Transaction transaction;
    transaction.then.push_back(RangeOperation{{key, ""}});
    return std::get<RangeResult>(machine_->read(transaction).value().results.at(0));
  }

  Limits limits_;
  std::size_t pending_bytes_ = 0;  // the engine gets each entry at once
  std::shared_ptr<MapDisk> disk_ = std::make_shared<MapDisk>();
  MapEngine* engine_ = nullptr;
  std::unique_ptr<StateMachine> machine_;
  std::uint64_t last_ = 0;
};

TEST_F(StateMachineTest, BeginsEmpty) {
  EXPECT_EQ(machine_->position(), Position());
  EXPECT_EQ(machine_->durable_position(), std::nullopt);
  EXPECT_EQ(machine_->sessions(), 0u);
  EXPECT_EQ(get("k"), RangeResult());
}

TEST_F(StateMachineTest, ASessionHasTheIdThatWasDrawn) {
  apply(std::nullopt);
  const SessionId drawn(0x1234567890abcdef);
  EXPECT_EQ(apply(OpenSession{drawn}).session, drawn);
  EXPECT_EQ(machine_->sessions(), 1u);
  EXPECT_EQ(apply(CloseSession{SessionId(2)}).code, Code::kUnknownSession)
      << "the entry's index must not be a session id";
  EXPECT_EQ(apply(CloseSession{drawn}).code, Code::kOk);
  EXPECT_EQ(apply(CloseSession{drawn}).code, Code::kUnknownSession);
  EXPECT_EQ(machine_->sessions(), 0u);
}

TEST_F(StateMachineTest, ThePositionFollowsEachEntry) {
  AppliedEntry first = entry(std::nullopt);
  first.configuration = "members";
  const std::vector<AppliedEntry> entries{first, entry(OpenSession{}),
                                          entry(put(SessionId(1), 1, "k", "v"))};
  ASSERT_TRUE(machine_->apply(entries, kOrdinal).is_ok());
  const Position& position = machine_->position();
  EXPECT_EQ(position.applied, Index(3));
  EXPECT_EQ(position.term, Term(2));
  EXPECT_EQ(position.hash.value, 21u);
  EXPECT_EQ(position.log_ordinal, kOrdinal);
  EXPECT_EQ(position.revision, Revision(2));
  EXPECT_EQ(position.time, HybridTime(1003));
  EXPECT_EQ(position.configuration, "members");
  EXPECT_EQ(get("k").items.at(0).time, HybridTime(1003));
  const Position before = position;
  open();
  EXPECT_EQ(machine_->position(), before);
}

TEST_F(StateMachineTest, TimeNeverGoesBack) {
  apply(std::nullopt);
  AppliedEntry late = entry(OpenSession{});
  late.time = HybridTime(5);
  ASSERT_TRUE(machine_->apply(std::vector{late}, kOrdinal).is_ok());
  EXPECT_EQ(machine_->position().time, HybridTime(1001));
}

TEST_F(StateMachineTest, EntriesGoIntoOneBatchUpToABound) {
  pending_bytes_ = 1 << 20;
  open();
  std::vector<AppliedEntry> entries{entry(OpenSession{})};
  for (std::uint64_t i = 1; i <= 100; ++i)
    entries.push_back(entry(put(SessionId(1), i, "k" + std::to_string(i), "v")));
  ASSERT_TRUE(machine_->apply(entries, kOrdinal).is_ok());
  EXPECT_EQ(engine_->commits, 0);
  ASSERT_TRUE(machine_->flush().is_ok());
  EXPECT_EQ(engine_->commits, 1);
  ASSERT_TRUE(machine_->flush().is_ok());
  EXPECT_EQ(engine_->commits, 1) << "nothing was waiting";
  entries.clear();
  for (std::uint64_t i = 101; i <= 110; ++i)
    entries.push_back(entry(put(SessionId(1), i, "big", std::string(1 << 20, 'v'))));
  ASSERT_TRUE(machine_->apply(entries, kOrdinal).is_ok());
  EXPECT_EQ(engine_->commits, 11);
  EXPECT_TRUE(machine_->apply({}, kOrdinal).value().empty());
}

/// Reads and the next entries wait for a commit, so a large one would be a long pause.
TEST_F(StateMachineTest, ByDefaultAtMostAQuarterOfAMiBWaitsForACommit) {
  machine_.reset();
  auto engine = std::make_unique<MapEngine>(disk_);
  engine_ = engine.get();
  machine_ = StateMachine::open(std::move(engine), limits_).value();
  apply(OpenSession{});
  std::uint64_t written_kib = 0;
  while (engine_->commits == 0 && written_kib < 1024) {
    ++written_kib;
    apply(put(SessionId(1), written_kib, std::to_string(written_kib), std::string(1024, 'v')));
  }
  EXPECT_GT(written_kib, 64u) << "many writes should share a commit";
  EXPECT_LE(written_kib, 256u);
}

TEST_F(StateMachineTest, AWriteIsFiveRows) {
  apply(OpenSession{});
  disk_->unsynced.clear();
  apply(put(SessionId(1), 1, "k", "v"));
  ASSERT_EQ(disk_->unsynced.size(), 1u);
  EXPECT_EQ(disk_->unsynced[0].changes.size(), 5u);
}

TEST_F(StateMachineTest, ARepeatedWriteHappensOnce) {
  const SessionId session = apply(OpenSession{}).session;
  const Reply first = apply(put(session, 1, "k", "first", true));
  apply(put(session, 2, "k", "second", true));
  for (int i = 0; i < 3; ++i) {
    Reply again = apply(put(session, 1, "k", "first", true));
    EXPECT_TRUE(again.repeated);
    again.repeated = false;
    EXPECT_EQ(again, first);
    EXPECT_EQ(get("k").items.at(0).value, "second");
    EXPECT_EQ(machine_->position().revision, Revision(3));
    open();
  }
  EXPECT_EQ(disk_->rows()[static_cast<std::size_t>(Space::kHistory)].size(), 2u);
}

/// If two clients use the same session and sequence by mistake, the second one must not get the
/// outcome of the first one's write.
TEST_F(StateMachineTest, AnotherWriteWithTheSameSequenceIsNoRepetition) {
  const SessionId session = apply(OpenSession{SessionId(77)}).session;
  apply(put(session, 1, "k", "another's"));
  const Reply mine = apply(put(session, 1, "k", "mine"));
  EXPECT_EQ(mine.code, Code::kSequenceReused);
  EXPECT_FALSE(mine.repeated);
  EXPECT_EQ(get("k").items.at(0).value, "another's");
  EXPECT_EQ(apply(put(session, 2, "k", "mine")).code, Code::kOk);
}

/// The leader may propose the end of a lease twice, if it hears nothing for a while. In the
/// meantime the lease may have been granted again. Then the second proposal must not end it.
TEST_F(StateMachineTest, AnEndThatIsProposedTwiceSparesALeaseThatWasGrantedAgain) {
  const SessionId session = apply(OpenSession{}).session;
  std::uint64_t sequence = 0;
  const auto grant = [&] {
    Write write{session, ++sequence, 0, {}};
    write.transaction.then = {GrantOperation{LeaseId(5), 60'000, false},
                              PutOperation{"k", "v", false, LeaseId(5)}};
    EXPECT_EQ(apply(write).code, Code::kOk);
    return LeaseGrant{LeaseId(5), Index(last_)};
  };
  const Expire first{Term(2), {grant()}};
  EXPECT_TRUE(apply(first).result.succeeded);
  EXPECT_EQ(get("k").count, 0u);
  const Expire second{Term(2), {grant()}};
  apply(first);
  EXPECT_EQ(get("k").count, 1u) << "the new lease must not end with the old one";
  open();
  apply(first);
  EXPECT_EQ(get("k").count, 1u);
  apply(second);
  EXPECT_EQ(get("k").count, 0u);
}

TEST_F(StateMachineTest, ARepetitionInTheSameBatchHappensOnce) {
  const std::vector<AppliedEntry> entries{
      entry(OpenSession{}), entry(put(SessionId(1), 2, "k", "v")),
      entry(put(SessionId(1), 1, "k", "w")), entry(put(SessionId(1), 2, "k", "v"))};
  const auto replies = machine_->apply(entries, kOrdinal).value();
  EXPECT_TRUE(replies[3].repeated);
  EXPECT_EQ(replies[3].result, replies[1].result);
  EXPECT_EQ(get("k").items.at(0).value, "w");
  EXPECT_EQ(get("k").items.at(0).version, 2u);
}

TEST_F(StateMachineTest, ARefusalIsRememberedAsAnOutcome) {
  const SessionId session = apply(OpenSession{}).session;
  const Reply refused = apply(put(session, 1, "", "v"));
  EXPECT_EQ(refused.code, Code::kInvalidArgument);
  EXPECT_EQ(apply(put(session, 2, std::string(5000, 'k'), "v")).code, Code::kTooLarge);
  open();
  const Reply again = apply(put(session, 1, "", "v"));
  EXPECT_EQ(again.code, Code::kInvalidArgument);
  EXPECT_EQ(again.detail, refused.detail);
  EXPECT_TRUE(again.repeated);
  EXPECT_EQ(get("k").count, 0u);
  EXPECT_EQ(machine_->position().revision, kFirstRevision);
}

// The client repeats a write under the same sequence, and gets the recorded refusal each time. So a
// refusal that says "try again" would keep it busy until its timeout.
TEST_F(StateMachineTest, ALeaseAboveTheLimitIsRefusedForGood) {
  limits_.leases = 1;
  open();
  apply(OpenSession{SessionId(1)});
  for (std::uint64_t sequence : {1, 2}) {
    Write grant{SessionId(1), sequence, 0, {}};
    grant.transaction.then.push_back(GrantOperation{.ttl_ms = 60'000});
    const Reply reply = apply(grant);
    EXPECT_EQ(reply.code, sequence == 1 ? Code::kOk : Code::kTooLarge);
    EXPECT_FALSE(base::traits(reply.code).retryable);
  }
}

// Each member sweeps when it has time. If the rows that are left to sweep counted, one member would
// refuse a write that another one runs, and their states would differ.
TEST_F(StateMachineTest, RowsThatAreLeftToSweepDoNotCountForTheLimitOfAWrite) {
  limits_.visited_keys = 3;
  open();
  apply(OpenSession{SessionId(1)});
  std::uint64_t sequence = 0;
  const auto run = [&](std::vector<Operation> operations) {
    Write write{SessionId(1), ++sequence, 0, {}};
    write.transaction.then = std::move(operations);
    return apply(write).code;
  };
  for (int i = 0; i < 5; ++i) {
    run({PutOperation{"kept", "v"}});
    run({PutOperation{"gone" + std::to_string(i), "v"}});
  }
  run({DeleteOperation{{"gone", "h"}}});
  const Revision compacted = machine_->position().revision;
  ASSERT_EQ(run({CompactOperation{compacted}}), Code::kOk);
  const RangeOperation past{.range = {"a", std::string(kToTheEnd)}, .revision = compacted};
  EXPECT_EQ(run({past, PutOperation{"new", "1"}}), Code::kOk);
  EXPECT_FALSE(machine_->sweep(SIZE_MAX)->more);
  EXPECT_EQ(run({past, PutOperation{"new", "2"}}), Code::kOk);
  EXPECT_EQ(run({past, PutOperation{"new", "3"}}), Code::kOk) << "two newer versions, and \"kept\"";
  EXPECT_EQ(run({past, PutOperation{"new", "4"}}), Code::kTooLarge) << "every member has these";
}

/// Anybody who may compact can ask for any number of revisions, and every member applies the entry.
TEST_F(StateMachineTest, NoNumberOfRevisionsToKeepEndsAMember) {
  const SessionId session = apply(OpenSession{}).session;
  std::uint64_t sequence = 0;
  for (const std::uint64_t revisions :
       {std::uint64_t{1}, UINT64_MAX / 9 * 8, UINT64_MAX / 9 * 8 + 1, UINT64_MAX / 9 * 8 + 2,
        std::uint64_t{16'397'105'843'297'379'126u}, UINT64_MAX - 1, UINT64_MAX}) {
    Write write{session, ++sequence, 0, {}};
    write.transaction.then = {PutOperation{"k", "v"},
                              RetainOperation{Retention{.revisions = revisions}}};
    EXPECT_EQ(apply(write).code, Code::kOk) << revisions;
    EXPECT_EQ(apply(put(session, ++sequence, "k", "w")).code, Code::kOk) << revisions;
  }
}

TEST_F(StateMachineTest, ARepetitionSaysIfItsResultsWereTooLargeToKeep) {
  const SessionId session = apply(OpenSession{}).session;
  apply(put(session, 1, "k", std::string(100'000, 'v')));
  const Reply first = apply(put(session, 2, "k", "w", true));
  EXPECT_EQ(std::get<PutResult>(first.result.results.at(0)).previous->value.size(), 100'000u);
  const Reply again = apply(put(session, 2, "k", "w", true));
  EXPECT_EQ(again.code, Code::kOk);
  EXPECT_TRUE(again.repeated);
  EXPECT_TRUE(again.result.results.empty());
  EXPECT_EQ(again.result.revision, Revision(3));
  EXPECT_NE(again.detail.find("applied at revision 3"), std::string::npos);
}

TEST_F(StateMachineTest, ReadsAreValidatedAndCannotWrite) {
  Transaction transaction;
  transaction.otherwise.push_back(PutOperation{"k", "v"});
  EXPECT_EQ(machine_->read(transaction).status().code(), Code::kInvalidArgument);
  transaction.otherwise = {RangeOperation{{"", ""}}};
  EXPECT_EQ(machine_->read(transaction).status().code(), Code::kInvalidArgument);
  transaction.otherwise = {RangeOperation{{std::string(5000, 'k'), ""}}};
  EXPECT_EQ(machine_->read(transaction).status().code(), Code::kTooLarge);
}

TEST_F(StateMachineTest, DurablePositionIsThatOfTheLastFlush) {
  apply(OpenSession{});
  ASSERT_TRUE(machine_->flush().is_ok());
  apply(put(SessionId(1), 1, "k", "v"));
  ASSERT_TRUE(machine_->durable_position().has_value());
  EXPECT_EQ(machine_->durable_position()->applied, Index(1));
  ASSERT_TRUE(machine_->flush().is_ok());
  EXPECT_EQ(machine_->durable_position()->applied, Index(2));
}

TEST_F(StateMachineTest, TheDigestTellsEffectsApart) {
  const auto digest = [](std::vector<std::optional<Command>> commands) {
    auto machine =
        StateMachine::open(std::make_unique<MapEngine>(std::make_shared<MapDisk>())).value();
    std::vector<AppliedEntry> entries;
    for (auto& command : commands) {
      AppliedEntry one;
      one.index = Index(entries.size() + 1);
      one.command = std::move(command);
      entries.push_back(std::move(one));
    }
    EXPECT_TRUE(machine->apply(entries, {}).is_ok());
    return machine->position().digest;
  };
  const std::vector<std::optional<Command>> base{OpenSession{}, put(SessionId(1), 1, "k", "v")};
  EXPECT_EQ(digest(base), digest(base));
  EXPECT_NE(digest(base), digest({OpenSession{}, put(SessionId(1), 1, "k", "w")}));
  EXPECT_NE(digest(base), digest({OpenSession{}, put(SessionId(1), 2, "k", "v")}));
  EXPECT_NE(digest(base), digest({OpenSession{}, std::nullopt}));
  EXPECT_NE(digest(base), digest({std::nullopt, put(SessionId(1), 1, "k", "v")}));
}

TEST_F(StateMachineTest, AFailureOfTheEngineIsFinal) {
  apply(OpenSession{});
  engine_->fail_commits = true;
  const std::vector<AppliedEntry> one{entry(put(SessionId(1), 1, "k", "v"))};
  EXPECT_EQ(machine_->apply(one, kOrdinal).status().code(), Code::kDiskFull);
  engine_->fail_commits = false;
  const std::vector<AppliedEntry> next{entry(put(SessionId(1), 2, "k", "v"))};
  EXPECT_EQ(machine_->apply(next, kOrdinal).status().code(), Code::kDiskFull);
  EXPECT_EQ(machine_->read({}).status().code(), Code::kDiskFull);
}

TEST_F(StateMachineTest, EntriesMustComeInOrderWithoutGaps) {
  apply(std::nullopt);
  AppliedEntry same = entry(std::nullopt);
  same.index = Index(1);
  EXPECT_DEATH((void)machine_->apply(std::vector{same}, kOrdinal), "skipped or applied twice");
  same.index = Index(3);
  EXPECT_DEATH((void)machine_->apply(std::vector{same}, kOrdinal), "skipped or applied twice");
  same.index = Index(2);
  same.term = Term(1);
  EXPECT_DEATH((void)machine_->apply(std::vector{same}, kOrdinal), "a term went back");
}

Code open_with(Space space, const std::string& key, const std::string& row) {
  auto engine = std::make_unique<MapEngine>(std::make_shared<MapDisk>());
  EngineBatch batch;
  batch.put(space, key, row);
  EXPECT_TRUE(engine->commit(batch).is_ok());
  return StateMachine::open(std::move(engine)).status().code();
}

TEST(StateMachineOpen, RefusesWhatItCannotRead) {
  const std::string position(kPositionKey);
  EXPECT_EQ(open_with(Space::kMeta, position, "\x08"), Code::kNewerFormat);
  EXPECT_EQ(open_with(Space::kMeta, position, "\x04"), Code::kCorrupt);
  EXPECT_EQ(open_with(Space::kSessions, "odd", ""), Code::kCorrupt);
  EXPECT_EQ(open_with(Space::kSessions, session_key(SessionId(9)), encode_session(Index(9))),
            Code::kCorrupt)
      << "this session is newer than the state";
  EXPECT_EQ(open_with(Space::kHistory, history_key(Revision(2), 0), ""), Code::kCorrupt)
      << "this event is newer than the state";
  auto failing = std::make_unique<MapEngine>(std::make_shared<MapDisk>());
  failing->fail_reads = true;
  EXPECT_EQ(StateMachine::open(std::move(failing)).status().code(), Code::kIo);
}

/// What one read may cost, in bytes. There are kKeys keys with values of kValueBytes.
class ReadCostTest : public StateMachineTest {
 protected:
  static constexpr std::size_t kKeys = 200, kValueBytes = 100'000;

  ReadCostTest() {
    apply(OpenSession{session_});
    for (std::size_t i = 0; i < kKeys; ++i)
      run(PutOperation{key(i), std::string(kValueBytes, 'v')});
    filled_ = machine_->position().revision;
  }
  static std::string key(std::size_t i) { return "k" + std::to_string(1000 + i); }
  void run(Operation operation) {
    ++sequence_;
    Write write{session_, sequence_, sequence_, {}};
    write.transaction.then.push_back(std::move(operation));
    ASSERT_EQ(apply(std::move(write)).code, Code::kOk);
    engine_->bytes_read = 0;
  }

  const SessionId session_{1};
  std::uint64_t sequence_ = 0;
  Revision filled_;
};

TEST_F(ReadCostTest, PreviousValuesCountForTheSlice) {
  for (std::size_t i = 0; i < kKeys; ++i) run(DeleteOperation{{key(i), ""}});
  std::size_t told = 0;
  for (Revision after = filled_; after < machine_->position().revision;) {
    const Changes slice = machine_->changes(after, true, 3 * kValueBytes).value();
    ASSERT_LT(slice.bytes, 5 * kValueBytes);
    for (const Change& each : slice.changes) told += each.previous ? 1 : 0;
    after = slice.through;
  }
  EXPECT_EQ(told, kKeys);
  EXPECT_LT(engine_->bytes_read, (kKeys + 2) * kValueBytes) << "a value was read twice";
}

TEST_F(ReadCostTest, PreviousValuesAreReadOnlyInTheRanges) {
  for (std::size_t i = 0; i < kKeys; ++i) run(DeleteOperation{{key(i), ""}});
  const std::vector<KeyRange> ranges = {{key(198), std::string(kToTheEnd)},
                                        {key(5), key(8)},
                                        {key(6), ""},
                                        {key(7), key(9)},
                                        {key(20), ""},
                                        {key(40), key(30)},
                                        {key(198), ""}};
  const Changes all = machine_->changes(filled_, true, SIZE_MAX, ranges).value();
  ASSERT_EQ(all.changes.size(), kKeys);
  std::vector<std::size_t> told;
  for (std::size_t i = 0; i < kKeys; ++i)
    if (all.changes[i].previous) told.push_back(i);
  EXPECT_EQ(told, (std::vector<std::size_t>{5, 6, 7, 8, 20, 198, 199}));
  EXPECT_LT(engine_->bytes_read, 8 * kValueBytes);
}

TEST_F(ReadCostTest, OneRevisionDoesNotReadAllThatItHasDeleted) {
  run(DeleteOperation{{"k", "l"}});
  EXPECT_EQ(machine_->changes(filled_, true, 1).value().changes.size(), kKeys);
  EXPECT_LT(engine_->bytes_read, 5 * kPreviousBytes);
}

TEST_F(ReadCostTest, ValuesOfThePastCountForTheSlice) {
  const RangeOperation operation{.range = {"k", "l"}, .keys_only = true, .revision = filled_};
  ReplyRoom room(limits_.range_bytes);
  RangeScan scan(operation, filled_, kFirstRevision, room);
  ReadBudget budget{.bytes = 3 * kValueBytes};
  ASSERT_TRUE(scan.advance(*engine_, budget).is_ok());
  EXPECT_LT(engine_->bytes_read, 5 * kValueBytes);
}

TEST_F(ReadCostTest, OneKeyInThePastCostsOneVersion) {
  for (int i = 0; i < 500; ++i) run(PutOperation{"hot", std::to_string(i)});
  Transaction read;
  read.then.emplace_back(
      RangeOperation{.range = {"hot", ""}, .revision = Revision(filled_.value + 251)});
  const auto found = std::get<RangeResult>(machine_->read(read).value().results.at(0));
  EXPECT_EQ(found.items.at(0).value, "250");
  EXPECT_LT(engine_->bytes_read, 500U);
}

TEST_F(ReadCostTest, ARangeInThePastSeeksPastNewerAndOlderVersions) {
  run(PutOperation{"h", "first"});
  for (int i = 0; i < 2000; ++i) {
    run(PutOperation{"hot", std::to_string(i)});
    if (i == 0) run(PutOperation{"i", "last"});
  }
  for (const std::uint64_t version : {1, 1000, 1999}) {
    engine_->bytes_read = 0;
    const Revision at(filled_.value + 3 + version);
    const auto found = std::get<RangeResult>(
        machine_->read({.then = {RangeOperation{.range = {"h", "j"}, .revision = at}}})
            .value()
            .results.at(0));
    ASSERT_EQ(found.items.size(), 3U);
    EXPECT_EQ(found.items[1].value, std::to_string(version));
    EXPECT_EQ(found.items[2].value, "last");
    EXPECT_LT(engine_->bytes_read, 500U);
  }
}

TEST_F(ReadCostTest, AWriteCountsAllVersionsOnlyBeforeClusterVersion3) {
  limits_.visited_keys = 50;
  open();
  for (int i = 0; i < 100; ++i) run(PutOperation{"hot", "v"});
  for (const ClusterVersion version : {1, 2, 3}) {
    apply(Upgrade{version});
    for (const char* end : {"", "i"}) {
      Write write{session_, ++sequence_, 0, {}};
      write.transaction.then = {RangeOperation{.range = {"hot", end}, .revision = filled_ + 50},
                                PutOperation{"other", "v"}};
      EXPECT_EQ(apply(write).code, version < 3 ? Code::kTooLarge : Code::kOk);
    }
  }
}

TEST_F(ReadCostTest, AListOfKeysHoldsNoCopyOfTheirValues) {
  for (const Revision at : {Revision(), filled_}) {
    const auto read = machine_->read(
        {.then = {RangeOperation{.range = {"k", "l"}, .keys_only = true, .revision = at}}});
    const auto& found = std::get<RangeResult>(read->results.at(0));
    ASSERT_EQ(found.items.size(), kKeys);
    EXPECT_EQ(found.items.back().version, 1U);
    EXPECT_LT(found.items.back().value.capacity(), 100U);
  }
}

TEST_F(ReadCostTest, OnlyTheComparesOfAReadAreBoundedInBytes) {
  Write write{session_, sequence_ + 1, 0, {}};
  write.transaction.compares.assign(15,
                                    {.key = "k", .result = CompareResult::kGreater, .end = "l"});
  EXPECT_EQ(machine_->read(write.transaction).status().code(), Code::kTooLarge);
  write.transaction.then.emplace_back(PutOperation{"done", ""});
  EXPECT_EQ(apply(write).code, Code::kOk) << "members of other versions apply this entry";
}

TEST(Reading, RepeatedListsOfUsersAreBounded) {
  const UsersResult users{.users = std::vector<User>(1000, {.name = std::string(200, 'u')})};
  MapEngine rows(std::make_shared<MapDisk>());
  const auto read = [&](std::size_t times) {
    Reading reading(std::vector<Operation>(times, UsersOperation{}), {}, {}, {}, users);
    return reading.begin(rows, SIZE_MAX).code();
  };
  EXPECT_EQ(read(2), Code::kOk);
  EXPECT_EQ(read(128), Code::kTooLarge);
}

}  // namespace
}  // namespace kv
