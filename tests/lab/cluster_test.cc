// lab::Cluster with shell scripts as members, and what the members' statuses say about a cluster.
// The tests with real members are in tests/cluster.
#include "lab/cluster.h"

#include <gtest/gtest.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>

#include "lab/effect.h"
#include "lab/troubles.h"

namespace lab {
namespace {

TEST(Backoff, StartsAtOnceThenDoublesUpToItsMost) {
  Backoff backoff;
  EXPECT_EQ(backoff.ended(5), 0u);
  EXPECT_EQ(backoff.ended(5), 200u);
  EXPECT_EQ(backoff.ended(5), 400u);
  for (int i = 0; i < 40; ++i) EXPECT_LE(backoff.ended(5), Backoff::kMostMs);
  EXPECT_EQ(backoff.ended(5), Backoff::kMostMs);
  EXPECT_EQ(backoff.ended(Backoff::kSoundMs), 0u)
      << "after a long run the next restart should come at once";
}

/// Makes clusters whose members run a shell script, in a new folder.
class ClusterTest : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = testing::TempDir() + "lab-XXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    root_ = pattern;
  }
  void TearDown() override { std::filesystem::remove_all(root_); }

  std::unique_ptr<Cluster> make(const std::string& script) {
    ClusterOptions options;
    options.server = root_ + "/member";
    options.data = root_ + "/data";
    options.logs = root_ + "/logs";
    options.token = "t";
    options.flags = {"--scrub-ms", "1"};
    std::ofstream(options.server) << "#!/bin/sh\n" << script << "\n";
    std::filesystem::permissions(options.server, std::filesystem::perms::owner_all);
    return std::make_unique<Cluster>(make_nodes(2).value(), options, &loop_);
  }

