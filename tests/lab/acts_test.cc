// The list of acts (what can be done to a cluster): their descriptions, how orders are parsed, and
// which faults they inject.
#include "lab/act.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "lab/effect.h"
#include "lab/process.h"
#include "tests/runner/paths.h"

namespace lab {
namespace {

const std::vector<std::string> kNames = {"n1", "n2", "n3"};

/// The faults that an order injects while n2 leads, one a line, as "n1 cut-link peer=n2". If the
/// order is wrong, returns the reason.
std::string made(const std::string& text, const std::vector<std::string>& names = kNames) {
  const auto order = parse_order(text);
  if (!order.is_ok()) return order.status().detail();
  const auto aimed = aim(order.value(), names, "n2");
  if (!aimed.is_ok()) return aimed.status().detail();
  std::string lines;
  for (const auto& [member, change] : injections(order.value(), aimed.value())) {
    EXPECT_EQ(change.kind, client::FaultChange::Kind::kSet);
    lines += (lines.empty() ? "" : "\n") + names[member] + " " + change.name;
    for (const auto& [key, value] : change.parameters) lines += " " + key + "=" + value;
  }
  return lines;
}

TEST(Acts, HaveNamesOfTheirOwnAndSayWhatTheyDo) {
  std::set<std::string> names;
  for (const Act& act : acts()) {
    EXPECT_TRUE(names.insert(act.name).second) << act.name << " appears twice";
    EXPECT_GT(std::string(act.what).size(), 10u) << act.name;
    EXPECT_EQ(find_act(act.name), &act);
    for (const Option& option : act.options()) {
      if (!option.only_drawn) continue;
      EXPECT_EQ(std::count(option.drawn.begin(), option.drawn.end(), std::string(option.usual)), 1)
          << act.name << " " << option.name;
    }
  }
  EXPECT_EQ(find_act("dance"), nullptr);
}

/// A row of the table in docs/playground.md.
std::string row_of(const Act& act) {
  const std::string bound = act.bound_ms == 0 ? "–" : std::to_string(act.bound_ms) + " ms";
  return "| `" + act.usage() + "` | " + act.what + " | " + (act.suits_runs() ? bound : "") + " |\n";
}

TEST(Acts, AreTheTableOfTheDocumentation) {
  const auto document = read_file(paths::source() + "/docs/playground.md");
  ASSERT_TRUE(document.is_ok()) << document.status().to_string();
  std::string table;
  for (const Act& act : acts()) table += row_of(act);
  EXPECT_NE(document.value().find("\n|---|---|---|\n" + table), std::string::npos)
      << "docs/playground.md needs this table:\n"
      << table;
}

TEST(Orders, AreReadAndWrittenAlike) {
  for (const char* text :
       {"kill leader", "kill-all", "slow-disk n1 --delay 50ms", "slow-link n1 n3 --one-way",
        "skew-clock follower --by -1h", "partition n1,n2/n3", "heal", "heal n1",
        "fault all narrow-link peer=all rate=10kB/s"}) {
    const auto order = parse_order(text);
    ASSERT_TRUE(order.is_ok()) << order.status().to_string();
    EXPECT_EQ(order.value().text(), text);
  }
  EXPECT_EQ(parse_order("slow-disk --delay=50ms n1").value().text(), "slow-disk --delay 50ms n1");
  EXPECT_EQ(parse_order("slow-disk n1").value().value("--delay"), "100ms");
  EXPECT_EQ(parse_order("heal").value().value("NODE"), "all");
  EXPECT_EQ(find_act("slow-link")->usage(), "slow-link NODE [OTHER] [--one-way] [--delay 100ms]");
}

TEST(Orders, ThatMakeNoSenseAreRefusedWithWhatToWrite) {
  const auto why_not = [](const std::string& text) {
    const auto order = parse_order(text);
    return order.is_ok() ? "" : order.status().detail();
  };
  EXPECT_EQ(why_not("hang-dsik n1"),
            "\"hang-dsik\" is no fault; `holdfast playground --help` lists them");
  EXPECT_EQ(why_not("kill"), "kill: write kill NODE");
  EXPECT_EQ(why_not("cut n1"), "cut: write cut NODE OTHER [--one-way]");
  EXPECT_EQ(why_not("kill n1 now"), "kill: \"now\" is one word too many; write kill NODE");
  for (const char* text : {"slow-disk n1 2", "slow-disk n1 50ms", "cut n1 n2 n3", "kill-all n1"})
    EXPECT_NE(why_not(text).find("is one word too many"), std::string::npos) << text;
  EXPECT_EQ(why_not("pause n1 --delay 5s"), "pause: it has no --delay; write pause NODE");
  EXPECT_EQ(why_not("slow-disk n1 --delay"), "slow-disk: --delay needs a value");
  EXPECT_EQ(why_not("stall n1 --thread disk"),
            "stall: --thread: \"disk\" is not understood: loop (default), log or apply");
  EXPECT_EQ(why_not("fault n1 narrow-link peer"), "fault: \"peer\" is not KEY=VALUE");
  EXPECT_EQ(parse_order(std::vector<std::string>{"kill", "n1 n2"}).status().detail(),
            "kill: \"n1 n2\" is not one word");
}

TEST(Injections, AtMembers) {
  EXPECT_EQ(made("hang-disk leader"), "n2 hang-log-sync");
  EXPECT_EQ(made("slow-disk 1 --delay 200ms"), "n1 slow-log-sync delay=200ms");
  EXPECT_EQ(made("fail-disk n3"), "n3 fail-log-sync");
  EXPECT_EQ(made("stall leader"), "n2 stall-loop");
  EXPECT_EQ(made("stall leader --thread apply"), "n2 stall-apply");
  EXPECT_EQ(made("skew-clock n3"), "n3 clock-ahead by=5s");
  EXPECT_EQ(made("skew-clock n3 --by -1h"), "n3 clock-behind by=1h");
  EXPECT_EQ(made("hang-disk all"), "n1 hang-log-sync\nn2 hang-log-sync\nn3 hang-log-sync");
  EXPECT_EQ(made("fault leader narrow-link peer=all rate=10kB/s"),
            "n2 narrow-link peer=all rate=10kB/s");
  EXPECT_EQ(made("kill n1"), "") << "`kill` sends a signal and should inject no fault";
}

TEST(Injections, AtSeveralMembers) {
  for (const char* members : {"n1 n2", "n1,n2", "1 2", "leader,n1", "n1 leader", "n1,n2 n2"})
    EXPECT_EQ(made(std::string("hang-disk ") + members), "n1 hang-log-sync\nn2 hang-log-sync")
        << members;
  EXPECT_EQ(made("slow-disk n1 --delay 5ms n3"),
            "n1 slow-log-sync delay=5ms\nn3 slow-log-sync delay=5ms");
  EXPECT_EQ(made("cut n1,n2 n3"), "n1 cut-link peer=n3\nn2 cut-link peer=n3");
  EXPECT_TRUE(made("halves n1 n2").starts_with("halves is laid out around one member"));
  EXPECT_EQ(made("cut n1,n2 n2"), "a link needs two nodes");
  for (const char* members : {"n1,", ",", "n1,n7", "n1,all"})
    EXPECT_TRUE(made(std::string("hang-disk ") + members).starts_with("there is no node"))
        << members;
  EXPECT_EQ(parse_order("kill n1 n2")->text(), "kill n1,n2");
}

TEST(Injections, AtLinks) {
  EXPECT_EQ(made("cut n1 leader"), "n1 cut-link peer=n2");
  EXPECT_EQ(made("cut n1 leader --one-way"), "n1 cut-link peer=n2 direction=out");
  EXPECT_EQ(made("cut n2 leader"), "a link needs two nodes");
  EXPECT_EQ(made("cut all n2"), "a link needs two nodes");
  EXPECT_EQ(made("isolate leader"), "n2 cut-link peer=all");
  EXPECT_EQ(made("one-way-in leader"), "n2 cut-link peer=all direction=in");
  EXPECT_EQ(made("slow-link n1"), "n1 slow-link peer=all delay=100ms");
  EXPECT_EQ(made("slow-link n1 n3 --delay 1s"), "n1 slow-link peer=n3 delay=1s");
  EXPECT_EQ(made("narrow-link n1"), "n1 narrow-link peer=all rate=100kB/s");
  EXPECT_EQ(made("lossy n1 --loss 5%"), "n1 lossy-link peer=all loss=5%");
  EXPECT_EQ(made("client-loss n1"), "n1 lossy-link peer=clients loss=20%");
}

TEST(Injections, BetweenGroups) {
  EXPECT_EQ(made("partition n1,n2/n3"), "n1 cut-link peer=n3\nn2 cut-link peer=n3");
  EXPECT_EQ(made("partition leader"),
            "n1 cut-link peer=n2\nn1 cut-link peer=n3\nn2 cut-link peer=n3")
      << "a member that no group names should be cut off from all others";
  EXPECT_EQ(made("partition n1,n2,n3"), "\"n1,n2,n3\" parts nobody; write n1,n2/n3");
  EXPECT_EQ(made("partition n1,n2/leader"), "n2 is named twice");
  EXPECT_EQ(made("partition n1/n7"),
            "there is no node \"n7\"; there are n1, n2, n3, `leader` and `follower`");
}

/// The shape begins at the member that is named.
TEST(Injections, InShapes) {
  const std::vector<std::string> five = {"n1", "n2", "n3", "n4", "n5"};
  EXPECT_EQ(made("halves n3"), "n3 cut-link peer=n1\nn3 cut-link peer=n2");
  EXPECT_EQ(made("ring n3"), "n3 cut-link peer=n1");
  EXPECT_EQ(made("chained n1"), "n1 cut-link peer=n3");
  EXPECT_EQ(made("bridge n1"), "n1 cut-link peer=n2");
  EXPECT_EQ(made("ring n1", five),
            "n1 cut-link peer=n3\nn1 cut-link peer=n4\nn2 cut-link peer=n4\n"
            "n2 cut-link peer=n5\nn3 cut-link peer=n5");
  EXPECT_EQ(made("bridge n5", five),
            "n5 cut-link peer=n2\nn5 cut-link peer=n3\nn1 cut-link peer=n2\nn1 cut-link peer=n3");
}

/// The lines are those that members really write.
TEST(Damage, IsProvenOnlyByAMemberThatNoticedIt) {
  EXPECT_FALSE(
      tells_of_damage("info n3: data directory opened path=\"/d/n3\" epoch=3 term=1 "
                      "applied=545 generation=0 entries=285 quarantined=false"))
      << "each start says this, also that of a healthy member";
  EXPECT_FALSE(tells_of_damage("info n3: listening client=\"127.0.0.1:1\""));
  EXPECT_TRUE(
      tells_of_damage("error n3: data directory opened path=\"/d/n3\" epoch=2 term=1 "
                      "entries=69 quarantined=true reason=\"synced data is lost\""));
  EXPECT_TRUE(tells_of_damage("error n3: quarantined term=1 index=0 reason=\"an old copy\""));
}

TEST(Nodes, AreNamedByTheLeaderToo) {
  const auto named = [&](const std::string& word, const std::string& leader) {
    const auto node = resolve_node(word, kNames, leader);
    return node.is_ok() ? kNames[node.value()]
                        : std::string(base::traits(node.status().code()).name);
  };
  EXPECT_EQ(named("2", ""), "n2");
  EXPECT_EQ(named("n3", ""), "n3");
  EXPECT_EQ(named("leader", "n3"), "n3");
  EXPECT_EQ(named("follower", "n3"), "n1");
  EXPECT_EQ(named("follower2", "n3"), "n2");
  EXPECT_EQ(named("leader", ""), base::traits(base::Code::kNoLeader).name);
  EXPECT_EQ(named("follower3", "n3"), base::traits(base::Code::kInvalidArgument).name);
  EXPECT_EQ(named("n4", "n3"), base::traits(base::Code::kInvalidArgument).name);
}

TEST(Orders, AreKeptWithNamesInThePlaceOfRoles) {
  const auto named = [&](const std::string& text) {
    return with_names(parse_order(text).value(), kNames, "n2").text();
  };
  EXPECT_EQ(named("cut leader follower --one-way"), "cut n2 n3 --one-way");
  EXPECT_EQ(named("partition leader,3/follower2"), "partition n2,n3/n1");
  EXPECT_EQ(named("slow-link leader all --delay 50ms"), "slow-link n2 all --delay 50ms");
  EXPECT_EQ(named("heal"), "heal");
}

/// When a saved run is repeated, another member may have led, and been broken.
TEST(Orders, NameWhatWasBrokenByItsPlace) {
  const auto named = [&](const std::string& text) {
    return with_broken(parse_order(text).value(), kNames, "n2", {"n3"}).text();
  };
  EXPECT_EQ(named("heal broken"), "heal n3");
  EXPECT_EQ(named("slow-disk healthy"), "slow-disk n1");
  EXPECT_EQ(named("cut broken leader"), "cut n3 leader");
  EXPECT_EQ(named("heal broken3"), "heal broken3");
  EXPECT_FALSE(aim(parse_order("heal broken3").value(), kNames, "n2").is_ok());
}

TEST(Orders, HealingEndsAPartitionOnlyIfOneSideIsLeft) {
  const auto ends = [](const std::string& groups, const std::vector<std::size_t>& healed) {
    const Order order = parse_order("partition " + groups).value();
    return ends_partition(aim(order, {"n1", "n2", "n3", "n4", "n5"}, "").value(), healed);
  };
  EXPECT_FALSE(ends("n1,n2/n3,n4,n5", {0}));
  EXPECT_FALSE(ends("n1,n2/n3,n4,n5", {4}));
  EXPECT_FALSE(ends("n1/n2/n3,n4,n5", {0}));
  EXPECT_TRUE(ends("n1,n2/n3,n4,n5", {0, 1}));
  EXPECT_TRUE(ends("n1,n2/n3,n4,n5", {2, 3, 4}));
  EXPECT_TRUE(ends("n1/n2/n3,n4,n5", {0, 1, 2, 3, 4}));
}

}  // namespace
}  // namespace lab
