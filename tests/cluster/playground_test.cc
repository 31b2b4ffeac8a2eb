// The playground as a person uses it: only through the `holdfast` binary.
#include <gtest/gtest.h>
#include <signal.h>

#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "lab/process.h"
#include "tests/cluster/playground.h"
#include "tests/cluster/socket.h"

namespace cluster {
namespace {

using nlohmann::json;

/// The members that `holdfast status -w json` lists.
struct Members {
  std::set<std::string> names;
  int leaders = 0;
};
Members members_of(const Ended& status) {
  Members members;
  const auto told = json::parse(status.out, nullptr, false);
  if (told.is_discarded()) return members;
  for (const auto& member : told["members"]) {
    members.names.insert(member["name"].get<std::string>());
    members.leaders += member["leader"].get<bool>() ? 1 : 0;
  }
  return members;
}

/// The pids of the processes that still run.
std::string alive(const std::vector<lab::ProcessId>& processes) {
  std::string pids;
  for (const auto& process : processes)
    if (lab::is_alive(process)) pids += " " + std::to_string(process.pid);
  return pids;
}

/// The page of a playground, as a browser reads it.
class OpenPage {
 public:
  /// `address`: http://127.0.0.1:PORT/TOKEN/
  explicit OpenPage(const std::string& address)
      : host_(address.substr(7, address.find('/', 7) - 7)),
        root_(address.substr(address.find('/', 7))),
        port_(static_cast<std::uint16_t>(std::stoi(host_.substr(host_.find(':') + 1)))),
        frames_(port_) {
    EXPECT_TRUE(frames_.send("GET " + root_ + "frames HTTP/1.1\r\nHost: " + host_ + "\r\n\r\n"));
  }
  /// Returns what the page is told of it.
  std::string order(const std::string& line) const {
    Socket socket(port_);
    EXPECT_TRUE(socket.send("POST " + root_ + "order HTTP/1.1\r\nHost: " + host_ +
                            "\r\nHoldfast-Order: " + line + "\r\nConnection: close\r\n\r\n"));
    return socket.receive_until_closed(kPatienceMs);
  }
  /// Reads frames until `is_it` is true for one of them, and returns that one.
  json frame_where(const std::function<bool(const json&)>& is_it) {
    constexpr char kData[] = "data: ";
    json found;
    (void)wait_until([&] {
      text_ += frames_.receive_until_closed(50);
      for (std::size_t end = 0; found.is_null() && (end = text_.find("\n\n")) != text_.npos;) {
        const std::size_t begin = text_.find(kData) + sizeof kData - 1;
        const json frame = json::parse(text_.substr(begin, end - begin), nullptr, false);
        text_.erase(0, end + 2);
        if (frame.is_object() && is_it(frame)) found = frame;
      }
      return !found.is_null();
    });
    return found;
  }

