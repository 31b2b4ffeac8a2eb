#include "kv/size.h"

#include <variant>

namespace kv {
namespace {

std::size_t size_bytes(const KeyRange& range) {
  return range.begin.size() + range.end.size();
}

/// The size of an operation without its kItemBytes. Each kind has a function of its own. So the
/// compiler complains about a new kind until somebody adds its size here.
struct OperationSize {
  std::size_t operator()(const RangeOperation& one) const { return size_bytes(one.range); }
  std::size_t operator()(const PutOperation& one) const {
    return one.key.size() + one.value.size();
  }
  std::size_t operator()(const DeleteOperation& one) const { return size_bytes(one.range); }
  std::size_t operator()(const HistoryOperation& one) const { return one.key.size(); }
  std::size_t operator()(const CompactOperation&) const { return 0; }
  std::size_t operator()(const RetainOperation&) const { return 0; }
  std::size_t operator()(const GrantOperation&) const { return 0; }
  std::size_t operator()(const RevokeOperation&) const { return 0; }
  std::size_t operator()(const LeasesOperation& one) const { return one.keys_after.size(); }
  std::size_t operator()(const Transaction& one) const { return kv::size_bytes(one); }
  std::size_t operator()(const RightsOperation& one) const {
    return one.user.size() + one.role.size() + one.password.size() +
           size_bytes(one.permission.range) + 2 * kItemBytes;
  }
  std::size_t operator()(const UsersOperation& one) const { return one.name.size(); }
};

std::size_t size_bytes(const std::vector<KeyValue>& items) {
  std::size_t bytes = 0;
  for (const KeyValue& item : items) bytes += kv::size_bytes(item);
  return bytes;
}

/// The same for the results of operations.
struct ResultSize {
  std::size_t operator()(const RangeResult& one) const { return size_bytes(one.items); }
  std::size_t operator()(const PutResult& one) const {
    return one.previous ? kv::size_bytes(*one.previous) : 0;
  }
  std::size_t operator()(const DeleteResult& one) const { return size_bytes(one.previous); }
  std::size_t operator()(const HistoryResult& one) const {
    std::size_t bytes = 0;
    for (const Event& event : one.events) bytes += kv::size_bytes(event.item);
    return bytes;
  }
  std::size_t operator()(const CompactResult&) const { return 0; }
  std::size_t operator()(const RetainResult&) const { return 0; }
  std::size_t operator()(const GrantResult&) const { return 0; }
  std::size_t operator()(const RevokeResult&) const { return 0; }
  std::size_t operator()(const LeasesResult& one) const {
    std::size_t bytes = 0;
    for (const Lease& lease : one.leases) {
      bytes += kItemBytes;
      for (const std::string& key : lease.keys) bytes += key.size() + kItemBytes;
    }
    return bytes;
  }
  std::size_t operator()(const TransactionResult& one) const { return kv::size_bytes(one); }
  std::size_t operator()(const RightsResult&) const { return 0; }
  std::size_t operator()(const UsersResult& one) const {
    std::size_t bytes = 0;
    for (const User& user : one.users) {
      bytes += kItemBytes + user.name.size();
      for (const std::string& role : user.roles) bytes += kItemBytes + role.size();
    }
    for (const Role& role : one.roles) {
      bytes += kItemBytes + role.name.size();
      for (const Permission& each : role.permissions) bytes += kItemBytes + size_bytes(each.range);
    }
    return bytes;
  }
};

std::size_t size_bytes(const std::vector<Operation>& operations) {
  std::size_t bytes = 0;
  for (const Operation& operation : operations)
    bytes += kItemBytes + std::visit(OperationSize(), operation);
  return bytes;
}

}  // namespace

std::size_t size_bytes(const KeyValue& item) {
  return item.key.size() + item.value.size() + kItemBytes;
}

std::size_t size_bytes(const Transaction& transaction) {
  std::size_t bytes = kItemBytes;
  for (const Compare& compare : transaction.compares)
    bytes += kItemBytes + compare.key.size() + compare.value.size() + compare.end.size();
  for (const Fence& fence : transaction.fences) bytes += kItemBytes + fence.name.size();
  return bytes + size_bytes(transaction.then) + size_bytes(transaction.otherwise);
}

std::size_t size_bytes(const TransactionResult& result) {
  std::size_t bytes = kItemBytes;
  for (const OperationResult& one : result.results)
    bytes += kItemBytes + std::visit(ResultSize(), one);
  return bytes;
}

}  // namespace kv
