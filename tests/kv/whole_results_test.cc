// What a client completes from the history is what a reply without a bound would have held.
#include "kv/whole_results.h"

#include <functional>
#include <string>

#include "base/random.h"
#include "kv/previous_pages.h"
#include "tests/kv/machine_fixture.h"

namespace kv {
namespace {

using base::Code;

class SizedMachine : public MachineFixture {
 public:
  explicit SizedMachine(std::size_t range_bytes) { open({.range_bytes = range_bytes}); }
  using MachineFixture::write;
  StateMachine* operator->() { return machine_.get(); }

  base::Status complete(const Transaction& asked, TransactionResult& result) {
    WholeResults whole(asked);
    base::Status status = whole.begin(result);
    while (status.is_ok() && !whole.is_whole()) {
      auto page = machine_->read(whole.next());
      status = page ? whole.take(page.value(), result) : page.status();
      ++reads;
    }
    return status;
  }

  /// The changes after `after`, of which the member has told no previous value.
  std::vector<Change> with_previous(Revision after, std::size_t revision_bytes = SIZE_MAX) {
    std::vector<Change> changes = machine_->changes(after, false, SIZE_MAX).value().changes;
    if (between) between();
    PreviousPages pages(changes, revision_bytes);
    for (reads = 0; const auto question = pages.next(); ++reads) {
      auto page = machine_->read(*question);
      TransactionResult result = page ? page.value() : TransactionResult();
      EXPECT_TRUE(pages.take(page.status(), result).is_ok());
    }
    has_given_up = pages.has_given_up();
    return changes;
  }

  std::function<void()> between;
  std::size_t reads = 0;
  bool has_given_up = false;

