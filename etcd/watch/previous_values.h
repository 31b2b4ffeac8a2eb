// What keys held before a watch saw them change. A member tells at most 1 MiB of that for each
// revision. etcd's clients expect all of it: Kubernetes cannot use a delete without it. Runs on the
// thread of the port.
#pragma once

#include <vector>

#include "etcd/backend/backend.h"
#include "kv/previous_pages.h"

namespace etcd {

/// Whether the member has left out previous values.
bool lacks_previous(const Changed& batch);

/// Reads the missing ones into a batch, about 1 MiB at a time, each at the revision before its
/// change. As in etcd, a value stays missing if it was compacted meanwhile. So do those of one
/// revision that are beyond WholeRange::kBytes, since a revision is one answer.
class PreviousValues {
 public:
  /// `events` must outlive this, and this the promises of read().
  PreviousValues(Backend& backend, std::vector<kv::Change>& events);

  /// Reads the next ones. Errors: those of reads.
  kj::Promise<GrpcStatus> read();
  /// So many of the first events have all that they will get.
  std::size_t complete() const { return pages_.complete(); }

 private:
  Backend& backend_;
  kv::PreviousPages pages_;
};

}  // namespace etcd
