// Listings that are longer than one answer: the command line reads the rest with more calls, all at
// the revision of the first one.
#include "cli/command/listing.h"

#include <gtest/gtest.h>

#include <map>

namespace client::ctl {
namespace {

constexpr std::uint64_t kPage = 3;  // the number of items that one answer holds

kv::KeyValue item(const std::string& key, std::uint64_t revision, std::uint64_t lease = 0) {
  kv::KeyValue made;
  made.key = key;
  made.modify_revision = base::Revision(revision);
  made.lease = base::LeaseId(lease);
  return made;
}

/// A store that answers at most kPage items, and gets a new key after each call.
class Store {
 public:
  explicit Store(std::size_t keys) {
    for (std::size_t i = 0; i < keys; ++i) add(std::to_string(1000 + i));
  }
  Reader reader() {
    return [this](const kv::Transaction& transaction) {
      ++calls;
      Outcome outcome;
      if (calls == fails_at) {
        outcome.status = {base::Code::kUnavailable, "no answer"};
        return outcome;
      }
      outcome.result.succeeded = true;
      outcome.result.revision = outcome.header.revision = base::Revision(revision_);
      outcome.result.results.push_back(std::visit(
          [this](const auto& operation) { return answer(operation); }, transaction.then.at(0)));
      add("1000-" + std::to_string(calls));  // sorts behind the first key
      return outcome;
    };
  }

  std::size_t calls = 0, fails_at = 0;
  std::uint64_t leases = 0, attached = 0;

 private:
  void add(const std::string& key) { keys_[key] = ++revision_; }

  kv::OperationResult answer(const kv::RangeOperation& range) const {
    kv::RangeResult result;
    for (const auto& [key, revision] : keys_) {
      if (key < range.range.begin) continue;
      if (range.revision && revision > range.revision.value) continue;
      ++result.count;
      if (range.limit != 0 && result.items.size() == range.limit) result.more = true;
      if (result.items.size() == kPage) result.more = true;
      if (!result.more) result.items.push_back(item(key, revision, revision % 2 == 0 ? 7 : 0));
    }
    return result;
  }
  static kv::OperationResult answer(const kv::HistoryOperation& history) {
    kv::HistoryResult result;
    for (std::uint64_t revision = history.before ? history.before.value - 1 : 10; revision > 0;
         --revision) {
      if (result.events.size() == kPage || (history.limit && result.events.size() == history.limit))
        result.more = true;
      if (!result.more) result.events.push_back({0, false, item(history.key, revision)});
    }
    return result;
  }
  kv::OperationResult answer(const kv::LeasesOperation& asked) const {
    kv::LeasesResult result;
    for (std::uint64_t id = asked.lease ? asked.lease.value : asked.after.value + 1; id <= leases;
         ++id) {
      if (result.leases.size() == kPage) result.more = true;
      if (result.more) break;
      result.leases.push_back({.id = base::LeaseId(id), .ttl_ms = 1000, .attached = attached});
      if (!asked.lease) continue;
      for (const auto& [key, revision] : keys_) {
        if (!asked.keys || revision % 2 != 0 || key <= asked.keys_after) continue;
        if (result.leases.back().keys.size() == kPage) result.more = true;
        if (!result.more) result.leases.back().keys.push_back(key);
      }
      break;
    }
    return result;
  }
  template <class T>
  static kv::OperationResult answer(const T&) {
    ADD_FAILURE() << "a listing must only read";
    return kv::RangeResult();
  }

  std::map<std::string, std::uint64_t> keys_;
  std::uint64_t revision_ = 0;
};

template <class T>
const T& only(const Outcome& outcome) {
  EXPECT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
  return std::get<T>(outcome.result.results.at(0));
}

TEST(Listing, ARangeIsReadToItsEndAsItWasAtTheFirstCall) {
  Store store(10);
  const Outcome outcome = read_range(store.reader(), {.range = {"1", "2"}});
  const auto& range = only<kv::RangeResult>(outcome);
  ASSERT_EQ(range.items.size(), 10u) << "keys that were added during the listing must not be in it";
  for (std::size_t i = 0; i < 10; ++i) EXPECT_EQ(range.items[i].key, std::to_string(1000 + i));
  EXPECT_EQ(range.count, 10u);
  EXPECT_FALSE(range.more);
  EXPECT_EQ(store.calls, 4u);
  EXPECT_EQ(outcome.header.revision, base::Revision(10))
      << "the revision of the listing, from which a watch can go on";
}

TEST(Listing, ARevisionThatWasAskedForStaysTheSame) {
  Store store(10);
  const Outcome outcome =
      read_range(store.reader(), {.range = {"1", "2"}, .revision = base::Revision(7)});
  EXPECT_EQ(only<kv::RangeResult>(outcome).items.size(), 7u);
}

TEST(Listing, ALimitStillLimits) {
  for (const std::uint64_t limit : {1u, 3u, 4u, 6u}) {
    Store store(10);
    const auto range =
        only<kv::RangeResult>(read_range(store.reader(), {.range = {"1", "2"}, .limit = limit}));
    EXPECT_EQ(range.items.size(), limit);
    EXPECT_EQ(range.count, 10u);
    EXPECT_TRUE(range.more) << limit;
    const auto history =
        only<kv::HistoryResult>(read_history(store.reader(), {.key = "k", .limit = limit}));
    EXPECT_EQ(history.events.size(), limit);
  }
}

TEST(Listing, ACallThatFailsLeavesNoHalfOfAListing) {
  Store store(10);
  store.fails_at = 3;
  const Outcome outcome = read_range(store.reader(), {.range = {"1", "2"}});
  EXPECT_EQ(outcome.status.code(), base::Code::kUnavailable);
  EXPECT_TRUE(outcome.result.results.empty());
}

TEST(Listing, EveryVersionOfAKey) {
  Store store(0);
  const auto history = only<kv::HistoryResult>(read_history(store.reader(), {.key = "k"}));
  ASSERT_EQ(history.events.size(), 10u);
  for (std::uint64_t i = 0; i < 10; ++i)
    EXPECT_EQ(history.events[i].item.modify_revision, base::Revision(10 - i));
}

TEST(Listing, EveryLeaseAndEveryKeyOfOneAtAMemberWithoutPagesOfKeys) {
  Store store(20);
  store.leases = 8;
  EXPECT_EQ(only<kv::LeasesResult>(read_leases(store.reader())).leases.size(), 8u);

  Store keys(20);
  keys.leases = 8;
  keys.attached = 10;
  const auto lease = only<kv::LeasesResult>(read_lease_keys(keys.reader(), base::LeaseId(7)));
  ASSERT_EQ(lease.leases.size(), 1u);
  ASSERT_EQ(lease.leases[0].keys.size(), 10u) << "every second key belongs to the lease";
  for (std::size_t i = 0; i < 10; ++i)
    EXPECT_EQ(lease.leases[0].keys[i], std::to_string(1001 + 2 * i));
}

}  // namespace
}  // namespace client::ctl
