// A limit counts as reached exactly when somebody is refused.
#include "server/status/limit_board.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "net/revocations.h"

namespace server {
namespace {

TEST(LimitBoard, NamesOnlyWhatIsReached) {
  LimitBoard board;
  board.publish(Limit::kLeases, {99, 100});
  EXPECT_EQ(board.reached(true), "");
  board.publish(Limit::kLeases, {100, 100});
  EXPECT_THAT(board.reached(true),
              ::testing::HasSubstr("100 of 100 leases, so new ones are refused"));
  EXPECT_EQ(board.reached(false), "");
  board.publish(Limit::kWatches, {60, 100, 40});
  EXPECT_THAT(board.reached(false),
              ::testing::HasSubstr("watches, and the user who holds 40 gets no more"));
}

TEST(LimitBoard, CountsTheSharesThatAreBounded) {
  kv::Rights rights;
  rights.users["root"].roles = {"root"};
  rights.users["app"].name = "app";
  const auto ratio_with = [&](const std::string& user) {
    LimitUse use{40, 100};
    use.add_share(user, 40, rights);
    return use.ratio();
  };
  EXPECT_EQ(ratio_with("app"), 0.4);
  rights.enabled = true;
  EXPECT_EQ(ratio_with("app"), 0.8);
  for (const char* user : {"root", "", "deleted"}) EXPECT_EQ(ratio_with(user), 0.4) << user;
}

TEST(LimitBoard, RevocationsHaveRoomUntilOneIsRefused) {
  for (const std::size_t digits : {12, 36}) {
    net::Revocations list;
    list.add_restore(base::ClusterId(1), "token");
    for (int i = 1000; list.is_within_bounds(); ++i) {
      const bool has_room = list.room() > 0;
      list.add_certificate(std::to_string(i) + std::string(digits, 'A'));
      ASSERT_EQ(list.is_within_bounds(), has_room) << i;
    }
  }
}

}  // namespace
}  // namespace server