 private:
  void TestBody() override {}
};

std::string numbered_key(std::uint64_t number) {
  return std::to_string(10'000 + number);
}

/// Gets, puts and deletes among 40 keys. Sometimes it writes a key twice, and is then refused.
std::vector<Operation> draw_mixed_list(base::Random& random, Revision newest) {
  std::vector<Operation> list;
  for (std::uint64_t left = random.between(1, 6); left > 0; --left) {
    const std::uint64_t first = random.below(40), kind = random.below(8);
    KeyRange range{numbered_key(first), ""};
    if (kind < 3) {
      list.emplace_back(PutOperation{range.begin, std::string(random.below(300), 'v')});
    } else if (kind == 3) {
      list.emplace_back(DeleteOperation{{range.begin, numbered_key(first + random.between(1, 2))}});
    } else {
      if (kind < 7) range.end = kind == 4 ? kToTheEnd : numbered_key(first + random.below(40));
      list.emplace_back(RangeOperation{
          .range = range,
          .limit = random.below(3) == 0 ? random.below(12) : 0,
          .keys_only = random.below(5) == 0,
          .count_only = random.below(9) == 0,
          .revision = Revision(random.below(6) == 0 ? random.between(1, newest.value) : 0)});
    }
  }
  return list;
}

TEST(WholeResults, EachRangeIsAsTheTransactionHasSeenIt) {
  std::size_t reads = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    base::Random random(seed);
    SizedMachine cut(random.between(100, 2000)), whole(1 << 30);
    for (int step = 0; step < 150; ++step) {
      const std::vector<Operation> list = draw_mixed_list(random, cut->position().revision);
      const Reply wanted = whole.write(list);
      Reply got = cut.write(list);
      if (wanted.code != Code::kOk) continue;
      if (random.below(2) == 0) {  // a later write must not show
        const PutOperation later{numbered_key(random.below(40)), "later"};
        cut.write({later});
        whole.write({later});
      }
      ASSERT_TRUE(cut.complete({.then = list}, got.result).is_ok());
      ASSERT_TRUE(got.result == wanted.result) << "seed " << seed << ", step " << step;
    }
    reads += cut.reads;
  }
  EXPECT_GT(reads, 1000u);
}

TEST(WholeResults, LostResultsAreReadAgainOnlyIfNothingWasWritten) {
  SizedMachine machine(100);
  machine.write({PutOperation{"a", "1"}, PutOperation{"b", "2"}});
  machine.write({PutOperation{"b", "later"}});
  const RangeOperation get{.range = {"a", "c"}};
  const auto lost = [](bool succeeded) { return TransactionResult{succeeded, Revision(2)}; };

  const Transaction swap{.then = {PutOperation{"a", "3"}}, .otherwise = {get}};
  TransactionResult result = lost(false);
  ASSERT_TRUE(machine.complete(swap, result).is_ok());
  const auto& items = std::get<RangeResult>(result.results.at(0)).items;
  ASSERT_EQ(items.size(), 2u);
  EXPECT_EQ(items.back().value, "2");

  result = lost(true);
  EXPECT_TRUE(machine.complete(swap, result).is_ok()) << "a plain put needs no results";
  for (const Transaction& asked : {Transaction{.then = {PutOperation{"a", "3"}, get}},
                                   Transaction{.then = {DeleteOperation{{"a", ""}, true}}}}) {
    result = lost(true);
    EXPECT_EQ(machine.complete(asked, result).code(), Code::kSequenceForgotten);
  }
}

void put_numbered_keys(SizedMachine& machine, std::uint64_t count,
                       const std::function<LeaseId(std::uint64_t)>& lease_of = nullptr) {
  for (std::uint64_t first = 0; first < count; first += 100) {
    std::vector<Operation> puts;
    for (std::uint64_t i = first; i < first + 100; ++i)
      puts.emplace_back(PutOperation{numbered_key(i), "of " + numbered_key(i), false,
                                     lease_of ? lease_of(i) : LeaseId()});
    ASSERT_EQ(machine.write(puts).code, Code::kOk);
  }
}

TEST(PreviousPages, EachChangeGetsWhatItsKeyHeld) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    base::Random random(seed);
    SizedMachine machine(random.between(200, 60'000));
    const LeaseId lease(7);
    machine.write({GrantOperation{lease, 9000}});
    const std::uint64_t gap = random.between(2, 400);
    put_numbered_keys(machine, 1500, [&](std::uint64_t i) { return i % gap ? lease : LeaseId(); });
    const Revision before = machine->position().revision;
    const std::uint64_t end = random.between(1, 400), next = end + random.below(50);
    machine.write({DeleteOperation{{numbered_key(next), numbered_key(next + random.below(300))}},
                   DeleteOperation{{numbered_key(0), numbered_key(end)}},
                   PutOperation{numbered_key(1499), "of " + numbered_key(1499)}});
    machine.write({RevokeOperation{lease}});
    const std::vector<Change> changes = machine.with_previous(before);
    ASSERT_GT(changes.size(), 400u);
    for (const Change& each : changes) {
      ASSERT_TRUE(each.previous) << "seed " << seed << ", key " << each.event.item.key;
      ASSERT_EQ(each.previous->value, "of " + each.event.item.key) << "seed " << seed;
    }
  }
}

TEST(PreviousPages, ADeletedRangeIsReadAsARange) {
  SizedMachine machine(Limits().range_bytes);
  put_numbered_keys(machine, 5000);
  const Revision before = machine->position().revision;
  machine.write({DeleteOperation{{"1", "2"}}});
  EXPECT_TRUE(machine.with_previous(before).at(4999).previous);
  EXPECT_EQ(machine.reads, 1u);
  EXPECT_FALSE(machine.has_given_up);

  EXPECT_FALSE(machine.with_previous(before, 10'000).back().previous);
  EXPECT_TRUE(machine.has_given_up);

  machine.between = [&] { machine.write({CompactOperation{before.next()}}); };
  EXPECT_FALSE(machine.with_previous(before).front().previous);
  EXPECT_FALSE(machine.has_given_up);
}

}  // namespace
}  // namespace kv