  /// Waits until the member is stopped or runs again, since signals take a moment.
  static bool gets_stopped(Cluster& cluster, std::size_t i, bool stopped) {
    for (int looks = 0; looks < 12'000 && (cluster.kernel_state(i) == 'T') != stopped; ++looks)
      cluster.sleep_ms(5);
    return (cluster.kernel_state(i) == 'T') == stopped;
  }

  std::string root_;
  net::Loop loop_;
};

constexpr char kSleeps[] = "exec sleep 1000";

TEST_F(ClusterTest, EachMemberIsToldOfAllAndHasItsOwnAddresses) {
  const auto cluster = make(kSleeps);
  const Node& first = cluster->node(0);
  const Node& second = cluster->node(1);
  std::string line;
  for (const std::string& word : cluster->arguments(1)) line += word + " ";
  for (const std::string& part :
       {std::string("--name n2 "), "--data-dir " + root_ + "/data/n2 ",
        "--initial-cluster n1=" + first.peer_address() + "@" + first.endpoint() +
            ",n2=" + second.peer_address() + "@" + second.endpoint() + " ",
        "--listen-client " + second.endpoint() + " ",
        std::string("--allow-faults --join --scrub-ms 1 ")})
    EXPECT_NE(line.find(part), std::string::npos) << part << "\n" << line;
  const std::size_t third = cluster->add_node().value();
  EXPECT_EQ(cluster->name(third), "n3");
  EXPECT_EQ(cluster->arguments(third).at(cluster->arguments(third).size() - 3), "--join");
}

TEST_F(ClusterTest, KnowsWhyAMemberFailedAndBlamesNoOtherError) {
  // All append to one log.
  const std::pair<std::string, std::string> ends[] = {
      {"echo T error n1: old; echo T error n1: no port; echo T info an error too; exit 1",
       "exit code 1, after: error n1: no port"},
      {"exit 1", "exit code 1"},
      {"echo holdfastd: no flag; echo Try; exit 2", "exit code 2, after: holdfastd: no flag"},
      {"echo ./holdfastd: no library; exit 127", "exit code 127, after: ./holdfastd: no library"},
      {R"(echo '{"level":"error"}'; exit 1)", R"(exit code 1, after: {"level":"error"})"},
      {"echo T error n1: harmless; kill -9 $$", "signal 9 (Killed)"}};
  for (const auto& [script, said] : ends) {
    const auto cluster = make(script);
    ASSERT_TRUE(cluster->start_all().is_ok());
    while (cluster->runs(0)) cluster->sleep_ms(5);
    EXPECT_EQ(cluster->node(0).last_end(), said);
  }
}

TEST_F(ClusterTest, KnowsHowItsMembersEnded) {
  const auto cluster = make("trap 'exit 3' TERM; echo ready; while :; do sleep 0.01; done");
  ASSERT_TRUE(cluster->start_all().is_ok());
  EXPECT_TRUE(cluster->runs(0) && cluster->runs(1));
  cluster->kill({0});
  EXPECT_EQ(cluster->node(0).state, "down");
  EXPECT_EQ(cluster->node(0).exit_code, 128 + SIGKILL);
  EXPECT_EQ(cluster->node(0).last_exit, "signal 9 (Killed)");
  EXPECT_EQ(cluster->pause(0).code(), base::Code::kInvalidArgument)
      << "a member that does not run cannot be paused";
  // The shell must have set its trap.
  for (int i = 0; i < 6000 && read_file(cluster->log_path(1)).value() != "ready\n"; ++i)
    cluster->sleep_ms(10);
  cluster->stop({1}, 60'000);
  EXPECT_EQ(cluster->node(1).last_exit, "exit code 3");
  ASSERT_TRUE(cluster->start(0).is_ok());
  const pid_t pid = cluster->node(0).process.pid;
  cluster->signal(0, SIGKILL);
  while (cluster->runs(0)) cluster->sleep_ms(5);
  EXPECT_EQ(cluster->node(0).state, "crashed")
      << "an end that nobody asked for should count as a crash";
  EXPECT_FALSE(find_process(pid).has_value());
}

/// Otherwise whoever is connected to this process would not notice when the connection is closed.
TEST_F(ClusterTest, AMemberInheritsNoConnection) {
  int ends[2] = {};
  ASSERT_EQ(pipe(ends), 0);
  const auto cluster = make(kSleeps);
  ASSERT_TRUE(cluster->start_all().is_ok());
  close(ends[1]);
  pollfd ended{ends[0], POLLIN, 0};
  EXPECT_EQ(poll(&ended, 1, 10'000), 1) << "a member still holds the other end";
  close(ends[0]);
}

TEST_F(ClusterTest, TroublesEndWhenTheyAreHealed) {
  const auto cluster = make(kSleeps);
  ASSERT_TRUE(cluster->start_all().is_ok());
  Troubles troubles(*cluster, 1);
  const auto done = [&](const std::string& order) {
    const auto result = troubles.carry_out(parse_order(order).value());
    return result.is_ok() ? result.value() : "error: " + result.status().detail();
  };
  EXPECT_EQ(done("pause 1"), "n1: its process stands still (SIGSTOP); `heal` ends it");
  EXPECT_TRUE(gets_stopped(*cluster, 0, true));
  EXPECT_TRUE(done("cut n1 n2").starts_with("error: n1 stands still"))
      << "whoever cuts its links should not have to wait for an answer";
  EXPECT_EQ(done("resume n1"), "n1 goes on");
  EXPECT_TRUE(gets_stopped(*cluster, 0, false));
  EXPECT_EQ(done("kill-all"),
            "n1, n2: all processes are killed at the same moment; `heal` ends it");
  EXPECT_FALSE(cluster->runs(0) || cluster->runs(1));
  EXPECT_TRUE(done("pause n1").starts_with("error: n1 does not run"));
  EXPECT_TRUE(done("kill n1").starts_with("error: n1 does not run"))
      << "whoever kills the same follower twice should hear that nothing happened";
  EXPECT_EQ(done("restart n2"), "n2 runs");
  EXPECT_EQ(done("heal n1"), "every fault of n1 has ended");
  EXPECT_TRUE(cluster->runs(0) && cluster->runs(1));
  EXPECT_TRUE(done("kill leader").starts_with("error: nobody leads now"));
  EXPECT_TRUE(done("starve n1 --share 100").starts_with("error: --share"));
}

TEST_F(ClusterTest, AnActStandsAsLongAsItsProcessIsAsTheActLeftIt) {
  const auto cluster = make(kSleeps);
  ASSERT_TRUE(cluster->start_all().is_ok());
  Troubles troubles(*cluster, 1);
  const auto standing_after = [&](const std::string& order) {
    EXPECT_TRUE(troubles.carry_out(parse_order(order).value()).is_ok()) << order;
    std::string all;
    for (const Standing& each : troubles.standing())
      all += std::string(each.act->name) + " " + cluster->name(each.member) + "; ";
    return all;
  };
  EXPECT_EQ(standing_after("pause n1"), "pause n1; ");
  EXPECT_EQ(standing_after("kill n2"), "pause n1; kill n2; ");
  EXPECT_EQ(standing_after("resume n1"), "kill n2; ") << "n1 goes on, so nothing is wrong with it";
  EXPECT_EQ(standing_after("restart n2"), "") << "n2 has another process than `kill` has left it";
  EXPECT_EQ(standing_after("kill-all"), "kill-all n1; kill-all n2; ");
  EXPECT_EQ(standing_after("restart n2"), "kill-all n1; ");
  EXPECT_EQ(standing_after("kill n2"), "kill-all n1; kill n2; ");
  EXPECT_EQ(standing_after("heal"), "");
}

TEST_F(ClusterTest, OnlyAMemberThatEndsInOrderProvesAStop) {
  const auto proofs = [&](const std::string& exit_code) {
    const auto cluster =
        make("trap 'exit " + exit_code + "' TERM; echo ready; while :; do sleep 0.01; done");
    EXPECT_TRUE(cluster->start_all().is_ok());
    // The shell must have set its trap.
    for (int i = 0; i < 6000 && read_file(cluster->log_path(0)).value() != "ready\n"; ++i)
      cluster->sleep_ms(10);
    base::Random random(1);
    Scene scene{*cluster, random};
    const Order order = parse_order("stop n1").value();
    const auto stop = make_effect(order, aim(order, cluster->names(), "").value());
    EXPECT_TRUE(stop->begin(scene).is_ok());
    std::filesystem::remove_all(root_ + "/logs");
    return stop->prove(scene).size();
  };
  EXPECT_EQ(proofs("0"), 1u);
  EXPECT_EQ(proofs("3"), 0u) << "a member that crashes while it ends should prove nothing";
}

client::MemberStatus told(std::uint64_t id, std::uint64_t leader) {
  client::MemberStatus status;
  status.header.member = base::MemberId(id);
  status.header.applied = base::Index(1000);
  status.commit = base::Index(1000);
  status.role = id == leader ? "leader" : "follower";
  status.leader = base::MemberId(leader);
  status.ready = true;
  return status;
}

TEST(Missing, NamesTheMemberAndWhatItLacks) {
  std::vector<Node> nodes(3);
  Statuses well;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    nodes[i].name = "n" + std::to_string(i + 1);
    nodes[i].process = {1, 1};
    well.push_back(told(i + 1, 1));
  }
  EXPECT_EQ(missing(nodes, well, Well::kCaughtUp), "");
  Statuses statuses = well;
  statuses[1] = std::nullopt;
  EXPECT_EQ(missing(nodes, statuses, Well::kLed), "n2 does not answer");
  statuses = well;
  statuses[2]->leader = base::MemberId();
  EXPECT_EQ(missing(nodes, statuses, Well::kLed), "n3 does not follow n1");
  statuses = well;
  statuses[0]->ready = false;
  statuses[0]->reason = "quorum";
  EXPECT_EQ(missing(nodes, statuses, Well::kLed), "n1 leads and is not ready: quorum");
  statuses[0]->role = "candidate";
  EXPECT_EQ(missing(nodes, statuses, Well::kLed), "nobody leads");
  statuses = well;
  statuses[2]->header.applied = base::Index(999);
  EXPECT_EQ(missing(nodes, statuses, Well::kWhole), "");
  EXPECT_EQ(missing(nodes, statuses, Well::kCaughtUp), "n3 has applied 999 of 1000");
  statuses[2]->header.applied = base::Index(1);
  EXPECT_EQ(missing(nodes, statuses, Well::kLed), "");
  EXPECT_EQ(missing(nodes, statuses, Well::kWhole), "n3 is 999 entries behind");
  nodes[2].process = {};
  nodes[2].last_exit = "exit code 1";
  statuses[2] = std::nullopt;
  EXPECT_EQ(missing(nodes, statuses, Well::kLed), "")
      << "a member that does not run follows nobody";
  EXPECT_EQ(missing(nodes, statuses, Well::kWhole), "n3 does not run: exit code 1");
}

}  // namespace
}  // namespace lab

/// The tests start members through this binary, as the lab does through `holdfast`.
int main(int argc, char** argv) {
  if (argc > 1 && std::string(argv[1]) == lab::kChildVerb) return lab::run_child(argc, argv);
  testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
