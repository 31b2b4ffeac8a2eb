// Reads a request that came as JSON. Any thread.
#pragma once

#include <string>
#include <vector>

#include "etcd/grpc_status.h"
#include "etcd/method.h"

namespace etcd {

/// Cuts a body into the requests that follow each other in it: at least one. Refuses a body with
/// far more values than any request has, since the parser takes a microsecond or more for each.
GrpcStatus split_json_requests(const std::string& body, std::vector<std::string>& to);

/// As in etcd, fields that the API does not have are skipped. But a request is refused if it would
/// run with a default in place of what it says: if it has an unknown name for a value of an enum,
/// or the name of a field in another case, such as "ttl" for "TTL".
GrpcStatus parse_json_request(const std::string& text, Message& to);

}  // namespace etcd
