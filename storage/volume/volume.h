// How a member divides the volume that holds its data directory, and the file by which it keeps
// some of the room for itself. Any thread, but a Reserve belongs to one at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "storage/volume/files.h"
#include "storage/volume/volume_gate.h"

namespace storage {

/// Asks the file system that holds `path`. Its quota counts as the size of the volume. Nothing if
/// it does not say.
std::optional<Volume> measure_volume(const std::string& path);
/// The volume on which `path` is, or will be made. A large one without room if the file system does
/// not say. In a member it is what the disk thread has last measured, and waits for no disk.
Volume volume_at(const std::string& path);

/// What a member makes of a volume. On a small one everything is smaller: otherwise a single flush
/// or compaction could need more room than there is.
struct Shares {
  /// RocksDB keeps the newest rows of each table in memory, and writes them to the disk when they
  /// take this much. Those of the state grow while there is much room (state_options.h).
  std::uint64_t memtable_bytes = 0;
  /// Writes that store something are refused when less is free. The rest is for deletes, flushes
  /// and compactions.
  std::uint64_t reserve_bytes = 0;
  /// The Raft log should not grow beyond this.
  std::uint64_t log_bytes = 0;
  /// Writes of clients that are under way may take this much together. When the reserve is reached,
  /// these writes still come.
  std::uint64_t pending_bytes = 0;
};
Shares shares_of(std::uint64_t total_bytes);
/// The shares of the volume on which `path` is, or will be made. Those of a large one if the file
/// system does not say how large it is.
Shares shares_at(const std::string& path);

/// A file that only takes up room, so that neither this member nor another process can use up the
/// volume before the member has noticed. The member removes the file when it needs the room.
class Reserve {
 public:
  explicit Reserve(const std::string& member_directory)
      : path_(member_directory + "/" + kFileName) {}
  ~Reserve() { give_back(); }
  Reserve(const Reserve&) = delete;
  Reserve& operator=(const Reserve&) = delete;

  static constexpr const char* kFileName = "reserve";
  /// Takes so much room, unless it is held already. It stays without if the file system cannot
  /// promise room.
  void take(std::uint64_t bytes);
  /// Gives back what it holds beyond this. Returns whether that was any.
  bool shrink_to(std::uint64_t bytes);
  /// Also removes the file that a killed process has left.
  void give_back();
  std::uint64_t held_bytes() const { return held_bytes_; }

 private:
  const std::string path_;
  std::uint64_t held_bytes_ = 0;
};

}  // namespace storage
