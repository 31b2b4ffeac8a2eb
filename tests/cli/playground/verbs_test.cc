// The commands of `holdfast playground`, up to what the supervisor is asked for.
#include "cli/playground/playground.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <thread>

#include "cli/playground/control.h"
#include "tests/cli/parse.h"

namespace client::ctl::playground {
namespace {

using Line = std::vector<const char*>;

Parsed parse_playground(Line words) {
  words.insert(words.begin(), "playground");
  return parse(std::move(words), {add_playground});
}

TEST(PlaygroundVerbs, UsageErrorsExitWith2) {
  for (const Line& words : std::vector<Line>{{},
                                             {"up", "--nodes", "4"},
                                             {"up", "--wait", "soon"},
                                             {"kill"},
                                             {"cut", "n1"},
                                             {"run"},
                                             {"dance"}}) {
    const Parsed parsed = parse_playground(words);
    EXPECT_EQ(parsed.verb, nullptr);
    EXPECT_EQ(parsed.exit_code, kExitUsage) << parsed.text;
  }
  const Parsed up = parse_playground({"up", "--nodes", "5", "--tag", "t", "--detach",
                                      "--server-flag=--time-scale=5", "--port-base", "20000"});
  EXPECT_NE(up.verb, nullptr) << up.text;
  const Parsed thread = parse_playground({"stall", "n1", "--thread", "disk"});
  EXPECT_EQ(thread.exit_code, kExitUsage);
  EXPECT_NE(thread.text.find("loop (default), log or apply"), std::string::npos) << thread.text;
}

TEST(PlaygroundVerbs, AnUpThatCannotBeginLeavesNothing) {
  std::string root = testing::TempDir() + "up-XXXXXX";
  ASSERT_NE(mkdtemp(root.data()), nullptr);
  setenv("XDG_STATE_HOME", root.c_str(), 1);
  const Parsed up = parse_playground({"up", "--tag", "t", "--beside", "/nowhere/etcd"});
  ASSERT_NE(up.verb, nullptr) << up.text;
  EXPECT_NE(up.verb->run(up.global), kExitOk);
  EXPECT_FALSE(std::filesystem::exists(directory_of("t").value()));
  unsetenv("XDG_STATE_HOME");
  std::filesystem::remove_all(root);
}

/// A supervisor that only writes down its orders.
class Orders : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = testing::TempDir() + "orders-XXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    root_ = pattern;
    setenv("XDG_STATE_HOME", root_.c_str(), 1);
    state_.tag = "t";
    state_.directory = directory_of("t").value();
    std::filesystem::create_directories(state_.directory);
    thread_ = std::thread([this] { serve(); });
    while (!listens_) std::this_thread::yield();
  }
  void TearDown() override {
    ends_ = true;
    if (thread_.joinable()) thread_.join();
    unsetenv("XDG_STATE_HOME");
    std::filesystem::remove_all(root_);
  }

  /// Runs a command and returns the order that the supervisor got.
  std::string order_of(Line words) {
    words.insert(words.end(), {"--tag", "t"});
    const Parsed parsed = parse_playground(words);
    if (parsed.verb == nullptr) return parsed.text;
    order_.clear();
    testing::internal::CaptureStdout();
    const int exit_code = parsed.verb->run(parsed.global);
    EXPECT_EQ(testing::internal::GetCapturedStdout(), "done\n");
    EXPECT_EQ(exit_code, kExitOk);
    return order_;
  }

 private:
  void serve() {
    const auto socket = ControlSocket::listen(state_.directory);
    listens_ = true;
    while (!ends_) {
      const auto request = socket.value().take();
      if (!request) continue;
      const bool lists = request->line() == "list";
      if (!lists) order_ = request->line();
      std::string json = to_json(state_);
      std::erase(json, '\n');
      request->answer(lists ? json : "done");
    }
  }

  std::string root_;
  State state_;
  std::string order_;  // written before the answer, and read after it
  std::atomic<bool> listens_ = false, ends_ = false;
  std::thread thread_;
};

/// The command line passes the words of an act to the lab unchanged.
TEST_F(Orders, EveryActOfTheLabIsACommand) {
  EXPECT_EQ(order_of({"kill-all"}), "kill-all");
  EXPECT_EQ(order_of({"hang-disk", "leader"}), "hang-disk leader");
  EXPECT_EQ(order_of({"slow-link", "n1", "n2", "--one-way", "--delay", "1s"}),
            "slow-link n1 n2 --one-way --delay 1s");
  EXPECT_EQ(order_of({"skew-clock", "n1", "--by", "-1h"}), "skew-clock n1 --by -1h");
  EXPECT_EQ(order_of({"fault", "n1", "narrow-link", "peer=all", "rate=10kB/s"}),
            "fault n1 narrow-link peer=all rate=10kB/s");
  EXPECT_EQ(order_of({"heal"}), "heal");
}

}  // namespace
}  // namespace client::ctl::playground
