#include "storage/volume/volume_gate.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/clock.h"
#include "storage/volume/faults.h"
#include "storage/volume/pinned_directory.h"

namespace storage {
namespace {

/// Only tests have more than one member in a process.
struct Gates {
  std::mutex mutex;
  std::vector<std::pair<std::string, std::weak_ptr<VolumeGate>>> newest_first;
};

/// Never destroyed, since RocksDB's threads may outlive main().
Gates& gates() {
  static auto* const all = new Gates;
  return *all;
}

thread_local bool is_foreground_thread = false;

}  // namespace

std::shared_ptr<VolumeGate> VolumeGate::open(const std::string& directory, StorageFaults& faults) {
  std::shared_ptr<VolumeGate> gate(new VolumeGate(faults));
  const std::lock_guard lock(gates().mutex);
  auto& all = gates().newest_first;
  std::erase_if(all, [](const auto& each) { return each.second.expired(); });
  all.emplace(all.begin(), directory.substr(0, directory.find_last_not_of('/') + 1), gate);
  return gate;
}

std::shared_ptr<VolumeGate> VolumeGate::of(const std::string& path) {
  const std::string given = with_given_paths(path);
  const std::lock_guard lock(gates().mutex);
  for (const auto& [directory, gate] : gates().newest_first) {
    if (given == directory || (given.starts_with(directory) && given[directory.size()] == '/'))
      return gate.lock();
  }
  return nullptr;
}

void VolumeGate::enter_foreground() {
  is_foreground_thread = true;
}

base::DiskCalls VolumeGate::calls() const {
  const std::lock_guard lock(mutex_);
  return calls_;
}

std::optional<Volume> VolumeGate::measured() const {
  const std::lock_guard lock(mutex_);
  return measured_;
}

void VolumeGate::note_measured(const Volume& volume) {
  const std::lock_guard lock(mutex_);
  measured_ = volume;
}

VolumeGate::Passage::Passage(VolumeGate* gate, Io kind, std::size_t bytes)
    : gate_(gate), bytes_(bytes) {
  if (gate_ == nullptr) return;
  call_ = {kind, is_foreground_thread, base::boot_us()};
  {
    const std::lock_guard lock(gate_->mutex_);
    gate_->calls_.pending.push_back(call_);
  }
  gate_->faults_.hang_volume.hold();
  gate_->faults_.slow_volume.delay();
}

VolumeGate::Passage::~Passage() {
  if (gate_ == nullptr) return;
  const int error = errno;
  const bool counts = call_.kind == Io::kRead && call_.is_foreground;
  const std::uint64_t took_us = counts ? base::boot_us() - call_.began_us : 0;
  base::thread_read_us += took_us;
  const std::lock_guard lock(gate_->mutex_);
  auto& [pending, reads] = gate_->calls_;
  pending.erase(std::ranges::find(pending, call_));
  reads.all += counts;
  if (took_us >= base::DiskReads::kSlowUs + bytes_ / base::DiskReads::kBytesPerUs) {
    ++reads.slow;
    reads.slow_us += took_us;
  }
  errno = error;
}

}  // namespace storage
