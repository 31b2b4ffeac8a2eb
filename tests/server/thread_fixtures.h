// What the tests of the log, apply and disk threads share: a store that does as it is told, and a
// list of what a thread has sent to the loop.
#pragma once

#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "server/threads/apply_thread.h"
#include "storage/codec.h"
#include "storage/log/log_store.h"
#include "storage/state/memory_engine.h"

namespace server {

/// Records what a thread has sent to the loop, and whether it reported a fatal error. No wait is
/// longer than 10 s.
class Posts {
 public:
  PostToLoop post() {
    return [this](std::vector<LoopEvent> events) {
      std::lock_guard lock(mutex_);
      for (auto& event : events) events_.push_back(std::get<Completion>(std::move(event)));
      batches_.push_back(events.size());
      changed_.notify_all();
    };
  }
  Fatal fatal() {
    return [this](const base::Status& status) {
      std::lock_guard lock(mutex_);
      fatal_ = status;
      changed_.notify_all();
    };
  }
  template <class Done>
  bool wait(Done done) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, std::chrono::seconds(10), [&] { return done(); });
  }
  bool wait_for(std::size_t events) {
    return wait([&] { return events_.size() >= events; });
  }
  bool wait_for_fatal() {
    return wait([&] { return !fatal_.is_ok(); });
  }
  const std::vector<Completion>& events() const { return events_; }
  std::size_t batches() const { return batches_.size(); }
  const base::Status& fatal_status() const { return fatal_; }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<Completion> events_;
  std::vector<std::size_t> batches_;
  base::Status fatal_;
};

/// Records all calls. An append waits while `hold` is set.
class ScriptedLog final : public storage::LogStore {
 public:
  const storage::LogContents& contents() const override { return contents_; }
  base::Opening opening() const override { return {1, 1}; }
  storage::Identity identity() const override { return {}; }
  base::Status append(std::span<const raft::PersistRequest> requests) override {
    std::unique_lock lock(mutex_);
    appends.push_back({});
    for (const auto& request : requests) appends.back().push_back(request.ordinal.counter);
    marked = marked && !requests.back().end_quarantine;
    changed_.notify_all();
    changed_.wait(lock, [&] { return !hold_; });
    return append_status;
  }
  base::Result<std::vector<raft::EntryPtr>> load(base::Index from, base::Index,
                                                 std::size_t) override {
    if (!load_status.is_ok()) return load_status;
    auto entry = std::make_shared<raft::Entry>();
    entry->index = from;
    return std::vector<raft::EntryPtr>{entry};
  }
  base::Status cut(const raft::EntryId& through) override {
    cut_through = through.index;
    return cut_status;
  }
  base::Status sync_watermark() override {
    std::lock_guard lock(mutex_);
    ++watermarks_;
    changed_.notify_all();
    return watermark_status;
  }
  base::Status quarantine(const std::string& why) override {
    std::lock_guard lock(mutex_);
    quarantined = why;
    marked = true;
    return base::Status::ok();
  }
  base::Status upgrade(kv::ClusterVersion) override { return base::Status::ok(); }
  kv::ClusterVersion cluster_version() const override { return kv::kFirstClusterVersion; }
  base::Status restart_after(const raft::EntryId&) override { return base::Status::ok(); }
  std::uint64_t syncs() const override { return 0; }
  std::uint64_t size_bytes() const override { return 0; }

  void hold(bool on) {
    std::lock_guard lock(mutex_);
    hold_ = on;
    changed_.notify_all();
  }
  bool wait_for_appends(std::size_t count) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, std::chrono::seconds(10),
                             [&] { return appends.size() >= count; });
  }
  bool wait_for_watermarks(int count) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, std::chrono::seconds(10), [&] { return watermarks_ >= count; });
  }

  std::vector<std::vector<std::uint64_t>> appends;
  base::Status append_status, load_status, cut_status, watermark_status;
  base::Index cut_through;
  std::string quarantined;
  bool marked = false;  // true while the file QUARANTINE would exist

 private:
  storage::LogContents contents_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool hold_ = false;
  int watermarks_ = 0;
};

/// An apply thread with a state in memory, and the entries for it.
struct ApplyFixture {
  std::shared_ptr<storage::MemoryStateDisk> disk = std::make_shared<storage::MemoryStateDisk>();
  Posts posts;
  Activity activity;
  ProcessFaults faults;
  ApplyThread apply{kv::StateMachine::open(std::make_unique<storage::MemoryEngine>(disk)).value(),
                    posts.post(), posts.fatal(), activity, faults};
  std::thread thread;
  std::uint64_t last = 0;

  void start() {
    thread = std::thread([this] { apply.run(); });
  }
  ~ApplyFixture() {
    apply.stop();
    if (thread.joinable()) thread.join();
  }
  raft::EntryPtr entry(std::string payload, raft::EntryKind kind = raft::EntryKind::kCommand) {
    auto made = std::make_shared<raft::Entry>();
    made->term = base::Term(1);
    made->index = base::Index(++last);
    made->kind = kind;
    made->time = base::HybridTime(last, 0);
    made->payload = std::move(payload);
    return made;
  }
  raft::EntryPtr put(std::uint64_t sequence, std::string value) {
    kv::Write write;
    write.session = base::SessionId(1);
    write.sequence = sequence;
    write.transaction.then.push_back(kv::PutOperation{.key = "k", .value = std::move(value)});
    return entry(storage::encode(write));
  }
  raft::EntryPtr open_session() { return entry(storage::encode(kv::OpenSession{})); }
};

/// A read of the key that ApplyFixture::put() writes.
inline kv::Transaction get_k() {
  kv::Transaction transaction;
  transaction.then.push_back(kv::RangeOperation{.range = {"k", ""}});
  return transaction;
}

/// What such a read has found.
inline std::string value_of(const Completion& event) {
  const auto& result = std::get<ReadDone>(event).result.value().results.at(0);
  return std::get<kv::RangeResult>(result).items.at(0).value;
}

}  // namespace server
