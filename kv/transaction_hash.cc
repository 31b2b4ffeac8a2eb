#include "kv/transaction_hash.h"

#include <variant>

#include "base/hash.h"

namespace kv {
namespace {

void add(const Transaction& transaction, base::Hasher& to);

/// Adds one operation to the hash. Each function names all fields of its kind in a structured
/// binding. So the compiler complains about a new field until somebody adds it here.
struct AddOperation {
  base::Hasher& to;

  void operator()(const KeyRange& one) {
    const auto& [begin, end] = one;
    to.add(begin).add(end);
  }
  void operator()(const RangeOperation& one) {
    const auto& [range, limit, keys_only, count_only, revision, time, uncounted] = one;
    (*this)(range);
    to.add(limit).add(std::uint64_t{keys_only}).add(std::uint64_t{count_only});
    to.add(revision.value).add(time.value).add(std::uint64_t{uncounted});
  }
  void operator()(const PutOperation& one) {
    const auto& [key, value, previous, lease, keep_value, keep_lease] = one;
    to.add(key).add(value).add(std::uint64_t{previous}).add(lease.value);
    to.add(std::uint64_t{keep_value}).add(std::uint64_t{keep_lease});
  }
  void operator()(const DeleteOperation& one) {
    const auto& [range, previous] = one;
    (*this)(range);
    to.add(std::uint64_t{previous});
  }
  void operator()(const HistoryOperation& one) {
    const auto& [key, before, limit] = one;
    to.add(key).add(before.value).add(limit);
  }
  void operator()(const CompactOperation& one) {
    const auto& [revision] = one;
    to.add(revision.value);
  }
  void operator()(const RetainOperation& one) {
    const auto& [retention] = one;
    const auto& [revisions, age_ms] = retention;
    to.add(revisions).add(age_ms);
  }
  void operator()(const GrantOperation& one) {
    // Sessions have stored hashes from before the last field.
    const auto& [lease, ttl_ms, of_session, has_no_owner] = one;
    to.add(lease.value).add(ttl_ms).add(std::uint64_t{of_session});
  }
  void operator()(const RevokeOperation& one) {
    const auto& [lease] = one;
    to.add(lease.value);
  }
  void operator()(const LeasesOperation& one) {
    const auto& [lease, after, limit, keys, keys_after, in_no_entry] =
        one;  // the last is in no write
    to.add(lease.value).add(after.value).add(limit).add(std::uint64_t{keys});
  }
  void operator()(const Transaction& one) { add(one, to); }
  void operator()(const RightsOperation& one) {
    const auto& [kind, user, role, password, permission, rights] = one;
    const auto& [range, read, write] = permission;
    to.add(static_cast<std::uint64_t>(kind)).add(user).add(role).add(password);
    (*this)(range);
    to.add(std::uint64_t{read}).add(std::uint64_t{write}).add(std::uint64_t{rights});
  }
  void operator()(const UsersOperation&) {}
};

/// The kind of an operation enters the hash as its index in the variant kv::Operation. So new kinds
/// must be appended there.
void add(const std::vector<Operation>& operations, base::Hasher& to) {
  to.add(std::uint64_t{operations.size()});
  for (const Operation& operation : operations) {
    to.add(std::uint64_t{operation.index()});
    std::visit(AddOperation{to}, operation);
  }
}

void add(const Transaction& transaction, base::Hasher& to) {
  // Who is behind it does not count: its session belongs to one user.
  const auto& [compares, then, otherwise, fences, by] = transaction;
  to.add(std::uint64_t{compares.size()});
  for (const auto& [key, target, result, number, value, end] : compares) {
    to.add(key).add(static_cast<std::uint64_t>(target)).add(static_cast<std::uint64_t>(result));
    to.add(number).add(value).add(end);
  }
  add(then, to);
  add(otherwise, to);
  to.add(std::uint64_t{fences.size()});
  for (const auto& [name, token] : fences) to.add(name).add(token.value);
}

}  // namespace

std::uint64_t transaction_hash(const Transaction& transaction) {
  base::Hasher hash;
  add(transaction, hash);
  return hash.value();
}

}  // namespace kv
