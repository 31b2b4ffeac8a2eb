// Connects RocksDB's databases in a data directory with the member that runs them: for RocksDB's
// warnings, and for writes that find the volume full. Any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace rocksdb {
class FileSystem;
class Logger;
}  // namespace rocksdb

namespace storage {

/// While it exists, it is called for all databases below its directory. Of several, the newest is.
class VolumeOwner {
 public:
  struct Hooks {
    std::function<void(const std::string& database, const std::string& text)> warn{};
    /// A write of so many bytes waits for room. Returns whether some was freed. Null: it fails.
    std::function<bool(std::uint64_t bytes)> make_room{};
  };
  VolumeOwner(const std::string& directory, Hooks hooks);
  /// Writes that wait then fail.
  ~VolumeOwner();
  VolumeOwner(const VolumeOwner&) = delete;
  VolumeOwner& operator=(const VolumeOwner&) = delete;
};

/// Takes the place of RocksDB's file LOG, whose writer aborts the process on a full volume.
std::shared_ptr<rocksdb::Logger> make_info_log(const std::string& database);

/// Wraps `base`, whose files must be real ones. After ENOSPC or EDQUOT a write waits for room, and
/// goes on. RocksDB itself would refuse all later writes. A failed sync is never repeated.
std::shared_ptr<rocksdb::FileSystem> make_waiting_file_system(
    const std::shared_ptr<rocksdb::FileSystem>& base);

}  // namespace storage
