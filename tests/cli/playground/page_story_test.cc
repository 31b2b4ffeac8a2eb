// The story of a playground, its saved scenario, and what a viewer gets of them.
#include "cli/playground/story/story.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>

#include "base/random.h"
#include "cli/playground/page_frames.h"
#include "cli/playground/page_verdict.h"

namespace client::ctl::playground {
namespace {

using Texts = std::vector<std::string>;
const Texts kFive = {"n1", "n2", "n3", "n4", "n5"};

class PageStory : public testing::Test {
 protected:
  PageStory() { leads(10, "n1", 1); }

  void order(std::uint64_t at_ms, const std::string& line, Wish wish = {}, std::string wrong = "") {
    wish.order = lab::parse_order(line).value();
    if (wrong.empty() && !wish.order.is_load()) {
      const lab::Aim aim = lab::aim(wish.order, kFive, "").value();
      for (const std::size_t i : aim.victims) {
        if (wish.order.act->is("heal")) {
          std::erase_if(standing_, [&](const lab::Standing& each) { return each.member == i; });
        } else {
          standing_.push_back({wish.order.act, line, i, at_ms});
        }
      }
    }
    story_->did({std::move(wish), at_ms, at_ms + 5, standing_, std::move(wrong)});
  }
  void leads(std::uint64_t at_ms, const std::string& name, std::uint64_t term,
             std::optional<std::uint64_t> took_ms = {}) {
    happenings_.push_back({Happening::Kind::kLeaderChange, at_ms, name, "", {}, took_ms});
    happenings_.back().term = term;
    story_->read(happenings_, events_);
  }
  void finds(std::uint64_t at_ms, const std::string& name, const std::string& kind) {
    happenings_.push_back({Happening::Kind::kCondition,
                           at_ms,
                           name,
                           kind + ": so",
                           {"n4"},
                           {},
                           0,
                           {kind, "", name, ""}});
    story_->read(happenings_, events_);
  }
  void asks(std::uint64_t at_ms, const std::string& name) {
    events_.push_back({name, at_ms, "became-pre-candidate"});
    story_->read(happenings_, events_);
  }
  /// Returns the texts of the new entries.
  Texts tell(std::uint64_t until_ms = UINT64_MAX) {
    Texts texts;
    for (const Entry& entry : story_->tell_until(until_ms))
      texts.push_back(told_.emplace_back(entry).text);
    return texts;
  }

