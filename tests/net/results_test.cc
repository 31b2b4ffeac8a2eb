// The reply to a heartbeat as the result of its call. Member 1 is real, and the test plays
// member 2.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "net/peer/codec.h"
#include "net/peer/identify.h"
#include "net/peer/links.h"
#include "tests/net/echo.h"

namespace net::peer {
namespace {

class Results : public testing::Test {
 protected:
  static constexpr base::ClusterId kCluster{77};
  static constexpr base::MemberId kReal{1}, kPlayed{2};
  static constexpr raft::ProcessId kProcess{base::Incarnation(9), 1};

  /// Answers each exchange with result_.
  class Played final : public schema::Peer::Server {
   public:
    explicit Played(Results& test) : test_(test) {}
    kj::Promise<void> identify(IdentifyContext context) override {
      context.getResults().setCluster(kCluster.value);
      context.getResults().setMember(kPlayed.value);
      context.getResults().setProtocol(test_.protocol_);
      write_process(kProcess, false, context.getResults().initCallee());
      return kj::READY_NOW;
    }
    kj::Promise<void> receiving(ReceivingContext) override { return kj::READY_NOW; }
    kj::Promise<void> deliver(DeliverContext /*context*/) override {
      test_.takes_reply_.push_back(false);
      return kj::READY_NOW;
    }
    kj::Promise<void> exchange(ExchangeContext context) override {
      test_.takes_reply_.push_back(true);
      if (test_.cuts_)
        test_.faults_.set(LinkFault::kCut, kPlayed, Direction::kIn, 1, base::FaultSwitch::kForever);
      auto reply = context.getResults().initReply();
      encode(test_.result_, test_.cluster_, reply);
      if (test_.damages_) reply.setTerm(99);
      return kj::READY_NOW;
    }

   private:
    Results& test_;
  };

  void SetUp() override {
    listener_ =
        Listener::listen(loop_, {"127.0.0.1", 0}, 100, [this](std::shared_ptr<Socket> socket) {
          served_.push_back(
              serve_rpc(loop_, std::move(socket), kj::heap<Played>(*this), {.reads_packed = true}));
        }).value();
    LinksOptions options;
    options.cluster = kCluster;
    options.self = kReal;
    options.listen = {"127.0.0.1", 0};
    options.peers = {{kPlayed, {"127.0.0.1", listener_->port()}}};
    options.silent_ms = kPatienceMs;
    options.faults = &faults_;
    links_ = Links::start(loop_, options,
                          {.message =
                               [this](const raft::Message& got) {
                                 if (!std::holds_alternative<raft::Heartbeat>(got.body))
                                   return void(++replies_);
                                 links_->send(message(kReal, kPlayed, raft::HeartbeatReply{}));
                               },
                           .rows = [this](base::MemberId, const std::string&) { beat(); },
                           .link_up = [this](base::MemberId) { is_up_ = true; },
                           .link_down = [this](base::MemberId) { is_up_ = false; }})
                 .value();
    ASSERT_TRUE(run_until(loop_, [this] { return is_up_; }));
    dial_as(kProcess);
  }
  ~Results() noexcept override {}  // NOLINT(modernize-use-equals-default): KJ's may throw

  static raft::Message message(base::MemberId from, base::MemberId to, raft::MessageBody body) {
    raft::Message made;
    made.from = from;
    made.to = to;
    made.body = std::move(body);
    return made;
  }
  schema::Peer::Client real() { return caller_->bootstrap().castAs<schema::Peer>(); }
  void dial_as(const raft::ProcessId& process) {
    caller_ = connect(loop_, {"127.0.0.1", links_->port()});
    auto request = real().presentRequest();
    request.setCluster(kCluster.value);
    request.setFrom(kPlayed.value);
    write_process(process, false, request.initCaller());
    EXPECT_TRUE(loop_.wait(request.send().ignoreResult(), kPatienceMs));
  }
  capnp::RemotePromise<schema::Peer::ExchangeResults> heartbeat() {
    auto request = real().exchangeRequest();
    encode(message(kPlayed, kReal, raft::Heartbeat{}), kCluster, request.initEnvelope());
    return request.send();
  }
  bool gets_a_result() {
    bool got = false;
    EXPECT_TRUE(loop_.wait(heartbeat().then([&](auto&& result) {
      got = decode(result.getReply(), kCluster, kPlayed).is_ok();
    }),
                           kPatienceMs));
    return got;
  }
  void beat() { links_->send(message(kReal, kPlayed, raft::Heartbeat{})); }
  /// Sends health reports, each of which the real member follows with a heartbeat.
  bool report_until(const std::function<bool()>& condition) {
    return run_until(loop_, [&] {
      if (condition()) return true;
      auto request = real().observeRequest();
      request.setCluster(kCluster.value);
      request.setFrom(kPlayed.value);
      request.setTo(kReal.value);
      request.setChecksum(rows_checksum(""));
      loop_.wait(request.send().ignoreResult(), kPatienceMs);
      return false;
    });
  }
  void expect_refusal() {
    EXPECT_TRUE(report_until([this] {
      return replies_ + links_->counters(kPlayed).refused + links_->refused_from_strangers() > 0;
    }));
    EXPECT_EQ(replies_, 0u);
  }

