#include "etcd/backend/translate.h"

#include <algorithm>
#include <string>
#include <utility>

namespace etcd {
namespace {

using rpc::RangeRequest;

const GrpcStatus kNoKey{kInvalidArgument, "etcdserver: key is not provided"};

bool is_in_key_order(const RangeRequest& request) {
  return request.sort_order() == RangeRequest::NONE ||
         (request.sort_order() == RangeRequest::ASCEND &&
          request.sort_target() == RangeRequest::KEY);
}
/// A request may name what to sort by, and no order. Then etcd takes the first keys up to one more
/// than the limit, and sorts only these.
bool sorts_first_keys(const RangeRequest& request) {
  return !needs_all(request) && request.sort_target() != RangeRequest::KEY;
}

/// Whether `number` lies within two bounds of a request. A bound of 0 is none.
bool within(kv::Revision revision, std::int64_t least, std::int64_t most) {
  return revision.value >= unsigned_of(least) && (most == 0 || revision.value <= unsigned_of(most));
}

/// Compares two items by one of their fields: below 0, 0 or above 0.
int order_of(const kv::KeyValue& a, const kv::KeyValue& b, int target) {
  const auto order = [](std::uint64_t x, std::uint64_t y) { return x < y ? -1 : x > y ? 1 : 0; };
  switch (target) {
    case RangeRequest::VERSION:
      return order(a.version, b.version);
    case RangeRequest::CREATE:
      return order(a.create_revision.value, b.create_revision.value);
    case RangeRequest::MOD:
      return order(a.modify_revision.value, b.modify_revision.value);
    case RangeRequest::VALUE:
      return a.value.compare(b.value);
    default:
      return a.key.compare(b.key);
  }
}

/// A condition on a number that has a sign in etcd. No revision or version is negative, so a
/// compare with a negative number always comes out the same. It becomes one with a number that no
/// field ever has.
void compare_number(std::int64_t number, kv::CompareTarget target, kv::Compare& to) {
  to.target = target;
  to.number = static_cast<std::uint64_t>(number);
  if (number >= 0) return;
  const bool holds =
      to.result == kv::CompareResult::kGreater || to.result == kv::CompareResult::kNotEqual;
  to.result = holds ? kv::CompareResult::kNotEqual : kv::CompareResult::kEqual;
  to.number = UINT64_MAX;
}

/// Whether the compare has an operand for another target than its own. An operand of 0 says the
/// same as none.
bool has_stray_operand(const rpc::Compare& from) {
  const auto stray = [&](bool given, rpc::Compare::CompareTarget target) {
    return given && from.target() != target;
  };
  return stray(from.version() != 0, rpc::Compare::VERSION) ||
         stray(from.create_revision() != 0, rpc::Compare::CREATE) ||
         stray(from.mod_revision() != 0, rpc::Compare::MOD) ||
         stray(!from.value().empty(), rpc::Compare::VALUE) ||
         stray(from.lease() != 0, rpc::Compare::LEASE);
}

GrpcStatus to_compare(const rpc::Compare& from, kv::Compare& to) {
  static constexpr kv::CompareResult kResults[] = {
      kv::CompareResult::kEqual, kv::CompareResult::kGreater, kv::CompareResult::kLess,
      kv::CompareResult::kNotEqual};
  if (from.key().empty()) return kNoKey;
  if (!rpc::Compare::CompareResult_IsValid(from.result()) ||
      !rpc::Compare::CompareTarget_IsValid(from.target())) {
    return {kInvalidArgument, "etcdserver: unknown compare"};
  }
  if (has_stray_operand(from)) {
    return {kInvalidArgument, "holdfast: a compare has the target " +
                                  rpc::Compare::CompareTarget_Name(from.target()) +
                                  " and the operand of another: set `target` to what it compares"};
  }
  to.key = from.key();
  to.end = from.range_end();
  to.result = kResults[from.result()];
  switch (from.target()) {
    case rpc::Compare::VERSION:
      compare_number(from.version(), kv::CompareTarget::kVersion, to);
      break;
    case rpc::Compare::CREATE:
      compare_number(from.create_revision(), kv::CompareTarget::kCreateRevision, to);
      break;
    case rpc::Compare::MOD:
      compare_number(from.mod_revision(), kv::CompareTarget::kModifyRevision, to);
      break;
    case rpc::Compare::LEASE:
      to.target = kv::CompareTarget::kLease;
      to.number = static_cast<std::uint64_t>(from.lease());
      break;
    default:
      to.target = kv::CompareTarget::kValue;
      to.value = from.value();
  }
  return {};
}

template <class Operation, class Request>
GrpcStatus add(const Request& from, std::vector<kv::Operation>& to) {
  Operation operation;
  GrpcStatus status = to_operation(from, operation);
  if (status.is_ok()) to.emplace_back(std::move(operation));
  return status;
}

GrpcStatus to_operations(const google::protobuf::RepeatedPtrField<rpc::RequestOp>& from,
                         std::vector<kv::Operation>& to, std::size_t max_txn_ops) {
  for (const rpc::RequestOp& each : from) {
    GrpcStatus status;
    if (each.has_request_range()) {
      status = add<kv::RangeOperation>(each.request_range(), to);
    } else if (each.has_request_put()) {
      status = add<kv::PutOperation>(each.request_put(), to);
    } else if (each.has_request_delete_range()) {
      status = add<kv::DeleteOperation>(each.request_delete_range(), to);
    } else if (each.has_request_txn()) {
      kv::Transaction inner;
      status = to_transaction(each.request_txn(), inner, max_txn_ops);
      to.emplace_back(std::move(inner));
    } else {
      status = grpc_status_of({base::Code::kKeyNotFound, ""});  // as etcd says it
    }
    if (!status.is_ok()) return status;
  }
  return {};
}

}  // namespace

GrpcStatus to_operation(const RangeRequest& from, kv::RangeOperation& to) {
  if (from.key().empty()) return kNoKey;
  if (!RangeRequest::SortOrder_IsValid(from.sort_order()) ||
      !RangeRequest::SortTarget_IsValid(from.sort_target())) {
    return {kInvalidArgument, "etcdserver: invalid sort option"};
  }
  to.range = {from.key(), from.range_end()};
  to.limit = needs_all(from) ? 0 : unsigned_of(from.limit());
  if (to.limit > 0 && sorts_first_keys(from)) ++to.limit;
  to.count_only = from.count_only();
  to.keys_only = from.keys_only() && from.sort_target() != RangeRequest::VALUE;
  to.revision = kv::Revision(unsigned_of(from.revision()));
  return {};
}

GrpcStatus to_operation(const rpc::PutRequest& from, kv::PutOperation& to) {
  if (from.key().empty()) return kNoKey;
  if (from.ignore_value() && !from.value().empty()) {
    return {kInvalidArgument, "etcdserver: value is provided"};
  }
  if (from.ignore_lease() && from.lease() != 0) {
    return {kInvalidArgument, "etcdserver: lease is provided"};
  }
  to = {from.key(),          from.value(),
        from.prev_kv(),      kv::LeaseId(static_cast<std::uint64_t>(from.lease())),
        from.ignore_value(), from.ignore_lease()};
  return {};
}

GrpcStatus to_operation(const rpc::DeleteRangeRequest& from, kv::DeleteOperation& to) {
  if (from.key().empty()) return kNoKey;
  to = {{from.key(), from.range_end()}, from.prev_kv()};
  return {};
}

GrpcStatus to_transaction(const rpc::TxnRequest& from, kv::Transaction& to,
                          std::size_t max_txn_ops) {
  if (std::cmp_greater(from.compare_size(), std::min(max_txn_ops, kv::Limits().operations)) ||
      std::cmp_greater(std::max(from.success_size(), from.failure_size()), max_txn_ops))
    return too_many_operations();
  for (const rpc::Compare& each : from.compare()) {
    GrpcStatus status = to_compare(each, to.compares.emplace_back());
    if (!status.is_ok()) return status;
  }
  GrpcStatus status = to_operations(from.success(), to.then, max_txn_ops);
  return status.is_ok() ? to_operations(from.failure(), to.otherwise, max_txn_ops) : status;
}

bool needs_all(const RangeRequest& request) {
  return !is_in_key_order(request) || request.min_mod_revision() != 0 ||
         request.max_mod_revision() != 0 || request.min_create_revision() != 0 ||
         request.max_create_revision() != 0;
}

bool is_by_key(const RangeRequest& request) {
  return request.sort_target() == RangeRequest::KEY && is_in_key_order(request);
}

bool passes(const RangeRequest& request, const kv::KeyValue& item) {
  return within(item.modify_revision, request.min_mod_revision(), request.max_mod_revision()) &&
         within(item.create_revision, request.min_create_revision(), request.max_create_revision());
}

bool precedes(const RangeRequest& request, const kv::KeyValue& a, const kv::KeyValue& b) {
  const int order = order_of(a, b, request.sort_target());
  return request.sort_order() == RangeRequest::DESCEND ? order > 0 : order < 0;
}

void to_response(kv::KeyValue from, rpc::KeyValue& to) {
  to.set_key(std::move(from.key));
  to.set_value(std::move(from.value));
  to.set_create_revision(static_cast<std::int64_t>(from.create_revision.value));
  to.set_mod_revision(static_cast<std::int64_t>(from.modify_revision.value));
  to.set_version(static_cast<std::int64_t>(from.version));
  to.set_lease(static_cast<std::int64_t>(from.lease.value));
}

void to_response(const kv::PutResult& from, rpc::PutResponse& to) {
  if (from.previous) to_response(*from.previous, *to.mutable_prev_kv());
}

void to_response(const kv::DeleteResult& from, rpc::DeleteRangeResponse& to) {
  to.set_deleted(static_cast<std::int64_t>(from.deleted));
  for (const kv::KeyValue& each : from.previous) to_response(each, *to.add_prev_kvs());
}

void to_response(kv::RangeResult from, const RangeRequest& request, rpc::RangeResponse& to) {
  std::vector<kv::KeyValue>& items = from.items;
  to.set_count(static_cast<std::int64_t>(from.count));
  to.set_more(from.more);
  if (needs_all(request) || sorts_first_keys(request)) {
    std::erase_if(items, [&](const kv::KeyValue& item) { return !passes(request, item); });
    std::ranges::stable_sort(items, [&](auto& a, auto& b) { return precedes(request, a, b); });
    const std::uint64_t limit = unsigned_of(request.limit());
    const bool cut = limit > 0 && items.size() > limit;
    if (cut) items.resize(limit);
    to.set_more(cut);
  }
  for (kv::KeyValue& item : items) {
    if (request.keys_only()) item.value.clear();
    to_response(std::move(item), *to.add_kvs());
  }
}

}  // namespace etcd
