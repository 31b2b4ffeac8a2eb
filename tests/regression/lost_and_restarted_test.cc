// A disk that ignores flushes loses the end of the log with a vote in it, and also the watermark
// file that would show the loss. Only the other members can notice it, since they remember a higher
// ordinal. The bug: in two cases they did not.
//
// 1. The state was ahead of the log, so the log was begun anew. The member then reported the
// ordinal of that new beginning as what it had recovered.
//
// 2. The member wrote something after the loss, and restarted again before the others heard it.
#include <gtest/gtest.h>

#include <memory>
#include <utility>

#include "raft/peers.h"
#include "storage/directory/data_directory.h"
#include "storage/log/memory_log.h"
#include "tests/conformance/log_writer.h"

namespace {

using base::Index;
using base::MemberId;
using base::Term;
using conformance::LogWriter;
using storage::MemoryLog;
using storage::MemoryLogDisk;

class LostAndRestarted : public testing::Test {
 protected:
  /// Writes three entries and a vote, which a peer hears of. Then the disk loses the vote.
  LostAndRestarted() {
    std::unique_ptr<MemoryLog> log = open();
    LogWriter writer(*log);
    append(*log, writer.vote(Term(1), MemberId(1)));
    for (const char* payload : {"one", "two", "three"}) append(*log, writer.append({payload}));
    const auto without_the_vote = std::make_shared<MemoryLogDisk>(*disk_);
    append(*log, writer.vote(Term(2), MemberId(1)));
    heard_.opening = log->opening();
    heard_.durable = writer.ordinal();
    heard_.body = raft::HeartbeatReply();
    remember(peer_, heard_);
    disk_ = without_the_vote;
  }

  std::unique_ptr<MemoryLog> open() { return std::move(MemoryLog::open(disk_, ++nonce_)).value(); }
  static void append(MemoryLog& log, const raft::PersistRequest& request) {
    ASSERT_TRUE(log.append({&request, 1}).is_ok());
  }
  /// The member starts with this log and state, and asks for a vote. Returns how the peer judges
  /// that message.
  raft::Verdict judged(MemoryLog& log, const kv::Position& position) {
    const raft::Configuration two{{{MemberId(1), {}}, {MemberId(2), {}}}};
    auto recovered = storage::reconcile(log, position, two);
    EXPECT_TRUE(recovered.is_ok()) << recovered.status().to_string();
    EXPECT_FALSE(recovered->quarantined) << "the member itself cannot notice this loss";
    raft::Options options;
    options.self = MemberId(2);
    options.opening = log.opening();
    raft::Core core(options, std::move(recovered).value());
    for (int tick = 0; tick < 1000; ++tick) {
      const raft::Output output = core.step(raft::Tick());
      if (!output.send.empty()) return judge(peer_, output.send.front());
    }
    ADD_FAILURE() << "the member sent no message";
    return raft::Verdict::kStale;
  }

  std::shared_ptr<MemoryLogDisk> disk_ = std::make_shared<MemoryLogDisk>(
      storage::Identity{base::ClusterId(1), MemberId(2), base::Incarnation(3)});
  std::uint64_t nonce_ = 0;
  raft::Message heard_;
  raft::Peer peer_;
};

TEST_F(LostAndRestarted, IsFoundAtOnce) {
  EXPECT_EQ(judged(*open(), kv::Position()), raft::Verdict::kLostData);
}

TEST_F(LostAndRestarted, IsFoundIfTheStateWasAheadOfTheLog) {
  kv::Position position;
  position.applied = Index(7);
  position.term = Term(1);
  position.hash = base::ChainHash{7};
  EXPECT_EQ(judged(*open(), position), raft::Verdict::kLostData);
  EXPECT_EQ(judged(*open(), position), raft::Verdict::kLostData)
      << "the loss must still be found after another restart";
}

TEST_F(LostAndRestarted, IsFoundIfTheMemberWroteAndRestartedSince) {
  for (int restart = 0; restart < 3; ++restart) {
    std::unique_ptr<MemoryLog> log = open();
    LogWriter writer(*log);
    append(*log, writer.append({"after the loss"}));
  }
  EXPECT_EQ(judged(*open(), kv::Position()), raft::Verdict::kLostData);
}

}  // namespace
