// Dialling by name: if the name server fails or hangs, the last known address is used.
#include "net/names.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>

#include <kj/timer.h>
#include <asio/ip/address.hpp>

#include "net/connection.h"
#include "tests/net/echo.h"

namespace net {
namespace {

using asio::ip::tcp;

constexpr std::uint64_t kForever = base::FaultSwitch::kForever;

class NamesTest : public testing::Test {
 protected:
  void SetUp() override {
    auto listener = Listener::listen(loop_, {"127.0.0.1", 0}, 16,
                                     [](std::shared_ptr<Socket> socket) { socket.reset(); });
    ASSERT_TRUE(listener.is_ok());
    listener_ = std::move(listener).value();
    loop_.names().meet(&faults_);
  }
  /// Dials localhost. Returns the error, or an empty text if it connected.
  std::string dial_localhost(std::uint32_t timeout_ms = 3000) {
    std::string failed = "not tried";
    (void)loop_.wait(dial(loop_, {"localhost", listener_->port()}, timeout_ms)
                         .then([&](std::shared_ptr<Socket>) { failed.clear(); },
                               [&](kj::Exception&& e) { failed = e.getDescription().cStr(); }),
                     2 * timeout_ms);
    return failed;
  }

  Loop loop_;
  NameFaults faults_;
  std::unique_ptr<Listener> listener_;
};

TEST_F(NamesTest, TheLastGoodAddressIsKept) {
  ASSERT_EQ(dial_localhost(), "");
  faults_.fail.set(0, kForever);
  EXPECT_EQ(dial_localhost(), "");
  EXPECT_EQ(faults_.fail.hits(), 1u);
  faults_.fail.clear();
  faults_.hang.set(0, kForever);
  const auto start = std::chrono::steady_clock::now();
  EXPECT_EQ(dial_localhost(), "");
  EXPECT_LT(std::chrono::steady_clock::now() - start, std::chrono::seconds(2));
  EXPECT_EQ(faults_.hang.hits(), 1u);
}

/// A member has a new address, but the name server answers too late. The attempt uses the old
/// address and fails. The late answer is there for the next attempt.
TEST_F(NamesTest, AnAnswerThatComesTooLateIsForTheNextAttempt) {
  const std::uint16_t port = listener_->port();
  // Nobody listens at this address: 127.0.0.2 is this machine, too, but the listener is on
  // 127.0.0.1 only.
  const asio::ip::tcp::endpoint before(asio::ip::make_address("127.0.0.2"), port);
  loop_.names().remember("localhost", port, {before});
  faults_.slow.set(10 * Names::kPatienceMs, kForever);
  EXPECT_NE(dial_localhost(), "") << "the old address must be tried first";
  ASSERT_TRUE(
      run_until(loop_, [&] { return loop_.names().find("localhost", port)->front() != before; }));
  EXPECT_EQ(dial_localhost(), "");
  EXPECT_EQ(faults_.slow.hits(), 2u);
}

TEST_F(NamesTest, ANameThatWasNeverResolvedFailsAndSaysWhy) {
  faults_.fail.set(0, kForever);
  EXPECT_NE(dial_localhost().find("localhost"), std::string::npos);
  faults_.fail.clear();
  faults_.hang.set(0, kForever);
  EXPECT_NE(dial_localhost(300), "");
  faults_.hang.clear();
  EXPECT_EQ(dial_localhost(), "");
}

tcp::endpoint endpoint_at(const char* address, std::uint16_t port) {
  return {asio::ip::make_address(address), port};
}

TEST_F(NamesTest, ANameWithoutAnAnswerDelaysNoOtherAndIsLookedUpOnce) {
  std::promise<void> release;
  const auto lookups = std::make_shared<std::atomic<int>>(0);
  loop_.names().resolve_with([lookups, released = release.get_future().share()](
                                 const std::string& host, std::uint16_t port) {
    if (host == "silent.test") {
      ++*lookups;
      released.wait();
    }
    return Names::Answer{{}, {endpoint_at("127.0.0.1", port)}};
  });
  for (int i = 0; i < 20; ++i)
    EXPECT_THROW(loop_.wait(dial(loop_, {"silent.test", 1}, 5).ignoreResult(), 5000),
                 kj::Exception);
  EXPECT_EQ(dial_localhost(), "");
  EXPECT_TRUE(run_until(loop_, [&] { return *lookups > 0; }));
  EXPECT_EQ(*lookups, 1);
  release.set_value();
  EXPECT_TRUE(run_until(loop_, [&] { return loop_.names().find("silent.test", 1) != nullptr; }));
}

TEST_F(NamesTest, AddressesThatDropPacketsOrRefuseDoNotHideOneThatWorks) {
  // The kernel drops each SYN for a listener whose backlog is full.
  tcp::acceptor full(loop_.io(), tcp::v4());
  full.bind(endpoint_at("127.0.0.1", 0));
  full.listen(0);
  const tcp::endpoint drops = full.local_endpoint();
  const RawClient fills({"127.0.0.1", drops.port()});
  ASSERT_THROW(loop_.wait(dial(loop_, {"127.0.0.1", drops.port()}, 100).ignoreResult(), 5000),
               kj::Exception);
  loop_.names().resolve_with([drops](const std::string&, std::uint16_t port) {
    return Names::Answer{
        {}, {drops, endpoint_at("127.0.0.2", port), drops, endpoint_at("127.0.0.1", port)}};
  });
  EXPECT_EQ(dial_localhost(), "");
}

TEST_F(NamesTest, ANameThatKeepsFailingIsLookedUpRarelyAndFoundInTheEnd) {
  const auto lookups = std::make_shared<std::atomic<int>>(0);
  loop_.names().resolve_with([lookups](const std::string&, std::uint16_t) {
    ++*lookups;
    return Names::Answer{asio::error::host_not_found, {}};
  });
  for (int i = 0; i < 2000; ++i) ASSERT_NE(dial_localhost(), "");
  EXPECT_LT(*lookups, 500);
  loop_.names().resolve_with([](const std::string&, std::uint16_t port) {
    return Names::Answer{{}, {endpoint_at("127.0.0.1", port)}};
  });
  EXPECT_TRUE(run_until(loop_, [&] { return dial_localhost().empty(); }));
}

TEST_F(NamesTest, ANumericAddressNeedsNoName) {
  faults_.fail.set(0, kForever);
  bool connected = false;
  (void)loop_.wait(
      dial(loop_, {"127.0.0.1", listener_->port()}, 3000)
          .then([&](std::shared_ptr<Socket>) { connected = true; }, [](kj::Exception&&) {}),
      6000);
  EXPECT_TRUE(connected);
  EXPECT_EQ(faults_.fail.hits(), 0u);
}

}  // namespace
}  // namespace net
