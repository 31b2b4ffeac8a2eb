// MemoryEngine: a state engine in memory, for the simulator and for the tests of kv. Like
// RocksEngine, it loses the newest commits in a crash, unless they were flushed. One thread.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/random.h"
#include "kv/engine.h"

namespace storage {

/// The simulated disk with one member's state. It outlives the engines that use it.
class MemoryStateDisk {
 public:
  /// Simulates a crash of the process or the machine. The newest commits since the last flush are
  /// lost. `random` decides how many, since a real engine also flushes by itself. The engine that
  /// was open must not be used any more.
  void crash(base::Random& random);
  /// Loses everything, so that the member needs a snapshot.
  void wipe();
  /// From now on every access fails with `failure`, also through an engine that is already open. An
  /// ok status ends this.
  void fail_with(base::Status failure) { failure_ = std::move(failure); }
  const base::Status& failure() const { return failure_; }
  /// How many commits were not flushed yet.
  std::size_t unflushed() const { return unflushed_.size(); }

 private:
  friend class MemoryEngine;
  using Rows = std::map<std::string, std::string, std::less<>>;
  using Image = std::array<Rows, kv::kSpaces>;

  static void apply(kv::EngineBatch batch, Image& image);
  void flush(std::size_t commits);

  Image durable_;
  std::deque<kv::EngineBatch> unflushed_;  // oldest first
  base::Status failure_;
};

class MemoryEngine final : public kv::Engine {
 public:
  /// Begins with what was flushed to `disk`.
  explicit MemoryEngine(std::shared_ptr<MemoryStateDisk> disk)
      : disk_(std::move(disk)), rows_(disk_->durable_) {
    disk_->unflushed_.clear();
  }
  /// With a new disk of its own.
  MemoryEngine() : MemoryEngine(std::make_shared<MemoryStateDisk>()) {}

  base::Result<std::optional<std::string>> get(kv::Space space, std::string_view key) override;
  base::Status scan(
      kv::Space space, std::string_view begin, std::string_view end,
      const std::function<bool(std::string_view key, std::string_view value)>& visit) override;
  base::Status commit(const kv::EngineBatch& batch) override;
  base::Status flush() override;
  std::optional<std::string> durable_meta(std::string_view key) override;
  base::Result<std::unique_ptr<kv::EngineSnapshot>> snapshot() override;
  base::Result<std::unique_ptr<kv::IncomingEngine>> begin_install() override;
  base::Status install(std::unique_ptr<kv::IncomingEngine> incoming) override;

 private:
  class Snapshot;
  class Incoming;
  const std::shared_ptr<MemoryStateDisk> disk_;
  MemoryStateDisk::Image rows_;
};

}  // namespace storage
