// Timestamps of keys, and reads at a time, through the public C++ client.
#include "holdfast/client.h"
#include "tests/holdfast/one_member.h"

namespace holdfast {
namespace {

class Timestamps : public OneMember {
 protected:
  Timestamp time_of(const std::string& key, Revision revision = 0) {
    return store_.get_timed(KeyRange::key(key), {.revision = revision}).value().items.at(0).time;
  }
};

TEST_F(Timestamps, TellApartTheWritesOfOneMillisecond) {
  std::vector<std::future<Written<TransactionResult>>> writes(50);
  for (auto& each : writes) each = store_.write_async({.then = {Operation::put("timed", "v")}});
  for (auto& each : writes) {
    const Revision revision = each.get().value().revision;
    const auto read = store_.get_at(KeyRange::key("timed"), time_of("timed", revision));
    EXPECT_EQ(read.value().items.at(0).item.modify_revision, revision);
  }
  const Timestamp now = Timestamp::of(std::chrono::system_clock::now());
  EXPECT_EQ(store_.get_at(KeyRange::key("timed"), now).value().items.at(0).item.version, 50u);
}

TEST_F(Timestamps, HoldForEachPageOfALongRange) {
  for (const char* key : {"pages/a", "pages/b", "pages/c"}) put(key, std::string(700'000, 'v'));
  const Timestamp then = time_of("pages/c");
  ASSERT_EQ(store_.del_range(KeyRange::prefix("pages/")).value(), 3u);
  const TimedRange range = store_.get_at(KeyRange::prefix("pages/"), then).value();
  ASSERT_EQ(range.items.size(), 3u);
  EXPECT_LT(range.items[0].time, range.items[1].time);
  EXPECT_EQ(range.items[2].time, then);
}

TEST_F(Timestamps, ThatCannotBeMeantAreRefused) {
  put("refused", "v");
  const Timestamp time = time_of("refused");
  const KeyRange key = KeyRange::key("refused");
  for (const std::uint64_t ms :
       {std::uint64_t{0}, time.milliseconds + 3'600'000, time.milliseconds * 1000})
    EXPECT_EQ(store_.get_at(key, {ms, 0}).error().reason, Reason::kInvalid) << ms;
  EXPECT_EQ(store_.get_at(key, time, {.revision = 1}).error().reason, Reason::kInvalid);
}

}  // namespace
}  // namespace holdfast
