// The queue of a lock, which Holdfast's locks share with those of etcd. Whoever holds the lock NAME
// or waits for it has the key NAME/LEASE, with that lease. The oldest of these keys has its turn.
//
// For etcd's clients that is all. One of Holdfast then also puts the key NAME. Its lease begins
// with the hex digit 0, which etcd's clients leave out, so the key tells which kind it is. Pure.
#pragma once

#include <cstddef>
#include <string>

#include "base/ids.h"
#include "kv/types.h"

namespace client {

/// How much longer than the name of its lock a key of the queue is at most.
inline constexpr std::size_t kQueueKeyBytes = 17;

/// Has all keys of the queue, and perhaps others.
kv::KeyRange queue_range(const std::string& name);
/// The key of a lock of Holdfast that has this lease.
std::string queue_key(const std::string& name, base::LeaseId lease);
/// Makes the id for the lease of such a lock from a random one.
constexpr base::LeaseId lease_for_lock(base::LeaseId random) {
  return base::LeaseId(random.value & UINT64_MAX >> 4);
}

/// Whether this is the write with which a client takes a free lock. It compares the range of the
/// queue, but only after the client has seen at most kMostComparedKeys there.
bool takes_free_lock(const kv::Transaction& transaction);
inline constexpr std::size_t kMostComparedKeys = 1000;

/// Whether the key is NAME/ and its own lease in hex, or in decimal as the client of etcd for Node
/// writes it. Other keys below NAME/ are users' data.
bool is_in_queue(const kv::KeyValue& item, const std::string& name);
/// Whether it holds the lock as soon as it is the oldest key. Requires: is_in_queue().
bool is_of_etcd(const kv::KeyValue& item, const std::string& name);

}  // namespace client
