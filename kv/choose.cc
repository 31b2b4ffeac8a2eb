#include "kv/choose.h"

#include <compare>
#include <utility>

#include "base/check.h"
#include "kv/row.h"

namespace kv {
namespace {

using base::Code;
using base::Result;
using base::Status;

bool holds(CompareResult wanted, std::strong_ordering order) {
  switch (wanted) {
    case CompareResult::kEqual:
      return order == 0;
    case CompareResult::kNotEqual:
      return order != 0;
    case CompareResult::kLess:
      return order < 0;
    case CompareResult::kGreater:
      return order > 0;
  }
  CHECK(false, "an unknown compare result passed validate");
  return false;
}

/// A lock is a key with a lease, and its token is the key's create revision. 0: nobody holds the
/// lock.
std::uint64_t lock_token(const KeyValue& item) {
  return item.lease ? item.create_revision.value : 0;
}

/// `item`: null if there is no such key.
bool holds(const Compare& compare, const KeyValue* item, const Limits& limits) {
  const KeyValue missing;
  const KeyValue& found = item != nullptr ? *item : missing;
  switch (compare.target) {
    case CompareTarget::kVersion:
      return holds(compare.result, found.version <=> compare.number);
    case CompareTarget::kCreateRevision:
      return holds(compare.result, found.create_revision.value <=> compare.number);
    case CompareTarget::kModifyRevision:
      return holds(compare.result, found.modify_revision.value <=> compare.number);
    case CompareTarget::kValue:
      return item != nullptr && holds(compare.result, found.value <=> compare.value);
    case CompareTarget::kLease: {
      const std::uint64_t sign = std::uint64_t{limits.leases_have_sign} << 63;
      return holds(compare.result, (found.lease.value ^ sign) <=> (compare.number ^ sign));
    }
    case CompareTarget::kExistence:
      return holds(compare.result, std::uint64_t{item != nullptr} <=> compare.number);
    case CompareTarget::kLockToken:
      return holds(compare.result, lock_token(found) <=> compare.number);
  }
  CHECK(false, "an unknown compare target passed validate");
  return false;
}

Wanted wanted_by(const Compare& compare) {
  return compare.target == CompareTarget::kValue ? Wanted::kEverything : Wanted::kMetadata;
}

Status check_fences(const std::vector<Fence>& fences, Overlay& rows) {
  for (const Fence& fence : fences) {
    Result<std::optional<KeyValue>> item = find_latest(fence.name, Wanted::kMetadata, rows);
    if (!item.is_ok()) return item.status();
    const std::uint64_t held = item.value() ? lock_token(*item.value()) : 0;
    if (held == fence.token.value) continue;
    const std::string now =
        held == 0 ? "nobody holds it" : "it is held with " + std::to_string(held);
    return Status(Code::kFenced, "lock '" + fence.name + "', token " +
                                     std::to_string(fence.token.value) + ": " + now);
  }
  return Status::ok();
}

/// Whether the compare holds for each key of a range.
Result<bool> holds_in_range(const Compare& compare, const Limits& limits, ReadBudget& budget,
                            Overlay& rows) {
  bool found = false;
  bool all = true;
  Status judged;
  const std::string_view end = compare.end == kToTheEnd ? std::string_view() : compare.end;
  if (!end.empty() && compare.key >= end) return holds(compare, nullptr, limits);
  const Status scanned =
      rows.scan(Space::kLatest, compare.key, end, [&](std::string_view key, std::string_view row) {
        if (!budget.take(key, row)) {
          judged = visits_too_much(limits, budget);
          return false;
        }
        const Result<KeyValue> item = latest_item(key, row, wanted_by(compare), rows, &budget);
        judged = item.status();
        if (!judged.is_ok()) return false;
        found = true;
        all = holds(compare, &item.value(), limits);
        return all;
      });
  if (!scanned.is_ok()) return scanned;
  if (!judged.is_ok()) return judged;
  return found ? all : holds(compare, nullptr, limits);
}

Result<bool> all_hold(const std::vector<Compare>& compares, const Limits& limits,
                      ReadBudget& budget, Overlay& rows) {
  for (const Compare& compare : compares) {
    if (!compare.end.empty()) {
      const Result<bool> all = holds_in_range(compare, limits, budget, rows);
      if (!all.is_ok() || !all.value()) return all;
      continue;
    }
    if (budget.bytes == 0) return visits_too_much(limits, budget);
    const Result<std::optional<KeyValue>> item = find_latest(compare.key, wanted_by(compare), rows);
    if (!item.is_ok()) return item.status();
    if (item.value()) budget.spend(item.value()->value.size());
    if (!holds(compare, item.value() ? &*item.value() : nullptr, limits)) return false;
  }
  return true;
}

/// Adds the operations that run to `operations`, and makes room for their results.
Status choose_list(const Transaction& transaction, const Limits& limits, ReadBudget& budget,
                   Overlay& rows, std::vector<const Operation*>& operations,
                   TransactionResult& result) {
  const Result<bool> succeeded = all_hold(transaction.compares, limits, budget, rows);
  if (!succeeded.is_ok()) return succeeded.status();
  result.succeeded = succeeded.value();
  const auto& list = result.succeeded ? transaction.then : transaction.otherwise;
  result.results.reserve(list.size());
  for (const Operation& each : list) {
    const auto* inner = std::get_if<Transaction>(&each);
    if (inner == nullptr) {
      operations.push_back(&each);
      result.results.emplace_back();
      continue;
    }
    TransactionResult of_inner;
    const Status status = choose_list(*inner, limits, budget, rows, operations, of_inner);
    if (!status.is_ok()) return status;
    result.results.emplace_back(std::move(of_inner));
  }
  return Status::ok();
}

void fill(TransactionResult& result, Revision revision,
          std::vector<OperationResult>::iterator& next) {
  result.revision = revision;
  for (OperationResult& each : result.results) {
    if (auto* inner = std::get_if<TransactionResult>(&each)) {
      fill(*inner, revision, next);
    } else {
      each = std::move(*next++);
    }
  }
}

}  // namespace

Result<Chosen> choose(const Transaction& transaction, const Limits& limits, ReadBudget& budget,
                      Overlay& rows) {
  const Status fenced = check_fences(transaction.fences, rows);
  if (!fenced.is_ok()) return fenced;
  Chosen chosen;
  const Status status =
      choose_list(transaction, limits, budget, rows, chosen.operations, chosen.result);
  if (!status.is_ok()) return status;
  return chosen;
}

void fill(TransactionResult& result, Revision revision, std::vector<OperationResult> results) {
  auto next = results.begin();
  fill(result, revision, next);
  CHECK(next == results.end(), "each operation that ran has one result");
}

Status visits_too_much(const Limits& limits, const ReadBudget& budget) {
  if (budget.bytes > 0) {
    return Status(Code::kTooLarge, "the compares and ranges of the transaction hold more than " +
                                       std::to_string(limits.visited_keys) + " keys");
  }
  if (budget.replicated) {
    return Status(Code::kTooLarge, "the transaction writes, and visits more than " +
                                       std::to_string(limits.visited_bytes >> 20) +
                                       " MiB of keys and values: split it, or read them first");
  }
  return Status(Code::kTooLarge, "the compares of the transaction read more than " +
                                     std::to_string(kComparedBytes >> 20) +
                                     " MiB of keys and values: compare fewer keys");
}

Result<std::optional<KeyValue>> find_latest(std::string_view key, Wanted wanted, Overlay& rows,
                                            Version* version) {
  if (wanted == Wanted::kMetadata) {
    const Result<std::optional<KeyMetadata>> metadata = rows.get_metadata(key);
    if (!metadata.is_ok()) return metadata.status();
    if (!metadata.value()) return std::optional<KeyValue>();
    return std::optional(item_of(key, *metadata.value(), version));
  }
  Result<std::optional<std::string>> row = rows.get(Space::kLatest, key);
  if (!row.is_ok()) return row.status();
  if (!row.value()) return std::optional<KeyValue>();
  Result<KeyValue> item = latest_item(key, *row.value(), wanted, rows, nullptr, version);
  if (!item.is_ok()) return item.status();
  return std::optional<KeyValue>(std::move(item).value());
}

}  // namespace kv
