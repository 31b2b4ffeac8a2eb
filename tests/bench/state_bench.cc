// What one put costs the state of one member, with RocksDB and all its flushes and compactions. It
// fills a store, and then overwrites random keys.
//
//   state_bench FOLDER KEYS VERSIONS VALUE_BYTES WRITES [KEPT]
//
// FOLDER must not exist. Each key is written VERSIONS times before the WRITES that are measured.
// With KEPT, only so many revisions are kept, and older history is removed as a member does it.
// In that case 2 × KEPT random writes come first, so that the removal is under way when WRITES
// begin.
#include <time.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "kv/state_machine.h"
#include "server/threads/sweep_pace.h"
#include "storage/rocks_engine.h"

namespace {

double used_us(clockid_t clock) {
  timespec used{};
  clock_gettime(clock, &used);
  return 1e6 * static_cast<double>(used.tv_sec) + 1e-3 * static_cast<double>(used.tv_nsec);
}

/// Returns when RocksDB's own threads have nothing left to do.
void wait_for_compactions() {
  for (double before = -1e9; used_us(CLOCK_PROCESS_CPUTIME_ID) - before > 2000;) {
    before = used_us(CLOCK_PROCESS_CPUTIME_ID);
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
  }
}

/// Applies puts as a member does that has 64 clients.
class Writer {
 public:
  Writer(const std::string& folder, std::size_t value_bytes)
      : machine_(kv::StateMachine::open(storage::RocksEngine::open(folder).value()).value()),
        value_bytes_(value_bytes) {
    add(kv::OpenSession{});
  }

  /// Key and value look like those of `holdfast bench`.
  void put(std::uint64_t number) {
    char key[32];
    std::snprintf(key, sizeof key, "bench/%012llu", static_cast<unsigned long long>(number));
    std::string value = std::to_string(random_.next());
    value.resize(value_bytes_, 'x');
    kv::Write write{kv::SessionId(1), index_, index_, {}};
    write.transaction.then.push_back(kv::PutOperation{key, std::move(value)});
    add(std::move(write));
  }

  void keep(std::uint64_t revisions) {
    kv::Write write{kv::SessionId(1), index_, index_, {}};
    write.transaction.then.push_back(kv::RetainOperation{{revisions, 0}});
    add(std::move(write));
  }

 private:
  void sweep() {
    pace_.reached(machine_->position().revision);
    while (pace_.is_behind()) {
      const kv::Swept swept = machine_->sweep(64 << 10, machine_->position().compacted).value();
      pace_.worked(0, 0, swept.revisions);
      if (!swept.more) pace_.done();
    }
  }

  void add(kv::Command command) {
    ++index_;
    entries_.push_back(
        {base::Index(index_), base::Term(1), base::HybridTime(index_), {}, std::move(command), {}});
    if (entries_.size() < 64) return;
    const auto replies = machine_->apply(entries_, {});
    CHECK(replies.is_ok() && replies->back().code == base::Code::kOk);
    entries_.clear();
    if (machine_->position().compacted) sweep();
  }

  const std::unique_ptr<kv::StateMachine> machine_;
  const std::size_t value_bytes_;
  base::Random random_{1};
  server::SweepPace pace_;
  std::uint64_t index_ = 0;
  std::vector<kv::AppliedEntry> entries_;
};

}  // namespace

int main(int argc, char** argv) {
  const auto number = [&](int i) { return std::strtoull(argv[i], nullptr, 10); };
  if (argc < 6 || argc > 7 || number(2) == 0 || number(5) == 0 ||
      std::filesystem::exists(argv[1])) {
    std::fputs("usage: state_bench NEW_FOLDER KEYS VERSIONS VALUE_BYTES WRITES [KEPT]\n", stderr);
    return 2;
  }
  const std::uint64_t keys = number(2), writes = number(5), kept = argc == 7 ? number(6) : 0;
  {
    Writer writer(argv[1], number(4));
    for (std::uint64_t i = 0; i < keys * number(3); ++i) writer.put(i % keys);
    base::Random random(2);
    if (kept > 0) writer.keep(kept);
    for (std::uint64_t i = 0; i < 2 * kept; ++i) writer.put(random.below(keys));
    wait_for_compactions();
    const double all_us = used_us(CLOCK_PROCESS_CPUTIME_ID);
    const double own_us = used_us(CLOCK_THREAD_CPUTIME_ID);
    for (std::uint64_t i = 0; i < writes; ++i) writer.put(random.below(keys));
    wait_for_compactions();
    const auto each = [&](double us) { return us / static_cast<double>(writes); };
    const double apply_us = each(used_us(CLOCK_THREAD_CPUTIME_ID) - own_us);
    const double total_us = each(used_us(CLOCK_PROCESS_CPUTIME_ID) - all_us);
    std::printf("%.1f µs a put: %.1f to apply it, %.1f for flushes and compactions\n", total_us,
                apply_us, total_us - apply_us);
  }
  std::filesystem::remove_all(argv[1]);
}
