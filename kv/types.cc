#include "kv/types.h"

#include <algorithm>
#include <string_view>

#include "kv/size.h"
#include "kv/written_once.h"

namespace kv {
namespace {

using base::Code;
using base::Status;

template <class... Kinds>
bool is_one_of(const Operation& operation) {
  return (std::holds_alternative<Kinds>(operation) || ...);
}

std::string count(std::size_t n) {
  return std::to_string(n);
}

/// What a check is about, such as "the key of operation 3 of `then`". Nearly every check succeeds,
/// so the text is put together only when one fails.
struct Subject {
  std::string_view part;  // such as "the key of "
  std::string_view kind;  // such as "operation "
  std::size_t number = 0;
  std::string_view branch = {};  // "then" or "otherwise"; empty: it stands before both

  Subject its(std::string_view wanted) const { return {wanted, kind, number, branch}; }
  std::string text() const {
    std::string text(part);
    text.append(kind);
    if (number != 0) text += count(number);
    if (!branch.empty()) text.append(" of `").append(branch).append("`");
    return text;
  }
};

Status check_size(const Subject& what, std::size_t size_bytes, std::size_t bound_bytes) {
  if (size_bytes <= bound_bytes) return Status::ok();
  return Status(Code::kTooLarge, what.text() + " has " + count(size_bytes) +
                                     " bytes, more than the " + count(bound_bytes) + " allowed");
}

Status check_key(const Subject& what, const std::string& key, const Limits& limits) {
  if (key.empty()) return Status(Code::kInvalidArgument, what.text() + " is empty");
  return check_size(what, key.size(), limits.key_bytes);
}

/// The begin of a range may be empty, which means before every key. But when the range is a single
/// key, `begin` is that key and must not be empty.
Status check_range(const Subject& what, const KeyRange& range, const Limits& limits) {
  if (range.end.empty()) return check_key(what.its("the key of "), range.begin, limits);
  // To go on after the longest key, a range begins with that key and a zero byte.
  const std::size_t bound_bytes = limits.key_bytes + 1;
  Status status = check_size(what.its("the begin of "), range.begin.size(), bound_bytes);
  if (!status.is_ok()) return status;
  return check_size(what.its("the end of "), range.end.size(), bound_bytes);
}

Status check_compare(const Subject& what, const Compare& compare, const Limits& limits) {
  if (compare.target > kLastCompareTarget || compare.result > CompareResult::kGreater)
    return Status(Code::kInvalidArgument, what.text() + " has an unknown target or result");
  Status status = check_key(what.its("the key of "), compare.key, limits);
  if (status.is_ok())
    status = check_size(what.its("the end of "), compare.end.size(), limits.key_bytes + 1);
  if (!status.is_ok()) return status;
  return check_size(what.its("the value of "), compare.value.size(), limits.value_bytes);
}

Status check_retention(const Subject& what, const Retention& retention) {
  if (retention.age_ms == 0 || retention.age_ms >= kRetentionAgeMinMs) return Status::ok();
  return Status(Code::kInvalidArgument, what.text() + " keeps less than " +
                                            std::to_string(kRetentionAgeMinMs) + " ms of history");
}

Status check_grant(const Subject& what, const GrantOperation& grant, const Limits& limits) {
  if (grant.ttl_ms >= limits.lease_ttl_min_ms && grant.ttl_ms <= limits.lease_ttl_max_ms)
    return Status::ok();
  return Status(Code::kInvalidArgument, what.text() + " grants a lease for " +
                                            std::to_string(grant.ttl_ms) + " ms; it may be from " +
                                            std::to_string(limits.lease_ttl_min_ms) + " to " +
                                            std::to_string(limits.lease_ttl_max_ms) + " ms");
}

Status check_put(const Subject& what, const PutOperation& put, const Limits& limits) {
  if ((put.keep_value && !put.value.empty()) || (put.keep_lease && put.lease))
    return Status(Code::kInvalidArgument, what.text() + " keeps what it also sets");
  Status status = check_key(what.its("the key of "), put.key, limits);
  if (!status.is_ok()) return status;
  return check_size(what.its("the value of "), put.value.size(), limits.value_bytes);
}

Status check_rights(const Subject& what, const RightsOperation& change, const Limits& limits) {
  if (change.kind > kLastRightsKind || change.rights > kAllRights)
    return Status(Code::kInvalidArgument, what.text() + " makes an unknown change of rights");
  Status status = check_size(what.its("the user of "), change.user.size(), limits.name_bytes);
  if (status.is_ok())
    status = check_size(what.its("the role of "), change.role.size(), limits.name_bytes);
  if (status.is_ok())
    status = check_size(what.its("the password of "), change.password.size(), limits.name_bytes);
  if (status.is_ok())
    status = check_size(what.its("the begin of "), change.permission.range.begin.size(),
                        limits.key_bytes + 1);
  if (status.is_ok())
    status = check_size(what.its("the end of "), change.permission.range.end.size(),
                        limits.key_bytes + 1);
  if (!status.is_ok()) return status;
  // The log must never hold a password.
  if (change.password.empty() || change.password.starts_with(kPasswordForm)) return Status::ok();
  return Status(Code::kInvalidArgument, what.text() + " has a password that is not hashed");
}

/// Checks everything but inner transactions.
Status check_operation(const Subject& what, const Operation& operation, const Limits& limits) {
  if (const auto* range = std::get_if<RangeOperation>(&operation)) {
    if (range->revision && range->time != HybridTime())
      return Status(Code::kInvalidArgument, what.text() + " reads at a revision and at a time");
    if (range->count_only && range->uncounted)
      return Status(Code::kInvalidArgument, what.text() + " counts keys, and does not count them");
    return check_range(what, range->range, limits);
  }
  if (const auto* history = std::get_if<HistoryOperation>(&operation))
    return check_key(what.its("the key of "), history->key, limits);
  if (const auto* compact = std::get_if<CompactOperation>(&operation)) {
    if (compact->revision) return Status::ok();
    return Status(Code::kInvalidArgument, what.text() + " compacts at revision 0");
  }
  if (const auto* retain = std::get_if<RetainOperation>(&operation))
    return check_retention(what, retain->retention);
  if (const auto* grant = std::get_if<GrantOperation>(&operation))
    return check_grant(what, *grant, limits);
  if (const auto* revoke = std::get_if<RevokeOperation>(&operation)) {
    if (revoke->lease) return Status::ok();
    return Status(Code::kInvalidArgument, what.text() + " revokes the lease 0");
  }
  if (const auto* leases = std::get_if<LeasesOperation>(&operation)) {
    if (leases->keys_after.empty() || (leases->lease && leases->keys)) return Status::ok();
    return Status(Code::kInvalidArgument, what.text() + " goes on with the keys of no lease");
  }
  if (is_one_of<UsersOperation>(operation)) return Status::ok();
  if (const auto* change = std::get_if<RightsOperation>(&operation))
    return check_rights(what, *change, limits);
  if (const auto* erase = std::get_if<DeleteOperation>(&operation))
    return check_range(what, erase->range, limits);
  return check_put(what, std::get<PutOperation>(operation), limits);
}

/// What may still come in a transaction and in those that it holds.
struct Allowed {
  std::size_t operations;  // and compares
  std::size_t depth;

