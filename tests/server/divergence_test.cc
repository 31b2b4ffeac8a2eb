#include "server/status/divergence.h"

#include <gtest/gtest.h>

#include "storage/volume/files.h"
#include "tests/conformance/scratch.h"

namespace server {
namespace {

TEST(Divergence, HoldsOnlyForTheProgramThatHasDiverged) {
  const conformance::ScratchDirectory member;
  EXPECT_EQ(read_divergence(member.path()), "");
  ASSERT_TRUE(write_divergence(member.path(), "another digest at index 7").is_ok());
  EXPECT_EQ(read_divergence(member.path()), "another digest at index 7");

  const std::string path = member.path() + "/DIVERGED";
  std::string of_another = *storage::read_file(path).value();
  of_another.at(of_another.find('\n') - 1) ^= 1;
  ASSERT_TRUE(storage::replace_file(path, of_another).is_ok());
  EXPECT_EQ(read_divergence(member.path()), "");
}

}  // namespace
}  // namespace server
