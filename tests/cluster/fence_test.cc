// `holdfast fence` on real processes. Members of a playground share a disk. The one that has it
// hangs, and another one may use the disk only after the first one was killed. Whatever goes wrong
// on the way, no other member may be killed.
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>

#include "cli/command/child.h"
#include "tests/cluster/playground.h"

namespace cluster {
namespace {

using client::ctl::Child;

/// One run of `holdfast fence`. Its pid is that of the program itself, so it can be paused.
struct Contender {
  Child child;
  std::string log_path;
  std::string log() const { return read_file(log_path); }
  bool says(const std::string& text) const { return log().find(text) != std::string::npos; }
  /// Waits for its end. -1: it did not end.
  int exit_code() {
    (void)wait_until([&] { return child.poll() >= 0; });
    return child.poll();
  }
};

class FenceTest : public testing::Test {
 protected:
  void SetUp() override {
    const Ended up = playground_.up(3);
    ASSERT_EQ(up.exit_code, 0) << up.err;
    processes_ = playground_.processes();
    ASSERT_EQ(processes_.size(), 4u);
  }
  /// A member that hangs would hold up the end of the playground.
  void TearDown() override { (void)playground_.act({"heal"}); }

  std::unique_ptr<Contender> start(const std::string& words) {
    auto contender = std::make_unique<Contender>();
    contender->log_path = file("log-" + std::to_string(++contenders_));
    const std::string line = "eval \"$($HOLDFAST playground env --tag fence)\"; exec $HOLDFAST " +
                             words + " >>" + contender->log_path + " 2>&1";
    const base::Status started = contender->child.start(
        {"/bin/sh", "-c", line}, {{"XDG_STATE_HOME", playground_.state_home()},
                                  {"HOLDFAST", holdfast_path()},
                                  {"DIR", scratch_.path()}});
    EXPECT_TRUE(started.is_ok()) << started.to_string();
    return contender;
  }
  /// As a person does it: the member uses the disk until it hangs.
  std::unique_ptr<Contender> share(const std::string& member) {
    return start("playground share " + member + " --tag fence");
  }
  /// Here the shell commands `off` stand in the place of the device's own `off`. The program that
  /// needs the disk makes the file `used`, and then does `work`.
  std::unique_ptr<Contender> contend(
      const std::string& member, const std::string& off, const std::string& timeout = "60s",
      const std::string& work = "while [ -e $DIR/used ]; do sleep 0.1; done") {
    const std::string device = file("device-" + member);
    std::ofstream(device) << "#!/bin/sh\n"
                             "power() { $HOLDFAST playground power --tag fence \"$1\"; }\n"
                             "case $1 in off)\n"
                          << off << "\n;; *) power $1 ;; esac\n";
    std::filesystem::permissions(device, std::filesystem::perms::owner_all);
    return start("fence shared-disk --ttl 2s --device-timeout " + timeout + " --machine " + member +
                 " --device " + device + " -- sh -c 'echo " + member + " > $DIR/used; " + work +
                 "'");
  }

  std::string file(const std::string& name) const { return scratch_.path() + "/" + name; }
  bool lives(int member) const {
    return lab::is_alive(processes_[static_cast<std::size_t>(member - 1)]);
  }
  /// Everything that was written down about the disk, the oldest first, such as "uses n1, off n1".
  std::string steps() const {
    std::istringstream lines(playground_.shell("holdfast history shared-disk/fence").out);
    std::string steps;
    for (std::string line; std::getline(lines, line);) {
      if (line.find('{') == std::string::npos) continue;  // a test has deleted the key
      const auto record = nlohmann::json::parse(line.substr(line.find('{')), nullptr, false);
      if (!record.is_object()) return "no record: " + line;
      steps = record.value("state", "") + " " + record.value("machine", "") +
              (steps.empty() ? "" : ", ") + steps;
    }
    return steps;
  }

