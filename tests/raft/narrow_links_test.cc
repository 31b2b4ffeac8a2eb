// Raft on links that are narrow or long: nothing crosses them twice, and the leader stays.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>

#include "tests/raft/cluster.h"

namespace raft::testing {
namespace {

constexpr std::size_t kLargeEntryBytes = 1'400'000;

/// Both lanes of a link share one queue, so heartbeats wait behind large messages.
class NarrowLinks : public ::testing::Test {
 protected:
  NarrowLinks() : cluster_(3), leader_(cluster_.elect()), follower_(leader_ % 3 + 1) {
    cluster_.keep_lines(false);
    for (std::uint64_t id = 1; id <= 3; ++id) cluster_.heal_and_tell(id);
    cluster_.run(10);
  }

  void run(std::uint32_t ticks) {
    for (std::uint32_t i = 0; i < ticks; ++i, ++now_) {
      for (std::uint64_t id = 1; id <= 3; ++id) {
        if (cluster_.node(id).core != nullptr) tick(id);
      }
      for (Message& message : std::exchange(cluster_.network(), {})) send(std::move(message));
      while (!on_the_wire_.empty() && on_the_wire_.begin()->first <= now_)
        cluster_.inject(on_the_wire_.extract(on_the_wire_.begin()).mapped());
    }
  }
  void put() { cluster_.propose(leader_, std::string(kLargeEntryBytes, 'v')); }

  Cluster cluster_;
  const std::uint64_t leader_, follower_;
  std::size_t tick_bytes_ = 12'500;  // 10 Mbit/s
  std::uint32_t one_way_ticks_ = 1;
  bool tells_lanes_ = true;
  std::function<bool(Message&)> loses_ = [](const Message&) { return false; };
  std::size_t large_messages_ = 0, filled_chunks_ = 0;  // that were sent to follower_
  std::size_t chunk_bytes_ = 0;                         // what each chunk counts as

 private:
  struct Link {
    std::uint32_t free = 0, bulk_until = 0, large_until = 0, chunk_until = 0;
  };

  void tick(std::uint64_t id) {
    Tick tick;
    for (std::uint64_t peer = 1; tells_lanes_ && peer <= 3; ++peer) {
      const Link &out = links_[{id, peer}], &in = links_[{peer, id}];
      tick.lanes.push_back({MemberId(peer), now_ < out.bulk_until, now_ < out.chunk_until,
                            now_ < out.large_until, now_ < in.large_until});
    }
    cluster_.step(id, std::move(tick));
    if (!cluster_.node(id).hang_log) cluster_.persist(id);
    cluster_.apply(id);
    cluster_.serve_loads(id);
    cluster_.serve_snapshots(id);
  }
  void send(Message message) {
    const auto* chunk = std::get_if<InstallSnapshot>(&message.body);
    const bool filled = chunk != nullptr && !chunk->data->empty();
    const std::size_t bytes = filled ? chunk_bytes_ : size_bytes(message);
    if (message.to.value == follower_) large_messages_ += bytes >= kLargeEntryBytes ? 1 : 0;
    filled_chunks_ += filled ? 1 : 0;
    if (loses_(message)) return;
    Link& link = links_[{message.from.value, message.to.value}];
    link.free = std::max(link.free, now_) + static_cast<std::uint32_t>(bytes / tick_bytes_);
    const std::uint32_t receipt = link.free + 2 * one_way_ticks_;
    if (lane_of(message) == Lane::kBulk) link.bulk_until = receipt;
    if (chunk != nullptr) link.chunk_until = receipt;
    if (bytes > 10 * tick_bytes_) link.large_until = link.free + one_way_ticks_;
    on_the_wire_.emplace(link.free + one_way_ticks_, std::move(message));
  }

