// The playground's supervisor with shell scripts in place of holdfastd. The tests check which nodes
// it restarts, which ones stay down, and that no process is left behind.
#include "cli/playground/supervisor.h"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <thread>

namespace client::ctl::playground {
namespace {

class SupervisorTest : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = testing::TempDir() + "supervisor-XXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    root_ = pattern;
    state_.tag = "t";
    state_.token = "token";
    state_.directory = root_ + "/t";
    state_.data = state_.directory + "/data";
    state_.nodes.resize(2);
    state_.nodes[0].name = "n1";
    state_.nodes[1].name = "n2";
    std::filesystem::create_directories(state_.data + "/logs");
  }
  void TearDown() override {
    if (supervisor_) {
      lab::send_signal(supervisor_, SIGKILL);
      waitpid(supervisor_.pid, nullptr, 0);
    }
    std::filesystem::remove_all(root_);
  }

  /// Starts the supervisor. Its nodes run this shell script.
  void start(const std::string& script) {
    state_.server = root_ + "/node";
    std::ofstream(state_.server) << "#!/bin/sh\n" << script << "\n";
    std::filesystem::permissions(state_.server, std::filesystem::perms::owner_all);
    ASSERT_TRUE(write_file(state_.state_path(), to_json(state_)).is_ok());
    auto lock = Lock::take(state_.directory);
    ASSERT_TRUE(lock.is_ok() && lock.value().has_value());
    lock.value()->inherit();
    auto supervisor = lab::spawn({{lab::self_path(), kSuperviseVerb, state_.directory,
                                   std::to_string(lock.value()->descriptor())},
                                  root_ + "/supervisor.log",
                                  true,
                                  false});
    ASSERT_TRUE(supervisor.is_ok());
    supervisor_ = supervisor.value();
    ASSERT_TRUE(until([&] { return ask("list").is_ok(); }));
  }

  static bool until(const std::function<bool()>& holds) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!holds()) {
      if (std::chrono::steady_clock::now() > end) return false;
      usleep(5000);
    }
    return true;
  }
  lab::Node node(std::size_t i) {
    auto answer = request(state_.directory, "list");
    if (!answer.is_ok()) return {};
    auto state = from_json(answer.value());
    return state.is_ok() ? state.value().nodes.at(i) : lab::Node{};
  }
  base::Status ask(const std::string& line) {
    return request(state_.directory, line, kOrderSeconds).status();
  }

  std::string root_;
  State state_;
  lab::ProcessId supervisor_;
};

constexpr char kSleeps[] = "exec sleep 1000";

TEST_F(SupervisorTest, RestartsWhatEndedItselfAndNotWhatWasKilled) {
  start(kSleeps);
  ASSERT_TRUE(ask("kill n1").is_ok());
  ASSERT_TRUE(until([&] { return node(0).state == "down"; }));
  EXPECT_EQ(node(0).last_exit, "signal 9 (Killed)");

  const lab::ProcessId before = node(1).process;
  ASSERT_TRUE(lab::send_signal(before, SIGKILL));  // as the kernel does when memory runs out
  ASSERT_TRUE(until([&] { return node(1).process && node(1).process != before; }));
  EXPECT_EQ(node(1).restarts, 1u);
  EXPECT_EQ(node(0).state, "down")
      << "a node that the user killed should stay down until `restart`";
  EXPECT_EQ(node(0).restarts, 0u);

  ASSERT_TRUE(ask("restart n1").is_ok());
  ASSERT_TRUE(until([&] { return lab::is_alive(node(0).process); }));
}

TEST_F(SupervisorTest, StopPauseResumeRestart) {
  start(kSleeps);
  const lab::ProcessId first = node(0).process;
  const auto kernel_state = [&] {
    std::ifstream file("/proc/" + std::to_string(first.pid) + "/stat");
    std::string pid, name, state;
    file >> pid >> name >> state;
    return state;
  };
  ASSERT_TRUE(ask("pause n1").is_ok());
  EXPECT_TRUE(until([&] { return kernel_state() == "T"; }));
  EXPECT_EQ(node(0).state, "paused");
  ASSERT_TRUE(ask("resume n1").is_ok());
  EXPECT_TRUE(until([&] { return kernel_state() == "S"; }));
  ASSERT_TRUE(ask("pause n1").is_ok());
  ASSERT_TRUE(ask("stop n1").is_ok()) << "`stop` should work for a paused node";
  ASSERT_TRUE(until([&] { return node(0).state == "down"; }));
  EXPECT_FALSE(lab::is_alive(first));
  EXPECT_FALSE(ask("pause n1").is_ok());
  EXPECT_FALSE(ask("pause n9").is_ok());
  EXPECT_FALSE(ask("dance n2").is_ok());

  const lab::ProcessId second = node(1).process;
  ASSERT_TRUE(ask("restart n2").is_ok());
  ASSERT_TRUE(until([&] { return node(1).process && node(1).process != second; }));
  EXPECT_EQ(node(1).restarts, 0u) << "a restart that the user asked for is no crash";
}

