// Discarding a state: a state that was marked is moved to discarded-state/ at the next start, even
// if a crash interrupts that.
#include "storage/directory/discard.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "storage/volume/files.h"
#include "tests/conformance/scratch.h"

namespace storage {
namespace {

namespace fs = std::filesystem;

class Discard : public testing::Test {
 protected:
  std::string path(const std::string& name) const { return scratch_.path() + "/" + name; }
  void write(const std::string& name, const std::string& text) {
    fs::create_directories(fs::path(path(name)).parent_path());
    std::ofstream(path(name)) << text;
  }
  std::string read(const std::string& name) const { return read_file(path(name))->value_or("-"); }
  void discard() { ASSERT_TRUE(discard_marked_state(scratch_.path()).is_ok()); }

  conformance::ScratchDirectory scratch_;
};

TEST_F(Discard, WithoutAMarkNothingHappens) {
  write("state/rows", "sound");
  discard();
  EXPECT_EQ(read("state/rows"), "sound");
  EXPECT_FALSE(fs::exists(path("discarded-state")));
}

TEST_F(Discard, AMarkedStateReplacesTheOneThatWasDiscardedBefore) {
  write("state/rows", "wrong");
  write("discarded-state/rows", "older");
  ASSERT_TRUE(mark_state_for_discard(scratch_.path(), "it differs").is_ok());
  discard();
  EXPECT_FALSE(fs::exists(path("state")));
  EXPECT_EQ(read("discarded-state/rows"), "wrong");
  EXPECT_EQ(read("discarded-state/REASON"), "it differs\n");
  EXPECT_FALSE(fs::exists(path("DISCARD-STATE")));
  write("state/rows", "new");
  discard();
  EXPECT_EQ(read("state/rows"), "new") << "the mark must count only once";
}

TEST_F(Discard, GoesOnAfterACrashBetweenTwoSteps) {
  // The process ended after the previously discarded state was removed.
  write("state/rows", "wrong");
  ASSERT_TRUE(mark_state_for_discard(scratch_.path(), "why").is_ok());
  discard();
  EXPECT_EQ(read("discarded-state/rows"), "wrong");
  // The process ended after the state was renamed, and before the mark was removed.
  ASSERT_TRUE(mark_state_for_discard(scratch_.path(), "why").is_ok());
  discard();
  EXPECT_EQ(read("discarded-state/rows"), "wrong") << "the discarded state must be kept";
  EXPECT_EQ(read("discarded-state/REASON"), "why\n");
  EXPECT_FALSE(fs::exists(path("DISCARD-STATE")));
}

}  // namespace
}  // namespace storage
