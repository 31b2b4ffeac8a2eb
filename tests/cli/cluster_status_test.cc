#include "cli/diagnose/cluster_status.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <set>

#include "base/random.h"

namespace client::ctl {
namespace {

/// A healthy member of a cluster of three. It reports that two members must stop before writes end.
MemberStatus member(std::uint64_t id, const std::string& role, std::uint64_t term) {
  MemberStatus status;
  status.header.member = base::MemberId(id);
  status.header.term = base::Term(term);
  status.name = "n" + std::to_string(id);
  status.role = role;
  status.ready = true;
  status.stops_to_outage = 2;
  for (std::uint64_t other = 1; other <= 3; ++other) {
    if (other == id) continue;
    PeerStatus peer;
    peer.member = base::MemberId(other);
    peer.name = "n" + std::to_string(other);
    peer.client_address = "h:" + std::to_string(other);
    status.peers.push_back(peer);
  }
  return status;
}

/// Adds a condition that this member has found. If the condition is about the member itself and
/// hinders writes, the member is not ready.
MemberStatus with(MemberStatus status, Condition condition) {
  const bool own = condition.member == status.name && condition.hinders_writes;
  if (own) {
    status.ready = false;
    status.reason = condition.kind + ": " + condition.reason;
  }
  status.conditions.push_back(std::move(condition));
  return status;
}

MemberStatus with_stops(MemberStatus status, std::optional<std::uint32_t> stops) {
  status.stops_to_outage = stops;
  return status;
}

base::Status refused() {
  return {base::Code::kUnavailable, "connection refused"};
}

TEST(ClusterStatus, AllWell) {
  const ClusterStatus cluster = combine({{"h:1", member(1, "follower", 5)},
                                         {"h:2", member(2, "leader", 5)},
                                         {"h:3", member(3, "follower", 5)}});
  EXPECT_EQ(cluster.leader, "n2");
  EXPECT_TRUE(cluster.healthy());
  EXPECT_EQ(cluster.tolerates(), 1u);
  const auto json = nlohmann::json::parse(json_of(cluster));
  EXPECT_EQ(json["members"].size(), 3u);
  EXPECT_EQ(json["members"][1]["name"], "n2");
  EXPECT_EQ(json["members"][1]["leader"], true);
  EXPECT_EQ(json["members"][0]["leader"], false);
  EXPECT_EQ(json["healthy"], true);
  EXPECT_EQ(json["summary"], "healthy, tolerates 1 more failure, led by n2");
  EXPECT_EQ(json["tolerates"], 1);
  EXPECT_TRUE(json["conditions"].empty());
}

TEST(ClusterStatus, AnUnreachableMemberIsARowWithItsName) {
  MemberStatus leader = with_stops(member(1, "leader", 5), 1);
  leader.peers[1].silent_ms = 2300;
  const ClusterStatus cluster =
      combine({{"h:1", leader}, {"h:2", member(2, "follower", 5)}, {"h:3", refused()}});
  ASSERT_EQ(cluster.members.size(), 3u);
  EXPECT_EQ(cluster.members[2].name, "n3");
  EXPECT_FALSE(cluster.members[2].reachable);
  EXPECT_EQ(cluster.members[2].error, "connection refused");
  EXPECT_FALSE(cluster.healthy());
  EXPECT_EQ(summary_of(cluster),
            "degraded, tolerates 0 more failures, led by n1: n3 unreachable for 2 s");
}

TEST(ClusterStatus, OfAnUnreachableMemberItSaysWhatTheOthersFound) {
  const Condition suspected{"suspected", "n3", "", "no ack came", 2000, false};
  MemberStatus leader = with(member(1, "leader", 5), suspected);
  for (PeerStatus& peer : leader.peers) peer.link_up = true;
  const ClusterStatus cluster =
      combine({{"h:1", leader}, {"h:2", member(2, "follower", 5)}, {"h:3", refused()}});
  EXPECT_EQ(summary_of(cluster),
            "degraded, tolerates 1 more failure, led by n1: n3 unreachable, suspected");
}

/// Five members and a learner, n6, all with links. Each still estimates that two may fail.
Answers five_voters() {
  Answers answers;
  for (std::uint64_t id = 1; id <= 6; ++id) {
    const char* role = id == 1 ? "leader" : id == 6 ? "learner" : "follower";
    MemberStatus status = with_stops(member(id, role, 5), 3);
    status.peers.clear();
    for (std::uint64_t other = 1; other <= 6; ++other) {
      if (other == id) continue;
      PeerStatus& peer = status.peers.emplace_back();
      peer.member = base::MemberId(other);
      peer.name = "n" + std::to_string(other);
      peer.client_address = "h:" + std::to_string(other);
      peer.link_up = true;
      peer.learner = other == 6;
    }
    answers.emplace("h:" + std::to_string(id), status);
  }
  return answers;
}

/// The leader's estimate follows a failure late. Each voter that the answers show to be out lowers
/// the count at once, and nothing else does.
TEST(ClusterStatus, ToleratesOnlyWhatTheVotersThatWorkCanBear) {
  enum : std::uint8_t { kKilled, kPaused, kDeposed, kLeaderless, kCutOff, kStalled, kHarmless };
  enum : std::uint8_t { kOutOfOurReach = kHarmless, kSlandered, kSlow, kWell, kFates };
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    base::Random random(seed);
    Answers answers = five_voters();
    MemberStatus& leader = answers.at("h:1").value();
    std::uint32_t out = 0;
    for (PeerStatus& peer : leader.peers) {
      const std::uint64_t fate = random.chance(2) ? std::uint64_t{kWell} : random.below(kFates);
      MemberStatus its = answers.at(peer.client_address).value();
      const auto says = [&](const char* kind, const std::string& about, bool hinders) {
        its = with(its, {kind, about, "", "", 10, hinders});
      };
      peer.link_up = fate != kKilled && fate != kCutOff;
      if (fate == kPaused) peer.silent_ms = 1500;
      if (fate == kDeposed || fate == kLeaderless) its.header.term = base::Term(4);
      if (fate == kDeposed) its.role = "leader";
      if (fate == kLeaderless) says("no-leader", its.name, true);
      if (fate == kCutOff) says("no-quorum", its.name, true);
      if (fate == kStalled) says("stalled", its.name, true);
      if (fate == kSlandered) says("dead", "n1", true);
      if (fate == kSlow) says("slow", its.name, false);
      answers.insert_or_assign(peer.client_address, its);
      if (fate == kKilled || fate == kPaused || fate == kOutOfOurReach)
        answers.insert_or_assign(peer.client_address, refused());
      if (fate < kHarmless && !peer.learner) ++out;
    }
    ASSERT_EQ(combine(answers).tolerates(), 2 - std::min(out, 2u)) << "seed " << seed;
  }
}

/// A member whose state machine hangs stores entries, but neither votes nor leads.
TEST(ClusterStatus, StuckFollowersStopNoWriteAndAStuckLeaderStopsAll) {
  Answers answers = five_voters();
  for (const char* each : {"h:2", "h:3", "h:4"}) answers.at(each).value().apply_stands_ms = 6000;
  EXPECT_EQ(combine(answers).writes, Writes::kGoOn);
  EXPECT_EQ(headline_of(combine(answers)), "degraded, tolerates 0 more failures, led by n1");
  answers.at("h:1").value().apply_stands_ms = 7000;
  const ClusterStatus cluster = combine(answers);
  EXPECT_EQ(headline_of(cluster), "degraded, nobody can write, led by n1");
  EXPECT_EQ(details_of(cluster).at(0), "n1: no entry has been applied for 7 s, although some wait");
  EXPECT_EQ(lines_below_headline(cluster).back(),
            "writes have stopped: at least 1 member must be healed");
}

TEST(ClusterStatus, ItSaysHowManyMembersMustBeHealed) {
  for (std::uint32_t down = 3; down <= 5; ++down) {
    Answers answers = five_voters();
    answers.erase("h:6");
    for (auto& [endpoint, answer] : answers)
      for (PeerStatus& peer : answer->peers) peer.link_up = peer.member.value > down;
    for (std::uint32_t i = 1; i <= down; ++i)
      answers.insert_or_assign("h:" + std::to_string(i), refused());
    const auto json = nlohmann::json::parse(json_of(combine(answers)));
    EXPECT_EQ(json["writes"], "stopped");
    EXPECT_EQ(json["to_heal"], down - 2);
  }
}

/// The two followers do not hear each other. All three members are healthy, but if the leader
/// stops, neither follower reaches a majority, and writes end.
TEST(ClusterStatus, TheLeaderSaysWhatTheClusterTolerates) {
  const Condition cut{"partial", "n2", "n3", "neither hears the other", 4000, false};
  const ClusterStatus cluster = combine({{"h:1", with(with_stops(member(1, "leader", 5), 1), cut)},
                                         {"h:2", with(member(2, "follower", 5), cut)},
                                         {"h:3", member(3, "follower", 5)}});
  EXPECT_EQ(cluster.tolerates(), 0u);
  EXPECT_EQ(summary_of(cluster),
            "degraded, tolerates 0 more failures, led by n1: n2 and n3: partial: "
            "neither hears the other");
  ASSERT_EQ(cluster.conditions.size(), 1u);
  EXPECT_EQ(cluster.conditions[0].found_by, (std::vector<std::string>{"n2", "n1"}));
}

TEST(ClusterStatus, WithoutALeaderTheHighestTermSaysWhatIsTolerated) {
  const ClusterStatus cluster =
      combine({{"h:1", with_stops(member(1, "follower", 5), 2)},
               {"h:2", with_stops(member(2, "candidate", 6), 1)},
               {"h:3", with_stops(member(3, "follower", 4), std::nullopt)}});
  EXPECT_EQ(cluster.leader, "");
  EXPECT_EQ(cluster.tolerates(), 0u);
  EXPECT_EQ(summary_of(cluster), "unavailable, nobody leads");
}

TEST(ClusterStatus, ALostQuorumIsNamed) {
  const Condition leaderless{"no-leader", "n1", "", "no leader is known", 12'000, true};
  const Condition lost{"no-quorum", "n1", "", "only 1 of 3 members can be reached", 12'000, true};
  const ClusterStatus cluster =
      combine({{"h:1", with(with(member(1, "follower", 5), leaderless), lost)},
               {"h:2", refused()},
               {"h:3", refused()}});
  EXPECT_EQ(summary_of(cluster),
            "unavailable, nobody leads, and the quorum is lost: only 1 of 3 members can be "
            "reached; n1: no-leader for 12 s: no leader is known; n2 unreachable; n3 unreachable");
}

/// With a full disk the leader refuses writes that store something. So nobody can write until
/// another member leads, although all members answer.
TEST(ClusterStatus, WhatKeepsTheLeaderFromWritingIsInTheFirstLine) {
  const Condition full{"full", "n2", "", "0 MiB are free", 12'000, true};
  const Condition slow{"slow", "n2", "", "its log syncs take 90 ms", 12'000, false};
  const ClusterStatus cluster = combine({{"h:1", with(member(1, "follower", 5), full)},
                                         {"h:2", with(with(member(2, "leader", 5), slow), full)},
                                         {"h:3", member(3, "follower", 5)}});
  EXPECT_EQ(summary_of(cluster),
            "degraded, nobody can write, led by n2: n2: full for 12 s: 0 MiB are free; n2: slow "
            "for 12 s: its log syncs take 90 ms");
  EXPECT_EQ(cluster.members[1].reason, "full: 0 MiB are free");
  EXPECT_EQ(cluster.tolerates(), 0u);
}

TEST(ClusterStatus, WhatIsAcuteComesBeforeWhatIsStanding) {
  MemberStatus third = member(3, "follower", 5);
  for (const char* kind : {"exposed", "slow", "of-a-later-release"})
    third = with(third, {kind, "n3", "", "disk: 50 ms", 12'000});
  const ClusterStatus cluster =
      combine({{"h:1", with(member(1, "leader", 5), {"certificate", "n1", "", "", 12'000})},
               {"h:2", member(2, "follower", 5)},
               {"h:3", third}});
  EXPECT_EQ(verdict_lines(cluster),
            "degraded, tolerates 1 more failure, led by n1\n"
            "  - n3: slow for 12 s: disk: 50 ms\n"
            "  - n3: of-a-later-release for 12 s: disk: 50 ms\n"
            "  - n1: certificate for 12 s\n"
            "  - n3: exposed for 12 s: disk: 50 ms\n");
  EXPECT_EQ(cluster.members[2].reason, "slow: disk: 50 ms");
}

TEST(ClusterStatus, ALostDiskNamesItsCure) {
  const Condition lost{"no-member",
                       "n3",
                       "",
                       "the others know another data directory of this member: `holdfast member "
                       "replace n3`",
                       500,
                       true};
  const std::string line = summary_of(combine({{"h:1", with_stops(member(1, "leader", 5), 1)},
                                               {"h:2", member(2, "follower", 5)},
                                               {"h:3", with(member(3, "follower", 5), lost)}}));
  EXPECT_TRUE(line.starts_with("degraded, tolerates 0 more failures, led by n1: n3: no-member"));
  EXPECT_NE(line.find("`holdfast member replace n3`"), std::string::npos) << line;
}

/// After `member remove n4` the process of n4 still runs, and `status` still asks it.
TEST(ClusterStatus, AMemberThatWasRemovedDoesNotCount) {
  MemberStatus removed =
      with(member(4, "follower", 5),
           {"no-member", "n4", "", "it was removed: end its process", 100, true});
  removed.conditions.push_back({"dead", "n1", "", "nobody hears it", 100, true});
  const auto answers = [&](base::Result<MemberStatus> fourth) {
    return combine({{"h:1", member(1, "leader", 5)},
                    {"h:2", member(2, "follower", 5)},
                    {"h:3", member(3, "follower", 5)},
                    {"h:4", std::move(fourth)}});
  };
  const ClusterStatus cluster = answers(removed);
  EXPECT_EQ(cluster.size, 3u);
  EXPECT_TRUE(cluster.healthy());
  EXPECT_EQ(shown_conditions(cluster).size(), 1u) << "only what n4 says of itself";
  EXPECT_EQ(summary_of(cluster),
            "healthy, tolerates 1 more failure, led by n1: n4: no-member: it was removed: end its "
            "process");
  EXPECT_EQ(summary_of(answers(refused())), "healthy, tolerates 1 more failure, led by n1")
      << "no member names the endpoint of a removed member, so its silence does not count";
}

TEST(ClusterStatus, AMemberWithoutAClientAddressIsShown) {
  MemberStatus leader = member(1, "leader", 5);
  leader.peers.emplace_back().name = "n4";
  const auto cluster = [&] {
    return combine(
        {{"h:1", leader}, {"h:2", member(2, "follower", 5)}, {"h:3", member(3, "follower", 5)}});
  };
  EXPECT_EQ(summary_of(cluster()),
            "degraded, tolerates 0 more failures, led by n1: n4 unreachable");
  EXPECT_EQ(nlohmann::json::parse(json_of(cluster()))["members"][3]["name"], "n4");
  leader.peers.back().link_up = true;
  leader.peers.back().silent_ms = 1500;  // as between slow heartbeats
  EXPECT_TRUE(cluster().healthy());
  EXPECT_EQ(cluster().tolerates(), 1u) << "nobody has found anything wrong with n4";
  EXPECT_NE(simple_of(cluster()).find("\nn4 "), std::string::npos);
}

TEST(ClusterStatus, TheTableHasVersionAndSize) {
  MemberStatus leader = member(1, "leader", 5);
  leader.version = "9.8.7";
  leader.state_bytes = std::uint64_t{3} << 29;
  const std::string text = simple_of(combine({{"h:1", leader}}));
  EXPECT_NE(text.find(" 9.8.7 "), std::string::npos) << text;
  EXPECT_NE(text.find(" 1.5GiB "), std::string::npos) << text;
}

TEST(ClusterStatus, NobodyAnswers) {
  EXPECT_EQ(summary_of(combine({{"h:1", refused()}, {"h:2", refused()}})),
            "unavailable, no member answers: h:1 unreachable; h:2 unreachable");
}

TEST(ClusterStatus, OfTwoLeadersTheHigherTermLeads) {
  const ClusterStatus cluster = combine(
      {{"h:1", member(1, "leader", 5)}, {"h:2", member(2, "leader", 6)}, {"h:3", refused()}});
  EXPECT_EQ(cluster.leader, "n2");
  EXPECT_FALSE(cluster.members[0].leader);
}

TEST(ClusterStatus, IsNotHealthyWhileAnOldLeaderLeads) {
  const MemberStatus old = member(1, "leader", 5);
  for (const MemberStatus& first : {old, with(old, {"exposed", "n1", "", "", 12'000})}) {
    const ClusterStatus cluster = combine(
        {{"h:1", first}, {"h:2", member(2, "leader", 6)}, {"h:3", member(3, "follower", 6)}});
    EXPECT_FALSE(cluster.healthy());
    EXPECT_EQ(details_of(cluster).at(0), "n1: still leads the old term 5, and cannot commit");
  }
}

TEST(ClusterStatus, WhatIsNotKnownIsSaid) {
  const ClusterStatus cluster = combine({{"h:1", with_stops(member(1, "leader", 5), std::nullopt)},
                                         {"h:2", member(2, "follower", 5)},
                                         {"h:3", member(3, "follower", 5)}});
  EXPECT_EQ(cluster.tolerates(), std::nullopt);
  EXPECT_NE(summary_of(cluster).find("an unknown number of failures"), std::string::npos);
  EXPECT_TRUE(nlohmann::json::parse(json_of(cluster))["tolerates"].is_null());
}

TEST(ClusterStatus, AnOverloadIsNamedAndIsNoFault) {
  Answers answers = {{"h:1", member(1, "follower", 5)},
                     {"h:2", member(2, "leader", 5)},
                     {"h:3", member(3, "follower", 5)}};
  const auto told = [&] { return nlohmann::json::parse(json_of(combine(answers))); };
  EXPECT_TRUE(told().at("overloaded").is_null());
  answers.at("h:1").value().overload = {"network", 8, 200'000};
  EXPECT_EQ(told()["overloaded"]["bytes_per_second"], 200'000);
  answers.at("h:2").value().overload = {"network", 24, 600'000};
  EXPECT_EQ(told()["summary"],
            "healthy, tolerates 1 more failure, led by n2: overloaded: the bottleneck is the "
            "network, at 24 calls and 600 kB of writes a second");
  EXPECT_EQ(told()["healthy"], true);
  EXPECT_TRUE(told()["conditions"].empty());
}

TEST(ClusterStatus, TheLastLineTellsWhetherTheLoadFitsOnFewer) {
  const auto last_line = [](std::optional<double> load) {
    MemberStatus leader = member(1, "leader", 5);
    leader.load_after_a_stop = load;
    const std::string text = simple_of(combine({{"h:1", leader}}));
    return text.substr(text.rfind('\n', text.size() - 2) + 1);
  };
  EXPECT_EQ(last_line(0.43),
            "One member fewer could carry the load of the last minute: the busiest thread would "
            "need 43% of a processor.\n");
  EXPECT_TRUE(last_line(0.95).starts_with("One member fewer could not carry the load"));
  EXPECT_EQ(last_line(std::nullopt).find("fewer"), std::string::npos);
}

TEST(ClusterStatus, AMemberThatOthersFindSlowSaysSoInItsRow) {
  const Condition slow{"slow", "n3", "", "to 2 others a round trip takes 300 ms", 3000, false};
  const ClusterStatus cluster = combine({{"h:1", with(member(1, "leader", 6), slow)},
                                         {"h:2", member(2, "follower", 6)},
                                         {"h:3", member(3, "follower", 6)}});
  EXPECT_EQ(cluster.members[2].reason, "slow: to 2 others a round trip takes 300 ms");
  EXPECT_NE(simple_of(cluster).find("a round trip takes 300 ms"), std::string::npos);
  EXPECT_TRUE(summary_of(cluster).starts_with("degraded, tolerates 1 more failure"));
}

TEST(ClusterStatus, OneMemberUnderTwoAddressesCountsOnce) {
  const ClusterStatus cluster = combine({{"h:1", member(1, "leader", 5)},
                                         {"localhost:1", member(1, "leader", 5)},
                                         {"h:2", refused()},
                                         {"h:3", refused()}});
  EXPECT_EQ(cluster.members.size(), 3u);
  EXPECT_EQ(cluster.size, 3u);
  EXPECT_FALSE(cluster.healthy());
}

TEST(ClusterStatus, LeadersThatDoNotKnowEachOtherAreASplitBrain) {
  MemberStatus one = member(1, "leader", 1), other = member(2, "leader", 5);
  EXPECT_FALSE(combine({{"h:1", one}, {"h:2", other}}).is_split()) << "n1 was just deposed";
  for (MemberStatus* alone : {&one, &other}) {
    alone->peers.clear();
    const ClusterStatus cluster = combine({{"h:1", one}, {"h:2", other}});
    EXPECT_FALSE(cluster.healthy());
    EXPECT_TRUE(summary_of(cluster).starts_with("split brain, n1 and n2 lead separate clusters"));
    EXPECT_EQ(cluster.conditions.at(0).condition.kind, "split-brain");
  }
}

TEST(ClusterStatus, LeadersOfTwoGenerationsAreASplitBrain) {
  for (const std::uint64_t id : {1, 3}) {  // the new leader may have the old one's name
    for (const bool ready : {true, false}) {
      MemberStatus old = member(1, "leader", 5),
                   recovered = member(id, "leader", 1'000'000'000'006);
      old.header.applied = base::Index(9);
      old.ready = ready;
      recovered.header.generation = 1;
      const std::string summary = summary_of(combine({{"h:1", old}, {"h:3", recovered}}));
      EXPECT_TRUE(summary.starts_with("split brain")) << summary;
      EXPECT_NE(summary.find("stop n1 at h:1,"), std::string::npos) << summary;
      old.role = "follower";
      EXPECT_FALSE(combine({{"h:1", old}, {"h:3", recovered}}).is_split());
    }
  }
}

TEST(ClusterStatus, TwoStoresAreNeitherHealthyNorAPartition) {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    base::Random random(seed);
    Answers answers;
    std::set<std::pair<std::uint64_t, std::uint64_t>> stores;
    for (std::uint64_t id = 1; id <= 3; ++id) {
      MemberStatus status = member(id, random.chance(3) ? "leader" : "follower", 5);
      status.header.cluster = base::ClusterId(random.below(3));  // 0: it is empty
      status.header.generation = status.header.cluster ? random.below(4) / 3 : 0;
      status.header.revision = base::Revision(10 + id);
      status.written_ms = 1'800'000'000'000;
      if (!status.header.cluster) status.role = "follower";
      if (status.header.cluster)
        stores.emplace(status.header.cluster.value, status.header.generation);
      answers.emplace("h:" + std::to_string(id), with(status, {"isolated", status.name, "", ""}));
    }
    const ClusterStatus cluster = combine(answers);
    const std::string text = simple_of(cluster), first = text.substr(0, text.find('\n'));
    ASSERT_EQ(cluster.stores.size(), stores.size()) << text;
    ASSERT_EQ(first.find(" stores answer: ") != std::string::npos, stores.size() > 1) << text;
    if (stores.size() < 2) continue;
    ASSERT_TRUE(cluster.is_split() && !cluster.healthy());
    ASSERT_NE(first.find("last write 2027-01-15"), std::string::npos) << text;
    for (const char* word : {"partition", "isolated", "empty", "healed"})
      ASSERT_EQ(text.find(word), std::string::npos) << text;
  }
}

TEST(ClusterStatus, AFencedMemberIsNoStoreOfItsOwn) {
  MemberStatus old = member(1, "follower", 5), recovered = member(3, "leader", 1'000'000'000'006);
  old.header.cluster = recovered.header.cluster = base::ClusterId(7);
  recovered.header.generation = 1;
  EXPECT_TRUE(combine({{"h:1", old}, {"h:3", recovered}}).is_split());
  old = with(old, {"no-member", "n1", "", "it is fenced", 0, true});
  EXPECT_FALSE(combine({{"h:1", old}, {"h:3", recovered}}).is_split());
}

TEST(ClusterStatus, NamesTheCommandForAWrongClientAddress) {
  const ClusterStatus cluster = combine({{"h:1", member(1, "leader", 5)},
                                         {"h:2", member(2, "follower", 5)},
                                         {"h:3", refused()},
                                         {"right:3", member(3, "follower", 5)}});
  EXPECT_NE(summary_of(cluster).find("`holdfast member update n3 --client-address right:3`"),
            std::string::npos)
      << summary_of(cluster);
}

TEST(ClusterStatus, AdvisesARecoveryOnlyIfNoLeaderCanEndAQuarantine) {
  // A voter is in quarantine (q), sound (s) or down (d). Capitals are learners.
  const std::pair<std::string, bool> rows[] = {{"qqq", true},  {"qqs", true},  {"qsS", true},
                                               {"qqD", true},  {"qss", false}, {"qqd", false},
                                               {"qsd", false}, {"sQQ", false}, {"sss", false}};
  for (const auto& [states, advised] : rows) {
    Answers answers;
    for (std::size_t i = 0; i < 3; ++i) {
      MemberStatus status = member(i + 1, states[i] < 'a' ? "learner" : "follower", 5);
      status.quarantined = std::tolower(states[i]) == 'q';
      for (PeerStatus& peer : status.peers) peer.learner = states[peer.member.value - 1] < 'a';
      answers.emplace("h:" + std::to_string(i + 1), std::tolower(states[i]) == 'd'
                                                        ? base::Result<MemberStatus>(refused())
                                                        : status);
    }
    EXPECT_EQ(summary_of(combine(answers)).find("holdfast recover") != std::string::npos, advised)
        << states;
  }
}

TEST(ClusterStatus, AMemberThatNamesNoPeersYetIsNoClusterOfOne) {
  MemberStatus started = member(1, "follower", 5);
  started.quarantined = true;
  started.peers.clear();
  const auto advises_recovery = [](const Answers& answers) {
    return summary_of(combine(answers)).find("holdfast recover") != std::string::npos;
  };
  EXPECT_FALSE(advises_recovery({{"h:1", started}, {"h:2", refused()}, {"h:3", refused()}}));
  EXPECT_TRUE(advises_recovery({{"h:1", started}}));
}

TEST(ClusterStatus, NamesProtectionsThatAreOffAndKeepsItsVerdict) {
  Answers answers = {{"h:1", member(1, "leader", 5)},
                     {"h:2", member(2, "follower", 5)},
                     {"h:3", member(3, "follower", 5)}};
  const std::string headline = "healthy, tolerates 1 more failure, led by n1";
  EXPECT_EQ(verdict_lines(combine(answers)), headline + "\n");
  EXPECT_EQ(nlohmann::json::parse(json_of(combine(answers)))["protections_off"].dump(), "[]");

  answers.at("h:1").value().protections_off = {"shedding", "stall-reactions"};
  answers.at("h:3").value().protections_off = {"shedding"};
  EXPECT_EQ(verdict_lines(combine(answers)),
            headline + "\n  - protections off: shedding at n1 and n3; stall-reactions at n1\n");
  const auto json = nlohmann::json::parse(json_of(combine(answers)));
  EXPECT_EQ(json["protections_off"].dump(), R"(["shedding","stall-reactions"])");
  EXPECT_EQ(json["members"][1]["protections_off"].dump(), "[]");
  EXPECT_EQ(json["summary"], headline);
  EXPECT_EQ(json["healthy"], true);
  EXPECT_TRUE(json["conditions"].empty());
}

TEST(ClusterStatus, NamesTheSidesOfAPartition) {
  MemberStatus leader =
      with(with_stops(member(1, "leader", 5), 1), {"dead", "n3", "", "silent", 900, true});
  leader.peers[0].link_up = true;
  Answers answers = {
      {"h:1", leader}, {"h:2", member(2, "follower", 5)}, {"h:3", member(3, "follower", 5)}};
  EXPECT_EQ(combine(answers).members[2].reason, "unheard: it answers clients, but silent");
  EXPECT_EQ(shown_conditions(combine(answers)).at(0).condition.kind, "unheard");
  EXPECT_EQ(summary_of(combine(answers)).find("partition"), std::string::npos);
  answers.at("h:3") = with(member(3, "follower", 5), {"isolated", "n3", "", "", 900, false});
  EXPECT_EQ(summary_of(combine(answers)),
            "degraded, tolerates 0 more failures, led by n1: partitioned into n1,n2 / n3");
}

TEST(ClusterStatus, IsNotHealthyIfAProcessOutsideHasMoreWrites) {
  const auto with_outsider_at = [](std::uint64_t revision) {
    MemberStatus leader = member(1, "leader", 5), outsider = member(4, "follower", 5);
    leader.header.revision = base::Revision(7);
    outsider.header.revision = base::Revision(revision);
    return combine({{"h:1", leader},
                    {"h:2", member(2, "follower", 5)},
                    {"h:3", member(3, "follower", 5)},
                    {"h:4", outsider}});
  };
  EXPECT_TRUE(with_outsider_at(7).healthy()) << "it was removed";
  EXPECT_FALSE(with_outsider_at(8).healthy());
}

TEST(OneFollower, VouchesOnlyForALeaderThatItHears) {
  const auto summary = [](bool link_up, bool is_dead) {
    MemberStatus follower = member(1, "follower", 2);
    follower.leader = base::MemberId(2);
    follower.peers[0].link_up = link_up;
    if (is_dead)
      follower.conditions.push_back({.kind = "dead", .member = "n2", .other = "", .reason = ""});
    return summary_of(combine({{"h:1", follower}, {"h:2", refused()}, {"h:3", refused()}}));
  };
  EXPECT_TRUE(summary(true, false)
                  .ends_with("led by n2: n2 unreachable from this client, but connected to the "
                             "cluster; n3 unreachable"))
      << summary(true, false);
  EXPECT_TRUE(summary(false, false).starts_with("unavailable, nobody leads"));
  EXPECT_TRUE(summary(true, true).starts_with("unavailable, nobody leads"));
}

}  // namespace
}  // namespace client::ctl
