#include "server/replica/replay_point.h"

#include <gtest/gtest.h>

#include "storage/codec.h"

namespace server {
namespace {

raft::EntryPtr logged_write(std::uint64_t index, std::uint64_t term, kv::Operation operation) {
  kv::Write write{.session = base::SessionId(1), .sequence = index};
  write.transaction.otherwise.push_back(std::move(operation));
  auto entry = std::make_shared<raft::Entry>();
  entry->index = base::Index(index);
  entry->term = base::Term(term);
  entry->kind = raft::EntryKind::kCommand;
  entry->payload = storage::encode(write);
  return entry;
}

kv::Position applied_through(std::uint64_t index, std::uint64_t term) {
  kv::Position position;
  position.applied = base::Index(index);
  position.term = base::Term(term);
  return position;
}

TEST(ReplayPoint, IsMissingUntilItIsAppliedOrLost) {
  const kv::PutOperation put{.key = "k", .value = "v"};
  const kv::RightsOperation deleted{.kind = kv::RightsOperation::Kind::kDeleteUser, .user = "bob"};
  EXPECT_FALSE(ReplayPoint({logged_write(5, 2, put)}, changes_permissions)
                   .is_missing_at(applied_through(4, 2)));
  const ReplayPoint rights({logged_write(5, 2, deleted), logged_write(6, 3, put),
                            logged_write(7, 3, deleted), logged_write(8, 3, put)},
                           changes_permissions);
  EXPECT_TRUE(rights.is_missing_at({}));
  EXPECT_TRUE(rights.is_missing_at(applied_through(6, 3)));
  EXPECT_FALSE(rights.is_missing_at(applied_through(7, 3)));
  EXPECT_FALSE(rights.is_missing_at(applied_through(6, 4))) << "a new leader has replaced entry 7";
}

TEST(ReplayPoint, OnlyWritesThatChangeSomethingCount) {
  const ReplayPoint point({logged_write(5, 2, kv::PutOperation{.key = "k", .value = "v"}),
                           logged_write(6, 2, kv::RangeOperation{{"k", ""}})},
                          changes_data);
  EXPECT_TRUE(point.is_missing_at(applied_through(4, 2)));
  EXPECT_FALSE(point.is_missing_at(applied_through(5, 2)));
  EXPECT_TRUE(changes_data(kv::Expire{}));
  EXPECT_FALSE(changes_data(kv::Write{})) << "that of the probe";
  EXPECT_FALSE(changes_data(kv::OpenSession{}));
}

}  // namespace
}  // namespace server
