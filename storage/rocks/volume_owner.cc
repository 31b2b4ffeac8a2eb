#include "storage/rocks/volume_owner.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include "base/clock.h"
#include "storage/rocks/rocks_status.h"
#include "storage/volume/files.h"
#include "storage/volume/pinned_directory.h"
#include "storage/volume/volume_gate.h"

namespace storage {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

struct Owners {
  struct Entry {
    const VolumeOwner* owner;
    std::string prefix;
    VolumeOwner::Hooks hooks;
  };
  /// Requires: `mutex` is held, also while a hook runs.
  VolumeOwner::Hooks of(const std::string& path) const {
    for (const Entry& each : newest_first) {
      if (with_given_paths(path).starts_with(each.prefix)) return each.hooks;
    }
    return {};
  }

  std::mutex mutex;
  std::vector<Entry> newest_first;
};

/// Never destroyed, since RocksDB's threads may outlive main().
Owners& owners() {
  static auto* const all = new Owners;
  return *all;
}

/// Returns whether to try again.
bool await_room(const std::string& path, std::uint64_t bytes) {
  {
    const std::lock_guard lock(owners().mutex);
    const auto make_room = owners().of(path).make_room;
    if (make_room == nullptr) return false;
    if (make_room(bytes)) return true;
  }
  std::this_thread::sleep_for(std::chrono::milliseconds(100));
  return true;
}

class InfoLog final : public rocksdb::Logger {
 public:
  explicit InfoLog(std::string database)
      : Logger(rocksdb::WARN_LEVEL), database_(std::move(database)) {}

  using Logger::Logv;
  void LogHeader(const char*, va_list) override {}
  void Logv(const char* format, va_list arguments) override {
    // RocksDB says these of each new database, and at each start.
    for (const char* harmless : {"Error when reading %s dir", "without unique ID"}) {
      if (std::strstr(format, harmless) != nullptr) return;
    }
    std::array<char, 1024> text{};
    (void)std::vsnprintf(text.data(), text.size(), format, arguments);
    const std::lock_guard lock(owners().mutex);
    if (const auto warn = owners().of(database_).warn)
      warn(with_given_paths(database_), with_given_paths(text.data()));
  }

 private:
  const std::string database_;
};

/// A failed append may have written a part, so RocksDB's file no longer knows its end. From then on
/// a second descriptor writes at explicit offsets. A sync of the first covers both.
class WaitingFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  WaitingFile(std::unique_ptr<rocksdb::FSWritableFile>&& file, std::string path)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    if (!second_) {
      IOStatus status = target()->Append(data, options, debug);
      if (status.ok()) end_ += data.size();
      if (!lacks_room(status)) return status;
      auto second = File::open(path_, O_WRONLY);
      if (!second) return status;
      second_.emplace(std::move(second).value());
    }
    return write_at_end(data);
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo&, IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  std::uint64_t GetFileSize(const IOOptions&, IODebugContext*) override { return end_; }
  /// RocksDB's file cuts itself to the size that it knows, so it has to be told the true one.
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    IOStatus status = second_ ? target()->Truncate(end_, options, debug) : IOStatus::OK();
    second_.reset();
    return status.ok() ? target()->Close(options, debug) : status;
  }
  ~WaitingFile() override {
    if (second_) (void)target()->Truncate(end_, {}, nullptr);
  }

 private:
  /// A table does not wait for ever: its own compaction may hold the room, and frees it by failing.
  IOStatus write_at_end(rocksdb::Slice rest) {
    constexpr std::uint64_t kMaxTableWaitMs = 600'000;
    const std::uint64_t until_ms =
        path_.ends_with(".sst") ? base::boot_ms() + kMaxTableWaitMs : UINT64_MAX;
    while (!rest.empty()) {
      const ssize_t written = on_volume(second_->gate(), Io::kWrite, [&] {
        return ::pwrite(second_->descriptor(), rest.data(), rest.size(), static_cast<off_t>(end_));
      });
      if (written >= 0) {
        end_ += static_cast<std::uint64_t>(written);
        rest.remove_prefix(static_cast<std::size_t>(written));
      } else if (const int error = errno; error == ENOSPC || error == EDQUOT) {
        if (base::boot_ms() >= until_ms || !await_room(path_, rest.size()))
          return IOStatus::NoSpace(path_, std::strerror(error));
      } else if (errno != EINTR) {
        return IOStatus::IOError(path_, std::strerror(errno));
      }
    }
    return IOStatus::OK();
  }

  const std::string path_;
  std::uint64_t end_ = 0;
  std::optional<File> second_;
};

class WaitingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "holdfast.WaitingFileSystem"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* result,
                           IODebugContext* debug) override {
    IOStatus status;
    do {
      status = target()->NewWritableFile(path, options, result, debug);
    } while (lacks_room(status) && await_room(path, 0));
    if (status.ok()) *result = std::make_unique<WaitingFile>(std::move(*result), path);
    return status;
  }
};

}  // namespace

VolumeOwner::VolumeOwner(const std::string& directory, Hooks hooks) {
  const std::lock_guard lock(owners().mutex);
  auto& all = owners().newest_first;
  const std::string given = with_given_paths(directory);
  all.insert(all.begin(), {this, given.ends_with('/') ? given : given + '/', std::move(hooks)});
}

VolumeOwner::~VolumeOwner() {
  const std::lock_guard lock(owners().mutex);
  std::erase_if(owners().newest_first, [this](const auto& each) { return each.owner == this; });
}

std::shared_ptr<rocksdb::Logger> make_info_log(const std::string& database) {
  return std::make_shared<InfoLog>(database);
}

std::shared_ptr<rocksdb::FileSystem> make_waiting_file_system(
    const std::shared_ptr<rocksdb::FileSystem>& base) {
  return std::make_shared<WaitingFileSystem>(base);
}

}  // namespace storage
