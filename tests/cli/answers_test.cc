#include "cli/answers.h"

#include <gtest/gtest.h>

#include "cli/matrix.h"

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

TEST(Answers, ADiskThatHangsOrIsFullIsNotHealthy) {
  EXPECT_EQ(simple_health({answer("n1", "n2")}, {}, ""), "n1  follower  healthy  disk healthy\n");
  for (const char* kind : {"stalled", "full"}) {
    const std::string text = simple_health({answer("n1", "n2", kind)}, {}, "");
    EXPECT_TRUE(text.starts_with("n1  follower  healthy  disk " + std::string(kind) + "\n"))
        << text;
  }
}

TEST(Answers, AMemberThatWasRemovedIsNotInTheMatrix) {
  HealthAnswer removed = answer("n3", "n2");
  EXPECT_NE(simple_matrix({answer("n1", "n2"), removed}, {}).find("n3"), std::string::npos);
  removed.belongs = false;
  EXPECT_EQ(simple_matrix({answer("n1", "n2"), removed}, {}).find("n3"), std::string::npos);
}

}  // namespace
}  // namespace client::ctl
