// How a call of etcd's API ended: a code of gRPC, and the text that etcd's clients know. Pure.
#pragma once

#include <string>

#include "base/status.h"

namespace etcd {

/// Codes of gRPC (its file doc/statuscodes.md lists them all).
enum GrpcCode : int {
  kOk = 0,
  kCanceled = 1,
  kUnknown = 2,
  kInvalidArgument = 3,
  kNotFound = 5,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kFailedPrecondition = 9,
  kOutOfRange = 11,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
  kUnauthenticated = 16,
};

struct GrpcStatus {
  int code = kOk;
  /// Clients compare it literally with etcd's own texts. So these must not be changed.
  std::string text;
  bool is_ok() const { return code == kOk; }
  bool operator==(const GrpcStatus&) const = default;
};

/// What an etcd server would say in this case.
///
/// It never gives the two texts "there is no address available" and "there is no connection
/// available". After these, etcd's Go client repeats a write, which could then take effect twice.
GrpcStatus grpc_status_of(const base::Status& status);

/// What gRPC itself says of a message above the limit of the port.
GrpcStatus message_too_large(std::size_t max_bytes);
GrpcStatus too_many_operations();

/// The status of HTTP under which etcd's JSON gateway reports this code.
int http_status_of(int code);

}  // namespace etcd
