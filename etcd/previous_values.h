// What keys held before a watch saw them change. A member tells at most 1 MiB of that for each
// revision. etcd's clients expect all of it: Kubernetes cannot use a delete without it. Runs on the
// thread of the port.
#pragma once

#include <vector>

#include "etcd/backend.h"

namespace etcd {

/// Whether the member has left out previous values.
bool lacks_previous(const Changed& batch);

/// Reads the missing ones into a batch, about 1 MiB at a time, each at the revision before its
/// change. As in etcd, a value stays missing if it was compacted meanwhile. So do those of one
/// revision that are beyond WholeRange::kBytes, since a revision is one answer.
class PreviousValues {
 public:
  /// `events` must outlive this, and this the promises of read().
  PreviousValues(Backend& backend, std::vector<kv::Change>& events)
      : backend_(backend), events_(events) {}

  /// Reads the next ones. Errors: those of reads.
  kj::Promise<GrpcStatus> read();
  /// So many of the first events have all that they will get.
  std::size_t complete() const { return next_; }

 private:
  void fill_in(std::vector<kv::OperationResult>& found, const std::vector<std::size_t>& asked);
  void skip_revision_of(std::size_t event);

  Backend& backend_;
  std::vector<kv::Change>& events_;
  std::size_t next_ = 0;
  /// How many to ask for. The member reads them all, also those for which its reply has no room.
  std::size_t at_once_ = 8;
  base::Revision revision_;  // of the last event that has got its value
  std::size_t revision_bytes_ = 0;
};

}  // namespace etcd
