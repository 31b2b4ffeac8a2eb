// Turns requests of etcd's API into transactions of Holdfast, and results back into answers. Pure.
#pragma once

#include <cstdint>

#include "etcd/grpc_status.h"
#include "etcd/rpc.pb.h"
#include "kv/types.h"

namespace etcd {

/// Each of these fills `to`, or says why the request is refused.
GrpcStatus to_operation(const rpc::RangeRequest& from, kv::RangeOperation& to);
GrpcStatus to_operation(const rpc::PutRequest& from, kv::PutOperation& to);
GrpcStatus to_operation(const rpc::DeleteRangeRequest& from, kv::DeleteOperation& to);
/// `max_txn_ops`: for each branch. The result may need fold().
GrpcStatus to_transaction(const rpc::TxnRequest& from, kv::Transaction& to,
                          std::size_t max_txn_ops = kv::Limits().operations);

void to_response(kv::KeyValue from, rpc::KeyValue& to);
void to_response(const kv::PutResult& from, rpc::PutResponse& to);
void to_response(const kv::DeleteResult& from, rpc::DeleteRangeResponse& to);
/// Filters and sorts the items as `request` wants it, and cuts them off at its limit. Holdfast
/// itself returns them in the order of their keys, and knows no filter.
void to_response(kv::RangeResult from, const rpc::RangeRequest& request, rpc::RangeResponse& to);

/// The revisions and leases of etcd have a sign, and never use it.
inline std::uint64_t unsigned_of(std::int64_t number) {
  return number < 0 ? 0 : static_cast<std::uint64_t>(number);
}

/// Whether the items must be sorted or filtered after they were read, so that all of them are
/// needed.
bool needs_all(const rpc::RangeRequest& request);
/// Whether the answer has its items in the order in which they are read.
bool is_by_key(const rpc::RangeRequest& request);
/// The filters and the order of a request.
bool passes(const rpc::RangeRequest& request, const kv::KeyValue& item);
bool precedes(const rpc::RangeRequest& request, const kv::KeyValue& a, const kv::KeyValue& b);

}  // namespace etcd
