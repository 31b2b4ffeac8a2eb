// How the limit of open files is shared: the databases come first, then the members, then the
// clients.
#include "base/open_files.h"

#include <gtest/gtest.h>

namespace base {
namespace {

TEST(OpenFiles, TheDiskComesFirstThenMembersThenClients) {
  for (std::uint64_t limit = kFewestOpenFiles; limit < 100'000; limit += 97) {
    const OpenFiles files = share_open_files(limit);
    EXPECT_GE(limit - files.below_for_members, 3 * files.each_database + 64) << limit;
    EXPECT_LT(files.below_for_clients, files.below_for_members) << limit;
    EXPECT_GE(files.below_for_clients, 64u) << limit;
  }
}

TEST(OpenFiles, EnoughAreEnoughForAllClients) {
  const OpenFiles files = share_open_files(kEnoughOpenFiles);
  EXPECT_EQ(files.each_database, 256u);
  // Half of them are for 4096 clients and 64 operators. The databases may have the others.
  EXPECT_GE(files.below_for_clients / 2, 4096 + 64);
}

TEST(OpenFiles, AHigherLimitKeepsALargeStateOpenAndCostsNoClientItsPlace) {
  EXPECT_GE(share_open_files(2 * kEnoughOpenFiles).each_database, 1500u);
  EXPECT_EQ(share_open_files(1'000'000).each_database, 4096u) << "each open file takes memory";
  for (std::uint64_t limit = kEnoughOpenFiles; limit < 100'000; limit += 97) {
    // The files of all three databases may have the lowest descriptors.
    const OpenFiles files = share_open_files(limit);
    ASSERT_GE(files.below_for_clients, 3 * files.each_database + 8000) << limit;
  }
}

TEST(OpenFiles, RaisingNeverLowers) {
  const std::uint64_t before = open_files().limit;
  raise_open_files_limit();
  EXPECT_GE(open_files().limit, before);
}

}  // namespace
}  // namespace base
