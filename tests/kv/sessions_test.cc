// Sessions: a write that arrives again gets its first outcome and takes effect only once, also
// after a restart.
#include "kv/sessions.h"

#include <gtest/gtest.h>

#include "kv/row.h"
#include "tests/kv/map_engine.h"

namespace kv {
namespace {

using base::Code;

class SessionsTest : public testing::Test {
 protected:
  SessionsTest() {
    limits_.sessions = 3;
    limits_.session_window = 4;
    restart();
  }
  void restart() {
    sessions_ = std::make_unique<Sessions>(limits_);
    ASSERT_TRUE(sessions_->load(engine_).is_ok());
  }
  SessionId open() {
    ++index_;
    Sessions::Opened opened =
        sessions_->open(SessionId(1000 + index_), Index(index_), "", overlay_);
    last_evicted_ = std::move(opened.evicted);
    commit();
    return opened.session;
  }
  /// Sends a write. If the session accepts it as new, it is recorded with the outcome kOk and the
  /// revision `index_`.
  Reply write(SessionId session, std::uint64_t sequence, std::uint64_t acknowledged_below = 0,
              const std::string& value = "") {
    Write write{session, sequence, acknowledged_below, {}};
    write.transaction.then.push_back(PutOperation{"k", value});
    ++index_;
    auto answer = sessions_->answer(write, overlay_);
    EXPECT_TRUE(answer.is_ok());
    if (answer.value()) return *answer.value();
    Reply reply;
    reply.result.revision = Revision(index_);
    sessions_->record(write, Index(index_), reply, overlay_);
    commit();
    return reply;
  }
  void commit() {
    sessions_->write_out(overlay_);
    ASSERT_TRUE(overlay_.commit().is_ok());
  }
  std::size_t rows() { return disk_->rows()[static_cast<std::size_t>(Space::kSessions)].size(); }

