#include "cli/diagnose/answers.h"

#include <gtest/gtest.h>

#include "cli/diagnose/matrix.h"

namespace client::ctl {
namespace {

using nlohmann::ordered_json;

/// The member `name` hears `other`, and finds `condition` of itself.
HealthAnswer answer(const std::string& name, const std::string& other,
                    const std::string& condition = "") {
  HealthAnswer answer;
  answer.name = name;
  answer.document = {
      {"member", name}, {"role", "follower"}, {"healthy", true}, {"speed", "healthy"}};
  answer.document["conditions"] = ordered_json::array();
  if (!condition.empty())
    answer.document["conditions"].push_back({{"condition", condition}, {"member", name}});
  const ordered_json link = {{"member", other}, {"silent_ms", 10}, {"round_trip_ms", nullptr}};
  answer.document["rows"] = {{{"observer", name},
                              {"age_ms", 10},
                              {"speed", "healthy"},
                              {"sync_ms", nullptr},
                              {"conditions", ordered_json::array()},
                              {"links", ordered_json::array({link})}}};
  return answer;
}

TEST(Answers, TheMatrixGivesPhiAndTheLimitUnlessALinkIsSteady) {
  const auto shows = [](int silent_ms, bool irregular, const char* cell) {
    HealthAnswer one = answer("n1", "n2");
    one.document["rows"][0]["links"][0].update({{"silent_ms", silent_ms},
                                                {"phi", 9.2},
                                                {"silence_limit_ms", 2000},
                                                {"irregular", irregular}});
    return simple_matrix({one}, {}).find(cell) != std::string::npos;
  };
  EXPECT_FALSE(shows(10, false, "phi"));
  EXPECT_TRUE(shows(900, false, "late 900 ms (phi 9, limit 2000 ms)"));
  EXPECT_TRUE(shows(900, true, "irregular (phi 9, limit 2000 ms)"));
  EXPECT_TRUE(shows(2100, true, "silent 2100 ms (phi 9, limit 2000 ms)"));
}

TEST(Answers, AMemberThatWasRemovedIsNotInTheMatrix) {
  HealthAnswer removed = answer("n3", "n2");
  EXPECT_NE(simple_matrix({answer("n1", "n2"), removed}, {}).find("n3"), std::string::npos);
  removed.belongs = false;
  EXPECT_EQ(simple_matrix({answer("n1", "n2"), removed}, {}).find("n3"), std::string::npos);
}

}  // namespace
}  // namespace client::ctl
