// Decompresses the gRPC messages of clients that use gzip. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "etcd/grpc_status.h"

namespace etcd {

/// Fails as soon as `to` would exceed `max_bytes`. After a failure `to` holds what was inflated.
GrpcStatus gunzip(std::string_view compressed, std::size_t max_bytes, std::string& to);

}  // namespace etcd
