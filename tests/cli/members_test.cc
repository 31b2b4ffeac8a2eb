#include "cli/command/members.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace client::ctl {
namespace {

Member member(std::uint64_t id, std::string name) {
  Member one;
  one.id = base::MemberId(id);
  one.incarnation = base::Incarnation(5);
  one.name = std::move(name);
  one.peer_address = "127.0.0.1:1";
  return one;
}

TEST(FindMember, TakesAnIdWithOrWithoutItsLeadingZeros) {
  const std::vector<Member> members = {member(0x0abc'0000'0000'0001, "n1"), member(2, "n2")};
  for (const char* name : {"n1", "0abc000000000001", "abc000000000001"})
    EXPECT_EQ(find_member(members, name), members.data()) << name;
  for (const char* name : {"", "abc", "00abc000000000001"})
    EXPECT_EQ(find_member(members, name), nullptr) << name;
}

TEST(MemberText, SaysWhoVotesAndWhoWillDo) {
  Member one = member(1, "n1");
  EXPECT_EQ(role_of(one), "learner");
  one.promote = true;
  EXPECT_EQ(role_of(one), "learner, to be promoted");
  one.incarnation = {};
  EXPECT_EQ(role_of(one), "learner, not heard from yet");
  one.outgoing = true;
  EXPECT_EQ(role_of(one), "voter until the change is done");
  one.voter = true;
  EXPECT_EQ(role_of(one), "voter");
}

TEST(MemberText, ANameThatNobodyHasIsRefusedWithThoseThatThereAre) {
  const std::vector<Member> members = {member(2, "n2"), member(255, "n1")};
  EXPECT_TRUE(check_name(members, "n1").is_ok());
  EXPECT_TRUE(check_name(members, "00000000000000ff").is_ok());
  const base::Status status = check_name(members, "n9");
  EXPECT_EQ(status.code(), base::Code::kInvalidArgument);
  EXPECT_EQ(status.detail(), "there is no member \"n9\"; the members are n1, n2");
}

TEST(MemberText, IsATableByName) {
  Member first = member(2, "n2"), second = member(1, "n10");
  first.voter = true;
  EXPECT_EQ(simple_members({second, first}),
            "ID                NAME  ROLE     PEER         CLIENT\n"
            "0000000000000002  n2    voter    127.0.0.1:1  -\n"
            "0000000000000001  n10   learner  127.0.0.1:1  -\n");
}

TEST(MemberText, JsonHasEveryField) {
  Member one = member(7, "n1");
  one.voter = true;
  one.client_address = "h:2";
  const auto json = nlohmann::json::parse(json_members({one}));
  ASSERT_EQ(json["members"].size(), 1u);
  EXPECT_EQ(json["members"][0]["id"], "0000000000000007");
  EXPECT_EQ(json["members"][0]["incarnation"], "0000000000000005");
  EXPECT_EQ(json["members"][0]["client_address"], "h:2");
  EXPECT_TRUE(json["members"][0]["voter"].get<bool>());
}

}  // namespace
}  // namespace client::ctl