  Loop loop_;
  LinkFaults faults_;
  raft::Message result_ = message(kPlayed, kReal, raft::HeartbeatReply{});
  base::ClusterId cluster_ = kCluster;
  std::uint32_t protocol_ = kProtocol;
  bool damages_ = false, cuts_ = false, is_up_ = false;
  std::vector<bool> takes_reply_;  // of each call that the played member got
  std::uint64_t replies_ = 0;      // that the real member has taken
  std::vector<kj::Promise<void>> served_;
  std::unique_ptr<Listener> listener_;
  std::unique_ptr<Links> links_;
  std::unique_ptr<RpcClient> caller_;
};

TEST_F(Results, GoOnlyToACallerThatTakesThem) {
  EXPECT_TRUE(gets_a_result());
  auto request = real().deliverRequest();
  encode(message(kPlayed, kReal, raft::Heartbeat{}), kCluster, request.initEnvelope());
  EXPECT_TRUE(loop_.wait(request.send().ignoreResult(), kPatienceMs));
  EXPECT_TRUE(run_until(loop_, [&] { return takes_reply_.size() == 1; })) << "it comes as a call";
  EXPECT_EQ(links_->counters(kPlayed).sent, 2u);
}

TEST_F(Results, GoOnlyToTheProcessThatACallWouldReach) {
  for (const raft::ProcessId other :
       {raft::ProcessId{base::Incarnation(8), 1}, raft::ProcessId{kProcess.incarnation, 2}}) {
    bool got = false;
    // A copy is cut off at any moment.
    (void)kj::runCatchingExceptions([&] {
      dial_as(other);
      got = gets_a_result();
    });
    EXPECT_FALSE(got);
  }
}

TEST_F(Results, DoNotGoToAPeerThatCannotBeDialled) {
  listener_.reset();
  served_.clear();
  ASSERT_TRUE(run_until(loop_, [&] { return !is_up_; }));
  EXPECT_FALSE(gets_a_result());
}

TEST_F(Results, EndWhenTheCallsOfThePeerDo) {
  ASSERT_TRUE(report_until([&] { return replies_ > 0; }));
  ASSERT_TRUE(run_until(loop_, [&] {
    beat();
    return std::ranges::count(takes_reply_, false) > 10;
  }));
  EXPECT_LE(replies_, std::ranges::count(takes_reply_, true));
}

TEST_F(Results, APeerThatWasRolledBackTooFarIsRefusedAndNotHeard) {
  protocol_ = 0;
  served_.clear();
  ASSERT_TRUE(run_until(loop_, [&] {
    return std::ranges::count(links_->reach(kPlayed).failures, kTooOld, &DialFailure::reason) > 0;
  }));
  EXPECT_FALSE(is_up_);
  const auto deliver_reply = [&] {
    auto request = real().deliverRequest();
    encode(result_, kCluster, request.initEnvelope());
    EXPECT_TRUE(loop_.wait(request.send().ignoreResult(), kPatienceMs));
  };
  deliver_reply();
  EXPECT_EQ(replies_, 0u);
  protocol_ = kProtocol;
  ASSERT_TRUE(run_until(loop_, [&] { return is_up_; }));
  deliver_reply();
  EXPECT_EQ(replies_, 1u);
}

TEST_F(Results, InTheNameOfAnotherMemberAreRefused) {
  result_.from = base::MemberId(3);
  expect_refusal();
}

TEST_F(Results, ForAnotherMemberAreRefused) {
  result_.to = base::MemberId(3);
  expect_refusal();
}

TEST_F(Results, OfAnotherClusterAreRefused) {
  cluster_ = base::ClusterId(78);
  expect_refusal();
}

TEST_F(Results, ThatAreDamagedAreRefused) {
  damages_ = true;
  expect_refusal();
}

TEST_F(Results, DoNotPassAnInjectedCut) {
  cuts_ = true;
  std::vector<kj::Promise<void>> calls;
  ASSERT_TRUE(run_until(loop_, [&] {
    if (!faults_.any()) calls.push_back(heartbeat().ignoreResult());
    beat();
    return faults_.any() && takes_reply_.size() > 10;
  }));
  EXPECT_EQ(replies_, 0u);
}

}  // namespace
}  // namespace net::peer
