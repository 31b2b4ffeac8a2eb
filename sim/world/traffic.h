// Counts the entries and snapshot chunks that a link carries, and how much of that it has carried
// before. Part of a Network (network.h). Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <set>
#include <utility>

#include "raft/message.h"

namespace sim {

class Traffic {
 public:
  void add(const raft::Message& message);

  /// The bytes of all that was sent, each entry and chunk counted once.
  std::uint64_t payload() const { return payload_; }
  /// The bytes of all further copies.
  std::uint64_t repeated() const { return repeated_; }
  /// Whether the link has carried more than twice its payload. A few copies are allowed besides: a
  /// sender learns only from them how slow the link is.
  bool flooded() const;

 private:
  /// The index and hash of an entry, or the index of a snapshot and the number of a chunk.
  using Piece = std::pair<std::uint64_t, std::uint64_t>;
  void add(Piece piece, std::uint64_t bytes);

  std::set<Piece> sent_;
  std::uint64_t payload_ = 0;
  std::uint64_t repeated_ = 0;
  std::uint64_t largest_message_ = 0;
};

}  // namespace sim
