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
/// change. As in etcd, a value stays missing if it was compacted meanwhile.
class PreviousValues {
 public:
  /// `events` must outlive this, and this the promises of read().
  PreviousValues(Backend& backend, std::vector<kv::Change>& events);

  /// Reads the next ones. Errors: those of reads.
  kj::Promise<GrpcStatus> read();
  /// So many of the first events have all that they will get.
  std::size_t complete() const { return pages_.complete(); }
  /// A revision is one answer, so its values may take WholeRange::kBytes. This is the one that has
  /// more; 0: none has. Requires: read() is not called after that.
  base::Revision too_large() const {
    return pages_.has_given_up() ? events_[complete() - 1].event.item.modify_revision
                                 : base::Revision();
  }

 private:
  Backend& backend_;
  const std::vector<kv::Change>& events_;
  kv::PreviousPages pages_;
};

}  // namespace etcd