/// The node runs a busy loop, so its CPU time shows how much it was given.
TEST_F(SupervisorTest, AStarvedNodeGetsItsShareUntilItIsResumed) {
  start("while :; do :; done");
  const auto ticks = [&] {
    std::ifstream file("/proc/" + std::to_string(node(0).process.pid) + "/stat");
    std::string word;
    std::uint64_t user = 0, system = 0;
    for (int i = 0; i < 13; ++i) file >> word;
    file >> user >> system;
    return user + system;  // in ticks of 10 ms
  };
  ASSERT_TRUE(ask("starve n1 --share 10").is_ok());
  EXPECT_EQ(node(0).state, "starved");
  const std::uint64_t before = ticks();
  std::this_thread::sleep_for(std::chrono::seconds(2));
  EXPECT_LE(ticks() - before, 60u) << "the node got far more than a tenth of the two seconds";
  ASSERT_TRUE(ask("resume n1").is_ok());
  EXPECT_EQ(node(0).state, "running");
  const std::uint64_t resumed = ticks();
  EXPECT_TRUE(until([&] { return ticks() > resumed + 20; }));
  ASSERT_TRUE(ask("starve n1").is_ok());
  ASSERT_TRUE(ask("stop n1").is_ok()) << "`stop` should work for a starved node";
  ASSERT_TRUE(until([&] { return node(0).state == "down"; }));
}

/// The words are: action, node, incarnation, revision of the intent.
TEST_F(SupervisorTest, ThePowerSupplyObeysOnlyIntentsAgainstTheLifeThatRuns) {
  start(kSleeps);
  const auto code = [&](const std::string& words) { return ask("power " + words).code(); };
  EXPECT_EQ(code("off n1 5 6"), base::Code::kInvalidArgument) << "n1 has not said that it is on";
  ASSERT_EQ(code("on n1 5 0"), base::Code::kOk);
  EXPECT_EQ(code("is-off n1 5 6"), base::Code::kUnavailable);
  EXPECT_EQ(code("off n1 2 4"), base::Code::kFenced) << "the intent is against an earlier life";
  ASSERT_TRUE(ask("restart n1").is_ok());
  EXPECT_EQ(code("off n1 5 6"), base::Code::kFenced) << "n1 was started again";
  EXPECT_EQ(code("is-off n1 5 6"), base::Code::kOk) << "the life that was meant has ended";
  EXPECT_EQ(node(0).state, "running");

  ASSERT_EQ(code("on n1 7 0"), base::Code::kOk);
  EXPECT_EQ(code("off n1 7 8"), base::Code::kOk);
  EXPECT_EQ(node(0).state, "down") << "it should be off, and stay off";
  EXPECT_EQ(code("is-off n1 7 8"), base::Code::kOk);
  EXPECT_EQ(code("off n1 7 8"), base::Code::kOk) << "the second try of the same intent";
  EXPECT_EQ(ask("restart broken").code(), base::Code::kOk)
      << "whoever was turned off should count as broken, also on the page";
  EXPECT_EQ(node(0).state, "running");
  for (const char* words : {"", "off", "off n1", "off n9 1 2", "explode n1 1 2", "off n1 x y"})
    EXPECT_EQ(code(words), base::Code::kInvalidArgument) << words;
}

TEST_F(SupervisorTest, ACrashLoopIsSlowedDown) {
  const auto start_time = std::chrono::steady_clock::now();
  start("sleep 0.01; exit 3");
  ASSERT_TRUE(until([&] { return node(0).restarts >= 4; }));
  // The pauses before the restarts are 0, 200 and 400 ms.
  EXPECT_GE(std::chrono::steady_clock::now() - start_time, std::chrono::milliseconds(500));
  EXPECT_EQ(node(0).last_exit, "exit code 3");
}

TEST_F(SupervisorTest, DownTakesEverythingEvenWhatIgnoresSigterm) {
  start("trap '' TERM; while true; do sleep 1; done");
  const lab::ProcessId first = node(0).process, second = node(1).process;
  ASSERT_TRUE(ask("down").is_ok());
  ASSERT_TRUE(until([&] { return !lab::is_alive(supervisor_); }));
  EXPECT_FALSE(lab::is_alive(first));
  EXPECT_FALSE(lab::is_alive(second));
  EXPECT_FALSE(std::filesystem::exists(state_.directory)) << "`down` should remove temporary data";
}

TEST_F(SupervisorTest, KeepsDataWhenAskedTo) {
  state_.keep_data = true;
  start(kSleeps);
  ASSERT_TRUE(ask("down").is_ok());
  ASSERT_TRUE(until([&] { return !lab::is_alive(supervisor_); }));
  EXPECT_TRUE(std::filesystem::exists(state_.data + "/logs/n1.log"));
  EXPECT_FALSE(std::filesystem::exists(state_.state_path()));
}

TEST_F(SupervisorTest, NoNodeOutlivesASupervisorThatIsKilled) {
  start(kSleeps);
  const lab::ProcessId first = node(0).process, second = node(1).process;
  // A child asks the kernel to kill it when its parent dies, and then runs its program. Until it
  // runs the program, it may not have asked yet.
  const auto runs_its_program = [](const lab::ProcessId& process) {
    std::ifstream comm("/proc/" + std::to_string(process.pid) + "/comm");
    std::string name;
    return std::getline(comm, name) && name == "sleep";
  };
  ASSERT_TRUE(until([&] { return runs_its_program(first) && runs_its_program(second); }));
  ASSERT_TRUE(ask("pause n2").is_ok())
      << "this test needs a paused node, which must not outlive the supervisor either";
  ASSERT_TRUE(lab::send_signal(supervisor_, SIGKILL));
  EXPECT_TRUE(until([&] { return !lab::is_alive(first) && !lab::is_alive(second); }));
  EXPECT_FALSE(is_locked(state_.directory)) << "a node still holds the lock of the state directory";
}

}  // namespace
}  // namespace client::ctl::playground

/// The tests start the supervisor and its nodes through this binary, as the playground does through
/// `holdfast`.
int main(int argc, char** argv) {
  using namespace client::ctl::playground;
  const std::string verb = argc > 1 ? argv[1] : "";
  if (verb == lab::kChildVerb) return lab::run_child(argc, argv);
  if (verb == kSuperviseVerb) return run_supervisor(argc, argv);
  testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
