// The playground's parts: its state, its lock and its control socket. Whole playgrounds of real
// nodes are in tests/cluster.
#include "cli/playground/state.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <thread>

#include "cli/playground/control.h"
#include "cli/playground/etcd_beside.h"

namespace client::ctl::playground {
namespace {

class Directory : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = testing::TempDir() + "playground-XXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    path_ = pattern;
  }
  void TearDown() override { std::filesystem::remove_all(path_); }
  std::string path_;
};

State some_state(const std::string& directory) {
  State state;
  state.tag = "t";
  state.token = "token";
  state.directory = directory;
  state.data = directory + "/data";
  state.server = "/bin/holdfastd";
  state.server_flags = {"--time-scale=5"};
  for (std::uint16_t i = 1; i <= 3; ++i) {
    lab::Node node;
    node.name = "n" + std::to_string(i);
    node.client_port = static_cast<std::uint16_t>(10 * i);
    node.peer_port = static_cast<std::uint16_t>(10 * i + 1);
    node.http_port = static_cast<std::uint16_t>(10 * i + 2);
    state.nodes.push_back(node);
  }
  state.nodes[1].process = {123, 456};
  state.nodes[1].last_exit = "signal 9 (Killed)";
  return state;
}

TEST_F(Directory, StateSurvivesItsFile) {
  const State state = some_state(path_);
  ASSERT_TRUE(write_file(state.state_path(), to_json(state)).is_ok());
  auto back = load(path_);
  ASSERT_TRUE(back.is_ok()) << back.status().to_string();
  EXPECT_EQ(to_json(back.value()), to_json(state));
  EXPECT_EQ(back.value().nodes[1].process, (lab::ProcessId{123, 456}));
}

TEST_F(Directory, ABrokenStateIsAnErrorNotACrash) {
  for (const char* text : {"", "{", "[]", "{\"tag\":1}", "null"}) {
    ASSERT_TRUE(write_file(path_ + "/state.json", text).is_ok());
    EXPECT_FALSE(load(path_).is_ok()) << text;
  }
}

TEST_F(Directory, OneHolderOfTheLock) {
  EXPECT_FALSE(is_locked(path_));
  {
    auto lock = Lock::take(path_);
    ASSERT_TRUE(lock.is_ok() && lock.value().has_value());
    EXPECT_TRUE(is_locked(path_));
    auto second = Lock::take(path_);
    ASSERT_TRUE(second.is_ok());
    EXPECT_FALSE(second.value().has_value());
  }
  EXPECT_FALSE(is_locked(path_));
}

/// 1, 2 and 3 are levels of kernel.yama.ptrace_scope. A kernel without Yama has no such file.
TEST(EtcdBeside, TheKernelDecidesWhoMayHangADisk) {
  const std::string user = "Name:\tx\nCapEff:\t0000000000000000\n",
                    root = "Name:\tx\nCapEff:\t000001ffffffffff\n";
  for (const char* scope : {"", "0\n"}) EXPECT_TRUE(may_hang_disks(scope, user).is_ok()) << scope;
  for (const char* scope : {"1\n", "2\n"}) {
    EXPECT_TRUE(may_hang_disks(scope, root).is_ok()) << scope;
    const std::string why = may_hang_disks(scope, user).detail();
    EXPECT_NE(why.find("sysctl kernel.yama.ptrace_scope=0"), std::string::npos) << why;
  }
  EXPECT_FALSE(may_hang_disks("3\n", root).is_ok());
}

TEST(Tag, IsOneFolderName) {
  setenv("XDG_STATE_HOME", "/state", 1);
  EXPECT_EQ(directory_of("a-b_c.1").value(), "/state/holdfast/playground/a-b_c.1");
  for (const char* tag : {"", "..", ".", "a/b", "a b", "\xff"})
    EXPECT_FALSE(directory_of(tag).is_ok()) << tag;
  unsetenv("XDG_STATE_HOME");
}

TEST_F(Directory, RequestsAreAnsweredAndRefused) {
  // The path of a state directory may be longer than the address of a socket allows.
  const std::string directory = path_ + "/" + std::string(150, 'd');
  std::filesystem::create_directories(directory);
  EXPECT_EQ(request(directory, "list").status().code(), base::Code::kUnavailable);
  auto socket = ControlSocket::listen(directory);
  ASSERT_TRUE(socket.is_ok()) << socket.status().to_string();
  std::thread server([&] {
    for (int served = 0; served < 3;) {
      const auto request = socket.value().take();
      if (!request) continue;
      ++served;
      if (request->line() == "bad")
        request->answer(base::Status(base::Code::kNoLeader, "nobody leads"));
      else
        request->answer(request->line() + "!");
    }
  });
  EXPECT_EQ(request(directory, "list").value(), "list!");
  EXPECT_EQ(request(directory, std::string(100'000, 'x')).value(), std::string(100'000, 'x') + "!");
  const auto refused = request(directory, "bad").status();
  EXPECT_EQ(refused.code(), base::Code::kNoLeader);
  EXPECT_EQ(refused.detail(), "nobody leads");
  server.join();
}

}  // namespace
}  // namespace client::ctl::playground