  Limits limits_;
  std::shared_ptr<MapDisk> disk_ = std::make_shared<MapDisk>();
  MapEngine engine_{disk_};
  Overlay overlay_{engine_};
  std::unique_ptr<Sessions> sessions_;
  std::uint64_t index_ = 0;
  std::vector<SessionId> last_evicted_;
};

TEST_F(SessionsTest, AnOutcomeThatIsAcknowledgedBeforeTheCommitMakesNoRow) {
  const SessionId session = open();
  sessions_->record({session, 1, 0, {}}, Index(++index_), {}, overlay_);
  const std::size_t one = sessions_->waiting_bytes();
  EXPECT_GT(one, 0U);
  sessions_->record({session, 2, 2, {}}, Index(++index_), {}, overlay_);
  EXPECT_EQ(sessions_->waiting_bytes(), one);
  commit();
  EXPECT_EQ(sessions_->waiting_bytes(), 0U);
  ASSERT_EQ(engine_.last_batch.changes.size(), 1U);
  EXPECT_EQ(engine_.last_batch.changes[0].key, outcome_key(session, 2));
}

TEST_F(SessionsTest, WhoOpensVeryManyLosesItsOwn) {
  limits_.sessions = 5;
  restart();
  const auto open_as = [&](const std::string& user) {
    ++index_;
    auto opened = sessions_->open(SessionId(1000 + index_), Index(index_), user, overlay_);
    last_evicted_ = std::move(opened.evicted);
    commit();
    return opened.session;
  };
  const SessionId alice = open_as("alice"), second = open_as("alice");
  const SessionId first = open_as("flood");
  for (int i = 0; i < 20; ++i) open_as("flood");
  EXPECT_EQ(write(alice, 1).code, Code::kOk);
  restart();
  open_as("flood");
  EXPECT_EQ(write(second, 1).code, Code::kOk) << "after a restart";
  EXPECT_EQ(write(first, 1).code, Code::kUnknownSession);
}

TEST_F(SessionsTest, ARepeatedSequenceGivesTheFirstOutcome) {
  const SessionId session = open();
  const Reply first = write(session, 1);
  EXPECT_FALSE(first.repeated);
  for (int i = 0; i < 3; ++i) {
    Reply again = write(session, 1);
    EXPECT_TRUE(again.repeated);
    again.repeated = false;
    EXPECT_EQ(again, first);
    restart();
  }
}

TEST_F(SessionsTest, AnotherWriteWithAUsedSequenceIsRefused) {
  const SessionId session = open();
  const Reply first = write(session, 1, 0, "mine");
  for (int i = 0; i < 2; ++i) {
    const Reply other = write(session, 1, 0, "another's");
    EXPECT_EQ(other.code, Code::kSequenceReused);
    EXPECT_FALSE(other.repeated);
    EXPECT_NE(other.detail.find("belongs to another write"), std::string::npos) << other.detail;
    EXPECT_EQ(write(session, 1, 1, "mine").result, first.result)
        << "a retry may acknowledge more outcomes than the first attempt";
    restart();
  }
  const Write seal{session, 1, 0, {}, true};
  EXPECT_EQ(sessions_->answer(seal, overlay_).value()->result, first.result)
      << "a seal asks for the outcome, and holds no transaction";
}

TEST_F(SessionsTest, ASealedSequenceStaysSealed) {
  const SessionId session = open();
  Reply sealed;
  sealed.code = Code::kSealed;
  sessions_->record({session, 1, 0, {}, true}, Index(++index_), sealed, overlay_);
  commit();
  EXPECT_EQ(write(session, 1, 0, "late").code, Code::kSealed);
}

TEST_F(SessionsTest, ATakenIdIsReplacedByTheNextFreeOne) {
  EXPECT_EQ(sessions_->open(SessionId(0), Index(++index_), "", overlay_).session, SessionId(1));
  EXPECT_EQ(sessions_->open(SessionId(7), Index(++index_), "", overlay_).session, SessionId(7));
  EXPECT_EQ(sessions_->open(SessionId(7), Index(++index_), "", overlay_).session, SessionId(8));
}

TEST_F(SessionsTest, PipelinedSequencesArriveInAnyOrder) {
  const SessionId session = open();
  std::map<std::uint64_t, Reply> first;
  for (const std::uint64_t sequence : {3, 1, 4, 2}) {
    first[sequence] = write(session, sequence, 1);
    EXPECT_EQ(first[sequence].code, Code::kOk);
    EXPECT_FALSE(first[sequence].repeated);
  }
  for (const std::uint64_t sequence : {2, 3, 4, 1}) {
    Reply again = write(session, sequence, 1);
    EXPECT_TRUE(again.repeated);
    EXPECT_EQ(again.result, first[sequence].result);
  }
}

TEST_F(SessionsTest, AcknowledgedOutcomesAreDroppedAndTheirSequencesRefused) {
  const SessionId session = open();
  for (const std::uint64_t sequence : {1, 2, 3}) write(session, sequence);
  EXPECT_EQ(rows(), 4u);
  EXPECT_EQ(write(session, 4, 3).code, Code::kOk);
  EXPECT_EQ(rows(), 3u) << "the rows of the session and of the sequences 3 and 4 must be left";
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(write(session, 2).code, Code::kSequenceForgotten);
    EXPECT_TRUE(write(session, 3).repeated);
    restart();
  }
}

TEST_F(SessionsTest, AcknowledgementSurvivesARestartThoughNoRowIsRewritten) {
  const SessionId session = open();
  write(session, 3, 3);  // acknowledges 1 and 2, of which no outcome was stored
  write(session, 4, 1);  // acknowledges less than is already known
  write(session, 6, 0);
  restart();
  EXPECT_EQ(write(session, 2).code, Code::kSequenceForgotten);
  EXPECT_EQ(write(session, 7).code, Code::kSequenceTooFar);
  EXPECT_EQ(write(session, 5).code, Code::kOk);
}

TEST_F(SessionsTest, TheWindowIsBounded) {
  const SessionId session = open();
  EXPECT_EQ(write(session, 4, 0).code, Code::kSequenceTooFar)
      << "nothing is acknowledged and the window is 4, so 3 is the last one";
  EXPECT_EQ(write(session, 4, 1).code, Code::kOk);
  EXPECT_EQ(write(session, 5, 0).code, Code::kSequenceTooFar);
  EXPECT_EQ(write(session, 104, 100).code, Code::kSequenceTooFar);
  EXPECT_EQ(write(session, 103, 100).code, Code::kOk)
      << "the acknowledgement in the write itself must count first";
  EXPECT_EQ(write(session, 4).code, Code::kSequenceForgotten);
}

TEST_F(SessionsTest, ARefusedWriteLeavesNoTrace) {
  const SessionId session = open();
  write(session, 1);
  const Rows before = disk_->rows();
  EXPECT_EQ(write(session, 50, 40).code, Code::kSequenceTooFar);
  EXPECT_EQ(write(session, 0).code, Code::kInvalidArgument);
  EXPECT_EQ(write(session, 3, 4).code, Code::kInvalidArgument);
  EXPECT_TRUE(write(session, 1, 1).repeated);
  commit();
  EXPECT_EQ(disk_->rows(), before);
  EXPECT_EQ(write(session, 2).code, Code::kOk) << "the refused write must not acknowledge anything";
}

TEST_F(SessionsTest, UnknownAndClosedSessionsAreRefused) {
  EXPECT_EQ(write(SessionId(77), 1).code, Code::kUnknownSession);
  const SessionId session = open();
  write(session, 1);
  EXPECT_TRUE(sessions_->close(session, overlay_));
  EXPECT_FALSE(sessions_->close(session, overlay_));
  commit();
  EXPECT_EQ(rows(), 0u);
  EXPECT_EQ(write(session, 1).code, Code::kUnknownSession)
      << "a write of a closed session must not take effect again";
  restart();
  EXPECT_EQ(write(session, 1).code, Code::kUnknownSession);
}

TEST_F(SessionsTest, TheLeastRecentlyUsedIsEvicted) {
  const SessionId a = open(), b = open(), c = open();
  write(a, 1);
  write(b, 1);
  write(a, 1);  // a repetition does not count as a use of the session
  restart();
  const SessionId d = open();
  EXPECT_EQ(last_evicted_, std::vector{c});
  EXPECT_EQ(sessions_->size(), 3u);
  restart();
  const SessionId e = open();
  EXPECT_EQ(last_evicted_, std::vector{a});
  EXPECT_EQ(write(a, 2).code, Code::kUnknownSession);
  EXPECT_EQ(write(b, 2).code, Code::kOk);
  EXPECT_EQ(write(d, 1).code, Code::kOk);
  EXPECT_EQ(write(e, 1).code, Code::kOk);
  EXPECT_EQ(rows(), 3u + 4u);
}

TEST_F(SessionsTest, OutcomesAreFoundBeforeTheyAreCommitted) {
  const SessionId session = open();
  const Write once{session, 1, 0, {}, false};
  ASSERT_FALSE(sessions_->answer(once, overlay_).value());
  sessions_->record(once, Index(++index_), Reply(), overlay_);
  ASSERT_TRUE(sessions_->answer(once, overlay_).value());
  EXPECT_TRUE(sessions_->answer(once, overlay_).value()->repeated);
}

class DamagedSessions : public SessionsTest {
 protected:
  Code load(std::string key, std::string row) {
    MapEngine damaged(std::make_shared<MapDisk>());
    EngineBatch batch;
    batch.put(Space::kSessions, session_key(SessionId(1)), encode_session(Index(1)));
    batch.put(Space::kSessions, std::move(key), std::move(row));
    EXPECT_TRUE(damaged.commit(batch).is_ok());
    return Sessions(limits_).load(damaged).code();
  }
};

TEST_F(DamagedSessions, AreNotLoaded) {
  const std::string row = encode_outcome({Index(5), 0, 0, {}});
  EXPECT_EQ(load(outcome_key(SessionId(1), 1), row), Code::kOk);
  EXPECT_EQ(load(outcome_key(SessionId(2), 1), row), Code::kCorrupt) << "there is no session 2";
  EXPECT_EQ(load("odd", row), Code::kCorrupt);
  EXPECT_EQ(load(outcome_key(SessionId(1), 1), "\x02"), Code::kNewerFormat);
  EXPECT_EQ(load(outcome_key(SessionId(1), 1), "\x01"), Code::kCorrupt);
  EXPECT_EQ(load(session_key(SessionId(2)), "\x01garbage"), Code::kCorrupt);
}

TEST_F(SessionsTest, RunningASequenceTwiceIsABug) {
  const SessionId session = open();
  write(session, 1);
  EXPECT_DEATH(sessions_->record({session, 1, 0, {}}, Index(++index_), {}, overlay_),
               "a sequence ran twice");
}

}  // namespace
}  // namespace kv
