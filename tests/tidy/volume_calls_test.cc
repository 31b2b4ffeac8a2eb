// Each call of a running member to its data directory must pass storage/volume/volume_gate.h.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <regex>

#include "tests/runner/paths.h"
#include "tests/tidy/source.h"

namespace tidy {
namespace {

/// These run before a member serves, or without one, or use no file of its data directory.
bool is_outside_the_gate(const std::string& path) {
  const auto below = [&](const char* prefix) { return path.starts_with(prefix); };
  const auto exempt = {"server/offline/",
                       "server/process/",
                       "storage/format1/",
                       "storage/directory/data_directory.cc",
                       "storage/directory/new_directory.cc",
                       "storage/directory/scratch_copy.cc",
                       "storage/snapshot/snapshot_file.cc"};
  return !(below("storage/") || below("server/")) || std::ranges::any_of(exempt, below);
}

/// The calls to files that are not within the parentheses of an on_volume(), each with a space.
std::string ungated_calls(const std::string& text) {
  std::string code = code_of(text);
  for (std::size_t at = 0; (at = code.find("on_volume(", at)) != std::string::npos;) {
    std::size_t end = code.find('(', at) + 1;
    for (int depth = 1; depth > 0; ++end) depth += (code.at(end) == '(') - (code.at(end) == ')');
    code.erase(at, end - at);
  }
  static const std::regex call(
      R"((?:[^\w>]|std)::(f?open\w*|creat|close|p?readv?|p?writev?|[fl]?stat\w*|access|rename\w*|remove|mmap))"
      R"(\(|[^\w.>:](?:::)?(fopen|unlink\w*|mkdir\w*|rmdir|fsync|fdatasync|ftruncate|fallocate|pread|pwrite)\()"
      R"(|[^\w>]::(truncate|link|flock|f?chmod|sync_file_range)\(|\b(?:fs|filesystem)::(?!path\b)(\w+))"
      R"(|std::([io]?fstream)|(?:Env|FileSystem)::(Default)|base::(PartialFile|write_file))");
  std::string found;
  for (std::sregex_iterator at(code.begin(), code.end(), call), end; at != end; ++at)
    found += at->format("$1$2$3$4$5$6$7 ");
  return found;
}

TEST(VolumeCalls, AreFoundOutsideTheGateOnly) {
  EXPECT_EQ(ungated_calls(
                " on_volume(p, k, [&] { return ::stat(f(p), &s); }); File::open(p); // ::read("),
            "");
  EXPECT_EQ(
      ungated_calls(" on_volume(p, k, f); ::stat(p); fsync(f); fs::exists(p); std::ofstream f;"),
      "stat fsync exists ofstream ");
}

TEST(VolumeCalls, OfARunningMemberPassTheGate) {
  std::map<std::string, std::string> allowed = {
      // At the start.
      {"server/status/ack_flag_file.cc", "access "},
      {"storage/directory/discard.cc", "exists is_directory rename exists remove exists remove "},
      {"storage/log/evidence.cc",
       "recursive_directory_iterator directory_iterator directory_iterator create_hard_link "
       "copy_file copy_options "},
      {"storage/volume/files.cc", "canonical rmdir mkdir "},
      // /proc, and standard error.
      {"server/status/load_meter.cc", "ifstream ifstream "},
      {"server/status/node_metrics.cc", "opendir ifstream "},
      {"server/threads/watchdog.cc", "write "},
      // Behind the gate, and the default for tests.
      {"storage/rocks/gated_file_system.cc", "Default "},
      {"storage/log/log_database.cc", "Default "}};
  for (const Source& source : read_tree(paths::source())) {
    if (!is_cpp(source) || is_outside_the_gate(source.path)) continue;
    EXPECT_EQ(ungated_calls(source.text), allowed[source.path])
        << source.path << ": use on_volume()";
  }
}

}  // namespace
}  // namespace tidy
