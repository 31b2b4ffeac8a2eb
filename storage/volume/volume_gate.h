// The one way from a running member to its data directory. A real volume can hold any call on any
// thread: `stat` and `read` as well as `fsync`. So each call passes on_volume(), which times it and
// injects the faults of the whole volume. RocksDB's come by gated_file_system.h. tests/tidy refuses
// a call that goes round it. Any thread.
//
// A gate is found by path, and not passed down. So no new file can be opened without it.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/disk_calls.h"

namespace storage {

struct StorageFaults;
using Io = base::DiskCall::Kind;

struct Volume {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;  // that this process may use
  std::uint64_t free_inodes = UINT64_MAX;
};

/// Invariant: its mutex is never held during a call, so the loop thread may ask it.
class VolumeGate {
 public:
  /// While the result lives, it is the gate of `directory` and all below it. `faults` outlives it.
  static std::shared_ptr<VolumeGate> open(const std::string& directory, StorageFaults& faults);
  /// Null outside the directory of a member, as for the offline commands.
  static std::shared_ptr<VolumeGate> of(const std::string& path);
  /// Clients wait for the calls of this thread, from now on.
  static void enter_foreground();

  base::DiskCalls calls() const;
  /// What measure_volume() has last found, for a thread that must not wait for the volume.
  std::optional<Volume> measured() const;
  void note_measured(const Volume& volume);

  /// One call, for as long as this lives. It keeps `errno`. `gate` may be null.
  class Passage {
   public:
    Passage(VolumeGate* gate, Io kind, std::size_t bytes);
    ~Passage();
    Passage(const Passage&) = delete;
    Passage& operator=(const Passage&) = delete;

   private:
    VolumeGate* const gate_;
    const std::size_t bytes_;
    base::DiskCall call_;
  };

 private:
  explicit VolumeGate(StorageFaults& faults) : faults_(faults) {}

  StorageFaults& faults_;
  mutable std::mutex mutex_;
  base::DiskCalls calls_;
  std::optional<Volume> measured_;
};

/// Returns what `call` returns. `bytes`: of a read.
auto on_volume(const std::shared_ptr<VolumeGate>& gate, Io kind, auto call, std::size_t bytes = 0) {
  const VolumeGate::Passage passage(gate.get(), kind, bytes);
  return call();
}
auto on_volume(const std::string& path, Io kind, auto call) {
  return on_volume(VolumeGate::of(path), kind, call);
}

}  // namespace storage