 private:
  const std::string host_, root_;
  const std::uint16_t port_;
  Socket frames_;
  std::string text_;
};

class PlaygroundOf : public testing::TestWithParam<int> {};

TEST_P(PlaygroundOf, ThreeLinesOfTheReadmeWork) {
  const Playground playground("lines");
  const Ended up = playground.up(GetParam());
  ASSERT_EQ(up.exit_code, 0) << up.err << up.out;
  const Ended got = playground.shell("holdfast put a 1 && holdfast get a");
  EXPECT_EQ(got.exit_code, 0) << got.err;
  EXPECT_EQ(got.out, "OK\n1\n");

  Members members;
  // `status` shows no name for a member that was too slow to answer. So the test asks again.
  (void)wait_until([&] {
    members = members_of(playground.shell("holdfast status -w json"));
    return !members.names.contains("") && members.leaders == 1;
  });
  EXPECT_EQ(members.leaders, 1);
  EXPECT_EQ(members.names.size(), static_cast<std::size_t>(GetParam()));
  for (int i = 1; i <= GetParam(); ++i)
    EXPECT_TRUE(members.names.contains("n" + std::to_string(i)));

  const auto processes = playground.processes();
  EXPECT_EQ(processes.size(), static_cast<std::size_t>(GetParam()) + 1);
  EXPECT_EQ(playground.act({"down"}).exit_code, 0);
  EXPECT_EQ(alive(processes), "") << "`down` should end all processes";
}
INSTANTIATE_TEST_SUITE_P(Sizes, PlaygroundOf, testing::Values(3, 5));

TEST(Playground, ASecureOneMakesAllCertificatesByItself) {
  const Playground playground("secure");
  const Ended up = playground.up(3, {"--secure"});
  ASSERT_EQ(up.exit_code, 0) << up.err << up.out;
  EXPECT_EQ(playground.shell("holdfast put a 1 && holdfast get a").out, "OK\n1\n");
  EXPECT_EQ(playground.shell("HOLDFAST_CERTS= holdfast get a").exit_code, 1);
  EXPECT_EQ(playground.act({"logs", "leader"}).exit_code, 0) << "it should find out who leads";
  EXPECT_EQ(playground.act({"kill", "leader"}).exit_code, 0);
  EXPECT_EQ(playground.shell("holdfast --timeout 30s put a 2").exit_code, 0);
}

TEST(Playground, GoesOnWhenItsUserHasLostAllRights) {
  const Playground playground("rights");
  const Ended up = playground.up(1, {"--secure"});
  ASSERT_EQ(up.exit_code, 0) << up.err << up.out;
  const Ended closed = playground.shell(
      "export HOLDFAST_PASSWORD=p HOLDFAST_NEW_PASSWORD=p; "
      "holdfast user add root && holdfast auth enable && "
      "holdfast --user root cert revoke user --dir \"$(dirname \"$HOLDFAST_CERTS\")\"");
  ASSERT_EQ(closed.exit_code, 0) << closed.err;
  EXPECT_TRUE(wait_until([&] { return playground.shell("holdfast status").exit_code == 1; }));
  const Ended slow = playground.act({"slow-disk", "leader"});
  EXPECT_EQ(slow.exit_code, 0) << slow.err;
  const Ended healed = playground.act({"heal", "all"});
  EXPECT_EQ(healed.exit_code, 0) << healed.err;
  EXPECT_NE(playground.act({"status"}).out.find("n1 leads"), std::string::npos);
  const Ended shared =
      run({holdfast_path(), "playground", "share", "n1", "--tag", playground.tag(), "--", "true"},
          {"XDG_STATE_HOME=" + playground.state_home()}, 60'000 * time_scale());
  EXPECT_EQ(shared.exit_code, 0) << shared.err;
}

TEST(Playground, NothingOutlivesASupervisorThatIsKilled) {
  const Playground playground("killed");
  ASSERT_EQ(playground.up(3).exit_code, 0);
  const auto processes = playground.processes();
  ASSERT_EQ(processes.size(), 4u);
  ASSERT_TRUE(lab::send_signal(processes.back(), SIGKILL))
      << "the last process of the list should be the supervisor";
  EXPECT_TRUE(wait_until([&] { return alive(processes).empty(); }));
  // The files that the killed supervisor left must not hinder a new playground.
  const Ended again = playground.up(3);
  EXPECT_EQ(again.exit_code, 0) << again.err;
}

TEST(Playground, RestartsANodeThatEndsItselfAndKeepsDataWhenAsked) {
  const Playground playground("kept");
  ASSERT_EQ(playground.up(3, {"--keep"}).exit_code, 0);
  ASSERT_EQ(playground.shell("holdfast put kept yes").exit_code, 0);
  const auto before = playground.processes();
  ASSERT_EQ(before.size(), 4u);
  ASSERT_TRUE(lab::send_signal(before.front(), SIGKILL)) << "the node should be running";
  const auto restarted = [&] {
    const auto now = playground.processes();
    return now.size() == 4 && !(now.front() == before.front());
  };
  EXPECT_TRUE(wait_until(restarted));

  ASSERT_EQ(playground.act({"down"}).exit_code, 0);
  ASSERT_EQ(playground.up(3, {"--keep"}).exit_code, 0);
  EXPECT_EQ(playground.shell("holdfast get kept").out, "yes\n");
}

TEST(Playground, LearnersAreAddedAndAreThereAgainAfterARestart) {
  const Playground playground("learners");
  const auto learners = [&] {
    std::set<std::string> names;
    const auto told = json::parse(playground.shell("holdfast status -w json").out, nullptr, false);
    if (!told.is_object()) return names;
    for (const auto& member : told["members"])
      if (member.value("role", "") == "learner") names.insert(member["name"].get<std::string>());
    return names;
  };
  const std::set<std::string> expected = {"n2", "n3"};
  const Ended up = playground.up(1, {"--learners", "2", "--keep", "--page", "-w", "json"});
  ASSERT_EQ(up.exit_code, 0) << up.err;
  EXPECT_TRUE(wait_until([&] { return learners() == expected; }));
  OpenPage page(json::parse(up.out)["page"].get<std::string>());
  const json frame = page.frame_where([](const json&) { return true; });
  ASSERT_TRUE(frame.is_object());
  EXPECT_EQ(frame["members"][0]["membership"], "voter");
  EXPECT_EQ(frame["members"][1]["membership"], "learner");
  ASSERT_EQ(playground.shell("holdfast put kept yes").exit_code, 0);
  ASSERT_EQ(playground.act({"down"}).exit_code, 0);
  EXPECT_NE(playground.up(1, {"--learners", "3", "--keep"}).exit_code, 0) << "the data has two";
  ASSERT_EQ(playground.up(1, {"--keep"}).exit_code, 0);
  EXPECT_TRUE(wait_until([&] { return learners() == expected; }));
  EXPECT_EQ(playground.shell("holdfast get kept --consistency s").out, "yes\n");
}

TEST(Playground, EveryVerbDoesAsItSays) {
  const Playground playground("verbs");
  ASSERT_EQ(playground.up(3).exit_code, 0);
  for (const char* verb : {"kill", "stop"}) {
    const Ended ended = playground.act({verb, "n2"});
    EXPECT_EQ(ended.exit_code, 0) << ended.err;
    EXPECT_EQ(playground.processes().size(), 3u) << "one node should be down after " << verb;
    EXPECT_EQ(playground.shell("holdfast put k " + std::string(verb)).exit_code, 0);
    EXPECT_EQ(playground.act({"restart", "2"}).exit_code, 0);
    EXPECT_EQ(playground.processes().size(), 4u);
  }
  EXPECT_EQ(playground.act({"pause", "n3"}).exit_code, 0);
  EXPECT_EQ(playground.shell("holdfast put k paused").exit_code, 0);
  EXPECT_EQ(playground.act({"resume", "n3"}).exit_code, 0);
  EXPECT_EQ(playground.shell("holdfast get k").out, "paused\n");
  EXPECT_EQ(playground.act({"hang-disk", "n1"}).exit_code, 0);
  EXPECT_EQ(playground.shell("holdfast put k hung").exit_code, 0);
  EXPECT_EQ(playground.act({"heal", "n1"}).exit_code, 0);
  EXPECT_EQ(playground.shell("holdfast get k").out, "hung\n");
  EXPECT_NE(playground.act({"logs", "n1"}).out.find("listening"), std::string::npos);
  EXPECT_NE(playground.act({"kill", "n9"}).exit_code, 0);

  const std::string scenario = playground.state_home() + "/a.scenario";
  std::ofstream(scenario) << "0s kill n9\n1s end\n";
  EXPECT_NE(playground.act({"run", scenario}).exit_code, 0);
  EXPECT_EQ(playground.act({"down"}).exit_code, 0);
  EXPECT_FALSE(std::filesystem::exists(playground.state_home() + "/holdfast/playground/verbs"))
      << "a scenario that failed should leave nothing";
}

TEST(Playground, ThePageGivesTheTimesOfWhy) {
  const Playground playground("page");
  const Ended up = playground.up(3, {"--page", "-w", "json"});
  ASSERT_EQ(up.exit_code, 0) << up.err;
  OpenPage page(json::parse(up.out)["page"].get<std::string>());
  const json calm = page.frame_where([](const json& frame) { return !frame["writes"].empty(); });
  ASSERT_TRUE(calm.is_object()) << "no client wrote anything";
  EXPECT_EQ(calm["members"].size(), 3u);
  EXPECT_EQ(calm["wrong"], "");

  EXPECT_NE(page.order("hang-disk leader").find("log syncs hang"), std::string::npos);
  const json hangs = page.frame_where([](const json& frame) { return !frame["faults"].empty(); });
  ASSERT_TRUE(hangs.is_object());
  const json fault = hangs["faults"][0];
  EXPECT_EQ(fault["act"], "hang-disk");
  EXPECT_EQ(fault["leader"], fault["member"]);
  json next;
  (void)page.frame_where([&](const json& frame) {
    for (const json& entry : frame.value("story", json::array()))
      if (entry["what"] == "became-leader") next = entry;
    return !next.is_null();
  });
  ASSERT_TRUE(next.is_object()) << "nobody took over";

  json told_fault, told_leader;
  const json why = json::parse(playground.shell("holdfast why -w json").out);
  for (const json& each : why) {
    if (each["kind"] == "fault") told_fault = each;
    if (each["kind"] == "leader-change") told_leader = each;
  }
  EXPECT_EQ(told_fault["at_ms"], fault["at_ms"]);
  EXPECT_EQ(told_fault["member"], fault["member"]);
  EXPECT_EQ(told_leader["at_ms"], next["at_ms"]);
  EXPECT_NE(told_leader["member"], fault["member"]);
  EXPECT_EQ(told_leader["member"].get<std::string>() + " leads now", next.value("text", ""));
  EXPECT_EQ(told_leader["took_ms"], next["took_ms"]);

  // The command line breaks and heals things, too, and the page shows it.
  EXPECT_EQ(playground.act({"kill", "healthy"}).exit_code, 0);
  EXPECT_TRUE(
      page.frame_where([](const json& frame) { return frame["faults"].size() == 2; }).is_object());
  EXPECT_EQ(playground.act({"heal"}).exit_code, 0);
  const json well = page.frame_where([](const json& frame) { return frame["faults"].empty(); });
  ASSERT_TRUE(well.is_object());
  for (const json& member : well["members"])
    EXPECT_TRUE(member["runs"].get<bool>()) << "nobody is down any more without a reason";
}

}  // namespace
}  // namespace cluster
