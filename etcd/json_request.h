// Reads a request that came as JSON. Any thread.
#pragma once

#include <string>

#include "etcd/grpc_status.h"
#include "etcd/method.h"

namespace etcd {

/// As in etcd, fields that the API does not have are skipped. But a request is refused if it would
/// run with a default in place of what it says: if it has an unknown name for a value of an enum,
/// or the name of a field in another case, such as "ttl" for "TTL".
GrpcStatus parse_json_request(const std::string& text, Message& to);

}  // namespace etcd