  std::uint32_t now_ = 0;
  std::map<std::pair<std::uint64_t, std::uint64_t>, Link> links_;
  std::multimap<std::uint32_t, Message> on_the_wire_;
};

TEST_F(NarrowLinks, CarryEachEntryOnceAndKeepTheirLeader) {
  const CoreStatus before = cluster_.status(leader_);
  for (const std::size_t tick_bytes : {12'500u, 1250u, 300u}) {
    tick_bytes_ = tick_bytes;
    put();
    put();
    for (std::size_t i = 0; i < 2 * kLargeEntryBytes / tick_bytes + 50; ++i) {
      run(1);
      ASSERT_EQ(cluster_.status(leader_).role, Role::kLeader) << tick_bytes;
      ASSERT_LT(cluster_.status(leader_).peers[0].stuck_ticks, 10u);
    }
  }
  EXPECT_EQ(cluster_.status(leader_).commit, before.commit + 6);
  EXPECT_EQ(cluster_.status(follower_).leader_changes, 1u);
  EXPECT_EQ(large_messages_, 6u);
}

TEST_F(NarrowLinks, ALateOrLostAnswerCostsNoSecondCopy) {
  tells_lanes_ = false;
  tick_bytes_ = SIZE_MAX;
  one_way_ticks_ = 20;
  loses_ = [](const Message& each) {
    return std::holds_alternative<AppendEntriesReply>(each.body);
  };
  put();
  run(60);
  loses_ = [](const Message&) { return false; };
  run(60);
  EXPECT_EQ(cluster_.core(leader_).match(MemberId(follower_)), cluster_.status(leader_).last);
  EXPECT_EQ(large_messages_, 1u);
}

TEST_F(NarrowLinks, CopiesOfALostEntryBackOffAndItsFollowerIsStuck) {
  loses_ = [this](const Message& each) {
    return each.to.value == follower_ && size_bytes(each) > kLargeEntryBytes;
  };
  put();
  run(600);
  EXPECT_LE(large_messages_, 14u);
  const auto peers = cluster_.status(leader_).peers;
  EXPECT_GE(std::ranges::find(peers, MemberId(follower_), &PeerStatus::id)->stuck_ticks, 590u);
  loses_ = [](const Message&) { return false; };
  run(200);
  EXPECT_EQ(cluster_.status(follower_).last, cluster_.status(leader_).last);
}

/// A chunk takes 27 T, and the install 50 T.
TEST_F(NarrowLinks, CarryEachChunkOfASnapshotOnce) {
  loses_ = [this](const Message& each) {
    return each.to.value == follower_ && lane_of(each) == Lane::kBulk;
  };
  for (int i = 0; i < 10; ++i) cluster_.propose(leader_, "value");
  run(20);
  cluster_.cut_log(leader_, cluster_.status(leader_).applied);
  tick_bytes_ = 1250;
  chunk_bytes_ = 1'000'000;
  cluster_.node(follower_).hang_install = true;
  std::set<std::uint64_t> chunks;
  loses_ = [&](const Message& each) {
    const auto* chunk = std::get_if<InstallSnapshot>(&each.body);
    if (chunk != nullptr && !chunk->data->empty()) chunks.insert(chunk->chunk);
    return false;
  };
  for (int i = 0; i < 200 && !cluster_.node(follower_).install; ++i) run(100);
  run(1500);
  cluster_.node(follower_).hang_install = false;
  run(100);
  EXPECT_TRUE(cluster_.has_traced(leader_, TraceKind::kSnapshotSent));
  EXPECT_FALSE(cluster_.has_traced(leader_, TraceKind::kSnapshotDropped));
  EXPECT_EQ(filled_chunks_, chunks.size());
}

/// A round trip takes 10 ticks.
class LongLink : public NarrowLinks {
 protected:
  static constexpr std::uint32_t kChunks = 100, kRoundTrip = 10;

  LongLink() {
    loses_ = [this](const Message& each) {
      return each.to.value == follower_ && lane_of(each) == Lane::kBulk;
    };
    for (std::uint32_t i = 0; i + 1 < 3 * kChunks; ++i) cluster_.propose(leader_, "value");
    run(20);
    cluster_.cut_log(leader_, cluster_.status(leader_).applied);
    tick_bytes_ = SIZE_MAX;
    one_way_ticks_ = kRoundTrip / 2;
    loses_ = [](const Message&) { return false; };
  }
  std::uint32_t ticks_of_the_snapshot() {
    for (int i = 0; i < 2000 && !cluster_.has_traced(follower_, TraceKind::kSnapshotReceiving); ++i)
      run(1);
    std::uint32_t ticks = 0;
    for (; ticks < 100'000 && !cluster_.has_traced(leader_, TraceKind::kSnapshotSent); ++ticks)
      run(1);
    EXPECT_FALSE(cluster_.has_traced(leader_, TraceKind::kSnapshotDropped));
    return ticks;
  }
};

TEST_F(LongLink, CarriesSeveralChunksAtOnce) {
  EXPECT_LT(ticks_of_the_snapshot(), kChunks * kRoundTrip / 4);
  EXPECT_LE(filled_chunks_, kChunks + 1);
}

TEST_F(LongLink, SoonGoesOnAfterALostChunk) {
  bool lost = false;
  loses_ = [&](const Message& each) {
    const auto* chunk = std::get_if<InstallSnapshot>(&each.body);
    return chunk != nullptr && chunk->chunk == kChunks / 2 && !std::exchange(lost, true);
  };
  EXPECT_LT(ticks_of_the_snapshot(), kChunks * kRoundTrip / 3);
  EXPECT_TRUE(lost);
  EXPECT_LE(filled_chunks_, kChunks + 10);
}

/// It would drop an early chunk, and the leader would send that again only after T.
TEST_F(LongLink, ToAnOlderFollowerCarriesOneChunkAtATime) {
  std::uint64_t awaited = 0;
  loses_ = [&](Message& each) {
    if (auto* answer = std::get_if<InstallSnapshotReply>(&each.body)) {
      answer->keeps_early = 0;
      awaited = answer->next_chunk;
    } else if (const auto* chunk = std::get_if<InstallSnapshot>(&each.body)) {
      EXPECT_LE(chunk->chunk, awaited);
    }
    return false;
  };
  EXPECT_LT(ticks_of_the_snapshot(), 2 * kChunks * kRoundTrip);
}

TEST_F(LongLink, ThatIsNarrowCarriesOneChunkAtATime) {
  tick_bytes_ = 25'000;
  chunk_bytes_ = 1'000'000;
  std::uint64_t awaited = 0;
  loses_ = [&](const Message& each) {
    if (const auto* answer = std::get_if<InstallSnapshotReply>(&each.body))
      awaited = answer->next_chunk;
    if (const auto* chunk = std::get_if<InstallSnapshot>(&each.body)) {
      EXPECT_LE(chunk->chunk, awaited);
    }
    return false;
  };
  EXPECT_LT(ticks_of_the_snapshot(), 60 * kChunks);
}

}  // namespace
}  // namespace raft::testing
