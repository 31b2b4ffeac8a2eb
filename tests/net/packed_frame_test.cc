// Members pack their small messages, but only for a side that reads them.
#include "net/packed_frame.h"

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/net/echo.h"

namespace net {
namespace {

/// A message of several segments, whose bytes are zero by this chance.
std::optional<std::string> frame_of(std::size_t bytes, std::uint64_t zeros_in_8,
                                    std::string* plain) {
  base::Random random(bytes);
  capnp::MallocMessageBuilder message(4);
  for (kj::byte& each : message.initRoot<schema::Envelope>().initBody(static_cast<unsigned>(bytes)))
    each = random.below(8) < zeros_in_8 ? 0 : static_cast<kj::byte>(random.between(1, 255));
  const auto words = capnp::messageToFlatArray(message);
  plain->assign(words.asChars().begin(), words.asChars().size());
  return pack_frame(message.getSegmentsForOutput());
}

TEST(PackedFrame, HoldsEachSmallMessageAndNoLargeOne) {
  for (std::size_t bytes = 0; bytes < kMostPackedBytes + 100; bytes += 7) {
    for (const std::uint64_t zeros : {0, 1, 4, 8}) {
      std::string plain;
      const auto frame = frame_of(bytes, zeros, &plain);
      ASSERT_EQ(frame.has_value(), plain.size() <= kMostPackedBytes) << bytes;
      ASSERT_FALSE(packed_frame_bytes(plain));
      if (!frame) continue;
      ASSERT_EQ(packed_frame_bytes(*frame), frame->size());
      const auto words = unpack_frame(*frame);
      ASSERT_EQ(std::string(words.asChars().begin(), words.asChars().size()), plain);
    }
  }
}

TEST(PackedFrame, ThatIsDamagedTakesLittleMemoryOrIsRefused) {
  std::string plain;
  const std::string whole = frame_of(300, 4, &plain).value();
  base::Random random(1);
  int refused = 0;
  for (int round = 0; round < 5000; ++round) {
    std::string frame = whole.substr(0, random.between(4, whole.size()));
    frame[random.below(frame.size())] = random.chance(2) ? '\0' : '\xff';
    const auto failure = kj::runCatchingExceptions(
        [&] { EXPECT_LE(unpack_frame(frame).asBytes().size(), kMostPackedBytes); });
    refused += failure != nullptr;
  }
  EXPECT_GT(refused, 0);
  const std::string zeros("\4\0\xff\xff\0\xff\0\xff", 8);  // 4 KiB of them
  EXPECT_THROW(unpack_frame(zeros), kj::Exception);
}

/// The bytes that the server reads and writes for 20 small calls and a large one; zeros if they
/// fail.
std::pair<std::uint64_t, std::uint64_t> traffic(bool server_reads_packed, bool packs) {
  Loop loop;
  EchoServer server(loop, {.reads_packed = server_reads_packed});
  auto client = connect(loop, server.address(), {.reads_packed = true});
  if (packs) client->pack();
  auto peer = client->bootstrap().castAs<schema::Peer>();
  bool failed = false;
  for (int i = 0; i <= 20 && !failed; ++i) {
    auto call = deliver(peer, i == 10 ? kMostPackedBytes : 10).catch_([&](kj::Exception&&) {
      failed = true;
    });
    EXPECT_TRUE(loop.wait(kj::mv(call), kPatienceMs));
  }
  if (failed) return {0, 0};
  EXPECT_EQ(server.counts->body_bytes, 200 + kMostPackedBytes);
  const auto socket = server.sockets.front().lock();
  return {socket->received_bytes(), socket->sent_bytes()};
}

TEST(PackedFrame, HalvesSmallCallsAndTheirAnswers) {
  const auto plain = traffic(true, false), packed = traffic(true, true);
  EXPECT_EQ(plain.second, traffic(false, false).second) << "an older member gets nothing packed";
  EXPECT_GT(packed.first, kMostPackedBytes);
  EXPECT_LT(packed.first - kMostPackedBytes, (plain.first - kMostPackedBytes) / 2);
  EXPECT_LT(packed.second, plain.second / 2);
}

TEST(PackedFrame, IsRefusedByAPortForClients) {
  EXPECT_EQ(traffic(false, true).first, 0u);
}

}  // namespace
}  // namespace net
