// A place in the queue for a lock or an election, as etcd's Go package `concurrency` makes it.
// Whoever wants the lock NAME puts the key NAME/LEASE with its lease. The oldest of these keys has
// the lock. So the clients of that package and those of the services Lock and Election exclude each
// other. Runs on the thread of the port.
#pragma once

#include <memory>
#include <string>

#include "etcd/backend/backend.h"
#include "etcd/backend/whole_range.h"

namespace etcd {

/// Invariants:
/// - Once a call was told that it has its turn, no other call of the same lease deletes the key,
///   at whichever member and however late that call ends.
/// - Otherwise the key is deleted if its last caller goes away, so that the others need not wait
/// for
///   the end of its lease. It stays if it is first in the queue and an earlier call has made it.
struct Place {
  Place(Backend& at, std::string queue, base::LeaseId owner, std::string text);

  Backend& backend;
  const std::string name;
  const base::LeaseId lease;
  const std::string value;
  const std::string key;
  base::Revision created{};   // the key's create revision; 0: there is no key yet
  base::Revision revision{};  // at which the caller had its turn
  base::Revision written{};   // at which this call has put the key; 0: it has not
  bool abandoned = false;     // the caller is gone
};

/// Resolves once the place is the first one. Errors: kUnknown: the lease has ended meanwhile; those
/// of writes and reads.
kj::Promise<GrpcStatus> wait_for_turn(std::shared_ptr<Place> place);

/// All places in the queue `name`, with their values or without. The one with the lowest create
/// revision has the lock.
std::shared_ptr<WholeRange> queue_of(Backend& backend, const std::string& name, bool values);
/// The first of these places; null if there is none.
const kv::KeyValue* first_of(const WholeRange& queue);

}  // namespace etcd
