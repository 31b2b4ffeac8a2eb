#include "cli/diagnose/story.h"

#include <gtest/gtest.h>

#include <map>

#include "cli/diagnose/matrix.h"

namespace client::ctl {
namespace {

using nlohmann::ordered_json;

class Why : public ::testing::Test {
 protected:
  void add(const std::string& by, std::uint64_t at_ms, const std::string& what, std::uint64_t term,
           const std::string& peer, const std::string& reason, std::uint64_t ran_ms = 0) {
    ordered_json& document = documents_[by];
    document["member"] = by;
    document["events"].push_back(
        {{"at_ms", at_ms}, {"what", what}, {"term", term}, {"peer", peer}, {"reason", reason}});
    if (ran_ms != 0) document["events"].back()["ran_ms"] = ran_ms;
    if (!what.starts_with("condition")) return;
    const std::size_t at = peer.find(" and ");
    document["events"].back().update({{"condition", reason.substr(0, reason.find(':'))},
                                      {"member", peer.substr(0, at)},
                                      {"other", at == peer.npos ? "" : peer.substr(at + 5)}});
  }
  /// Lets these members report that their clocks show the time on which a majority agrees.
  void agree_on_time(const std::vector<std::string>& members) {
    for (const std::string& member : members) {
      documents_[member]["rows"].push_back(
          {{"observer", member}, {"clock", "agreed"}, {"clock_off_ms", 0}});
    }
  }
  std::vector<Happening> story() const {
    std::vector<HealthAnswer> answers;
    for (const auto& [by, document] : documents_) answers.push_back({"h:1", "", document});
    answers.push_back({"h:9", "connection refused", {}});
    return story_of(answers);
  }
  /// The last change of leader in the story.
  Happening last_change() const {
    Happening last;
    for (const Happening& each : story()) {
      if (each.kind == Happening::Kind::kLeaderChange) last = each;
    }
    return last;
  }
  std::map<std::string, ordered_json> documents_;
};

TEST_F(Why, AnOutageCountsFromTheLastEntryIfNobodyWroteDownItsBeginning) {
  add("n1", 1000, "became-leader", 1, "", "");
  add("n1", 13'000, "started", 1, "", "");
  add("n2", 13'400, "became-leader", 2, "", "");
  documents_["n2"]["events"].back()["last_entry_ms"] = 5000;
  EXPECT_EQ(last_change().took_ms, std::nullopt) << "the clock of n2 may be wrong";
  agree_on_time({"n1", "n2"});
  EXPECT_EQ(last_change().took_ms, 8400u);
  // A leader that was frozen gives up only when it goes on.
  add("n2", 60'000, "stepped-down", 2, "", "no quorum for 600 ms");
  add("n1", 60'300, "became-leader", 3, "", "");
  documents_["n1"]["events"].back()["last_entry_ms"] = 20'000;
  EXPECT_TRUE(last_change().text.ends_with("40300 ms, counted from the last entry of the log"));
}

TEST_F(Why, AFindingThatCanNoLongerBeJudgedHasNoKnownEnd) {
  add("n3", 1000, "condition", 0, "n1", "dead: silent");
  add("n3", 4000, "condition", 0, "n3", "isolated: alone");
  add("n3", 4200, "condition-ended", 0, "n1", "dead: silent");
  add("n3", 29'000, "condition-ended", 0, "n3", "isolated: alone");
  EXPECT_EQ(sentence(story()[0]), "dead: silent (found by n3; duration unknown)");
  EXPECT_EQ(story()[1].ended_ms, 29'000u);
  add("n4", 1000, "condition", 0, "n1", "dead: silent");
  add("n4", 9000, "condition-ended", 0, "n1", "dead: silent");
  EXPECT_EQ(story()[0].ended_ms, 9000u) << "another member could judge it to its end";
}

TEST_F(Why, OnlyTheMembersOfANewClusterWaitWithoutAWarning) {
  add("n1", 1000, "condition", 0, "n1", "no-member: run `holdfast init`");
  EXPECT_EQ(story().size(), 1u) << "it still waits";
  add("n1", 2000, "became-leader", 1, "", "");
  add("n1", 2400, "condition-ended", 0, "n1", "no-member: run `holdfast init`");
  EXPECT_EQ(story().size(), 1u);
  EXPECT_EQ(story()[0].kind, Happening::Kind::kLeaderChange);
  add("n2", 9000, "condition", 0, "n2", "no-member: mount its volume");
  add("n2", 9900, "condition-ended", 0, "n2", "no-member: mount its volume");
  EXPECT_EQ(story().size(), 2u);
}

TEST_F(Why, AHandOverNamesWhoWhyAndHowLong) {
  add("n1", 1000, "became-leader", 1, "", "");
  add("n1", 5000, "stalled", 1, "", "no log write has completed for 600 ms");
  add("n1", 5000, "stepped-down", 1, "", "no log write has completed for 600 ms");
  add("n1", 5000, "handed-over", 1, "n3", "");
  add("n3", 5001, "became-candidate", 2, "", "asked to");
  add("n3", 5004, "became-leader", 2, "", "");
  const auto all = story();
  ASSERT_EQ(all.size(), 2u);
  EXPECT_EQ(all[0].text, "leads in term 1");
  EXPECT_EQ(all[1].member, "n3");
  EXPECT_EQ(all[1].took_ms, 3u);
  EXPECT_EQ(all[1].text,
            "leads in term 2, instead of n1. n1 gave up: no log write has completed for 600 ms; n1 "
            "chose n3. "
            "Nobody led for 3 ms");
}

/// The old leader gave up because its clock is an hour ahead. So by the time stamps, its events
/// come after those of its successor.
TEST_F(Why, ACauseBelongsToItsTermWhateverTheClocksSay) {
  add("n1", 3'601'000, "became-leader", 1, "", "");
  add("n1", 3'605'000, "stepped-down", 1, "", "its clock is 3600.0 s ahead");
  add("n1", 3'605'000, "handed-over", 1, "n3", "");
  add("n3", 5001, "became-candidate", 2, "", "asked to");
  add("n3", 5004, "became-leader", 2, "", "");
  const Happening change = last_change();
  EXPECT_EQ(change.member, "n1")
      << "events are sorted by their time stamps, so the old leader comes last";
  for (const Happening& each : story()) {
    if (each.member != "n3") continue;
    EXPECT_NE(each.text.find("its clock is 3600.0 s ahead"), std::string::npos) << each.text;
    EXPECT_EQ(each.took_ms, 3u);
  }
}

TEST_F(Why, ALeaderThatFellSilentAndSaysNothing) {
  add("n1", 1000, "became-leader", 1, "", "");
  add("n2", 5000, "became-candidate", 2, "", "");
  add("n2", 5030, "became-leader", 2, "", "");
  EXPECT_EQ(last_change().text,
            "leads in term 2, instead of n1. n2 heard nothing more from n1. Why n1 stopped leading "
            "is not known");
  EXPECT_EQ(last_change().took_ms, std::nullopt);
}

TEST_F(Why, ALeaderThatDoesNotAnswerIsSaidToBeSo) {
  add("n2", 1000, "leader-changed", 1, "n1", "");
  add("n2", 5000, "became-candidate", 2, "", "");
  add("n2", 5030, "became-leader", 2, "", "");
  EXPECT_NE(last_change().text.find("instead of n1"), std::string::npos) << last_change().text;
  EXPECT_NE(last_change().text.find("is not known: it does not answer"), std::string::npos);
}

TEST_F(Why, AProcessThatEndedHasWrittenDownItsNextStart) {
  add("n1", 1000, "became-leader", 1, "", "");
  add("n1", 9000, "started", 1, "", "");
  add("n2", 5000, "became-candidate", 2, "", "");
  add("n2", 5030, "became-leader", 2, "", "");
  EXPECT_EQ(last_change().text, "leads in term 2, instead of n1. The process of n1 had ended");
}

/// n1 led in terms 1 and 3. Its journal holds a reason for the end of term 1 only, and that reason
/// must not explain the end of term 3.
TEST_F(Why, TheCauseOfAnOlderChangeExplainsNoLaterOne) {
  add("n1", 1000, "became-leader", 1, "", "");
  add("n1", 2000, "stepped-down", 1, "", "no log write has completed for 600 ms");
  add("n2", 2010, "became-candidate", 2, "", "");
  add("n2", 2020, "became-leader", 2, "", "");
  add("n2", 3000, "stepped-down", 2, "", "asked to hand over");
  add("n2", 3000, "leader-changed", 3, "n1", "");
  add("n3", 12'000, "became-candidate", 4, "", "");
  add("n3", 12'400, "became-leader", 4, "", "");
  const Happening change = last_change();
  EXPECT_TRUE(change.text.starts_with("leads in term 4, instead of n1. ")) << change.text;
  EXPECT_EQ(change.text.find("log write"), std::string::npos) << change.text;
  EXPECT_EQ(change.text.find("hand over"), std::string::npos) << change.text;
  EXPECT_NE(change.text.find("is not known"), std::string::npos) << change.text;
  EXPECT_EQ(change.took_ms, std::nullopt);
}

/// No journal mentions term 2, so another member may have led in it.
TEST_F(Why, AHoleIsSaidToBeOne) {
  add("n1", 1000, "became-leader", 1, "", "");
  add("n1", 2000, "stepped-down", 1, "", "no log write has completed for 600 ms");
  add("n3", 12'000, "became-candidate", 3, "", "");
  add("n3", 12'400, "became-leader", 3, "", "");
  EXPECT_EQ(last_change().text, "leads in term 3. Who led before is not known");
}

/// The old leader gave up without choosing a successor. So the time without a leader is the
/// difference of two members' clocks. It is told only if both clocks are right.
TEST_F(Why, HowLongNobodyLedNeedsTwoRightClocks) {
  add("n1", 1000, "became-leader", 1, "", "");
  add("n1", 5000, "stepped-down", 1, "", "no quorum for 600 ms");
  add("n2", 5300, "became-candidate", 2, "", "");
  add("n2", 5400, "became-leader", 2, "", "");
  EXPECT_EQ(last_change().took_ms, std::nullopt);
  agree_on_time({"n1", "n2"});
  EXPECT_EQ(last_change().took_ms, 400u);
  EXPECT_TRUE(last_change().text.ends_with("no quorum for 600 ms. Nobody led for 400 ms"));
  add("n3", 5600, "became-candidate", 3, "", "");
  add("n3", 5700, "became-leader", 3, "", "");
  add("n2", 5900, "stepped-down", 2, "", "slept for 500 ms");
  agree_on_time({"n3"});
  EXPECT_EQ(last_change().took_ms, std::nullopt)
      << "the old leader stepped down after its successor had won, so no time can be told";
}

/// The new leader's journal is missing, since that member has died. Two other members that report
/// the change are proof enough.
TEST_F(Why, TwoThatHeardOfANewLeaderAreEnough) {
  add("n1", 1000, "became-leader", 1, "", "");
  add("n1", 5000, "leader-changed", 2, "n3", "");
  EXPECT_EQ(last_change().member, "n1") << "the word of n1 alone is not enough";
  add("n2", 5010, "leader-changed", 2, "n3", "");
  EXPECT_EQ(last_change().member, "n3");
  EXPECT_EQ(last_change().at_ms, 5000u);
}

TEST_F(Why, AConditionThatThreeFoundIsOneLine) {
  add("n1", 1000, "condition", 0, "n3", "stalled: no log write has completed for 900 ms");
  add("n2", 1010, "condition", 0, "n3", "stalled: no log write has completed for 910 ms");
  add("n2", 1020, "condition", 0, "n3", "slow: its loop stood still");
  add("n1", 4000, "condition-ended", 0, "n3", "stalled: no log write has completed for 3000 ms");
  EXPECT_NE(simple_why(story()).find("found by n1, n2; ongoing"), std::string::npos)
      << "n2 still finds it: " << simple_why(story());
  add("n2", 4010, "condition-ended", 0, "n3", "stalled: no log write has completed for 3010 ms");
  const auto all = story();
  ASSERT_EQ(all.size(), 2u);
  EXPECT_EQ(all[0].sources, (std::vector<std::string>{"n1", "n2"}));
  EXPECT_EQ(all[0].ended_ms, 4010u);
  const std::string text = simple_why(all);
  EXPECT_NE(text.find("found by n1, n2; lasted 3.0 s"), std::string::npos) << text;
  EXPECT_NE(text.find("found by n2; ongoing"), std::string::npos) << text;
}

/// The clock of n1 was an hour ahead, and then set right. So by its time stamps the end comes
/// before the beginning.
TEST_F(Why, AnEndBelongsToTheBeginningBeforeItWhateverTheClockSays) {
  const std::string reason = "clock: its clock is 3600.0 s ahead";
  add("n1", 3'601'000, "condition", 0, "n1", reason, 70'000);
  add("n1", 9000, "condition-ended", 0, "n1", reason, 78'000);
  add("n2", 1000, "condition", 0, "n1", reason, 50'000);
  add("n2", 9100, "condition-ended", 0, "n1", reason, 58'100);
  const std::string text = simple_why(story());
  EXPECT_NE(text.find("found by n2; lasted 8.1 s"), std::string::npos) << text;
  EXPECT_NE(text.find("found by n1; lasted 8.0 s"), std::string::npos) << text;
  documents_["n1"]["events"][0].erase("ran_ms");  // as of an older version
  EXPECT_NE(simple_why(story()).find("found by n1; duration unknown"), std::string::npos)
      << simple_why(story());
}

/// The process of n1 ended while it found n3 dead. The next one knows nothing of that.
TEST_F(Why, ARestartEndsWhatTheMemberHadFound) {
  add("n1", 1000, "condition", 0, "n3", "dead: nobody hears it");
  add("n1", 90'000, "started", 0, "", "");
  EXPECT_NE(simple_why(story()).find("found by n1; duration unknown"), std::string::npos)
      << simple_why(story());
  add("n2", 1010, "condition", 0, "n3", "dead: nobody hears it");
  EXPECT_NE(simple_why(story()).find("found by n1, n2; ongoing"), std::string::npos)
      << simple_why(story());
  add("n2", 6000, "condition-ended", 0, "n3", "dead: nobody hears it");
  EXPECT_NE(simple_why(story()).find("found by n1, n2; lasted 5.0 s"), std::string::npos)
      << simple_why(story());
}

TEST_F(Why, AConditionThatComesBackIsAnother) {
  add("n1", 1000, "condition", 0, "n3", "dead: nobody hears it");
  add("n1", 2000, "condition-ended", 0, "n3", "dead: nobody hears it");
  add("n1", 60'000, "condition", 0, "n3", "dead: nobody hears it");
  EXPECT_EQ(story().size(), 2u);
}

TEST_F(Why, EachStageHasALineOfItsOwn) {
  const auto add_slow = [&](std::uint64_t at_ms, const char* what, const char* stage) {
    add("n1", at_ms, what, 0, "n2", "any words");
    documents_["n1"]["events"].back().update(
        {{"condition", "slow"}, {"stage", stage}, {"member", "n2"}, {"other", ""}});
  };
  add_slow(1000, "condition", "disk");
  add_slow(9000, "condition-ended", "disk");
  add_slow(9000, "condition", "apply");
  const ordered_json all = json_of(story());
  ASSERT_EQ(all.size(), 2u);
  EXPECT_EQ(all[0]["stage"], "disk");
  EXPECT_EQ(all[0]["ended_ms"], 9000);
  EXPECT_EQ(all[1]["stage"], "apply");
  EXPECT_EQ(all[1]["ended_ms"], 0);
}

TEST_F(Why, FaultsAreTold) {
  add("n1", 1000, "fault-set", 0, "", "hang-log-sync");
  add("n1", 9000, "fault-cleared", 0, "", "hang-log-sync");
  const auto told = json_of(story());
  ASSERT_EQ(told.size(), 2u);
  EXPECT_EQ(told[0]["kind"], "fault");
  EXPECT_EQ(told[0]["text"], "fault injected: hang-log-sync");
  EXPECT_EQ(told[0]["cleared"], false);
  EXPECT_EQ(told[1]["text"], "fault cleared: hang-log-sync");
  EXPECT_EQ(told[1]["cleared"], true);
}

/// A new member hears of others before it knows their names, and then writes down their ids.
TEST_F(Why, IdsBecomeNames) {
  documents_["n1"]["names"] = {{"00000000000000aa", "n4"}};
  add("n4", 1000, "condition", 0, "00000000000000aa", "no-member: 00000000000000aa waits");
  add("n4", 3000, "condition-ended", 0, "n4", "no-member: n4 waits");
  ASSERT_EQ(story().size(), 1u);
  EXPECT_EQ(story()[0].member, "n4");
  EXPECT_EQ(story()[0].ended_ms, 3000u);
  EXPECT_EQ(story()[0].text, "no-member: n4 waits");
}

TEST_F(Why, AQuietDay) {
  EXPECT_EQ(simple_why(story()), "nothing was decided in the last day\n");
}

/// If all events are from one day, their times of day are enough.
TEST_F(Why, DaysAreNamedWhereThereIsMoreThanOne) {
  constexpr std::uint64_t kDayMs = 86'400'000;
  add("n1", 10 * kDayMs, "fault-set", 0, "", "hang-log-sync");
  EXPECT_EQ(simple_why(story()).find("1970-"), std::string::npos);
  add("n1", 12 * kDayMs, "fault-set", 0, "", "hang-log-sync");
  const std::string text = simple_why(story());
  EXPECT_TRUE(text.starts_with("1970-01-1")) << text;
  EXPECT_NE(text.find("\n1970-01-1"), std::string::npos) << text;
}

TEST(Health, TellsWhatIsWrongAndWhoFoundIt) {
  const auto document = [](const char* name, bool ok) {
    ordered_json own = ordered_json::array();
    if (!ok) own.push_back("stalled");
    return ordered_json{{"healthy", ok},
                        {"member", name},
                        {"role", "follower"},
                        {"speed", "healthy"},
                        {"conditions",
                         {{{"condition", "stalled"},
                           {"member", "n2"},
                           {"other", ""},
                           {"for_ms", 1000},
                           {"reason", "no log write has completed"}}}},
                        {"rows",
                         {{{"observer", name},
                           {"age_ms", 5},
                           {"disk", ok ? "healthy" : "stalled"},
                           {"sync_ms", nullptr},
                           {"starved", false},
                           {"conditions", own},
                           {"links",
                            {{{"member", name == std::string("n1") ? "n2" : "n1"},
                              {"silent_ms", ok ? 2000 : 50},
                              {"round_trip_ms", 0.5}}}}}}}};
  };
  const std::vector<HealthAnswer> answers = {{"h:1", "", document("n1", true)},
                                             {"h:2", "", document("n2", false)},
                                             {"h:3", "connection refused", {}}};
  ClusterStatus cluster;
  cluster.conditions = {{{"stalled", "n2", "", "no log write has completed"}, {"n2", "n1"}}};
  const std::string text = simple_health(answers, cluster, "");
  EXPECT_NE(text.find("n1  follower  healthy"), std::string::npos) << text;
  EXPECT_NE(text.find("n2  follower  not healthy"), std::string::npos) << text;
  EXPECT_NE(text.find("n2: stalled: no log write has completed (found by n1, n2)"),
            std::string::npos)
      << text;
  EXPECT_NE(text.find("unreachable  h:3: connection refused"), std::string::npos) << text;
  const std::string one = simple_health(answers, cluster, "n1");
  EXPECT_EQ(one.find("n2"), std::string::npos) << one;
  EXPECT_NE(simple_health(answers, cluster, "2").find("n2: stalled"), std::string::npos);
  const std::string matrix = simple_matrix(answers, cluster);
  EXPECT_NE(matrix.find("silent 2000 ms"), std::string::npos) << matrix;
  EXPECT_NE(matrix.find("0.5 ms"), std::string::npos) << matrix;
  EXPECT_NE(matrix.find("  stalled  "), std::string::npos) << matrix;
}

/// With more than nine members only the voters have links to each other.
TEST(Matrix, LearnersStandApartAlsoDeadOnes) {
  const auto document = [](const char* name, const char* role, ordered_json links) {
    return ordered_json{{"member", name},
                        {"role", role},
                        {"rows",
                         {{{"observer", name},
                           {"age_ms", 5},
                           {"disk", "healthy"},
                           {"sync_ms", 1.0},
                           {"links", std::move(links)}}}}};
  };
  const auto hears = [](const char* name) {
    return ordered_json::array({{{"member", name}, {"silent_ms", 5}, {"round_trip_ms", 0.5}}});
  };
  const std::vector<HealthAnswer> answers = {
      {"h:1", "", document("n1", "leader", hears("n2")), "n1"},
      {"h:2", "", document("n2", "follower", hears("n1")), "n2"},
      {"h:9", "", document("n9", "learner", ordered_json::array()), "n9"},
      {"h:10", "connection refused", {}, "n10"}};
  ClusterStatus cluster;
  cluster.conditions = {{{"dead", "n10", "", "silent"}, {"n1"}}};
  const std::string text = simple_matrix(answers, cluster);
  EXPECT_TRUE(text.starts_with("HEARS  n1      n2      DISK")) << text;
  EXPECT_NE(text.find("\nn9       alive  healthy  1.0 ms"), std::string::npos) << text;
  EXPECT_NE(text.find("\nn10      dead   -"), std::string::npos) << text;
}

}  // namespace
}  // namespace client::ctl
