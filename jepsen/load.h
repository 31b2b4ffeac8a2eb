// The clients of a run. They make calls, and write into the history what they ask and what they are
// told. Loop thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <kj/async.h>

#include "jepsen/harness.h"
#include "jepsen/workload.h"

namespace jepsen {

struct LoadCounters {
  std::uint64_t ok = 0, failed = 0, unknown = 0;
};

/// Each client has one call under way at a time. All clients call at the same moments, because only
/// calls that overlap can show an error in their order. Of each four clients, one only reads, and
/// one sticks to a single member. Half of the calls of that last one read whatever the member has.
///
/// Invariants:
/// - An invocation is written down before its call is sent, and an end after the answer was
///   understood.
/// - `fail` is written only if the API says that the operation was surely not applied. After an
///   unknown end, the client goes on under another process number. The checkers allow each process
///   one call at a time, and the call with the unknown end may still be under way.
class Load final : private kj::TaskSet::ErrorHandler {
 public:
  Load(Harness& harness, Api& api, Workload& workload);
  ~Load();

  void begin();
  /// From now on no more calls begin.
  void stop() { stopping_ = true; }
  /// Done when the last call under way has ended. Requires: stop() was called.
  kj::Promise<void> on_idle();
  /// Asks the store what became of each write whose end is unknown. Requires: on_idle() is done.
  /// Returns how many outcomes stay unknown.
  std::size_t resolve_unknown();
  /// Makes the last reads of the workload. Each is repeated
  /// until it is answered, or until timeout_ms are over. Returns false if some were not answered.
  bool last_reads(std::uint64_t timeout_ms);

  const LoadCounters& counters() const { return counters_; }

 private:
  struct Worker {
    std::unique_ptr<Store> client;
    std::int64_t process = 0;
    base::Random random{0};
    Role role = Role::kAll;
    std::uint64_t due_ns = 0;
  };
  struct Unknown {
    std::uint64_t place = 0;
    base::SessionId session;
    std::uint64_t sequence = 0;
  };

  kj::Promise<void> go_on(Worker& worker);
  kj::Promise<bool> perform(Worker& worker, Action action);
  bool ended(Worker& worker, const Action& action, std::uint64_t place,
             const client::Outcome& outcome);
  void taskFailed(kj::Exception&& exception) override;

  Harness& harness_;
  Api& api_;
  Recorder& recorder_;
  Workload& workload_;
  const RunArguments& options_;
  std::vector<std::unique_ptr<Worker>> workers_;
  std::vector<Unknown> unknown_;
  LoadCounters counters_;
  bool stopping_ = false;
  kj::TaskSet tasks_;
};

}  // namespace jepsen
