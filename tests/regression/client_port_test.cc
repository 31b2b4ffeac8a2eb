// Calls of clients at a real member: waiting for changes by `events`, and repeated writes.
#include <gtest/gtest.h>

#include "base/clock.h"
#include "tests/server/running_node.h"

namespace {

using base::Code;
using server::testing::Answer;
using server::testing::Caller;

class ClientPort : public ::testing::Test {
 protected:
  /// One call of `events`.
  struct Poll {
    bool answered = false;
    Code code = Code::kOk;
    std::uint64_t revision = 0, resume = 0;
    kj::Promise<void> task = nullptr;
  };
  static constexpr std::uint64_t kPatienceMs = 40'000;

  void SetUp() override {
    ASSERT_TRUE(caller_.wait_for_status(leads));
    ASSERT_TRUE(loop_.wait(net::dial(loop_, {"127.0.0.1", node_.client_port()}, 5000)
                               .then([this](std::shared_ptr<net::Socket> socket) {
                                 poller_ = net::RpcClient::make(loop_, std::move(socket), {});
                               }),
                           kPatienceMs));
  }
  static bool leads(schema::MemberStatusMessage::Reader status) {
    return status.getReady() && status.getRole() == "leader";
  }
  std::shared_ptr<Poll> poll(std::uint32_t wait_ms) {
    auto request = poller_->bootstrap().castAs<schema::Holdfast>().eventsRequest();
    request.initWatch().initRange().setBegin(kj::StringPtr("k").asBytes());
    request.setWaitMs(wait_ms);
    auto sent = std::make_shared<Poll>();
    sent->task = request.send()
                     .then(
                         [raw = sent.get()](auto response) {
                           raw->answered = true;
                           raw->code = static_cast<Code>(response.getBatch().getCode());
                           raw->revision = response.getBatch().getRevision();
                           raw->resume = response.getBatch().getResume();
                         },
                         [](kj::Exception&&) {})
                     .eagerlyEvaluate(nullptr);
    return sent;
  }
  void pass(std::uint32_t ms) {
    loop_.wait(loop_.timer().afterDelay(ms * kj::MILLISECONDS), ms + 1000);
  }
  bool is_answered(const Poll& poll) {
    const std::uint64_t end_ms = base::boot_ms() + kPatienceMs;
    while (!poll.answered && base::boot_ms() < end_ms) pass(5);
    return poll.answered;
  }

  server::testing::TemporaryDirectory directory_;
  server::testing::RunningNode node_{server::testing::loopback_config(
      0, {server::testing::free_port()}, directory_.path() + "/data")};
  net::Loop loop_;
  Caller caller_{loop_, node_.client_port()};
  std::unique_ptr<net::RpcClient> poller_;
};

/// Before the apply thread had answered, the member did not know its revision. It said that nothing
/// had changed up to revision 0, and a client that went on from there got the whole history.
TEST_F(ClientPort, APollThatTimesOutBeforeItsWatchHasBegunFails) {
  const std::uint64_t session = caller_.open_session().session;
  ASSERT_EQ(caller_.put(session, 1, "k", "v").code, Code::kOk);
  ASSERT_EQ(caller_.fault("stall-apply", true, 60'000), Code::kOk);
  const auto early = poll(0);
  ASSERT_TRUE(is_answered(*early));
  EXPECT_EQ(early->code, Code::kUnavailable) << "revision " << early->revision;
  EXPECT_EQ(early->resume, 0u) << "the client asks again for the same";
  ASSERT_EQ(caller_.fault("stall-apply", false), Code::kOk);
  ASSERT_TRUE(caller_.wait_for_status(leads));
  const auto later = poll(0);
  ASSERT_TRUE(is_answered(*later));
  EXPECT_EQ(later->code, Code::kOk);
  EXPECT_EQ(later->revision, 2u);
}

/// The member ends all watches when it is not ready for long. A poll whose watch had not begun was
/// told that nothing had changed, instead of the reason.
TEST_F(ClientPort, APollAtAMemberThatIsNotReadyFails) {
  const std::uint64_t session = caller_.open_session().session;
  ASSERT_EQ(caller_.fault("stall-apply", true, 60'000), Code::kOk);
  const auto write = caller_.send(Caller::put_call(session, 1, "k", "v"));
  const auto waiting = poll(60'000);
  ASSERT_TRUE(is_answered(*waiting)) << "long before its time";
  EXPECT_EQ(waiting->code, Code::kUnavailable) << "revision " << waiting->revision;
  ASSERT_EQ(caller_.fault("stall-apply", false), Code::kOk);
}

/// Only the other calls had made a connection meet the faults of links to clients.
TEST_F(ClientPort, APollMeetsTheFaultsOfLinksToClients) {
  const std::vector<server::FaultParameter> clients = {{"peer", "clients"}};
  ASSERT_EQ(caller_.fault("cut-link", true, 0, clients), Code::kOk);
  const auto cut = poll(0);
  pass(500);
  EXPECT_FALSE(cut->answered);
  ASSERT_EQ(caller_.fault("cut-link", false), Code::kOk);
  ASSERT_TRUE(is_answered(*cut)) << "what was held comes";
  EXPECT_EQ(cut->code, Code::kOk);
}

TEST_F(ClientPort, ARepeatedRefusalSaysThatItIsOne) {
  const std::uint64_t session = caller_.open_session().session;
  const Caller::Fill with_unknown_lease = [session](schema::Call::Builder call) {
    auto write = call.initWrite();
    write.setSession(session);
    write.setSequence(1);
    auto put = write.initTransaction().initThen(1)[0].initPut();
    put.setKey(kj::StringPtr("k").asBytes());
    put.setLease(12345);
  };
  const Answer first = caller_.submit({with_unknown_lease})[0];
  EXPECT_EQ(first.code, Code::kLeaseNotFound) << first.detail;
  EXPECT_FALSE(first.repeated);
  const Answer again = caller_.submit({with_unknown_lease})[0];
  EXPECT_EQ(again.code, Code::kLeaseNotFound) << again.detail;
  EXPECT_TRUE(again.repeated);
}

}  // namespace
