// Compares the state machine with the model of tests/kv, on the RocksDB engine and on the engine in
// memory: random commands and reads, with restarts, compactions, and snapshots that are installed
// in another engine.
#include <gtest/gtest.h>

#include <memory>

#include "base/random.h"
#include "kv/model.h"
#include "kv/state_machine.h"
#include "storage/state/memory_engine.h"
#include "storage/state/rocks_engine.h"
#include "tests/conformance/scratch.h"
#include "tests/kv/generator.h"

namespace conformance {
namespace {

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr std::size_t kEntries = 10'000;
#else
constexpr std::size_t kEntries = 30'000;
#endif

/// The state has two places. A snapshot moves it from one to the other and back.
template <class Open>
class Trial {
 public:
  explicit Trial(Open open) : open_(std::move(open)) {
    generator_.known_leases = &model_.leases;
    generator_.known_items = &model_.items;
    reopen();
  }

  void run() {
    for (index_ = 1; index_ <= kEntries && !testing::Test::HasFailure(); ++index_) {
      const kv::AppliedEntry entry = generator_.entry(base::Index(index_));
      const kv::Reply expected = model_.apply(entry);
      generator_.newest = model_.revision.value;
      auto replies = machine_->apply({&entry, 1}, {1, index_});
      ASSERT_TRUE(replies.is_ok()) << replies.status().to_string();
      kv::Reply reply = std::move(replies).value().at(0);
      reply.detail.clear();
      ASSERT_EQ(reply, expected) << "entry " << index_;
      ++codes_[reply.code];
      if (random_.chance(4)) read();
      if (random_.chance(20)) {
        ASSERT_TRUE(machine_->sweep(random_.between(1, 5000)).is_ok());
      }
      if (random_.chance(500)) reopen();
      if (random_.chance(1000)) move();
    }
    EXPECT_GT(codes_[base::Code::kOk], kEntries / 4);
    EXPECT_GT(reads_, kEntries / 8);
    EXPECT_GT(moves_, 3);
  }

 private:
  void read() {
    const kv::Transaction transaction = generator_.transaction(false);
    if (!kv::validate(transaction, limits_).is_ok()) return;
    const auto result = machine_->read(transaction);
    const kv::Reply expected = model_.read(transaction);
    ASSERT_EQ(result.status().code(), expected.code) << result.status().to_string();
    if (result.is_ok()) {
      ASSERT_EQ(result.value(), expected.result) << "after entry " << index_;
    }
    ++reads_;
  }
  void reopen() {
    if (machine_ != nullptr) {
      ASSERT_TRUE(machine_->flush().is_ok());
    }
    machine_.reset();
    auto opened = kv::StateMachine::open(open_(place_), limits_);
    ASSERT_TRUE(opened.is_ok()) << opened.status().to_string();
    machine_ = std::move(opened).value();
    ASSERT_EQ(machine_->position().applied.value, index_);
  }
  /// Sends all rows to the other place, which still has an older state. Its state machine has
  /// stayed open since it was left, as that of a follower does that has fallen behind.
  void move() {
    if (other_ == nullptr) other_ = kv::StateMachine::open(open_(1 - place_), limits_).value();
    auto frozen = machine_->snapshot();
    auto incoming = other_->begin_install();
    ASSERT_TRUE(frozen.is_ok() && incoming.is_ok());
    for (std::optional<kv::EngineCursor> next = kv::EngineCursor(); next;) {
      auto page = frozen->rows->read(*next, 10'000);
      ASSERT_TRUE(page.is_ok());
      ASSERT_TRUE(incoming.value()->add(page->rows).is_ok());
      next = page->next;
    }
    ASSERT_TRUE(kv::adopt_rows(*incoming.value()).is_ok());
    ASSERT_TRUE(incoming.value()->finish().is_ok());
    ASSERT_TRUE(other_->install(std::move(incoming).value()).is_ok());
    frozen->rows.reset();
    machine_.swap(other_);
    place_ = 1 - place_;
    ++moves_;
  }

  const Open open_;
  const kv::Limits limits_ = kv::small_limits();
  base::Random random_{9};
  kv::Generator generator_{4711};
  kv::Model model_{limits_};
  int place_ = 0;
  std::unique_ptr<kv::StateMachine> machine_;
  std::unique_ptr<kv::StateMachine> other_;  // at the other place; null before the first move
  std::uint64_t index_ = 0;
  std::map<base::Code, std::uint64_t> codes_;
  std::uint64_t reads_ = 0;
  int moves_ = 0;
};

TEST(Model, TheStateMachineAgreesWithItOnRocksDb) {
  ScratchDirectory scratch;
  Trial trial([&](int place) {
    return storage::RocksEngine::open(scratch.path() + "/" + std::to_string(place)).value();
  });
  trial.run();
}

TEST(Model, TheStateMachineAgreesWithItOnTheMemoryEngine) {
  std::shared_ptr<storage::MemoryStateDisk> disks[] = {
      std::make_shared<storage::MemoryStateDisk>(), std::make_shared<storage::MemoryStateDisk>()};
  Trial trial([&](int place) -> std::unique_ptr<kv::Engine> {
    return std::make_unique<storage::MemoryEngine>(disks[place]);
  });
  trial.run();
}

}  // namespace
}  // namespace conformance
