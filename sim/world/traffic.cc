#include "sim/world/traffic.h"

#include <algorithm>

namespace sim {

void Traffic::add(const raft::Message& message) {
  if (const auto* append = std::get_if<raft::AppendEntries>(&message.body)) {
    for (const raft::EntryPtr& entry : append->entries) {
      add({entry->index.value, entry->hash.value}, entry->size_bytes());
    }
  } else if (const auto* install = std::get_if<raft::InstallSnapshot>(&message.body)) {
    add({install->snapshot.index.value, install->chunk}, install->data->size());
  }
  largest_message_ = std::max<std::uint64_t>(largest_message_, raft::size_bytes(message));
}

void Traffic::add(Piece piece, std::uint64_t bytes) {
  (sent_.insert(piece).second ? payload_ : repeated_) += bytes;
}

bool Traffic::flooded() const {
  constexpr std::uint64_t kCopies = 4;
  return repeated_ > payload_ + kCopies * largest_message_;
}

}  // namespace sim
