// The loop thread read a table file of the state, to learn how far the log may be cut. If the disk
// hung, the loop hung with it, and with the loop all heartbeats.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <mutex>
#include <set>
#include <thread>

#include "server/threads/apply_thread.h"
#include "storage/state/memory_engine.h"

namespace server {
namespace {

/// Notes which threads ask for the durable position. With RocksDB each of them reads files.
struct Readers {
  std::mutex mutex;
  std::set<std::thread::id> threads;  // guarded by mutex
};

class NotingEngine final : public kv::Engine {
 public:
  explicit NotingEngine(Readers& readers) : readers_(readers) {}

  base::Result<std::optional<std::string>> get(kv::Space space, std::string_view key) override {
    return rows_.get(space, key);
  }
  base::Status scan(kv::Space space, std::string_view begin, std::string_view end,
                    const std::function<bool(std::string_view, std::string_view)>& visit) override {
    return rows_.scan(space, begin, end, visit);
  }
  base::Status commit(const kv::EngineBatch& batch) override { return rows_.commit(batch); }
  base::Status flush() override { return rows_.flush(); }
  std::optional<std::string> durable_meta(std::string_view key) override {
    const std::lock_guard lock(readers_.mutex);
    readers_.threads.insert(std::this_thread::get_id());
    return rows_.durable_meta(key);
  }
  base::Result<std::unique_ptr<kv::EngineSnapshot>> snapshot() override { return rows_.snapshot(); }
  base::Result<std::unique_ptr<kv::IncomingEngine>> begin_install() override {
    return rows_.begin_install();
  }
  base::Status install(std::unique_ptr<kv::IncomingEngine> incoming) override {
    return rows_.install(std::move(incoming));
  }

 private:
  Readers& readers_;
  storage::MemoryEngine rows_;
};

TEST(DurablePosition, IsReadByTheApplyThreadAloneAndKnownToTheLoop) {
  Readers readers;
  Activity activity;
  ProcessFaults faults;
  ApplyThread apply(
      kv::StateMachine::open(std::make_unique<NotingEngine>(readers)).value(),
      [](std::vector<LoopEvent>) {},
      [](const base::Status& status) { FAIL() << status.to_string(); }, activity, faults);
  readers.threads.clear();  // its constructor runs before any thread
  std::thread thread([&] { apply.run(); });

  auto entry = std::make_shared<raft::Entry>();
  entry->index = base::Index(1);
  entry->term = base::Term(1);
  apply.apply({entry}, {1, 1});
  apply.flush();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (apply.durable_applied() != base::Index(1) && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  EXPECT_EQ(apply.durable_applied(), base::Index(1));
  const std::set<std::thread::id> only_apply = {thread.get_id()};
  apply.stop();
  thread.join();
  EXPECT_EQ(readers.threads, only_apply);
}

}  // namespace
}  // namespace server
