// Reads a whole range into memory, at one revision. Runs on the thread of the port.
#pragma once

#include <memory>

#include "etcd/backend/backend.h"

namespace etcd {

struct WholeRange {
  static constexpr std::size_t kBytes = 64 << 20;  // what it may hold

  explicit WholeRange(PortState& state) : held(state.memory) {}

  kv::RangeOperation wanted;  // without a limit
  kv::RangeResult result;
  base::Revision newest;  // that of the cluster when the first page was read
  std::size_t bytes = 0;
  HeldBytes held;
};

kj::Promise<GrpcStatus> read_all(Backend& backend, std::shared_ptr<WholeRange> range);

}  // namespace etcd
