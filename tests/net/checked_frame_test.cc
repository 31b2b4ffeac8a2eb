#include "net/checked_frame.h"

#include <cstring>
#include <string>
#include <vector>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <gtest/gtest.h>

#include "net/message_stream.h"
#include "tests/net/echo.h"

namespace net {
namespace {

std::string frame_of(capnp::MessageBuilder& message, bool checks) {
  const auto segments = message.getSegmentsForOutput();
  auto [bytes, checksum] = checks ? checked_frame(segments) : plain_frame(segments);
  for (const auto& each : segments) bytes.append(each.asChars().begin(), each.asChars().size());
  return bytes + checksum;
}

/// With small segments, each text gets one of its own.
std::string frame_with_texts(unsigned texts, bool checks = true) {
  capnp::MallocMessageBuilder message(1 + texts, capnp::AllocationStrategy::FIXED_SIZE);
  auto list = message.initRoot<capnp::AnyPointer>().initAs<capnp::List<capnp::Text>>(texts);
  for (unsigned i = 0; i < texts; ++i) list.set(i, "a text that needs some words");
  return frame_of(message, checks);
}

class CheckedStream : public testing::Test {
 protected:
  /// How many messages a server takes of these bytes, before it fails or they end.
  std::size_t taken_of(const std::string& bytes) {
    accepted_ = nullptr;
    auto client = connect_bytes(loop_, {"127.0.0.1", listener_->port()});
    EXPECT_TRUE(loop_.wait(client->write(bytes.data(), bytes.size()), kPatienceMs));
    client->shutdownWrite();
    EXPECT_TRUE(run_until(loop_, [&] { return accepted_ != nullptr; }));
    MessageStream stream(loop_, accepted_, {}, false);
    std::size_t taken = 0;
    for (bool more = true; std::exchange(more, false); taken += more) {
      auto next =
          kj::evalNow([&] {
            return stream.tryReadMessage();
          }).then([&](auto&& message) { more = message != nullptr; }, [](kj::Exception&&) {});
      EXPECT_TRUE(loop_.wait(kj::mv(next), kPatienceMs));
    }
    return taken;
  }

  Loop loop_;
  std::shared_ptr<Socket> accepted_;
  std::unique_ptr<Listener> listener_ =
      Listener::listen(loop_, {"127.0.0.1", 0}, 100, [this](std::shared_ptr<Socket> socket) {
        accepted_ = std::move(socket);
      }).value();
};

TEST(CheckedFrame, IsAStandardMessageForOtherReaders) {
  for (unsigned texts = 1; texts <= 4; ++texts) {
    const std::string frame = frame_with_texts(texts);
    std::vector<capnp::word> words(frame.size() / sizeof(capnp::word));
    std::memcpy(static_cast<void*>(words.data()), frame.data(), frame.size());
    capnp::FlatArrayMessageReader reader({words.data(), words.size()});
    EXPECT_EQ(reader.getEnd(), words.data() + words.size());
    const auto list = reader.getRoot<capnp::AnyPointer>().getAs<capnp::List<capnp::Text>>();
    EXPECT_STREQ(list[texts - 1].cStr(), "a text that needs some words");
  }
}

TEST_F(CheckedStream, TakesNoMessageWithAFlippedBit) {
  for (const unsigned texts : {1U, 2U}) {
    const std::string frame = frame_with_texts(texts);
    ASSERT_EQ(taken_of(frame + frame + frame), 3U);
    for (std::size_t bit = 0; bit < 8 * frame.size(); ++bit) {
      std::string damaged = frame;
      damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ 1 << bit % 8);
      ASSERT_EQ(taken_of(frame + damaged + frame), 1U) << "bit " << bit;
    }
  }
}

TEST_F(CheckedStream, IsNotTurnedOffByAPlainOrADamagedMessage) {
  const std::string checked = frame_with_texts(1), plain = frame_with_texts(1, false);
  EXPECT_EQ(taken_of(plain + plain), 2U);
  EXPECT_EQ(taken_of(checked + plain), 1U);
  EXPECT_EQ(taken_of(plain + checked), 1U) << "the first one may have lost its mark";
}

TEST(CheckedCalls, GetCheckedAnswersAndPlainCallsPlainOnes) {
  const auto answered_bytes = [](bool checks) {
    Loop loop;
    EchoServer server(loop, {});
    auto client = connect(loop, server.address(), {.reads_packed = !checks});
    EXPECT_TRUE(loop.wait(deliver(client->bootstrap().castAs<schema::Peer>(), 10), kPatienceMs));
    return server.sockets.front().lock()->sent_bytes();
  };
  EXPECT_EQ(answered_bytes(true), answered_bytes(false) + 2 * 16);
}

}  // namespace
}  // namespace net
