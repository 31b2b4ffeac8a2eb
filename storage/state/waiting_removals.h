// Removals of old events that wait for a memtable of their own. In the same memtable as new events,
// they make each flushed table overlap the whole history. RocksDB then rewrites tables that it
// otherwise only moves, and writes each event four times. One thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kv/engine.h"

namespace storage {

class WaitingRemovals {
 public:
  /// So many must not wait any longer. No entry is applied while they are written, which takes up
  /// to 45 ms with Debian's RocksDB.
  static constexpr std::size_t kMost = 24'576;

  /// The arguments of Engine::remove_events(). Each `note` has the same key.
  void add(std::vector<std::string> keys, kv::EngineRow note);
  /// The engine has got a new event of this size.
  void note_event(std::size_t bytes);

  bool empty() const { return note_.key.empty(); }
  std::size_t size() const { return keys_.size(); }
  /// Whether they should follow the next flush. Each table of removals makes RocksDB rewrite the
  /// old events that stay, so it should be large.
  bool are_due(std::uint64_t memtable_bytes) const {
    return size() >= kMost * 2 / 3 || event_bytes_ >= memtable_bytes;
  }
  /// Their share of all changes of the history since the first one came.
  double share() const {
    return static_cast<double>(size()) / static_cast<double>(size() + events_ + 1);
  }
  /// Returns the removals in the order of their keys, with the newest note.
  kv::EngineBatch take();

 private:
  void sort();

  std::vector<std::string> keys_;
  std::size_t sorted_ = 0;  // so many of the first keys are in order
  kv::EngineRow note_;
  std::uint64_t events_ = 0, event_bytes_ = 0;  // that came while removals waited
};

}  // namespace storage
