#include "etcd/grpc_status.h"

namespace etcd {

using base::Code;

GrpcStatus grpc_status_of(const base::Status& status) {
  switch (status.code()) {
    case Code::kOk:
      return {};
    case Code::kCompacted:
      return {kOutOfRange, "etcdserver: mvcc: required revision has been compacted"};
    case Code::kFutureRevision:
      return {kOutOfRange, "etcdserver: mvcc: required revision is a future revision"};
    case Code::kLeaseNotFound:
      return {kNotFound, "etcdserver: requested lease not found"};
    case Code::kKeyNotFound:
      return {kInvalidArgument, "etcdserver: key not found"};
    case Code::kLeaseExists:
      return {kFailedPrecondition, "etcdserver: lease already exists"};
    case Code::kTooLarge:
      return {kInvalidArgument, "etcdserver: request is too large"};
    case Code::kOverloaded:
      return {kResourceExhausted, "etcdserver: too many requests"};
    case Code::kDiskFull:
      return {kResourceExhausted, "etcdserver: mvcc: database space exceeded"};
    case Code::kUnauthenticated:
      return {kUnauthenticated, "etcdserver: invalid auth token"};
    case Code::kPermissionDenied:
      return {kPermissionDenied, "etcdserver: permission denied"};
    case Code::kUnsupported:
      return {kUnimplemented, "holdfast: " + status.detail()};
    case Code::kInvalidArgument:
      return {kInvalidArgument, "etcdserver: " + status.detail()};
    default:
      break;
  }
  if (status.applied() == base::Applied::kUnknown) {
    return {kUnavailable, "etcdserver: request timed out"};
  }
  return {kUnavailable, "etcdserver: no leader"};
}

GrpcStatus too_many_operations() {
  return {kInvalidArgument, "etcdserver: too many operations in txn request"};
}

GrpcStatus message_too_large(std::size_t max_bytes) {
  return {kResourceExhausted, "grpc: received message larger than max (" +
                                  std::to_string(max_bytes) + " bytes): request is too large"};
}

int http_status_of(int code) {
  switch (code) {
    case kOk:
      return 200;
    case kInvalidArgument:
    case kFailedPrecondition:
    case kOutOfRange:
      return 400;
    case kUnauthenticated:
      return 401;
    case kPermissionDenied:
      return 403;
    case kNotFound:
      return 404;
    case kResourceExhausted:
      return 429;
    case kUnimplemented:
      return 501;
    case kUnavailable:
      return 503;
    default:
      return 500;
  }
}

}  // namespace etcd
