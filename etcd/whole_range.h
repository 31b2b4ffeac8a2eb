// Reads a whole range at one revision. A reply of Holdfast holds about 1 MiB of items, and etcd's
// clients expect everything in one answer. Runs on the thread of the port.
#pragma once

#include <memory>

#include "etcd/backend.h"
#include "etcd/translate.h"

namespace etcd {

/// A range of which a part was read, and what is still wanted.
struct WholeRange {
  static constexpr std::size_t kBytes = 64 << 20;  // what an answer may hold

  explicit WholeRange(PortState& state) : held(state.memory) {}

  kv::RangeOperation wanted;  // as it was asked for
  client::Consistency consistency = client::Consistency::kLinearizable;
  std::size_t room_bytes = kBytes;  // for the items
  kv::RangeResult result;           // all parts so far
  base::Revision at;                // the revision of all parts
  base::Revision newest;            // that of the cluster when the first part was read
  std::size_t bytes = 0;            // of the items so far
  Selection select;                 // null: all items are kept
  std::string next;                 // the key after the last one that was read
  HeldBytes held;

  /// Whether items are missing that the limit allows.
  bool lacks_items() const {
    return result.more && (wanted.limit == 0 || result.items.size() < wanted.limit);
  }
};

/// Reads the range from its beginning.
kj::Promise<GrpcStatus> read_all(Backend& backend, std::shared_ptr<WholeRange> range);
/// Reads what is missing. `range.at` must say at which revision.
kj::Promise<GrpcStatus> read_on(Backend& backend, std::shared_ptr<WholeRange> range);

}  // namespace etcd
