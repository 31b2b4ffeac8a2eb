// Applies the checks of tests/tidy to the whole source tree.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

#include "tests/runner/paths.h"
#include "tests/tidy/layers.h"
#include "tests/tidy/style.h"

namespace tidy {
namespace {

const std::vector<Source>& tree() {
  static const std::vector<Source> kTree = read_tree(paths::source());
  return kTree;
}

/// The tests of the checks contain wrong code on purpose.
bool is_planted(const Source& source) {
  return source.path.starts_with("tests/tidy/") && source.path.ends_with("_test.cc");
}

void expect_none(const Complaints& complaints) {
  for (const auto& complaint : complaints) ADD_FAILURE() << complaint;
}

void expect_each(const std::function<Complaints(const Source&)>& check) {
  for (const auto& source : tree())
    if (!is_planted(source)) expect_none(check(source));
}

TEST(Tree, IsAllThere) {
  std::set<std::string> folders;
  for (const auto& source : tree()) folders.insert(source.path.substr(0, source.path.find('/')));
  for (const char* folder : {"base", "raft", "kv", "schema", "storage", "net", "server", "client",
                             "tests", "scripts", "docs"})
    EXPECT_TRUE(folders.contains(folder)) << folder;
  EXPECT_GT(tree().size(), 200u);
  EXPECT_FALSE(folders.contains("build"));
}

TEST(Tree, IncludesFollowTheLayers) {
  expect_each(check_includes);
}

// One more source that needs such a header makes a unity build compile its whole library with it.
TEST(Tree, CostlyHeadersReachFewSources) {
  expect_none(check_reach(tree(), "schema/client.capnp.h",
                          {"schema/members_codec.", "client/", "server/door/", "server/watch/",
                           "etcd/admin/snapshot_call.cc", "tests/"}));
  expect_none(
      check_reach(tree(), "asio",
                  {"net/", "cli/", "etcd/", "server/door/door_thread.cc",
                   "server/door/leader_connection.cc", "server/threads/contacts.cc",
                   "server/threads/loop_thread.cc", "jepsen/nodes/client_process.cc", "tests/"}));
}

/// Their layers may include net/, since the replica links it. BannedCalls holds the rest.
TEST(Tree, ThePipelineAndTheLoopReachNoSocketAndNoClock) {
  std::vector<std::string> others;
  for (const Source& each : tree()) {
    if (!each.path.starts_with("server/pipeline/") && !each.path.starts_with("server/loop/"))
      others.push_back(each.path);
  }
  for (const char* header : {"net/loop.h", "net/socket.h", "net/password.h", "base/clock.h", "kj/"})
    expect_none(check_reach(tree(), header, others));
}

TEST(Tree, LinkListsFollowTheLayers) {
  expect_none(check_links(tree()));
}

TEST(Tree, NothingBannedIsCalled) {
  expect_each(check_banned_calls);
}

TEST(Tree, FilesAndFunctionsAreShort) {
  expect_each(check_sizes);
}

TEST(Tree, FoldersOfTheProductAreSmall) {
  std::map<std::string, int> files;
  for (const Source& each : tree())
    if (!each.path.starts_with("tests/")) ++files[each.path.substr(0, each.path.rfind('/'))];
  for (const auto& [folder, count] : files) EXPECT_LE(count, 60) << folder << " needs parts";
}

TEST(Tree, HeadersAndSourcesHaveTheirForm) {
  std::set<std::string> paths;
  for (const auto& source : tree()) paths.insert(source.path);
  expect_each([&](const Source& source) {
    const std::string stem = source.path.substr(0, source.path.rfind('.'));
    return check_form(source, paths.contains(stem + ".h"));
  });
}

TEST(Tree, NamesSayWhatTheyName) {
  expect_each(check_names);
}

TEST(Tree, LoopsUseNoDestroyedTemporary) {
  expect_each(check_loops);
}

TEST(Tree, NothingIsLeftUnfinishedOrTiedToAMachine) {
  expect_each(check_marks);
}

TEST(Tree, RefersToNothingThatIsMissing) {
  expect_each([](const Source& source) { return check_references(source, tree()); });
}

TEST(Tree, TestsMirrorTheTree) {
  expect_each([](const Source& source) { return check_mirror(source, tree()); });
}

}  // namespace
}  // namespace tidy
