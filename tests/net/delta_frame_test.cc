// Members send messages as differences. Each must arrive whole or not at all, and the size of a
// frame must not tell what a secret has in common with other messages.
#include "net/delta_frame.h"

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "net/peer/codec.h"
#include "tests/net/echo.h"

namespace net {
namespace {

std::string text_of_words(kj::ArrayPtr<const capnp::word> words) {
  return {words.asChars().begin(), words.asChars().size()};
}

/// Messages of a dozen kinds and of several segments. Each is a little unlike the last of its kind.
class DrawnMessages {
 public:
  explicit DrawnMessages(std::uint64_t seed) : random(seed) {
    for (std::string& each : kinds_) each.resize(random.below(2 << random.below(14)), 'k');
  }

  /// Returns its frame, and sets `plain`.
  std::string next() {
    std::string& bytes = kinds_[random.below(kinds_.size())];
    for (std::uint64_t left = random.below(20); left > 0 && !bytes.empty(); --left)
      bytes[random.below(bytes.size())] = static_cast<char>(random.below(256));
    capnp::MallocMessageBuilder message(static_cast<unsigned>(1 + random.below(40)));
    auto envelope = message.initRoot<schema::Envelope>();
    envelope.setBody(kj::arrayPtr(bytes.data(), bytes.size()).asBytes());
    plain = text_of_words(capnp::messageToFlatArray(message));
    const auto frame = out_.pack(message.getSegmentsForOutput(),
                                 random.chance(3) ? envelope.getBody().begin() : nullptr);
    EXPECT_EQ(frame.has_value(), plain.size() <= DeltaFrames::kMostBytes);
    EXPECT_FALSE(DeltaFrames::frame_bytes(plain));
    return frame ? *frame : next();
  }

  base::Random random;
  std::string plain;

 private:
  std::array<std::string, 12> kinds_;
  DeltaFrames out_;
};

TEST(DeltaFrame, GivesBackEachMessageAndNeverAWrongOne) {
  std::size_t refused = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    DrawnMessages drawn(seed);
    DeltaFrames in;
    for (int i = 0; i < 80; ++i) {
      std::string frame = drawn.next();
      ASSERT_EQ(DeltaFrames::frame_bytes(frame), frame.size()) << seed;
      // From the 50th on, frames are damaged, cut short or lost.
      for (int flips = i < 50 ? 0 : 2; flips > 0 && drawn.random.chance(3); --flips)
        frame[drawn.random.below(frame.size())] ^= static_cast<char>(1 << drawn.random.below(8));
      if (i >= 50 && drawn.random.chance(9)) frame.resize(drawn.random.between(8, frame.size()));
      if (i >= 50 && drawn.random.chance(9)) continue;
      const auto words = in.unpack(frame);
      ASSERT_TRUE(words || i >= 50) << seed;
      refused += words ? 0 : 1;
      ASSERT_EQ(words ? text_of_words(*words) : drawn.plain, drawn.plain) << seed;
    }
  }
  EXPECT_GT(refused, 1000U);
}

TEST(DeltaFrame, ThatClaimsTooMuchIsRefused) {
  std::string frame("\0\0\x81\0\0\0\0\0", 8);
  for (int i = 0; i < 30'000; ++i) frame += std::string("\0\xff", 2);  // 2 KiB of zeros each
  EXPECT_FALSE(DeltaFrames().unpack(frame));
}

/// The size of the frame of `body`, after one of `before`. Their checksums are left out.
std::size_t size_after(const raft::MessageBody& before, const raft::MessageBody& body) {
  DeltaFrames out;
  std::size_t size = 0;
  for (const raft::MessageBody& each : {before, body}) {
    raft::Message message;
    message.body = each;
    capnp::MallocMessageBuilder builder;
    auto envelope = builder.initRoot<schema::Peer::DeliverParams>().initEnvelope();
    peer::encode(message, base::ClusterId(7), envelope);
    envelope.setChecksum(0);
    const void* secret = peer::first_payload(0, builder.getRoot<capnp::AnyPointer>().asReader());
    size = out.pack(builder.getSegmentsForOutput(), secret)->size();
  }
  return size;
}

TEST(DeltaFrame, IsAsLargeForARightGuessOfAPayloadAsForAWrongOne) {
  const auto bodies_with = [](char letter) {
    const std::string payload(100, letter);
    raft::Entry entry;
    const auto empty = std::make_shared<const raft::Entry>(entry);
    entry.payload = payload;
    raft::AppendEntries append;
    raft::PullReply pulled;
    append.entries = pulled.entries = {empty, std::make_shared<const raft::Entry>(entry)};
    raft::InstallSnapshot install;
    install.data = std::make_shared<const std::string>(payload);
    return std::vector<raft::MessageBody>{append, pulled, install};
  };
  const auto right = bodies_with('r'), wrong = bodies_with('w');
  for (std::size_t i = 0; i < right.size(); ++i) {
    EXPECT_EQ(size_after(right[i], right[i]), size_after(wrong[i], right[i])) << i;
    EXPECT_GT(size_after(right[i], right[i]), 100U) << i;
  }
  EXPECT_LT(size_after(raft::Heartbeat(), raft::Heartbeat()), 12U);
}

TEST(DeltaFrame, ShrinksCallsAndTheirAnswersFurtherThanPacking) {
  const auto bytes_with = [](bool differences) {
    Loop loop;
    EchoServer server(loop, {.reads_packed = true});
    auto client = connect(loop, server.address(), {.reads_packed = true});
    auto peer = client->bootstrap().castAs<schema::Peer>();
    EXPECT_TRUE(loop.wait(deliver(peer, 10), kPatienceMs));
    if (differences) {
      client->send_differences(
          [](std::uint16_t, capnp::AnyPointer::Reader) -> const void* { return nullptr; });
    } else {
      client->pack();
    }
    for (int i = 0; i < 200; ++i) EXPECT_TRUE(loop.wait(deliver(peer, 10), kPatienceMs));
    EXPECT_EQ(server.counts->body_bytes, 2010U);
    const auto socket = server.sockets.front().lock();
    return std::pair(socket->received_bytes(), socket->sent_bytes());
  };
  const auto packed = bytes_with(false), differences = bytes_with(true);
  EXPECT_LT(differences.first, packed.first * 2 / 3);
  EXPECT_LT(differences.second, packed.second);
}

}  // namespace
}  // namespace net
