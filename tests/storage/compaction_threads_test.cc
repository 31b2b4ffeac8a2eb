// Compactions give way to other threads, and those of the state do not hold up the log.
#include "storage/compaction_threads.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "storage/rocks_engine.h"
#include "tests/storage/log_host.h"

namespace storage_test {
namespace {

using namespace std::chrono_literals;

/// The names of the threads of this process that have this nice value.
std::vector<std::string> threads_with(int nice) {
  std::vector<std::string> names;
  for (const auto& task : fs::directory_iterator("/proc/self/task")) {
    const auto id = static_cast<id_t>(std::stoul(task.path().filename()));
    if (::getpriority(PRIO_PROCESS, id) != nice) continue;
    std::getline(std::ifstream(task.path() / "comm"), names.emplace_back());
  }
  return names;
}

TEST(CompactionThreads, OnlyTheyGetALowerPriority) {
  const int nice = ::getpriority(PRIO_PROCESS, 0) + storage::kCompactionNice;
  ASSERT_LE(nice, 19) << "run this test without `nice`: there is no lower priority than 19";
  LogHost host;
  const auto engine = storage::RocksEngine::open(host.log_directory().string() + "-state").value();
  for (int file = 0; file < 10; ++file) {
    kv::EngineBatch batch;
    batch.put(kv::Space::kLatest, "key", std::to_string(file));
    ASSERT_TRUE(engine->commit(batch).is_ok());
    ASSERT_TRUE(engine->flush().is_ok());
  }
  for (int i = 0; i < 3000 && threads_with(nice).empty(); ++i) std::this_thread::sleep_for(10ms);
  const std::vector<std::string> names = threads_with(nice);
  EXPECT_FALSE(names.empty());
  for (const std::string& name : names) EXPECT_EQ(name, "rocksdb:low");
}

/// Occupies one of RocksDB's threads as a long compaction does, while it exists.
class LongCompaction {
 public:
  LongCompaction() {
    rocksdb::Env::Default()->Schedule(
        [](void* end) {
          const std::unique_ptr<std::future<void>> owned(static_cast<std::future<void>*>(end));
          owned->wait();
        },
        new std::future<void>(end_.get_future()));
  }
  ~LongCompaction() { end_.set_value(); }

 private:
  std::promise<void> end_;
};

void cut_all_but_one(storage::LogStore& log, conformance::LogWriter& writer) {
  const base::Index through = writer.last().previous();
  ASSERT_TRUE(log.cut({through, writer.meta(through).term, writer.meta(through).hash}).is_ok());
  writer.cut(through);
}

/// A cut frees only tables that a compaction has moved to the second level. After 20 tables without
/// such a move, RocksDB would also slow down the writes of the log.
TEST(CompactionThreads, TheLogDoesNotWaitForTheState) {
  LogHost host;
  const auto log = host.open();
  const LongCompaction of_the_state, of_a_snapshot;
  conformance::LogWriter writer(*log);
  append(*log, writer.vote(base::Term(1), base::MemberId(1)));
  const std::vector<std::string> one_mib(16, std::string(1 << 16, 'p'));
  for (int mib = 0; mib < 128; ++mib) {
    append(*log, writer.append(one_mib));
    cut_all_but_one(*log, writer);
  }
  const auto tables = [&] {
    return std::ranges::count_if(
        fs::directory_iterator(host.log_directory()), [](const fs::directory_entry& file) {
          std::error_code gone;  // RocksDB may remove files meanwhile
          return file.path().extension() == ".sst" && file.file_size(gone) > (1 << 20) && !gone;
        });
  };
  for (int i = 0; i < 1000 && tables() >= 10; ++i) {
    std::this_thread::sleep_for(10ms);
    append(*log, writer.append(std::vector<std::string>(1, "p")));
    cut_all_but_one(*log, writer);
  }
  EXPECT_LT(tables(), 10) << "about 16 were written";
}

}  // namespace
}  // namespace storage_test
