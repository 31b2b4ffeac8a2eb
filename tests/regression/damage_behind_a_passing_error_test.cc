// A first I/O error of the disk thread was judged harmless, and that verdict was kept. So when the
// state turned out to be damaged later, the member went on with it.
#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <thread>

#include "server/threads/disk_thread.h"
#include "storage/directory/discard.h"
#include "storage/log/memory_log.h"
#include "storage/state/memory_engine.h"
#include "tests/conformance/scratch.h"

namespace server {
namespace {

using base::Code;
using base::Status;

/// A disk thread that computes digests of a state on a disk in memory.
class ScrubOfAFailingState : public ::testing::Test {
 protected:
  ScrubOfAFailingState() {
    disk_.judge_failures_with(
        [this](const Status& failure) { return guard_.judge_repeatable(failure); });
    thread_ = std::thread([this] { disk_.run(); });
  }
  ~ScrubOfAFailingState() override {
    disk_.stop();
    thread_.join();
  }

  /// Reads the whole state while each access fails with `failure`. Returns the error with which the
  /// member ends; ok: it goes on.
  Status scrub_with(const Status& failure) {
    state_disk_->fail_with(Status::ok());
    auto frozen = machine_->snapshot();
    CHECK(frozen.is_ok());
    state_disk_->fail_with(failure);
    std::unique_lock lock(mutex_);
    const std::size_t before = scrubs_;
    disk_.scrub(std::move(frozen).value());
    EXPECT_TRUE(changed_.wait_for(lock, std::chrono::seconds(20),
                                  [&] { return scrubs_ > before || !fatal_.is_ok(); }));
    return fatal_;
  }

 private:
  void posted(const std::vector<LoopEvent>& events) {
    const std::lock_guard lock(mutex_);
    for (const LoopEvent& event : events) scrubs_ += std::holds_alternative<ScrubbedEvent>(event);
    changed_.notify_all();
  }
  void ended(const Status& status) {
    const std::lock_guard lock(mutex_);
    fatal_ = status;
    changed_.notify_all();
  }

  conformance::ScratchDirectory scratch_;
  storage::StateGuard guard_{scratch_.path(), nullptr};
  std::shared_ptr<storage::MemoryStateDisk> state_disk_ =
      std::make_shared<storage::MemoryStateDisk>();
  std::unique_ptr<kv::StateMachine> machine_ =
      kv::StateMachine::open(std::make_unique<storage::MemoryEngine>(state_disk_)).value();
  std::unique_ptr<storage::MemoryLog> log_ =
      storage::MemoryLog::open(std::make_shared<storage::MemoryLogDisk>(storage::Identity()), 1)
          .value();
  std::mutex mutex_;
  std::condition_variable changed_;
  std::size_t scrubs_ = 0;  // guarded by mutex_
  Status fatal_;            // guarded by mutex_
  Activity activity_;
  LogSink lines_{{.node = "n1", .level = LogLevel::kError, .fd = -1}};
  ProcessFaults faults_;
  SpaceProbe space_{"/no/such/place", faults_};
  DiskThread disk_{*log_,
                   [this] { return machine_->begin_install(); },
                   [this](std::vector<LoopEvent> events) { posted(events); },
                   [this](const Status& status) { ended(status); },
                   activity_,
                   lines_,
                   space_};
  std::thread thread_;
};

TEST_F(ScrubOfAFailingState, EndsTheMemberOnceTheStateIsDamaged) {
  EXPECT_TRUE(scrub_with({Code::kIo, "a passing error"}).is_ok())
      << "one failed read must not end the member, since the next scrub reads again";
  const Status end = scrub_with({Code::kCorrupt, "a block is damaged"});
  EXPECT_EQ(end.code(), Code::kCorrupt) << end.to_string();
  EXPECT_NE(end.detail().find("set aside at the next start"), std::string::npos) << end.detail();
}

TEST_F(ScrubOfAFailingState, EndsTheMemberIfItFailsAgain) {
  EXPECT_TRUE(scrub_with({Code::kIo, "an error"}).is_ok());
  const Status end = scrub_with({Code::kIo, "an error"});
  EXPECT_EQ(end.code(), Code::kIo) << end.to_string();
  EXPECT_NE(end.detail().find("the next start reads the whole state"), std::string::npos)
      << end.detail();
}

}  // namespace
}  // namespace server
