// RocksDB gives the room of compacted history back in the background. etcd's scripts expect it back
// when `defrag` returns. Runs on the thread of the port.
#pragma once

#include "etcd/backend/backend.h"

namespace etcd {

/// Resolves once no member is full, or this member's state has stopped shrinking.
kj::Promise<void> await_room(const Backend& backend);

}  // namespace etcd
