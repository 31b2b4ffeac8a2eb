// The compactions of the state do not hold up the log.
#include "storage/rocks/compaction_threads.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "tests/storage/log_host.h"

namespace storage_test {
namespace {

using namespace std::chrono_literals;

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