  std::unique_ptr<Story> story_ = std::make_unique<Story>(kFive, 1, 16);
  std::vector<lab::Standing> standing_;
  std::vector<Happening> happenings_;
  std::vector<JournalEvent> events_;
  std::vector<Entry> told_;
};

TEST_F(PageStory, AnOrderIsToldOnceAndBeforeWhatItHasCaused) {
  leads(1252, "n2", 2, 369);
  order(1000, "kill n1");
  order(2000, "kill n2,n3");
  leads(9100, "n4", 3);
  order(9000, "heal");
  EXPECT_EQ(tell(), (Texts{"You crashed n1", "n2 leads now", "You crashed n2 and n3",
                           "You healed everything", "n4 leads now"}));
  EXPECT_EQ(told_[1].more, "Nobody led for 252 ms.");
  EXPECT_EQ(told_[2].more, "n2 was the leader.");
  EXPECT_EQ(std::ranges::count(told_, true, &Entry::begins), 1);
  EXPECT_EQ(story_->clicks().scenario(5),
            "# Made on the page of Holdfast.\nnodes 5\n500ms  kill n1  # it led\n"
            "1500ms  kill n2,n3  # it led\n8500ms  heal\n11500ms  end\n");
}

TEST_F(PageStory, AMemberIsRefusedOnlyIfNoElectionFollowsAtOnce) {
  order(1000, "kill n1");
  for (const std::uint64_t at_ms : {1010, 1300}) asks(at_ms, "n2");
  leads(1313, "n2", 2);
  EXPECT_EQ(tell(5000).size(), 3u);
  order(6000, "kill n2,n3");
  for (const std::uint64_t at_ms : {6010, 6300, 6600, 6900}) asks(at_ms, "n4");
  const Texts texts = tell();
  ASSERT_EQ(texts.size(), 3u);
  EXPECT_EQ(texts[2], "Too few members agree, so n4 cannot lead");
}

TEST_F(PageStory, ACandidateWhoseVotesAreSlowIsNotRefused) {
  order(1000, "kill n1");
  for (const std::uint64_t at_ms : {1010, 1300}) asks(at_ms, "n2");
  events_.push_back({"n2", 1302, "became-candidate"});
  leads(4300, "n2", 2);
  const Texts texts = tell();
  ASSERT_EQ(texts.size(), 3u);
  EXPECT_EQ(texts[2], "n2 leads now");
}

/// A page that is open reads the story in small steps, and one that is opened late all at once.
TEST_F(PageStory, ItDoesNotMatterHowOftenTheStoryIsRead) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    std::vector<std::string> stories;
    for (const bool is_watched : {true, false}) {
      base::Random random(seed);
      story_ = std::make_unique<Story>(kFive, 1, 16);
      standing_.clear(), happenings_.clear(), events_.clear(), told_.clear();
      for (std::uint64_t at_ms = 1000; at_ms < 30'000; at_ms += random.between(10, 900)) {
        const std::string& name = kFive[random.below(5)];
        const std::uint64_t what = at_ms == 1000 ? 0 : random.below(6);
        if (what < 3) order(at_ms, Texts{"pause " + name, "heal " + name, "heal"}[what]);
        if (what == 3) leads(at_ms, name, at_ms, random.below(500));
        if (what == 4) finds(at_ms, name, "dead");
        if (what == 5) asks(at_ms, name);
        if (is_watched) tell(at_ms - 250);
      }
      tell();
      stories.push_back(story_->clicks().scenario(5));
      EXPECT_TRUE(lab::parse_scenario(stories.back()).is_ok());
      for (const Entry& entry : told_) stories.back() += entry_json(entry).dump();
    }
    ASSERT_EQ(stories[0], stories[1]) << seed;
  }
}

TEST_F(PageStory, AStepThatFailsStaysInTheIncidentOfItsScenario) {
  order(1000, "kill n9", {.order = {}, .from = Wish::From::kFirstStep}, "there is no node");
  order(2000, "kill n2", {.order = {}, .from = Wish::From::kLaterStep});
  EXPECT_EQ(tell(), (Texts{"This could not be done: kill n9", "You crashed n2"}));
  EXPECT_FALSE(told_[1].begins);
  EXPECT_EQ(story_->clicks().scenario(5).find("n9"), std::string::npos);
}

