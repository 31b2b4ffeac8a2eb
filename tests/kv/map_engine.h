// MapEngine: a kv::Engine on std::map, for the tests of kv/. A test can look at every row, and can
// choose how many commits a crash leaves.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "kv/engine.h"

namespace kv {

using Rows = std::array<std::map<std::string, std::string>, kSpaces>;

/// What remains when the engine is closed.
struct MapDisk {
  Rows durable;
  std::vector<EngineBatch> unsynced;  // committed since `durable`, oldest first

  static void apply(const EngineBatch& batch, Rows* rows) {
    for (const EngineBatch::Change& change : batch.changes) {
      auto& space = (*rows)[static_cast<std::size_t>(change.space)];
      if (change.value) {
        space[change.key] = *change.value;
      } else {
        space.erase(change.key);
      }
    }
  }
  Rows rows() const {
    Rows all = durable;
    for (const EngineBatch& batch : unsynced) apply(batch, &all);
    return all;
  }
  /// A crash that keeps only the oldest `kept` of the commits that were not synced.
  void crash(std::size_t kept) {
    CHECK(kept <= unsynced.size());
    unsynced.resize(kept);
    durable = rows();
    unsynced.clear();
  }
};

class MapEngine final : public Engine {
 public:
  explicit MapEngine(std::shared_ptr<MapDisk> disk)
      : disk_(std::move(disk)), rows_(disk_->rows()) {}

  base::Result<std::optional<std::string>> get(Space space, std::string_view key) override {
    if (fail_reads) return base::Status(base::Code::kIo, "injected");
    const auto& rows = rows_[static_cast<std::size_t>(space)];
    const auto found = rows.find(std::string(key));
    if (found == rows.end()) return std::optional<std::string>();
    if (space == Space::kLatest) ++values_read;
    bytes_read += found->second.size();
    return std::optional<std::string>(found->second);
  }
  base::Status scan(Space space, std::string_view begin, std::string_view end,
                    const std::function<bool(std::string_view, std::string_view)>& visit) override {
    if (fail_reads) return base::Status(base::Code::kIo, "injected");
    const auto& rows = rows_[static_cast<std::size_t>(space)];
    for (auto at = rows.lower_bound(std::string(begin));
         at != rows.end() && (end.empty() || at->first < end); ++at) {
      if (space == Space::kLatest) ++values_read;
      bytes_read += at->second.size();
      if (!visit(at->first, at->second)) break;
    }
    return base::Status::ok();
  }
  base::Status commit(const EngineBatch& batch) override {
    if (fail_commits) return base::Status(base::Code::kDiskFull, "injected");
    ++commits;
    last_batch = batch;
    MapDisk::apply(batch, &rows_);
    disk_->unsynced.push_back(batch);
    return base::Status::ok();
  }
  base::Status flush() override {
    disk_->durable = rows_;
    disk_->unsynced.clear();
    return base::Status::ok();
  }
  std::optional<std::string> durable_meta(std::string_view key) override {
    const auto& rows = disk_->durable[static_cast<std::size_t>(Space::kMeta)];
    const auto found = rows.find(std::string(key));
    return found == rows.end() ? std::optional<std::string>() : found->second;
  }

  // Snapshots are not needed here. tests/conformance tests them with the engines in storage/.
  base::Result<std::unique_ptr<EngineSnapshot>> snapshot() override {
    return base::Status(base::Code::kUnsupported, "no snapshots here");
  }
  base::Result<std::unique_ptr<IncomingEngine>> begin_install() override {
    return base::Status(base::Code::kUnsupported, "no snapshots here");
  }
  base::Status install(std::unique_ptr<IncomingEngine>) override {
    return {base::Code::kUnsupported, "no snapshots here"};
  }

  bool fail_reads = false;
  bool fail_commits = false;
  int commits = 0;
  int values_read = 0;         // rows of kLatest
  std::size_t bytes_read = 0;  // of all rows
  EngineBatch last_batch;

 private:
  std::shared_ptr<MapDisk> disk_;
  Rows rows_;
};

}  // namespace kv
