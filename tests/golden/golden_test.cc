// Replays every golden script of this folder (README.md), and compares the output with the output
// in the script. With GOLDEN_REWRITE=1 it writes the new output into the scripts; review that
// difference like code.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "tests/golden/script.h"
#include "tests/runner/paths.h"

namespace golden {
namespace {

std::vector<std::string> scripts() {
  std::vector<std::string> names;
  for (const auto& file : std::filesystem::directory_iterator(paths::source() + "/tests/golden")) {
    if (file.path().extension() == ".txt" && file.path().stem() != "CMakeLists") {
      names.push_back(file.path().stem().string());
    }
  }
  std::sort(names.begin(), names.end());
  return names;
}

class Golden : public ::testing::TestWithParam<std::string> {};

TEST_P(Golden, Replays) {
  const std::filesystem::path path = paths::source() + "/tests/golden/" + GetParam() + ".txt";
  std::ifstream in(path);
  std::stringstream expected;
  expected << in.rdbuf();
  const std::string actual = Script().replay(expected.str());
  if (std::getenv("GOLDEN_REWRITE") != nullptr) {
    std::ofstream(path) << actual;
    return;
  }
  EXPECT_EQ(actual, expected.str())
      << "the output has changed; GOLDEN_REWRITE=1 writes it into the script";
  EXPECT_EQ(actual, Script().replay(expected.str()))
      << "a second run of the same script gave another output";
}

INSTANTIATE_TEST_SUITE_P(Scripts, Golden, ::testing::ValuesIn(scripts()), [](const auto& test) {
  std::string name = test.param;
  std::replace(name.begin(), name.end(), '-', '_');
  return name;
});

TEST(Golden, AllTheScriptsAreHere) {
  EXPECT_GE(scripts().size(), 14u);
}

}  // namespace
}  // namespace golden
