// `holdfast resolve` tells the outcome of a write that ended as unknown. On real processes.
#include <gtest/gtest.h>
#include <signal.h>

#include <memory>

#include <nlohmann/json.hpp>

#include "client/client.h"
#include "net/loop.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

class Resolve : public testing::Test {
 protected:
  Resolve() : nodes_(3) {}

  client::Outcome put(const std::string& value) {
    client::Outcome outcome;
    (void)loop_->wait(client_->put("k", value).then([&outcome](client::Outcome&& told) {
      outcome = std::move(told);
    }),
                      kPatienceMs);
    return outcome;
  }
  /// Makes a put whose outcome is unknown: the followers are paused, so no majority can store it.
  /// The session exists already.
  void put_without_majority() {
    const auto leader = nodes_.leader();
    ASSERT_TRUE(leader.has_value());
    loop_ = std::make_unique<net::Loop>();
    client::Options options;
    options.endpoints = nodes_.endpoints();
    options.timeout_ms = 5000;
    options.leaderless_ms = options.timeout_ms;
    client_ = client::Client::make(*loop_, options).value();
    ASSERT_TRUE(put("before").status.is_ok());
    for (std::size_t i = 0; i < 3; ++i) {
      if (i != *leader) nodes_.signal(i, SIGSTOP);
    }
    const client::Outcome outcome = put("perhaps");
    for (std::size_t i = 0; i < 3; ++i) {
      if (i != *leader) nodes_.signal(i, SIGCONT);
    }
    ASSERT_EQ(outcome.status.applied(), base::Applied::kUnknown) << outcome.status.to_string();
    ASSERT_EQ(outcome.session, client_->session());
    session_ = std::to_string(outcome.session.value);
    sequence_ = std::to_string(outcome.sequence);
  }
  /// Asks for the outcome. Waits until the cluster serves again.
  Ended resolve(const std::string& sequence) {
    return nodes_.holdfast({"resolve", session_, sequence});
  }

  Nodes nodes_;
  std::unique_ptr<net::Loop> loop_;  // while it exists, nodes_ cannot ask members (nodes.h)
  std::unique_ptr<client::Client> client_;
  std::string session_, sequence_;
};

TEST_F(Resolve, SaysWhatBecameOfAWriteAndItStaysSo) {
  ASSERT_TRUE(nodes_.wait_ready());
  put_without_majority();
  if (HasFatalFailure()) return;
  const Ended became = resolve(sequence_);
  const Ended value = nodes_.holdfast({"get", "k", "-w", "json"});
  const auto kvs = nlohmann::json::parse(value.out).at("kvs");
  if (became.exit_code == 0) {
    EXPECT_EQ(kvs.at(0).at("value"), "cGVyaGFwcw==");
    const std::uint64_t revision = kvs.at(0).at("mod_revision");
    EXPECT_EQ(became.out, "applied at revision " + std::to_string(revision) + "\n");
  } else {
    EXPECT_EQ(became.exit_code, 3) << became.out << became.err;
    EXPECT_EQ(became.out, "never\n");
    EXPECT_EQ(kvs.at(0).at("value"), "YmVmb3Jl");
  }
  EXPECT_EQ(resolve(sequence_).out, became.out) << "a second question should get the same answer";

  // `resolve` cancels a write that was never sent. The client can then no longer use its number.
  const std::string next = std::to_string(std::stoull(sequence_) + 1);
  EXPECT_EQ(resolve(next).out, "never\n");
  EXPECT_EQ(resolve(next).out, "never\n");
  EXPECT_EQ(put("after").status.code(), base::Code::kSealed);
  EXPECT_TRUE(put("after").status.is_ok()) << "the write with the next number should succeed";
  EXPECT_EQ(resolve(sequence_).out, became.out)
      << "the outcome should still be known after later writes";
  EXPECT_EQ(resolve("999999").exit_code, 1)
      << "a number beyond the session's window should be refused";
  session_ = "999999999";
  const Ended stranger = resolve("1");
  EXPECT_EQ(stranger.exit_code, 5);
  EXPECT_EQ(stranger.out, "forgotten\n");
}

TEST_F(Resolve, TellsOfTheWriteAndNotOfItself) {
  ASSERT_TRUE(nodes_.wait_ready());
  loop_ = std::make_unique<net::Loop>();
  client::Options options;
  options.endpoints = nodes_.endpoints();
  client_ = client::Client::make(*loop_, options).value();
  ASSERT_TRUE(put(std::string(100'000, 'v')).status.is_ok());
  const auto expect = [&](kv::Transaction transaction, int exit_code, const std::string& text) {
    (void)loop_->wait(client_->write(std::move(transaction)).then([this](client::Outcome&& told) {
      session_ = std::to_string(told.session.value);
      sequence_ = std::to_string(told.sequence);
    }),
                      kPatienceMs);
    const Ended became = resolve(sequence_);
    EXPECT_EQ(became.exit_code, exit_code) << became.out << became.err;
    EXPECT_NE((became.out + became.err).find(text), std::string::npos) << became.out << became.err;
  };
  const kv::Compare fails{.key = "k", .target = kv::CompareTarget::kExistence, .number = 0};
  const kv::Operation writes = kv::PutOperation{"other", "v"};
  const kv::Operation finds_nothing = kv::DeleteOperation{{"missing", ""}};
  const kv::Operation reads_much = kv::RangeOperation{.range = {"k", ""}};
  expect({.compares = {fails}, .then = {writes}}, 3, "nothing was written");
  expect({.compares = {fails}, .otherwise = {finds_nothing}}, 3, "nothing was written");
  expect({.compares = {fails}, .otherwise = {writes}}, 0, "else branch wrote");
  expect({.compares = {fails}, .otherwise = {kv::Transaction{.then = {writes}}}}, 0, "else branch");
  expect({.compares = {fails}, .otherwise = {reads_much, writes}}, 5, "too large to keep");
  expect({.then = {reads_much, writes}}, 0, "applied at revision");
  expect({.then = {kv::PutOperation{"other", "v", false, base::LeaseId(7)}}}, 3, "no such lease");

  for (std::size_t i = 0; i < 3; ++i) nodes_.signal(i, SIGKILL);
  const Ended silent = nodes_.holdfast({"--timeout", "300ms", "resolve", session_, sequence_});
  EXPECT_EQ(silent.exit_code, 5) << silent.err;
  EXPECT_NE(silent.err.find("ask again"), std::string::npos) << silent.err;
  EXPECT_EQ(silent.err.find("safe to try"), std::string::npos) << silent.err;
}

}  // namespace
}  // namespace cluster