  const Playground playground_{"fence"};
  const Scratch scratch_;
  std::vector<lab::ProcessId> processes_;
  int contenders_ = 0;
};

TEST_F(FenceTest, WhoHangsIsKilledBeforeTheNextOneBeginsAndTheyDoNotTakeTurns) {
  auto first = share("n1");
  ASSERT_TRUE(wait_until([&] { return first->says("n1 uses 'shared-disk' now"); })) << first->log();
  auto second = share("n2");
  ASSERT_EQ(playground_.act({"pause", "n1"}).exit_code, 0);
  ASSERT_TRUE(wait_until([&] { return second->says("n2 uses 'shared-disk' now"); }))
      << second->log();
  EXPECT_EQ(first->exit_code(), 1) << "who has lost the disk should say so: " << first->log();
  EXPECT_FALSE(lives(1)) << "n2 uses the disk although n1 may still write to it";
  EXPECT_TRUE(lives(2) && lives(3)) << "a healthy member was killed";
  EXPECT_EQ(steps(), "uses n1, intent n1, off n1, uses n2");

  // n1 comes back, and n2 hangs. It is too early to turn off another machine.
  ASSERT_EQ(playground_.act({"restart", "n1"}).exit_code, 0);
  auto third = share("n1");
  ASSERT_TRUE(wait_until([&] { return third->says("device on n1: yes"); })) << third->log();
  ASSERT_EQ(playground_.act({"pause", "n2"}).exit_code, 0);
  ASSERT_TRUE(wait_until([&] { return third->says("waiting until shared-disk/fence/pause ends"); }))
      << third->log();
  EXPECT_TRUE(lives(2)) << "two machines turned each other off";
  EXPECT_FALSE(third->says("uses"));

  // n2 comes back by itself, so nobody has to turn it off.
  ASSERT_EQ(playground_.act({"resume", "n2"}).exit_code, 0);
  EXPECT_EQ(second->exit_code(), 1);
  auto fourth = share("n2");
  EXPECT_TRUE(wait_until([&] { return third->says("n1 uses 'shared-disk' now"); })) << third->log();
  EXPECT_TRUE(lives(2)) << "a machine that had come back was turned off";

  // Who gives the disk back stays on.
  third->child.signal(SIGINT);
  EXPECT_EQ(third->exit_code(), 0) << third->log();
  EXPECT_TRUE(wait_until([&] { return fourth->says("n2 uses 'shared-disk' now"); }))
      << fourth->log();
  EXPECT_FALSE(fourth->says("device off")) << fourth->log();
}

TEST_F(FenceTest, ADeviceThatHangsFailsOrLiesTurnsNobodyOffAndNobodyUsesTheDisk) {
  const std::map<std::string, std::string> devices = {
      {"hangs", "sleep 600 & echo $! > $DIR/pid; wait"}, {"fails", "exit 1"}, {"lies", "exit 0"}};
  for (const auto& [what, off] : devices) {
    SCOPED_TRACE("the device " + what);
    auto first = share("n1");
    ASSERT_TRUE(wait_until([&] { return first->says("n1 uses 'shared-disk' now"); }))
        << first->log();
    ASSERT_EQ(playground_.act({"pause", "n1"}).exit_code, 0);
    auto second = contend("n2", off, "3s");
    EXPECT_EQ(second->exit_code(), 1) << second->log();
    EXPECT_TRUE(second->says("n1 may still run, so nobody may use 'shared-disk'")) << second->log();
    EXPECT_FALSE(std::filesystem::exists(file("used"))) << "n2 used the disk beside n1";
    EXPECT_TRUE(lives(1) && lives(2) && lives(3)) << "something was killed";
    EXPECT_TRUE(steps().ends_with("intent n1, failed n1")) << steps();
    // The next device begins anew, as if a person had looked at n1.
    ASSERT_EQ(playground_.act({"resume", "n1"}).exit_code, 0);
    EXPECT_EQ(first->exit_code(), 1);
    ASSERT_EQ(playground_.shell("holdfast del shared-disk/fence --prefix").exit_code, 0);
  }
  const int hung = std::atoi(read_file(file("pid")).c_str());
  ASSERT_GT(hung, 0);
  EXPECT_FALSE(lab::find_process(hung).has_value()) << "what the hung device had started lives on";
}

/// The worst moment for a pause is after all checks, when the command already runs.
TEST_F(FenceTest, ALeaderPausedBetweenIntentAndCommandKillsNobodyWhoCameBack) {
  auto first = share("n1");
  ASSERT_TRUE(wait_until([&] { return first->says("n1 uses 'shared-disk' now"); })) << first->log();
  auto second =
      contend("n2",
              "touch $DIR/began; while [ -e $DIR/began ] && [ ! -e $DIR/go ]; do sleep 0.05; done\n"
              "power off; echo $? > $DIR/answer");
  ASSERT_EQ(playground_.act({"pause", "n1"}).exit_code, 0);
  ASSERT_TRUE(wait_until([&] { return std::filesystem::exists(file("began")); })) << second->log();
  second->child.signal(SIGSTOP);

  ASSERT_EQ(playground_.act({"resume", "n1"}).exit_code, 0);
  EXPECT_EQ(first->exit_code(), 1);
  auto again = share("n1");
  ASSERT_TRUE(wait_until([&] { return again->says("n1 uses 'shared-disk' now"); })) << again->log();

  std::ofstream(file("go")) << "the command goes on, and n2 does not know that its time is over";
  ASSERT_TRUE(wait_until([&] { return read_file(file("answer")).ends_with("\n"); }));
  EXPECT_EQ(read_file(file("answer")), "3\n") << "the device should refuse the outdated intent";
  EXPECT_TRUE(second->says("is outdated: n1 has come back")) << second->log();
  second->child.signal(SIGCONT);
  EXPECT_EQ(second->exit_code(), 1) << second->log();
  EXPECT_TRUE(lives(1) && lives(2) && lives(3)) << "an outdated intent killed a healthy member";
  EXPECT_FALSE(std::filesystem::exists(file("used")));
  EXPECT_EQ(steps(), "uses n1, intent n1, stopped n1, uses n1");
}

TEST_F(FenceTest, WhoDiesBetweenIntentAndResultIsReplacedAtOnce) {
  auto first = share("n1");
  ASSERT_TRUE(wait_until([&] { return first->says("n1 uses 'shared-disk' now"); })) << first->log();
  auto second = contend("n2", "touch $DIR/began; while [ -e $DIR/began ]; do sleep 0.05; done");
  ASSERT_EQ(playground_.act({"pause", "n1"}).exit_code, 0);
  ASSERT_TRUE(wait_until([&] { return std::filesystem::exists(file("began")); })) << second->log();
  second->child.signal(SIGKILL);
  auto third = share("n3");
  EXPECT_TRUE(wait_until([&] { return third->says("n3 uses 'shared-disk' now"); })) << third->log();
  EXPECT_FALSE(lives(1));
  EXPECT_TRUE(lives(2) && lives(3)) << "n2 never used the disk, so nobody has to turn it off";
  EXPECT_EQ(steps(), "uses n1, intent n1, intent n1, off n1, uses n3");
}

/// What an earlier program may still write cannot be stopped by turning off the own machine.
TEST_F(FenceTest, AMachineWhoseEarlierProgramStillRunsDoesNotBeginAgain) {
  auto first = contend(
      "n1", "power off", "60s",
      "setsid --wait sh -c \"while [ -e $DIR/used ]; do sleep 0.1; done &\"; touch $DIR/apart; "
      "sleep 60");
  ASSERT_TRUE(wait_until([&] { return std::filesystem::exists(file("apart")); })) << first->log();
  first->child.signal(SIGKILL);  // a daemon that has detached goes on
  auto second = contend("n1", "power off");
  EXPECT_EQ(second->exit_code(), 1) << second->log();
  EXPECT_TRUE(second->says("or its program still runs")) << second->log();
  std::filesystem::remove(file("used"));  // this ends the program
  auto third = contend("n1", "power off");
  EXPECT_TRUE(wait_until([&] { return std::filesystem::exists(file("used")); })) << third->log();
  EXPECT_TRUE(lives(1));
  std::filesystem::remove(file("used"));
  EXPECT_EQ(third->exit_code(), 0) << third->log();
  EXPECT_TRUE(steps().ends_with("stopped n1")) << steps();

  // This program ends at once, but not what it has started.
  auto fourth = contend("n1", "power off", "60s", "while [ -e $DIR/used ]; do sleep 0.1; done &");
  EXPECT_EQ(fourth->exit_code(), 0) << fourth->log();
  EXPECT_TRUE(fourth->says("a part of the program still runs, so 'shared-disk' is not given back"))
      << fourth->log();
  EXPECT_TRUE(steps().ends_with("uses n1")) << steps();
  std::filesystem::remove(file("used"));
}

/// The names by which machines have only one program each. Every account of the machine sees them.
std::set<std::string> names_of_fences() {
  std::istringstream lines(read_file("/proc/net/unix"));
  std::set<std::string> names;
  for (std::string line; std::getline(lines, line);) {
    const std::size_t at = line.find("@holdfast-fence-");
    if (at != std::string::npos) names.insert(line.substr(at + 1));
  }
  return names;
}

/// Somebody waits for the name of the machine to be free. If he got it before the machine has given
/// the disk back, the next holder would turn the machine off.
TEST_F(FenceTest, NobodyKeepsAMachineFromGivingBack) {
  const std::set<std::string> others = names_of_fences();
  auto first = contend("n1", "power off", "60s", "(sleep 0.95; true) &");
  ASSERT_TRUE(wait_until([&] { return std::filesystem::exists(file("used")); })) << first->log();
  std::string name;
  for (const std::string& each : names_of_fences()) name = others.contains(each) ? name : each;
  ASSERT_FALSE(name.empty());
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  name.copy(address.sun_path + 1, sizeof address.sun_path - 1);
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  const int thief = ::socket(AF_UNIX, SOCK_DGRAM, 0);
  EXPECT_TRUE(wait_until([&] {
    (void)::bind(thief, reinterpret_cast<const sockaddr*>(&address), size);
    return first->child.poll() >= 0;
  }));
  ::close(thief);
  EXPECT_EQ(first->exit_code(), 0) << first->log();
  EXPECT_EQ(steps(), "uses n1, stopped n1") << first->log();
}

TEST_F(FenceTest, AMinorityTurnsNobodyOff) {
  auto first = share("n1");
  ASSERT_TRUE(wait_until([&] { return first->says("n1 uses 'shared-disk' now"); })) << first->log();
  // While this key exists, no intent is committed. So n3 gets the lock, and then waits.
  const std::string pause = "shared-disk/fence/pause";
  ASSERT_EQ(playground_.shell("holdfast put " + pause + " test").exit_code, 0);
  auto third = contend("n3", "touch $DIR/shot; power off");
  ASSERT_EQ(playground_.act({"pause", "n1"}).exit_code, 0);
  ASSERT_TRUE(wait_until([&] { return third->says("waiting until " + pause); })) << third->log();
  ASSERT_EQ(playground_.act({"resume", "n1"}).exit_code, 0);

  // From now on n3 reaches no other member, and neither does whoever asks n3.
  for (const char* other : {"n1", "n2"})
    ASSERT_EQ(playground_.act({"client-cut", other}).exit_code, 0);
  ASSERT_EQ(playground_.act({"isolate", "n3"}).exit_code, 0);
  EXPECT_EQ(third->exit_code(), 1) << third->log();
  EXPECT_FALSE(std::filesystem::exists(file("shot"))) << "a minority used the device";
  EXPECT_FALSE(std::filesystem::exists(file("used"))) << "a minority used the disk";
  EXPECT_TRUE(lives(1) && lives(2) && lives(3));
  ASSERT_EQ(playground_.act({"heal"}).exit_code, 0);
  EXPECT_TRUE(wait_until([&] { return steps() == "uses n1"; })) << steps();
}

TEST_F(FenceTest, AMemberWithoutWhichNobodyCouldWriteStaysOn) {
  auto first = share("n1");
  ASSERT_TRUE(wait_until([&] { return first->says("n1 uses 'shared-disk' now"); })) << first->log();
  ASSERT_EQ(playground_.act({"kill", "n3"}).exit_code, 0);
  first->child.signal(SIGKILL);  // n1 itself is well
  auto second = share("n2");
  EXPECT_EQ(second->exit_code(), 1) << second->log();
  EXPECT_TRUE(second->says("n1 stays on")) << second->log();
  EXPECT_TRUE(lives(1) && lives(2));
  EXPECT_EQ(steps(), "uses n1") << "there should be no intent";
}

}  // namespace
}  // namespace cluster
