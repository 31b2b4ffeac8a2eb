// Work that waits in a member's pipeline is bounded, and its places come free again.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "schema/codec.h"
#include "tests/server/running_node.h"

namespace server {
namespace {

class PipelineLimits : public ::testing::Test {
 protected:
  using Code = base::Code;
  static constexpr std::uint32_t kPatienceMs = 60'000;

  void SetUp() override {
    ASSERT_TRUE(caller_.wait_for_status([](auto status) { return status.getReady(); }));
    session_ = caller_.open_session().session;
  }
  testing::Answer put(const std::string& value) {
    return caller_.put(session_, ++sequence_, "k", value, kPatienceMs);
  }

  net::Loop loop_;
  testing::TemporaryDirectory directory_;
  testing::RunningNode node_{
      testing::loopback_config(0, {testing::free_port()}, directory_.path())};
  testing::Caller caller_{loop_, node_.client_port()};
  std::uint64_t session_ = 0, sequence_ = 0;
};

TEST_F(PipelineLimits, LongReadsOfSingleKeysAreLimited) {
  const base::Revision past(put(std::string(1'500'000, 'v')).revision);
  ASSERT_EQ(put("new").code, Code::kOk);
  kv::Transaction transaction;
  transaction.then.assign(
      128, kv::RangeOperation{.range = {"k", ""}, .keys_only = true, .revision = past});
  const testing::Caller::Fill read = [&](schema::Call::Builder call) {
    schema::write(transaction, call.initRead().initTransaction());
  };
  bool refused = false;
  for (int round = 0; round < 10 && !refused; ++round) {
    refused = std::ranges::any_of(caller_.submit({380, read}, kPatienceMs), [](const auto& each) {
      return each.code == Code::kOverloaded && each.detail.starts_with("too many long reads");
    });
  }
  EXPECT_TRUE(refused);
  EXPECT_EQ(caller_.submit({read}, kPatienceMs).at(0).code, Code::kOk);
}

/// A token names the entry that made it. A member that lacks the entry asks the cluster.
TEST_F(PipelineLimits, InventedTokensDoNotWaitForTheirEntry) {
  constexpr int kTokens = 1200, kAhead = 1'000'000;
  const std::string token = "invented." + std::to_string(put("v").applied + kAhead);
  std::map<Code, int> answers;
  kj::Vector<kj::Promise<void>> asked;
  auto member = caller_.member();
  for (int i = 0; i < kTokens; ++i) {
    auto request = member.identifyRequest();
    request.setToken(token);
    asked.add(
        request.send().then([&](auto&& reply) { ++answers[static_cast<Code>(reply.getCode())]; }));
  }
  ASSERT_TRUE(loop_.wait(kj::joinPromises(asked.releaseAsArray()), kPatienceMs));
  EXPECT_EQ(answers[Code::kUnauthenticated], kTokens);
}

}  // namespace
}  // namespace server
