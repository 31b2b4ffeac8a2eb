#include "cli/command/folders.h"

#include <gtest/gtest.h>

#include <set>

namespace client::ctl {
namespace {

TEST(Folders, AListingSkipsWhatIsInThemAndStaysAtOneRevision) {
  std::set<std::string> keys = {"p/", "p/a", "p/a0", "p/z"};
  for (int i = 0; i < 10'000; ++i)
    keys.insert({"p/a/" + std::to_string(i), "p/b/" + std::to_string(i)});
  std::uint64_t items = 0, revision = 7;
  const Reader read = [&](const kv::Transaction& transaction) {
    const auto& asked = std::get<kv::RangeOperation>(transaction.then.front());
    EXPECT_TRUE(asked.uncounted);
    EXPECT_EQ(asked.revision.value, revision == 7 ? 0U : 7U);
    kv::RangeResult page;
    auto at = keys.lower_bound(asked.range.begin);
    for (; at != keys.end() && page.items.size() < asked.limit; ++at) page.items.push_back({*at});
    page.more = at != keys.end();
    items += page.items.size();
    Outcome outcome;
    outcome.result = {true, base::Revision(revision++), {page}};
    return outcome;
  };
  std::string visited;
  ASSERT_TRUE(
      walk_prefix(read, {.prefix = "p/", .skips_folders = true}, [&](const kv::KeyValue& item) {
        visited += item.key + " ";
        return base::Status();
      }).is_ok());
  EXPECT_EQ(visited, "p/ p/a p/a/0 p/a0 p/b/0 p/z ");
  EXPECT_LT(items, 200U);
}

}  // namespace
}  // namespace client::ctl
