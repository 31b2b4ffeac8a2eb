// Commands that need a real cluster to show what they are for: who holds a lock, what becomes of
// the programs that commands run, how a range that is too long for one transaction is deleted, and
// what a shell gets when the tab key is pressed.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "cli/command/child.h"
#include "client/guard/mark.h"
#include "tests/cluster/lateness.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

using client::ctl::Child;

class VerbsTest : public testing::Test {
 protected:
  static void SetUpTestSuite() {
    nodes_ = std::make_unique<Nodes>(1);
    ASSERT_TRUE(nodes_->wait_ready());
  }
  static void TearDownTestSuite() { nodes_.reset(); }

  /// Starts `holdfast` with these words. Its output goes to a file. It is in the background, also
  /// if somebody runs this test at a terminal.
  void start(Child& child, const std::string& words) const {
    start(child, {"/bin/sh", "-c", "exec \"$HOLDFAST\" " + words + " > " + output() + " 2>&1"});
  }
  void start(Child& child, const std::vector<std::string>& command) const {
    const std::string endpoints = nodes_->environment();
    const base::Status started =
        child.start(command,
                    {{"HOLDFAST_ENDPOINTS", endpoints.substr(endpoints.find('=') + 1)},
                     {"HOLDFAST_PASSWORD", "secret"},
                     {"HOLDFAST_PASSWORD_FILE", "a-file"},
                     {"HOLDFAST", holdfast_path()},
                     {"DIR", scratch_.path()}},
                    Child::Group::kOwn);
    ASSERT_TRUE(started.is_ok()) << started.to_string();
  }
  std::string file(const std::string& name) const { return scratch_.path() + "/" + name; }
  void write(const std::string& name, const std::string& text) const {
    std::ofstream(file(name)) << text;
  }
  /// Waits until there is a file of that name.
  bool comes(const std::string& name) const {
    return wait_until([&] { return std::filesystem::exists(file(name)); });
  }
  std::string output() const { return scratch_.path() + "/output"; }
  bool says(const std::string& text) const {
    return note_wait(
        wait_until(10'000, [&] { return read_file(output()).find(text) != std::string::npos; }));
  }

  static std::unique_ptr<Nodes> nodes_;
  const Scratch scratch_;
};
std::unique_ptr<Nodes> VerbsTest::nodes_;

std::size_t times_in(const std::string& text, const std::string& word) {
  std::size_t found = 0;
  for (std::size_t at = 0; (at = text.find(word, at)) != std::string::npos; at += word.size())
    ++found;
  return found;
}

TEST_F(VerbsTest, ElectRunsACommandWhileItLeads) {
  const Ended led =
      nodes_->holdfast({"elect", "chief", "host-7", "--", "/bin/sh", "-c",
                        "echo $HOLDFAST_LOCK_NAME; \"$0\" get chief; exit 9", holdfast_path()});
  EXPECT_EQ(led.exit_code, 9) << led.err;
  EXPECT_TRUE(led.out.starts_with("chief\n")) << led.out;
  EXPECT_EQ(nodes_->holdfast({"get", "chief"}).exit_code, 3) << "the lead should be given back";
}

TEST_F(VerbsTest, ListenSaysWhoHoldsAndWhenNobodyDoes) {
  Child listener;
  start(listener, "lock -l backup");
  ASSERT_TRUE(says("nobody holds 'backup' now\n")) << read_file(output());
  const Ended held = nodes_->holdfast(
      {"lock", "backup", "--", "/bin/sh", "-c", "echo $HOLDFAST_LOCK_TOKEN $PPID"});
  ASSERT_EQ(held.exit_code, 0) << held.err;
  const std::size_t space = held.out.find(' ');
  const std::string process = held.out.substr(space + 1, held.out.size() - space - 2);
  EXPECT_TRUE(says("token " + held.out.substr(0, space) + ", process " + process + " on "))
      << read_file(output());
  listener.signal(SIGTERM);
  (void)listener.wait();

  Child leaders;
  start(leaders, "elect -l chief");
  ASSERT_TRUE(says("nobody leads 'chief' now\n")) << read_file(output());
  ASSERT_EQ(nodes_->holdfast({"elect", "chief", "host-7", "--", "true"}).exit_code, 0);
  EXPECT_TRUE(says("now\nhost-7\n")) << read_file(output());
  leaders.signal(SIGTERM);
  (void)leaders.wait();
}

/// In `sh -c 'a; b'` the shell dies of a SIGTERM at once. `a` then went on without the lock.
TEST_F(VerbsTest, ASignalReachesAllThatRunsUnderALock) {
  write("a",
        "trap 'sleep 0.3; touch $DIR/tidied; exit' TERM; touch $DIR/began\n"
        "while :; do sleep 0.02; done\n");
  Child holder;
  start(holder, "lock job -- sh -c 'sh $DIR/a; touch $DIR/b'");
  ASSERT_TRUE(comes("began")) << read_file(output());
  holder.signal(SIGTERM);
  EXPECT_EQ(holder.wait(), 128 + SIGTERM) << read_file(output());
  EXPECT_TRUE(std::filesystem::exists(file("tidied"))) << "the lock was given back too early";
  EXPECT_FALSE(std::filesystem::exists(file("b")));
}

/// The terminal sends ctrl-C to the program, too. Terraform takes a second one for "end at once".
TEST_F(VerbsTest, AtATerminalAProgramGetsCtrlCOnce) {
  const int terminal = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
  ASSERT_TRUE(terminal >= 0 && grantpt(terminal) == 0 && unlockpt(terminal) == 0);
  // Each signal writes a byte. The system counts two as one if they come close together. So
  // `holdfast` stands still until the program has got the first one.
  write("program", R"(
import os, signal, time
os.chdir(os.environ["DIR"])
note = lambda name: open(name, "w")
signal.signal(signal.SIGINT, lambda *_: note("told"))
told, tell = os.pipe2(os.O_NONBLOCK)
signal.set_wakeup_fd(tell)
os.kill(os.getppid(), signal.SIGSTOP)
note("began")
while not os.path.exists("told"):
  time.sleep(0.02)
os.kill(os.getppid(), signal.SIGCONT)
while not os.path.exists("enough"):
  time.sleep(0.02)
print("signals:", len(os.read(told, 100)))
)");
  // The first process of a session that opens a terminal gets it.
  write("session", "exec <" + std::string(ptsname(terminal)) + " >" + output() +
                       " 2>&1\nexec \"$HOLDFAST\" lock job -- python3 $DIR/program\n");
  Child session;
  start(session, {"setsid", "--wait", "sh", file("session")});
  ASSERT_TRUE(comes("began")) << read_file(output());
  ASSERT_EQ(::write(terminal, "\x03", 1), 1);
  ASSERT_TRUE(comes("told")) << read_file(output());
  usleep(200'000);
  write("enough", "");
  EXPECT_EQ(session.wait(), 0);
  EXPECT_EQ(read_file(output()), "signals: 1\n");
  close(terminal);
}

/// `guard run` once was a parent that waited. A signal ended it, but not its program, and somebody
/// else was let in.
TEST_F(VerbsTest, ASignalForAGuardedProgramLetsNobodyElseIn) {
  write("program",
        "trap 'touch $DIR/told' TERM\n"
        "echo $HOLDFAST_LOCK_TOKEN,$HOLDFAST_PASSWORD,$HOLDFAST_PASSWORD_FILE >$DIR/environment\n"
        "touch $DIR/began; while [ ! -e $DIR/enough ]; do sleep 0.02; done\n");
  const client::guard::Mark mark(file("mark"));
  const auto lets_in = [&] {
    const auto admitted = mark.try_admit(7);
    return admitted.is_ok() && admitted.value().has_value();
  };
  Child guarded;
  start(guarded, "guard run --mark $DIR/mark --token 7 -- sh $DIR/program");
  ASSERT_TRUE(comes("began")) << read_file(output());
  EXPECT_EQ(read_file(file("environment")), "7,,a-file\n");
  guarded.signal(SIGTERM);
  ASSERT_TRUE(comes("told"));
  EXPECT_FALSE(wait_until(200, lets_in)) << "the program still runs";
  write("enough", "");
  EXPECT_EQ(guarded.wait(), 0) << read_file(output());
  EXPECT_TRUE(lets_in());
}

TEST_F(VerbsTest, AWatchRunsItsProgramForLongValuesAndEndsBetweenTwoRuns) {
  ASSERT_EQ(nodes_->holdfast({"put", "w/1"}, 30000, std::string(200'000, 'v')).exit_code, 0);
  ASSERT_EQ(nodes_->holdfast({"txn"}, 30000, "\nput w/2 two\nput w/3 three\n").exit_code, 0);
  write("program",
        "echo $HOLDFAST_WATCH_KEY $(wc -c <$HOLDFAST_WATCH_VALUE_FILE) >>$DIR/ran\n"
        "[ $HOLDFAST_WATCH_KEY != w/2 ] || kill $PPID\n");
  Child watch;
  start(watch, "watch w/ --prefix --rev 1 --no-value-variable -- sh $DIR/program");
  EXPECT_EQ(watch.wait(), 128 + SIGTERM) << read_file(output());
  EXPECT_EQ(read_file(file("ran")), "w/1 200000\nw/2 3\n");
}

TEST_F(VerbsTest, AWatchDoesNotFloodItsOutputWhileNobodyAnswers) {
  Child watch;
  start(watch, "--endpoints 127.0.0.1:1 watch k");
  ASSERT_TRUE(says("trying again")) << read_file(output());
  EXPECT_FALSE(wait_until(500, [&] { return times_in(read_file(output()), "trying again") > 2; }))
      << read_file(output());
}

/// After a failure it once waited as long as after a success, and slept when the member was back.
TEST_F(VerbsTest, ALeaseIsRenewedSoonAfterAnOutage) {
  const Ended lease = nodes_->holdfast({"lease", "grant", "12", "-w", "json"});
  ASSERT_EQ(lease.exit_code, 0) << lease.err;
  const std::string id = nlohmann::json::parse(lease.out)["id"];
  Child keeper;
  start(keeper, "--timeout 300ms lease keep-alive " + id);
  ASSERT_TRUE(says("keepalived")) << read_file(output());
  nodes_->signal(0, SIGSTOP);
  const bool failed = says("holdfast: lease keep-alive: ");  // after 4 s, a third of its time
  nodes_->signal(0, SIGCONT);
  ASSERT_TRUE(failed) << read_file(output());
  EXPECT_TRUE(wait_until(3000, [&] { return times_in(read_file(output()), "keepalived") > 1; }))
      << read_file(output());
}

/// JSON can hold only text, and a name may be any bytes.
TEST_F(VerbsTest, NamesThatAreNoTextAreReplacedInJson) {
  const std::string name = "\xff", replacement = "\xef\xbf\xbd";
  ASSERT_EQ(nodes_->holdfast({"user", "add", name, "--no-password"}).exit_code, 0);
  ASSERT_EQ(nodes_->holdfast({"role", "add", name}).exit_code, 0);
  for (const char* group : {"user", "role"}) {
    const Ended list = nodes_->holdfast({group, "list", "-w", "json"});
    EXPECT_EQ(list.exit_code, 0) << list.err;
    EXPECT_NE(list.out.find(replacement), std::string::npos) << list.out;
  }
  Child holder;
  start(holder, "-w json lock \"$(printf '\\377')\"");
  EXPECT_TRUE(says("{\"name\":\"" + replacement + "\",\"token\":")) << read_file(output());
  holder.signal(SIGTERM);
  EXPECT_EQ(holder.wait(), 0);
}

TEST_F(VerbsTest, ARangeTooLongForOneTransactionIsDeletedInParts) {
  Nodes nodes(1, {"--max-cluster-version", "1"});  // which deletes 20,000 keys at once
  ASSERT_TRUE(nodes.wait_ready());
  constexpr int kKeys = 20'096, kAtOnce = 128;
  for (int from = 0; from < kKeys; from += kAtOnce) {
    std::string transaction = "\n";
    for (int i = from; i < from + kAtOnce; ++i)
      transaction += "put many/" + std::to_string(100'000 + i) + " v\n";
    ASSERT_EQ(nodes.holdfast({"txn"}, 30000, transaction + "\n").exit_code, 0);
  }
  ASSERT_EQ(nodes.holdfast({"put", "manz", "stays"}).exit_code, 0);
  const Ended refused = nodes.holdfast({"del", "many/", "--prefix"});
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_NE(refused.err.find("--in-parts"), std::string::npos) << refused.err;
  const Ended done = nodes.holdfast({"del", "many/", "--prefix", "--in-parts"});
  EXPECT_EQ(done.exit_code, 0) << done.err;
  EXPECT_EQ(done.out, std::to_string(kKeys) + "\n");
  EXPECT_EQ(nodes.holdfast({"get", "many", "--prefix", "--count-only"}).out, "0\n");
  EXPECT_EQ(nodes.holdfast({"get", "manz"}).out, "stays\n");
}

TEST_F(VerbsTest, BashCompletesWhatTheProgramKnows) {
  const std::string press =
      "source <(\"$0\" completion bash); COMP_WORDS=(\"$0\" member re); COMP_CWORD=2; _holdfast; "
      "echo \"${COMPREPLY[@]}\"";
  const Ended pressed = run({"bash", "-c", press, holdfast_path()});
  EXPECT_EQ(pressed.out, "remove replace\n") << pressed.err;
}

}  // namespace
}  // namespace cluster
