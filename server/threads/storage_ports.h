// Gives what the Replica wants of the log and of snapshots to the threads that do it. Loop thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "server/replica/ports.h"
#include "server/status/shared.h"
#include "server/threads/apply_thread.h"
#include "server/threads/disk_thread.h"
#include "server/threads/log_thread.h"

namespace server {

class StoragePorts final : public LogPort, public SnapshotPort {
 public:
  /// All arguments outlive this object.
  StoragePorts(Shared& shared, LogThread& log, DiskThread& disk, ApplyThread& apply)
      : shared_(shared), log_(log), disk_(disk), apply_(apply) {}

  void append(raft::PersistRequest request) override { log_.append(std::move(request)); }
  void load(raft::LoadRequest request) override { disk_.load(std::move(request)); }
  void cut(const raft::EntryId& through) override { disk_.cut(through); }
  void quarantine(std::string reason) override {
    shared_.lines.write(LogLevel::kError, "quarantine is being written down", {{"reason", reason}});
    log_.quarantine(std::move(reason));
  }
  void reopen(raft::Reopening reopening) override {
    shared_.lines.write(LogLevel::kError, "this member ends, and its next start repairs its data",
                        {{"reason", reopening.reason}});
    disk_.reopen(shared_.member_directory, std::move(reopening));
  }
  std::uint64_t size_bytes() const override { return shared_.log.size_bytes(); }

  void read(raft::SnapshotReadRequest request) override {
    // Without an index, the request is for a new snapshot.
    if (request.index) return disk_.read_snapshot(std::move(request));
    apply_.freeze([&disk = disk_, request](kv::StateSnapshot frozen) {
      disk.send_snapshot(request, std::move(frozen));
    });
  }
  void drop(base::MemberId peer) override { disk_.drop_snapshot(peer); }
  void store(raft::SnapshotStoreRequest request) override {
    disk_.store_snapshot(std::move(request));
  }
  void install(raft::SnapshotMeta snapshot) override {
    disk_.take_snapshot([&apply = apply_, snapshot](std::unique_ptr<kv::IncomingEngine> store) {
      apply.install(std::move(store), snapshot);
    });
  }

 private:
  Shared& shared_;
  LogThread& log_;
  DiskThread& disk_;
  ApplyThread& apply_;
};

}  // namespace server