  Status take(std::size_t count) {
    if (count > operations)
      return Status(Code::kTooLarge,
                    "the inner transactions hold too many compares and operations");
    operations -= count;
    return Status::ok();
  }
};

Status check_lists(const Transaction& transaction, const Limits& limits, Allowed& allowed);

Status check_inner(const Subject& what, const Transaction& inner, const Limits& limits,
                   Allowed& allowed) {
  if (!inner.fences.empty())
    return Status(Code::kInvalidArgument,
                  what.text() + " has fences, which only the outermost transaction may have");
  if (allowed.depth == 0)
    return Status(Code::kTooLarge,
                  "more than " + count(limits.depth) + " transactions lie within each other");
  --allowed.depth;
  Status status = check_lists(inner, limits, allowed);
  ++allowed.depth;
  if (status.is_ok()) return status;
  return Status(status.code(), what.text() + ": " + status.detail());
}

Status check_branch(std::string_view branch, const std::vector<Operation>& operations,
                    const Limits& limits, Allowed& allowed) {
  if (operations.size() > limits.operations)
    return Status(Code::kTooLarge, std::string(branch) + " has " + count(operations.size()) +
                                       " operations, more than the " + count(limits.operations) +
                                       " allowed");
  Status status = allowed.take(operations.size());
  for (std::size_t i = 0; i < operations.size() && status.is_ok(); ++i) {
    const Subject what{"", "operation ", i + 1, branch};
    const auto* inner = std::get_if<Transaction>(&operations[i]);
    status = inner == nullptr ? check_operation(what, operations[i], limits)
                              : check_inner(what, *inner, limits, allowed);
  }
  return status;
}

Status check_compares(const std::vector<Compare>& compares, const Limits& limits) {
  if (compares.size() > limits.operations)
    return Status(Code::kTooLarge, "the transaction has " + count(compares.size()) +
                                       " compares, more than the " + count(limits.operations) +
                                       " allowed");
  for (std::size_t i = 0; i < compares.size(); ++i) {
    Status status = check_compare({"", "compare ", i + 1}, compares[i], limits);
    if (!status.is_ok()) return status;
  }
  return Status::ok();
}

Status check_fences(const std::vector<Fence>& fences, const Limits& limits) {
  if (fences.size() > limits.operations)
    return Status(Code::kTooLarge, "the transaction has " + count(fences.size()) +
                                       " fences, more than the " + count(limits.operations) +
                                       " allowed");
  for (std::size_t i = 0; i < fences.size(); ++i) {
    Status status = check_key({"the lock of ", "fence ", i + 1}, fences[i].name, limits);
    if (status.is_ok() && !fences[i].token)
      status = Status(Code::kInvalidArgument, "the token of fence " + count(i + 1) + " is 0");
    if (!status.is_ok()) return status;
  }
  return Status::ok();
}

Status check_lists(const Transaction& transaction, const Limits& limits, Allowed& allowed) {
  Status status = check_compares(transaction.compares, limits);
  if (status.is_ok()) status = allowed.take(transaction.compares.size());
  if (status.is_ok()) status = check_branch("then", transaction.then, limits, allowed);
  if (status.is_ok()) status = check_branch("otherwise", transaction.otherwise, limits, allowed);
  return status;
}

bool compares_ranges(const Transaction& transaction) {
  return std::any_of(transaction.compares.begin(), transaction.compares.end(),
                     [](const Compare& compare) { return !compare.end.empty(); });
}

}  // namespace

Limits limits_at(Limits limits, ClusterVersion version) {
  limits.leases_have_sign = version >= kSignedLeases;
  if (version < kWritesCountBytes) limits.visited_bytes = UINT64_MAX;
  if (version >= kLargeDeletes) return limits;
  limits.deleted_keys = std::min(limits.deleted_keys, limits.v2_deleted_keys);
  limits.lease_keys = std::min(limits.lease_keys, limits.v2_lease_keys);
  limits.deleting_visited_keys = limits.visited_keys;
  limits.deleting_visited_bytes = limits.visited_bytes;
  limits.key_unit_bytes = SIZE_MAX;
  return limits;
}

std::string how_long_keys_count(const Limits& limits) {
  return "; a key counts once for each " + std::to_string(limits.key_unit_bytes) + " bytes";
}

bool contains(const KeyRange& range, std::string_view key) {
  if (range.end.empty()) return key == range.begin;
  return key >= range.begin && (range.end == kToTheEnd || key < range.end);
}

bool visits_ranges(const Transaction& transaction) {
  return compares_ranges(transaction) || any_operation(transaction, [](const Operation& each) {
           if (const auto* range = std::get_if<RangeOperation>(&each))
             return !range->range.end.empty();
           if (const auto* erase = std::get_if<DeleteOperation>(&each))
             return !erase->range.end.empty();
           if (const auto* inner = std::get_if<Transaction>(&each)) return compares_ranges(*inner);
           return std::holds_alternative<LeasesOperation>(each);
         });
}

bool writes(const Transaction& transaction) {
  return any_operation(transaction, [](const Operation& each) {
    return !is_one_of<RangeOperation, HistoryOperation, LeasesOperation, UsersOperation,
                      Transaction>(each);
  });
}

bool stores(const Transaction& transaction) {
  return any_operation(transaction, is_one_of<PutOperation, GrantOperation>);
}

Status validate(const Transaction& transaction, const Limits& limits) {
  Allowed allowed{limits.all_operations, limits.depth - 1};
  Status status = check_fences(transaction.fences, limits);
  if (status.is_ok()) status = check_lists(transaction, limits, allowed);
  if (status.is_ok()) status = check_written_once(transaction);
  if (status.is_ok() && writes(transaction) &&
      any_operation(transaction, is_one_of<HistoryOperation, LeasesOperation, UsersOperation>))
    status =
        Status(Code::kInvalidArgument,
               "a transaction that writes reads the history of a key or lists leases or users");
  if (status.is_ok())
    status = check_size({"", "the transaction"}, size_bytes(transaction), limits.transaction_bytes);
  return status;
}

Status validate(const Write& write) {
  if (!write.session) return Status(Code::kInvalidArgument, "a write needs a session");
  if (write.sequence == 0)
    return Status(Code::kInvalidArgument, "the sequence of a write is 0; it starts at 1");
  if (write.acknowledged_below > write.sequence)
    return Status(Code::kInvalidArgument,
                  "acknowledged_below " + std::to_string(write.acknowledged_below) +
                      " is above the write's own sequence " + std::to_string(write.sequence));
  const Transaction& sealed = write.transaction;
  const bool empty = sealed.compares.empty() && sealed.then.empty() && sealed.otherwise.empty() &&
                     sealed.fences.empty();
  if (write.seal && !empty) return Status(Code::kInvalidArgument, "a seal holds a transaction");
  return Status::ok();
}

}  // namespace kv
