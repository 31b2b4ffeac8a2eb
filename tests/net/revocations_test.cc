// The list of certificates that the members refuse.
#include "net/revocations.h"

#include <gtest/gtest.h>

#include "base/identity.h"

namespace net {
namespace {

TEST(Revocations, SurviveTheirText) {
  Revocations list;
  EXPECT_EQ(list.text(), "");
  list.add_certificate("3F");
  list.add_certificate("3F");
  list.add_member(base::MemberId(7));
  const Revocations again(list.text());
  EXPECT_EQ(again.text(), list.text());
  EXPECT_TRUE(again.has_certificate("3F"));
  EXPECT_FALSE(again.has_certificate("3"));
  EXPECT_TRUE(again.has_member(base::MemberId(7)));
  EXPECT_FALSE(again.has_member(base::MemberId(0x3f)));
  list.remove_member(base::MemberId(7));
  EXPECT_EQ(list.text(), "certificate:3F");
}

TEST(Revocations, ForgetTheOldestMembersAndNoCertificate) {
  Revocations list;
  list.add_certificate("1");
  for (std::uint64_t id = 1; id <= Revocations::kMostMembers + 2; ++id)
    list.add_member(base::MemberId(id));
  EXPECT_TRUE(list.has_certificate("1"));
  EXPECT_FALSE(list.has_member(base::MemberId(2)));
  EXPECT_TRUE(list.has_member(base::MemberId(3)));
}

TEST(Revocations, RemovedMembersStayOutThroughRestoresUntilTheyAreAdded) {
  const auto id = base::member_id_of;
  const std::string second = "with: spaces \xff";
  Revocations list;
  list.add_member(id("first", "n3"));
  list.add_member(id("first", "n4"));
  list.add_restore(base::cluster_id_of("first"), second);
  list.remove_member(id(second, "n2"));
  list.remove_member(id(second, "n4"));
  list.add_member(id(second, "n2"));
  list.add_restore(base::cluster_id_of(second), "third");
  list = Revocations(list.text());
  EXPECT_TRUE(list.descends_from(base::cluster_id_of("first")));
  EXPECT_TRUE(list.descends_from(base::cluster_id_of(second)));
  EXPECT_FALSE(list.descends_from(base::cluster_id_of("other")));
  const auto removed = [&](const char* name) { return list.has_removed(name, "third", "first"); };
  EXPECT_FALSE(removed("n1"));
  EXPECT_TRUE(removed("n2"));
  EXPECT_TRUE(removed("n3"));
  EXPECT_FALSE(removed("n4"));
  list.remove_member(id("third", "n3"));
  EXPECT_FALSE(removed("n3"));
  list.add_member(id("third", "n3"));
  EXPECT_TRUE(removed("n3"));
}

TEST(Revocations, AFullListHasRoomForARestoreAndARemoval) {
  Revocations list;
  for (std::uint64_t serial = 1; serial <= Revocations::kCertificatesBytes / 29; ++serial)
    list.add_certificate(base::to_hex(serial));
  ASSERT_TRUE(list.is_within_bounds());
  for (std::uint64_t id = 1; id <= Revocations::kMostMembers; ++id)
    list.add_member(base::MemberId(id));
  list.add_restore(base::ClusterId(1), "another");
  EXPECT_LE(list.text().size(), Revocations::kTextBytes);
  list.remove_member(base::MemberId(1000));
  list.add_member(base::MemberId(1001));
  EXPECT_LE(list.text().size(), Revocations::kTextBytes);
  EXPECT_TRUE(list.has_member(base::MemberId(1001)));
  EXPECT_TRUE(list.has_certificate(base::to_hex(1)));
}

}  // namespace
}  // namespace net