TEST_F(PageStory, APauseGoesOnWhileNobodyWatches) {
  story_->saw(900, {.has_clients = true});
  story_->answered(990, false);
  order(1000, "kill n1,n2,n3");
  story_->saw(6000, {standing_, false, false, false});
  story_->saw(89'000, {standing_, true, false, false});
  order(90'000, "heal");
  leads(90'500, "n4", 2);
  story_->answered(90'990, false);
  EXPECT_EQ(tell().back(), "Writes go on");
  EXPECT_EQ(told_.back().more, "The longest pause was 90.0 s.");
  EXPECT_EQ(story_->json()["pause_ms"], 90'000);
}

TEST_F(PageStory, ALoadIsJudgedUnlessItIsStopped) {
  for (const auto& [last, text] : {std::pair{8u, "Writes are in time, as expected"},
                                   std::pair{7u, "Too few writes are in time"}}) {
    const std::uint64_t at_ms = 100'000 - 10'000 * last;
    order(at_ms, "load --rate 10 --duration 4s", {.order = {}, .goodput = {{70, 2000}}});
    std::uint32_t second = 0;
    for (const std::uint64_t goodput : {0u, 0u, 6u, last}) {
      ++second;
      story_->offered(at_ms + 1000 * std::uint64_t{second}, {second, 10, goodput}, second == 4);
    }
    EXPECT_EQ(tell().back(), text);
    EXPECT_EQ(story_->json()["offer"]["is_met"], last == 8);
  }
  order(50'000, "load --duration 12s --rate 30", {.order = {}, .goodput = {{70, 2000}}});
  story_->stopped_load(52'500);
  EXPECT_EQ(tell().back(), "The load was stopped");
  EXPECT_TRUE(story_->json()["offer"]["is_met"].is_null());
  EXPECT_NE(story_->clicks().scenario(5).find("load --rate 30 --duration 2500ms\n"),
            std::string::npos);
}

TEST(PageWords, OrdersThatCutLinksAreKnownFromOthers) {
  const auto links = [](const std::string& line) {
    return links_cut_by(lab::parse_order(line).value(), kFive);
  };
  EXPECT_EQ(links("cut n3 n1"), (std::vector<Link>{{"n1", "n3"}}));
  EXPECT_EQ(links("cut n1,n2 n3").size(), 2u);
  EXPECT_EQ(links("cut n2 all").size(), 4u);
  EXPECT_EQ(links("partition n1,n2/n3,n4,n5").size(), 6u);
  EXPECT_EQ(links("partition n1,n2").size(), 9u) << "who is not named is alone";
  for (const char* other : {"cut n1 n2 --one-way", "isolate n1", "heal"})
    EXPECT_TRUE(links(other).empty()) << other;
}

TEST(PagePlayer, StepsKeepTheirDistances) {
  Player player;
  player.play(
      lab::parse_scenario("1s kill n1\n3s load\n4s heal\nexpect goodput at least 70% after 5s")
          .value(),
      100);
  EXPECT_EQ(player.take(100).value().from, Wish::From::kFirstStep);
  EXPECT_FALSE(player.take(2099));
  EXPECT_EQ(player.take(2100).value().goodput.at(0).after_ms, 2000u);
  player.stop();
  EXPECT_FALSE(player.take(9000));
}

TEST(FrameLog, EachViewerGetsTheWholeStoryAndHearsOfWhatHasGone) {
  FrameLog log;
  FrameLog::Place early, late;
  const auto last_frame = [&](FrameLog::Place& place) {
    const std::string text = log.read(place);
    return nlohmann::json::parse(text.substr(text.rfind("data: ") + 6));
  };
  log.tell({1, Entry::Kind::kStep, "first}"});
  for (std::size_t i = 0; i < 2 * FrameLog::kMostFrames; ++i) log.add("{\"at_ms\":1}\n");
  EXPECT_EQ(last_frame(early)["story"][0]["text"], "first}");
  EXPECT_EQ(log.read(early), "");
  log.clear_frames();
  log.add("{\"at_ms\":2}\n");
  EXPECT_FALSE(last_frame(early).contains("story"));
  for (std::size_t i = 0; i < FrameLog::kMostEntries; ++i) log.tell({2, Entry::Kind::kStep, ""});
  const nlohmann::json frame = last_frame(late);
  EXPECT_EQ(frame["gone"], 1);
  EXPECT_EQ(frame["story"].size(), FrameLog::kMostEntries);
}

/// `firsts`: the first index of the terms 1, 2, and so on; 0: the log lacks that term.
MemberStatus log_with(std::uint64_t last, std::uint64_t commit, std::vector<std::uint64_t> firsts) {
  MemberStatus status;
  status.last.value = last;
  status.commit.value = commit;
  for (std::size_t i = 0; i < firsts.size(); ++i)
    if (firsts[i] != 0) status.terms.push_back({base::Term{i + 1}, base::Index{firsts[i]}});
  return status;
}

TEST(PageLogs, EntriesCountAsReplacedOnlyIfAnotherEntryHasTheirPlace) {
  const MemberStatus loser = log_with(24, 21, {1}), winner = log_with(90, 80, {1, 22});
  const auto first = [&](const MemberStatus& before, const MemberStatus& now) {
    return first_replaced(before, now, {&winner, &now}).value_or(0);
  };
  EXPECT_EQ(first(loser, loser), 0u);
  EXPECT_EQ(first(loser, log_with(30, 21, {1})), 0u) << "it grows";
  EXPECT_EQ(first(log_with(21, 21, {1}), winner), 0u) << "it only lagged";
  EXPECT_EQ(first(loser, log_with(0, 0, {})), 0u) << "it is wiped";
  EXPECT_EQ(first(loser, log_with(22, 21, {1, 22})), 22u);
  EXPECT_EQ(first(loser, log_with(90, 80, {0, 70})), 22u) << "a snapshot";
  EXPECT_EQ(first(log_with(24, 18, {1}), winner), 22u) << "some were committed";
}

}  // namespace
}  // namespace client::ctl::playground
